using System.Net.Security;

namespace Quorate;

/// <summary>Provides immutable options for a client.</summary>
public sealed record QuorateOptions
{
    /// <summary>Gets or initializes the servers and the chroot: <c>host:2181,host:2181/chroot</c>.</summary>
    public required string ConnectionString { get; init; }

    /// <summary>
    /// Gets or initializes the session timeout to request. The server may clamp it to its own limits; see
    /// <see cref="QuorateSession.SessionTimeout"/>.
    /// </summary>
    public TimeSpan SessionTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Gets or initializes how long <see cref="QuorateSession.ConnectAsync(QuorateOptions, CancellationToken)"/> tries to open a session.
    /// </summary>
    public TimeSpan ConnectTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// Gets or initializes the timeout for a read or write, including time spent waiting for a connection, or
    /// <see cref="Timeout.InfiniteTimeSpan"/> for no timeout. A request that times out fails with <see cref="ConnectionLossException"/>, or
    /// with <see cref="UnknownOutcomeException"/> if it is a write that was already sent. The timeout does not apply to waiting for a lock
    /// or an event.
    /// </summary>
    public TimeSpan RequestTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// Gets or initializes how long <see cref="QuorateSession.DisposeAsync"/> waits for the server to close the session. After that, the
    /// session is left to expire.
    /// </summary>
    public TimeSpan CloseTimeout { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Gets or initializes the maximum clock drift, in parts per million. Lease deadlines are safe only within this bound.
    /// </summary>
    public int ClockDrift { get; init; } = 1000;

    /// <summary>
    /// Gets or initializes the maximum number of outstanding requests. Additional requests fail immediately with
    /// <see cref="TooManyRequestsException"/>.
    /// </summary>
    public int MaxOutstandingRequests { get; init; } = 10_000;

    /// <summary>
    /// Gets or initializes the maximum request size in bytes, which corresponds to the servers' jute.maxbuffer. A larger request fails
    /// without being sent, and the connection stays open.
    /// </summary>
    public int MaxRequestBytes { get; init; } = 1_048_575;

    /// <summary>
    /// Gets or initializes the maximum reply size in bytes. The client disconnects from a server that sends a larger reply.
    /// </summary>
    public int MaxReplyBytes { get; init; } = 64 << 20;

    /// <summary>
    /// Gets or initializes the maximum number of queued events per watch. If the queue overflows, the watch fails and the consumer must
    /// reread the znodes.
    /// </summary>
    public int MaxQueuedEvents { get; init; } = 100_000;

    /// <summary>
    /// Gets or initializes a value indicating whether to create the chroot if it does not exist. If <see langword="false"/>, a missing
    /// chroot is an error.
    /// </summary>
    public bool CreateChroot { get; init; }

    /// <summary>
    /// Gets or initializes a local directory for session files, or <see langword="null"/> for none. When this is set, the session can be
    /// closed as soon as this process exits instead of timing out. It is closed by <c>quorate witness</c>, or by the same user's next
    /// process that connects with the same directory. This option takes effect only on Linux. Do not set it if child processes rely on this
    /// session's locks, or if another process will resume the session.
    /// </summary>
    public string? SessionDirectory { get; init; }

    /// <summary>
    /// Gets or initializes how long the session stays open after this process exits, to allow for in-flight requests to other systems.
    /// Applies only with <see cref="SessionDirectory"/>. The maximum is one minute, and the session still expires if its timeout elapses
    /// first.
    /// </summary>
    public TimeSpan LockDelay { get; init; }

    /// <summary>
    /// Gets or initializes the callback that receives exceptions thrown by your event handlers. If <see langword="null"/>, they are
    /// rethrown on a thread pool thread and terminate the process, like unhandled exceptions in a timer callback.
    /// </summary>
    public Action<Exception>? CallbackFailed { get; init; }

    /// <summary>
    /// Gets or initializes the TLS options, or <see langword="null"/> for plain TCP. <see cref="ClientTls"/> creates them from PEM files.
    /// </summary>
    public SslClientAuthenticationOptions? Tls { get; init; }

    /// <summary>Gets or initializes the transport, or <see langword="null"/> for TCP.</summary>
    public ClientTransport? Transport { get; init; }

    /// <summary>
    /// Gets or initializes the seed used to randomize server order and retry delays, or <see langword="null"/> for a random seed.
    /// </summary>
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
    internal QuorateOptions Validated()
    {
        ArgumentNullException.ThrowIfNull(ConnectionString);
        Demand(
            ConnectTimeout > TimeSpan.Zero || ConnectTimeout == Timeout.InfiniteTimeSpan, nameof(ConnectTimeout),
            "must be positive or infinite");
        Demand(
            RequestTimeout > TimeSpan.Zero || RequestTimeout == Timeout.InfiniteTimeSpan, nameof(RequestTimeout),
            "must be positive or infinite");
        Demand(CloseTimeout >= TimeSpan.Zero || CloseTimeout == Timeout.InfiniteTimeSpan, nameof(CloseTimeout), "must not be negative");
        Demand(MaxReplyBytes >= 1024, nameof(MaxReplyBytes), "must be at least 1024");
        Demand(SessionDirectory is not "", nameof(SessionDirectory), "must be a directory path or null");
        Demand(LockDelay >= TimeSpan.Zero && LockDelay <= SessionFile.LockDelayMax, nameof(LockDelay), "must be between 0 and 1 minute");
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
            throw new ArgumentException($"QuorateOptions.{option} {rule}.");
    }
}
