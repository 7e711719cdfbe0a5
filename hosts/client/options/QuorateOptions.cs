using System.Net.Security;

namespace Quorate;

/// <summary>
/// Provides the options of a <see cref="QuorateConnection"/>: its servers, identity, timeouts and service registry. A connection copies
/// them when it is created. Under the generic host, they are bound from the <c>QuorateClient</c> configuration section.
/// </summary>
public sealed partial record QuorateOptions
{
    static QuorateOptions() => AclConverter.Register();

    /// <summary>Gets or sets the servers and the chroot: <c>host:2181,host:2181/chroot</c>. Required.</summary>
    public string ConnectionString { get; set; } = "";

    /// <summary>
    /// Gets or sets the digest credential (<c>user:password</c>), or <see langword="null"/> for none. It is sent before any other request,
    /// in every session and after every reconnect.
    /// </summary>
    public string? Credential
    {
        get;
        set
        {
            field = value;
            IsCredentialInherited = false;
        }
    }

    /// <summary>
    /// Gets or sets the access control list of every znode that the connection creates without an explicit one, including the znodes of
    /// all recipes and their missing parents, or <see langword="null"/> for the default: the chroot's ACL if that has no <c>world</c>
    /// entry, and otherwise <see cref="AclRule.Open"/>. Existing znodes keep their ACLs.
    /// </summary>
    /// <remarks>
    /// <see cref="AclRule.Creator"/> admits only clients with the same identity. Contenders for a lock must be able to read each other's
    /// znodes, and the callers of a service must be able to read its instances.
    /// </remarks>
    public IReadOnlyList<AclRule>? DefaultAcl { get; set; }

    /// <summary>
    /// Gets or sets a value indicating whether to use TLS with the system's trusted CAs. Setting <see cref="Tls"/> implies TLS.
    /// </summary>
    public bool UseTls { get; set; }

    /// <summary>
    /// Gets or sets the TLS options, for a private CA or a client certificate. <see cref="ClientTls"/> creates them from PEM files. If
    /// <see langword="null"/>, <see cref="UseTls"/> decides whether TLS is used.
    /// </summary>
    public SslClientAuthenticationOptions? Tls { get; set; }

