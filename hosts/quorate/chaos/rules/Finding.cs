namespace Quorate.Cli.Chaos;

/// <summary>The kinds of problems that <c>quorate chaos</c> reports, most severe first. Their names appear in the --json output.</summary>
internal enum FindingKind
{
    TwoActed,
    NobodyActs,
    Orphan,
    QueueAbandoned,
    EphemeralMissing,
    WatchMissing,
}

/// <summary>Something that the program has done wrong in a run.</summary>
/// <param name="Kind">Its kind.</param>
/// <param name="Detail">A sentence with the evidence.</param>
internal sealed record Finding(FindingKind Kind, string Detail)
{
    public string Title => Kind switch
    {
        FindingKind.TwoActed => "Two instances acted at the same time",
        FindingKind.NobodyActs => "No instance acts after the fault",
        FindingKind.Orphan => "An orphaned znode blocks a queue",
        FindingKind.QueueAbandoned => "A queue was abandoned",
        FindingKind.EphemeralMissing => "An ephemeral was not recreated",
        _ => "A watch was not restored",
    };

    public string UsualCause => Kind switch
    {
        FindingKind.TwoActed => "The holder keeps working after losing its connection, or works without having acquired the lock.",
        FindingKind.NobodyActs => "An error killed the thread that runs the election.",
        FindingKind.Orphan => "After a lost reply or a lost delete, the program rejoins the queue and leaves its first znode behind.",
        FindingKind.QueueAbandoned => "An error killed the thread that acquires the lock.",
        FindingKind.EphemeralMissing =>
            "The program does not register again in its new session, or mistakes the old session's znode for its own.",
        _ => "The program does not set the watch again in its new session, or after the watch fires.",
    };
}
