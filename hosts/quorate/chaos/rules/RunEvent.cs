namespace Quorate.Cli.Chaos;

/// <summary>Something that has happened in a run.</summary>
internal abstract record RunEvent
{
    /// <summary>The time since the start of the run.</summary>
    public TimeSpan At { get; init; }

    /// <summary>The number of the instance; 0 if the event concerns all of them.</summary>
    public int Instance { get; init; }

    internal sealed record Started : RunEvent;

    /// <summary>The program exited without being killed by the test.</summary>
    internal sealed record Exited(int Code, string LastLine) : RunEvent;

    /// <summary>
    /// The test killed the instance. If <paramref name="IsForGood"/> is true, it is not restarted, and the run's next stage begins.
    /// </summary>
    internal sealed record Killed(bool IsForGood) : RunEvent;

    /// <summary>The program has printed a line that matches --acts, between <paramref name="NotBefore"/> and <see cref="At"/>.</summary>
    internal sealed record Acted(TimeSpan NotBefore, string Line) : RunEvent;

    internal sealed record Connected(long Session, bool IsResumed) : RunEvent;

    /// <summary>The server has told the client that its session has expired.</summary>
    internal sealed record Refused : RunEvent;

    /// <summary>A session's connection was closed, or cut off by a simulated partition.</summary>
    internal sealed record Disconnected(long Session) : RunEvent;

    /// <summary>A request is on its way to the server.</summary>
    internal sealed record Sent(Request Request) : RunEvent;

    internal sealed record RequestLost(Request Request) : RunEvent;

    internal sealed record Answered(long Session, Request Request, Reply Reply, bool IsLost = false) : RunEvent
    {
        /// <summary>The path patterns (see <c>Shapes</c>) of the parent znodes under which this request created an ephemeral.</summary>
        public IEnumerable<string> EnteredQueues => Request.CreatesEphemeral ? Reply.Created.Select(Shapes.OfParent) : [];
    }

    /// <summary>The program received a watch event. <paramref name="Ended"/> lists the one-shot watches that the event consumed.</summary>
    internal sealed record Notified(WatchEvent Change, string Path, IReadOnlyList<PathWatch> Ended) : RunEvent;

    /// <summary>
    /// An ephemeral disappeared, presumably because its session expired: the session was disconnected when the znode was last sampled, at
    /// <paramref name="LastSeen"/>.
    /// </summary>
    internal sealed record Vanished(string Path, TimeSpan LastSeen) : RunEvent;

    /// <summary>The test began injecting a <c>Silence</c>, <c>Outage</c> or <c>Rewrite</c> fault.</summary>
    internal sealed record FaultBegan(FaultType Fault) : RunEvent;

    internal sealed record FaultEnded(FaultType Fault) : RunEvent;
}

/// <summary>The state of a run at an instant.</summary>
/// <param name="At">The time since the start of the run.</param>
/// <param name="Ephemerals">All ephemerals, the oldest first.</param>
/// <param name="Watches">The watches of all connections, with the numbers of their instances.</param>
internal sealed record Sample(TimeSpan At, IReadOnlyList<Ephemeral> Ephemerals, IReadOnlyList<(int Instance, PathWatch Watch)> Watches)
{
    /// <summary>
    /// When an ephemeral was last created under each parent path pattern. This comes from the relayed traffic, because periodic samples
    /// miss most short-lived ephemerals.
    /// </summary>
    public IReadOnlyDictionary<string, TimeSpan> LastEntries { get; init; } = new Dictionary<string, TimeSpan>();

    /// <summary>Returns the oldest ephemeral of each parent.</summary>
    public IEnumerable<Ephemeral> Firsts() => Ephemerals.DistinctBy(static ephemeral => Shapes.Parent(ephemeral.Path));

    /// <summary>
    /// Returns each instance's ephemerals and watches. Ephemerals of disconnected sessions are about to expire, and are omitted.
    /// </summary>
    public IEnumerable<(int Instance, Holding Holding)> Holdings() => Ephemerals
        .Where(static ephemeral => ephemeral.IsConnected)
        .Select(static ephemeral => (ephemeral.Instance, Holding.EphemeralAt(ephemeral.Path)))
        .Concat(Watches.Select(static each => (each.Instance, Holding.Of(each.Watch))).Distinct());
}

/// <summary>An ephemeral znode.</summary>
/// <param name="Path">Its path.</param>
/// <param name="Czxid">The zxid that has created it.</param>
/// <param name="Instance">The instance that has opened its session.</param>
/// <param name="IsConnected">Whether that session has a connection.</param>
internal sealed record Ephemeral(string Path, long Czxid, int Instance, bool IsConnected = true);

/// <summary>A kind of server-side state that an instance maintains: an ephemeral znode or a watch, identified by a path pattern.</summary>
/// <param name="Watch">The type of the watch; null for an ephemeral.</param>
/// <param name="Shape">The pattern (see <c>Shapes</c>) of the watched path, or of the ephemeral's parent path.</param>
internal readonly record struct Holding(WatcherType? Watch, string Shape)
{
    /// <summary>The watch's target as shown in reports, such as "the children of /locks".</summary>
    public string Target => Watch == WatcherType.Children ? $"the children of {Shape}" : Shape;

    public static Holding EphemeralAt(string path) => new(null, Shapes.OfParent(path));

    public static Holding Of(PathWatch watch) => new(watch.Type, Shapes.Of(watch.Path));

    /// <summary>Formats the given number of these ephemerals or watches for a report, such as "2 ephemerals in /locks".</summary>
    public string Describe(int count)
    {
        if (Watch is null)
            return $"{count} {(count == 1 ? "ephemeral" : "ephemerals")} in {Shape}";
        var watchers = count == 1 ? "1 instance watching" : $"{count} instances watching";
        return $"{watchers} {Target}";
    }
}
