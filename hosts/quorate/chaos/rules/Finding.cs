namespace Quorate.Cli.Chaos;

/// <summary>The kinds of findings, the gravest first. Their names are part of the output of --json.</summary>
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
        FindingKind.TwoActed => "Two instances acted at once",
        FindingKind.NobodyActs => "Nobody acts after the fault",
        FindingKind.Orphan => "An orphan blocks a queue",
        FindingKind.QueueAbandoned => "Nobody enters a queue any more",
        FindingKind.EphemeralMissing => "An ephemeral did not come back",
        _ => "A watch did not come back",
    };

    public string UsualCause => Kind switch
    {
        FindingKind.TwoActed => "The holder does not stop when its connection is lost, or works although it did not get the lock.",
        FindingKind.NobodyActs => "An error has ended the thread that takes part in the election.",
        FindingKind.Orphan => "After a lost reply or a lost delete, the program queues again and forgets its first znode.",
        FindingKind.QueueAbandoned => "An error has ended the thread that takes the lock.",
        FindingKind.EphemeralMissing =>
            "The program does not register in its new session, or takes the znode of its old session for its own.",
        _ => "The program does not set the watch again in its new session, or after it has fired.",
    };
}
