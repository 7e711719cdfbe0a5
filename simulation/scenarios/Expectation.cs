namespace Quorate.Simulation;

/// <summary>The events that a scenario's <c>expect</c> lines can count, in addition to faults and answered requests.</summary>
internal enum RunEvent
{
    /// <summary>Terms in which a leader was elected.</summary>
    Elections,
    /// <summary>Elections won by a member other than the previous leader.</summary>
    LeaderChanges,
    /// <summary>Leader elections after the warm-up. This excludes the several elections that a new cluster may need at startup.</summary>
    LaterElections,
    /// <summary>Logs truncated because of a conflict with a new leader.</summary>
    Truncations,
    /// <summary>Durable snapshots, written or received.</summary>
    SnapshotsWritten,
    /// <summary>Snapshots received from another member and installed.</summary>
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
    /// <summary>Client connections served in read-only mode by a member that had no leader.</summary>
    ReadOnly,
    /// <summary>Requests whose reply never reached the client.</summary>
    LostReplies,
    /// <summary>
    /// Log entries skipped because their proposal was out of sequence: it had already been applied, or an earlier proposal was lost.
    /// </summary>
    Repeats,
    /// <summary>Writes refused because their session had moved to another member.</summary>
    MovedWrites,
    /// <summary>Watch events received by clients.</summary>
    Events,
    /// <summary>Watch events sent in reply to setWatches.</summary>
    CaughtUp,
    /// <summary>Locks acquired and elections won.</summary>
    Turns,
    /// <summary>Locks and leaderships that ended because the holder reached its fence, the deadline for relying on its session.</summary>
    Fenced,
    /// <summary>
    /// Cases in which two clients held the same lock or leadership simultaneously. This is expected of the deliberately unsafe
    /// <c>NaiveJob</c>. Leases overlap only if clocks exceed the assumed drift.
    /// </summary>
    Overlaps,
    /// <summary>Actions of lock holders that a protected resource accepted.</summary>
    Acts,
    /// <summary>Actions of lock holders that a protected resource rejected because it had seen a newer fencing token.</summary>
    Refusals,
    /// <summary>Guarded writes of lock holders that were applied.</summary>
    GuardedWrites,
    /// <summary>Guarded writes that had no effect because the lock was lost before they were applied.</summary>
    GuardRefusals,
    /// <summary>Lock znodes deleted by a client other than their owner.</summary>
    Evictions,
    /// <summary>The CPU time of the busiest member, in milliseconds.</summary>
    Busy,
    /// <summary>Messages sent during the storm phase (<see cref="Load.Messages"/>).</summary>
    Messages,
    /// <summary>Bytes sent during the storm phase (<see cref="Load.Bytes"/>).</summary>
    Bytes,
    /// <summary>Disk flushes during the storm phase (<see cref="Load.Flushes"/>).</summary>
    Flushes,
    /// <summary>The servers' metered work during the storm phase (<see cref="Load.Work"/>).</summary>
    Work,
}

/// <summary>
/// An assertion on how often an event occurs in a run. It keeps a scenario from passing silently once it no longer triggers the situation
/// that it tests.
/// </summary>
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

    /// <summary>
    /// Returns the expectation as it is written in a scenario file: "elections 2" (at least two), "elections 1..3" or "expirations none".
    /// </summary>
    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{What} ") + (Least, Most) switch
    {
        (not 0, long.MaxValue) => Least.ToString(CultureInfo.InvariantCulture),
        (0, 0) => "none",
        _ => string.Create(CultureInfo.InvariantCulture, $"{Least}..{Most}"),
    };

    public bool Holds(long count) => count >= Least && count <= Most;

    internal static Expectation Parse(string what, string count) => count.Split("..") switch
    {
        // "0" means exactly zero. Any other single number is a minimum, but "at least 0" could never fail.
        ["none" or "0"] => new(what, 0, 0),
        [var least] => new(what, ScenarioValueText.ParseNumber(least)),
        [var least, var most] => new(what, ScenarioValueText.ParseNumber(least), ScenarioValueText.ParseNumber(most)),
        _ => throw new FormatException($"'{count}' is not a count, such as 2, 1..3 or none"),
    };
}