    /// <summary>
    /// Gets or sets the session timeout to request. The server may clamp it to its own limits; see
    /// <see cref="QuorateSession.SessionTimeout"/>.
    /// </summary>
    public TimeSpan SessionTimeout { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>Gets or sets the timeout for each attempt to open a session.</summary>
    public TimeSpan ConnectTimeout { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// Gets or sets the timeout for a read or write, including time spent waiting for a connection, or
    /// <see cref="Timeout.InfiniteTimeSpan"/> for no timeout. A request that times out fails with <see cref="ConnectionLossException"/>, or
    /// with <see cref="UnknownOutcomeException"/> if it is a write that was already sent. The timeout does not apply to waiting for a lock
    /// or an event.
    /// </summary>
    public TimeSpan RequestTimeout { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// Gets or sets how long <see cref="QuorateConnection.DisposeAsync"/> waits for the server to close the session. After that, the
    /// session is left to expire.
    /// </summary>
    public TimeSpan CloseTimeout { get; set; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Gets or sets the maximum clock drift, in parts per million. Lease deadlines are safe only within this bound.
    /// </summary>
    public int ClockDrift { get; set; } = 1000;

    /// <summary>
    /// Gets or sets the maximum number of outstanding requests. Additional requests fail immediately with
    /// <see cref="TooManyRequestsException"/>.
    /// </summary>
    public int MaxOutstandingRequests { get; set; } = 10_000;

    /// <summary>
    /// Gets or sets the maximum request size in bytes, which corresponds to the servers' jute.maxbuffer. A larger request fails
    /// without being sent, and the connection stays open.
    /// </summary>
    public int MaxRequestBytes { get; set; } = 1_048_575;

    /// <summary>
    /// Gets or sets the maximum reply size in bytes. The client disconnects from a server that sends a larger reply.
    /// </summary>
    public int MaxReplyBytes { get; set; } = 64 << 20;

    /// <summary>
    /// Gets or sets the maximum number of queued events per watch. If the queue overflows, the watch fails and the consumer must
    /// reread the znodes.
    /// </summary>
    public int MaxQueuedEvents { get; set; } = 100_000;

    /// <summary>
    /// Gets or sets a value indicating whether to create the chroot if it does not exist. If <see langword="false"/>, a missing
    /// chroot is an error.
    /// </summary>
    public bool CreateChroot { get; set; }

    /// <summary>
    /// Gets or sets a local directory for session files, or <see langword="null"/> for none. When this is set, the session can be
    /// closed as soon as this process exits instead of timing out. It is closed by <c>quorate witness</c>, or by the same user's next
    /// process that connects with the same directory. This option takes effect only on Linux. Do not set it if child processes rely on this
    /// session's locks, or if another process will resume the session.
    /// </summary>
    public string? SessionDirectory { get; set; }

    /// <summary>
    /// Gets or sets how long the session stays open after this process exits, to allow for in-flight requests to other systems. Applies
    /// only with <see cref="SessionDirectory"/>. The maximum is one minute, and the session still expires if its timeout elapses first.
    /// </summary>
    public TimeSpan LockDelay { get; set; }

    /// <summary>
    /// Gets or sets the callback that receives exceptions thrown by your event handlers. If <see langword="null"/>, they are
    /// rethrown on a thread pool thread and terminate the process, like unhandled exceptions in a timer callback.
    /// </summary>
    public Action<Exception>? CallbackFailed { get; set; }

    /// <summary>Gets or sets the transport to an in-memory or simulated cluster, or <see langword="null"/> for TCP.</summary>
    public ClientTransport? Transport { get; set; }

    /// <summary>
    /// Gets or sets the seed used to randomize server order and retry delays, or <see langword="null"/> for a random seed.
    /// </summary>
    public ulong? Seed { get; set; }

    /// <summary>The ACL of new znodes, unless they inherit that of a private chroot.</summary>
    internal IReadOnlyList<AclRule> EffectiveAcl => DefaultAcl ?? AclRule.Open;

    /// <inheritdoc cref="ClientSettings.AcceptsReadOnly"/>
    internal bool AcceptsReadOnly { get; init; }

    /// <summary>Whether the credential comes from the configuration that all connections share, and was not set for this one.</summary>
    internal bool IsCredentialInherited { get; set; }

    /// <summary>Credentials of any scheme, which the command line accepts.</summary>
    internal IReadOnlyList<(string Scheme, byte[] Credential)> OtherCredentials { get; init; } = [];

    /// <summary>All credentials that a session sends on each connection, before its first request.</summary>
    internal IReadOnlyList<(string Scheme, byte[] Credential)> Credentials =>
        Credential is null ? OtherCredentials : [("digest", Encoding.UTF8.GetBytes(Credential)), .. OtherCredentials];

    /// <summary>
    /// Called with a description of each connection failure, and whether a server has rejected the session. Runs inside the client's lock.
    /// </summary>
    internal Action<string, bool>? LinkFailed { get; init; }

    /// <summary>The longest time that a timer supports, seven weeks. Longer timeouts count as infinite.</summary>
    private static readonly TimeSpan LongestTimer = TimeSpan.FromMilliseconds(uint.MaxValue - 1);

    /// <summary>Returns the connection string. Unlike the default text of a record, this never reveals the credential.</summary>
    public override string ToString() => ConnectionString;

    /// <summary>Checks the options, and returns a copy in which timeouts that are too long for a timer are infinite.</summary>
    internal QuorateOptions Validated()
    {
        ArgumentNullException.ThrowIfNull(ConnectionString);
        Reject(nameof(Credential), Credential is null ? null : TypedValues.CredentialFault(Credential));
        Demand(EffectiveAcl.Count > 0, nameof(DefaultAcl), "must have an entry; AclRule.Creator admits only this identity");
        Demand(
            EffectiveAcl.All(static rule => rule is { Scheme: not null, Id: not null }), nameof(DefaultAcl),
            "has an invalid entry; each needs a scheme, an id and permissions, such as world:anyone:r");
        Demand(SessionTimeout.TotalMilliseconds is > 0 and <= int.MaxValue, nameof(SessionTimeout), "must be positive and at most 24 days");
        Demand(
            ConnectTimeout > TimeSpan.Zero || ConnectTimeout == Timeout.InfiniteTimeSpan, nameof(ConnectTimeout),
            "must be positive or infinite");
        Demand(
            RequestTimeout > TimeSpan.Zero || RequestTimeout == Timeout.InfiniteTimeSpan, nameof(RequestTimeout),
            "must be positive or infinite");
        Demand(CloseTimeout >= TimeSpan.Zero || CloseTimeout == Timeout.InfiniteTimeSpan, nameof(CloseTimeout), "must not be negative");
        Demand(ClockDrift is >= 0 and < 1_000_000, nameof(ClockDrift), "must be between 0 and 999,999");
        Demand(MaxOutstandingRequests is >= 1 and <= 1 << 30, nameof(MaxOutstandingRequests), "must be between 1 and 1,073,741,824");
        Demand(MaxRequestBytes >= 1024, nameof(MaxRequestBytes), "must be at least 1024");
        Demand(MaxReplyBytes >= 1024, nameof(MaxReplyBytes), "must be at least 1024");
        Demand(SessionDirectory is not "", nameof(SessionDirectory), "must be a directory path or null");
        Demand(LockDelay >= TimeSpan.Zero && LockDelay <= SessionFile.LockDelayMax, nameof(LockDelay), "must be between 0 and 1 minute");
        Demand(MaxQueuedEvents >= 1, nameof(MaxQueuedEvents), "must be at least 1");
        Demand(SuspectTimeout.TotalDays is >= 0 and <= 30, nameof(SuspectTimeout), "must be between 0 and 30 days");
        Reject(nameof(ServicesRoot), TypedValues.RootFault(ZnodePath.Checked(ServicesRoot)));
        return this with
        {
            DefaultAcl = DefaultAcl is null ? null : DefaultAcl.SequenceEqual(AclRule.Open) ? AclRule.Open : [.. DefaultAcl],
            ConnectTimeout = Counted(ConnectTimeout),
            RequestTimeout = Counted(RequestTimeout),
            CloseTimeout = Counted(CloseTimeout),
        };
    }

    internal ClientTransport TransportTo(ConnectionString servers)
    {
        var tls = UseTls ? Tls ?? new() : Tls;
        return Transport ?? SimulatedTransport ?? InProcessServers.Find(servers.Servers[0]) ?? new TcpTransport(tls);
    }

    /// <summary>Returns the timeout, or infinity if it exceeds the maximum that a timer supports.</summary>
    internal static TimeSpan Counted(TimeSpan span) => span <= LongestTimer ? span : Timeout.InfiniteTimeSpan;

    private static void Demand(bool holds, string option, string rule) => Reject(option, holds ? null : rule);

    private static void Reject(string option, string? fault)
    {
        if (fault is not null)
            throw new ArgumentException($"QuorateOptions.{option} {fault}.");
    }
}
