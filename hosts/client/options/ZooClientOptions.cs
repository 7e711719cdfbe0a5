using System.Net.Security;

namespace Quorate;

/// <summary>Options of a client. They cannot change later.</summary>
public sealed record ZooClientOptions
{
    /// <summary>The servers and the chroot: <c>host:2181,host:2181/chroot</c>.</summary>
    public required string ConnectionString { get; init; }

    /// <summary>The session timeout to request. The server may adjust it to its limits: <see cref="ZooClient.SessionTimeout"/>.</summary>
    public TimeSpan SessionTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>How long <see cref="ZooClient.ConnectAsync(ZooClientOptions, CancellationToken)"/> tries to open a session.</summary>
    public TimeSpan ConnectTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// How long a read or write may take, with its wait for a connection; <see cref="Timeout.InfiniteTimeSpan"/> for no limit. It then
    /// fails with <see cref="ConnectionLossException"/>, or with <see cref="UnknownOutcomeException"/> if it is a write that was sent. A
    /// wait for a lock or an event is no request.
    /// </summary>
    public TimeSpan RequestTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// How long <see cref="ZooClient.DisposeAsync"/> waits for the server to close the session. After that, the session ends by its
    /// timeout.
    /// </summary>
    public TimeSpan CloseTimeout { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>The largest error of the clock's rate, in parts per million. Fences are safe only within it.</summary>
    public int ClockDrift { get; init; } = 1000;

    /// <summary>The limit of outstanding requests. Further ones fail at once with <see cref="TooManyRequestsException"/>.</summary>
    public int MaxOutstandingRequests { get; init; } = 10_000;

    /// <summary>The largest request in bytes; the servers' jute.maxbuffer. A longer one fails unsent, and the connection is kept.</summary>
    public int MaxRequestBytes { get; init; } = 1_048_575;

    /// <summary>The largest reply in bytes. If a server sends a longer one, the client disconnects from it.</summary>
    public int MaxReplyBytes { get; init; } = 64 << 20;

    /// <summary>
    /// The largest number of queued events of a watch. If there are more, the watch ends with an error, and the reader must read the znodes
    /// again.
    /// </summary>
    public int MaxQueuedEvents { get; init; } = 100_000;

    /// <summary>Whether to create the chroot if it does not exist. If false, a missing chroot is an error.</summary>
    public bool CreateChroot { get; init; }

    /// <summary>
    /// A local folder for session files; null for none. With it, the session ends as soon as this process has ended, instead of after its
    /// timeout: <c>quorate witness</c> closes it, or the next process of this user that connects with the same folder. It has no effect
    /// outside Linux. Leave it out if child processes work under this session's locks, or if another process is to resume the session.
    /// </summary>
    public string? SessionFolder { get; init; }

    /// <summary>
    /// With <see cref="SessionFolder"/>: how long the session stays after the end of this process, for requests to other systems that are
    /// still on their way. At most a minute. The session timeout applies if it comes first.
    /// </summary>
    public TimeSpan LockDelay { get; init; }

    /// <summary>
    /// Receives the exceptions that your event handlers throw. If null, they are thrown again on a thread of the pool, where, as
    /// from a timer's callback, they end the process.
    /// </summary>
    public Action<Exception>? CallbackFailed { get; init; }

    /// <summary>The TLS options; null for plain TCP. <see cref="ClientTls"/> creates them from PEM files.</summary>
    public SslClientAuthenticationOptions? Tls { get; init; }

    /// <summary>The transport; null for TCP.</summary>
    public ClientTransport? Transport { get; init; }

    /// <summary>The seed of the client's random numbers, for the order of servers and for retry delays. Null for a random seed.</summary>
    public ulong? Seed { get; init; }

    /// <inheritdoc cref="ClientSettings.AcceptsReadOnly"/>
    internal bool AcceptsReadOnly { get; init; }

    /// <summary>Whether the caller closes the sessions of predecessors, once it has added the identities that this may need.</summary>
    internal bool CallerClosesPredecessors { get; init; }

    /// <summary>Receives the reason of each connection that has failed, as a sentence. Runs inside the client's lock.</summary>
    internal Action<string>? LinkFailed { get; init; }

    /// <summary>The longest time that a timer supports, seven weeks. Longer timeouts count as infinite.</summary>
    private static readonly TimeSpan LongestTimer = TimeSpan.FromMilliseconds(uint.MaxValue - 1);

    /// <summary>
    /// Checks the options that the kernel's client session does not check, and turns timeouts that are too long for a timer into infinite
    /// ones.
    /// </summary>
    internal ZooClientOptions Validated()
    {
        ArgumentNullException.ThrowIfNull(ConnectionString);
        Demand(
            ConnectTimeout > TimeSpan.Zero || ConnectTimeout == Timeout.InfiniteTimeSpan, nameof(ConnectTimeout),
            "must be positive, or infinite");
        Demand(
            RequestTimeout > TimeSpan.Zero || RequestTimeout == Timeout.InfiniteTimeSpan, nameof(RequestTimeout),
            "must be positive, or infinite");
        Demand(CloseTimeout >= TimeSpan.Zero || CloseTimeout == Timeout.InfiniteTimeSpan, nameof(CloseTimeout), "must not be negative");
        Demand(MaxReplyBytes >= 1024, nameof(MaxReplyBytes), "must be at least 1024");
        Demand(SessionFolder is not "", nameof(SessionFolder), "must name a folder, or be null");
        Demand(LockDelay >= TimeSpan.Zero && LockDelay <= SessionFile.LockDelayMax, nameof(LockDelay), "must be from zero to a minute");
        Demand(MaxQueuedEvents >= 1, nameof(MaxQueuedEvents), "must be at least 1");
        return this with
        {
            ConnectTimeout = Counted(ConnectTimeout),
            RequestTimeout = Counted(RequestTimeout),
            CloseTimeout = Counted(CloseTimeout),
        };
    }

    internal ClientTransport TransportTo(ConnectionString servers) =>
        Transport ?? SimulatedTransport ?? InProcessServers.Find(servers.Servers[0]) ?? new TcpTransport(Tls);

    /// <summary>Returns a time that a timer accepts.</summary>
    internal static TimeSpan Counted(TimeSpan span) => span <= LongestTimer ? span : Timeout.InfiniteTimeSpan;

    private static void Demand(bool holds, string option, string rule)
    {
        if (!holds)
            throw new ArgumentException($"ZooClientOptions.{option} {rule}.");
    }
}
