namespace Quorate.Simulation;

/// <summary>Events that are counted in a run, in addition to faults and answered requests.</summary>
internal enum RunEvent
{
    /// <summary>Terms with a leader.</summary>
    Elections,
    /// <summary>Elections won by another member than the previous one.</summary>
    LeaderChanges,
    /// <summary>Terms with a leader that was elected after the warm-up. A new ensemble may need several elections.</summary>
    LaterElections,
    /// <summary>Logs truncated because of a conflict with a new leader.</summary>
    Truncations,
    /// <summary>Durable snapshots, written or received.</summary>
    SnapshotsWritten,
    /// <summary>Snapshots of another member that replaced a member's state.</summary>
    SnapshotsInstalled,
    /// <summary>Servers that stopped because of an error.</summary>
    Failures,
    /// <summary>Sessions opened.</summary>
    Sessions,
    /// <summary>Sessions expired.</summary>
    Expirations,
    /// <summary>Reconnects of a session to another member.</summary>
    SessionMoves,
    /// <summary>Sessions opened or resumed at a server that is not a member.</summary>
    JoinerSessions,
    /// <summary>Connections served by a member without a leader.</summary>
    ReadOnly,
    /// <summary>Requests whose reply never reached the client.</summary>
    LostReplies,
    /// <summary>Entries received out of sequence: duplicates, or entries after a gap.</summary>
    Repeats,
    /// <summary>Writes refused because their session had moved to another member.</summary>
    MovedWrites,
    /// <summary>Watch events received by clients.</summary>
    Events,
    /// <summary>Watch events sent in reply to setWatches.</summary>
    CaughtUp,
    /// <summary>Locks acquired and elections won.</summary>
    Turns,
    /// <summary>Locks and leaderships that ended because the holder reached its fence.</summary>
    Fenced,
    /// <summary>Overlaps of two naive leaders, or of two lease holders. Leases overlap only if clocks exceed the assumed drift.</summary>
    Overlaps,
    /// <summary>Actions accepted by a resource.</summary>
    Acts,
    /// <summary>Actions refused by a resource because it had seen a newer token.</summary>
    Refusals,
    /// <summary>Guarded writes of lock holders that were applied.</summary>
    GuardedWrites,
    /// <summary>Guarded writes that had no effect because the lock was lost before they were applied.</summary>
    GuardRefusals,
    /// <summary>Znodes of contenders deleted by another client.</summary>
    Evictions,
    /// <summary>Milliseconds in which the processor of the busiest member worked.</summary>
    Busy,
    /// <summary>The <see cref="Load.Messages"/> of the storm.</summary>
    Messages,
    /// <summary>The <see cref="Load.Bytes"/> of the storm.</summary>
    Bytes,
    /// <summary>The <see cref="Load.Flushes"/> of the storm.</summary>
    Flushes,
    /// <summary>The <see cref="Load.Work"/> of the storm.</summary>
    Work,
}

/// <summary>How often an event must occur in a run. Otherwise a scenario that no longer triggers its fault would pass.</summary>
/// <param name="What">
/// One of <see cref="Names"/>: an event, a class of fault or an answered request, as in elections, lostWrites, sync.
/// </param>
/// <param name="Least">The minimum count.</param>
/// <param name="Most">The maximum count.</param>
internal sealed record Expectation(string What, long Least, long Most = long.MaxValue)
{
    public static IReadOnlyList<string> Names { get; } =
    [
        .. Enum.GetValues<RunEvent>().Select(ScenarioValueText.Name), .. Enum.GetValues<FaultClass>().Select(ScenarioValueText.Name),
        .. Enum.GetValues<OpCode>().Select(ScenarioValueText.Name),
    ];

    /// <summary>Returns the text used in scenarios: elections 2 (or more), elections 1..3, expirations none.</summary>
    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{What} ") + (Least, Most) switch
    {
        (not 0, long.MaxValue) => Least.ToString(CultureInfo.InvariantCulture),
        (0, 0) => "none",
        _ => string.Create(CultureInfo.InvariantCulture, $"{Least}..{Most}"),
    };

    public bool Holds(long count) => count >= Least && count <= Most;

    internal static Expectation Parse(string what, string count) => count.Split("..") switch
    {
        // Any other single number is a minimum, but "0 or more" could never fail.
        ["none" or "0"] => new(what, 0, 0),
        [var least] => new(what, ScenarioValueText.ParseNumber(least)),
        [var least, var most] => new(what, ScenarioValueText.ParseNumber(least), ScenarioValueText.ParseNumber(most)),
        _ => throw new FormatException($"'{count}' is not a count, such as 2, 1..3 or none"),
    };
}
