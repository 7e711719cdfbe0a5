namespace Quorate.Tests.EndToEnd.FaultRuns;

/// <summary>One entry in the recorded history: a client's operation, its result, and when it started and ended.</summary>
internal abstract record Observation
{
    public string Client { get; init; } = "";

    /// <summary>When the operation started, relative to the start of the run. It is measured before the request is sent.</summary>
    public TimeSpan Call { get; init; }

    /// <summary>When the operation ended. It is measured after the reply has arrived or the client has given up.</summary>
    public TimeSpan Return { get; init; }

    protected abstract string Text { get; }

    public sealed override string ToString() => $"{Call.TotalSeconds,10:F4} {Return.TotalSeconds,10:F4}  {Client,-12} {Text}";
}

internal enum AccessKind
{
    /// <summary>A read that must be linearizable.</summary>
    Read,

    /// <summary>A read without sync, which may be stale.</summary>
    LocalRead,

    /// <summary>A write that was acknowledged.</summary>
    Written,

    /// <summary>A write that was refused, because the version was not the expected one.</summary>
    Refused,

    /// <summary>A write without a reply. It may take effect at any later time, or never.</summary>
    Unknown,
}

/// <summary>A recorded read or write of a register, which is a znode that stores one integer.</summary>
/// <param name="Path">The znode.</param>
/// <param name="Kind">The operation and its outcome.</param>
/// <param name="Value">The number that was read or written. Each write has its own positive number.</param>
/// <param name="Version">The version in the reply.</param>
/// <param name="Expected">The expected version of a conditional write: <see cref="Absent"/> for a create, or null if unconditional.</param>
internal sealed record Access(string Path, AccessKind Kind, int Value, int Version = 0, int? Expected = null) : Observation
{
    /// <summary>The version of a znode that does not exist.</summary>
    public const int Absent = -1;

    public long Session { get; init; }

    protected override string Text => Kind switch
    {
        AccessKind.Read => $"read {Path}: {Found}",
        AccessKind.LocalRead => $"read {Path} locally: {Found}",
        AccessKind.Written => $"{Write}: version {Version}",
        AccessKind.Refused => $"{Write}: refused",
        _ => $"{Write}: no reply",
    } + $" (session {Session:x})";

    private string Found => Version == Absent ? "absent" : $"{Value}, version {Version}";

    private string Write =>
        $"write {Value} to {Path}" + Expected switch { null => "", Absent => " if absent", _ => $" if version {Expected}" };
}

/// <summary>
/// A period during which a client held a lock or leadership. The lease was valid throughout, from <c>Call</c> to <c>Return</c>.
/// </summary>
internal sealed record Tenure(string Path, long Token) : Observation
{
    protected override string Text => $"hold {Path} with token {Token:x}";
}

/// <summary>
/// An acknowledged write that was conditional on the client still holding its lease. All holders of a lock or leadership write to the same
/// znode, so its version shows the order of their writes.
/// </summary>
internal sealed record GuardedWrite(string Path, long Token, int Version) : Observation
{
    protected override string Text => $"write as holder of {Path} with token {Token:x}: version {Version}";
}

/// <summary>The acknowledged creation of an ephemeral znode, with the known bounds on the lifetime of its session.</summary>
/// <param name="Name">The name of the znode, which is used only once.</param>
/// <param name="AliveUntil">The earliest time at which the session may have expired or been closed.</param>
/// <param name="ClosedAt">When the close of the session was acknowledged, if it was.</param>
internal sealed record Ephemeral(string Name, TimeSpan AliveUntil, TimeSpan? ClosedAt = null) : Observation
{
    protected override string Text => $"create ephemeral {Name}; its session lives until {AliveUntil.TotalSeconds:F4} at least"
        + (ClosedAt is { } closed ? $", and is closed at {closed.TotalSeconds:F4}" : "");
}

/// <summary>A sync, followed by a read of the names of all ephemeral znodes.</summary>
internal sealed record Listing(IReadOnlyList<string> Names) : Observation
{
    protected override string Text => $"list ephemerals: [{string.Join(' ', Names)}]";
}

/// <summary>
/// A recorded read of a watched znode, with the number of watch events received before the read's reply. Each session sets only one watch,
/// so the session id also identifies the watch.
/// </summary>
internal sealed record WatchedRead(long Session, bool IsPersistent, int Version, int Events) : Observation
{
    protected override string Text =>
        $"read under a {(IsPersistent ? "persistent" : "one-time")} watch: version {Version} after {Events} events (session {Session:x})";
}

/// <summary>A history entry that records an action of the test harness, such as injecting a fault.</summary>
internal sealed record Note(string What) : Observation
{
    protected override string Text => What;
}
