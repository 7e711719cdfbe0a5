namespace Quorate.Cli.Chaos;

/// <summary>The kinds of findings, the gravest first. Their names are part of the output of --json.</summary>
internal enum FindingKind
{
    TwoActed,
    NobodyActs,
    Orphan,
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
        FindingKind.EphemeralMissing => "An ephemeral did not come back",
        _ => "A watch did not come back",
    };
}
