using System.Diagnostics.CodeAnalysis;
using Quorate.Hosts;

namespace Quorate;

/// <summary>
/// Represents one session of a <see cref="QuorateConnection"/>, which owns it and closes it. Use it for code that is tied to one session,
/// and for the less common operations. The session pipelines requests, reconnects to any server while it is alive, and restores its
/// watches. This class is thread-safe.
/// </summary>
/// <remarks>
/// Once the session expires, every call throws <see cref="SessionExpiredException"/>. Get the next session from the connection, and do not
/// act on decisions made in the old one. Paths start with a slash and are relative to the chroot.
/// <para>
/// Requests execute in call order, and are queued while the client is disconnected. A request that is in flight when the connection is
/// lost, or that exceeds <see cref="QuorateOptions.RequestTimeout"/>, fails with <see cref="ConnectionLossException"/>, or with
/// <see cref="UnknownOutcomeException"/> if it may have been applied.
/// </para>
/// </remarks>
[SuppressMessage("Design", "CA1001", Justification = "Only the owner may close a session. A borrower would end every lock of the process.")]
public sealed partial class QuorateSession
{
    /// <summary>The ticket of the request that closes the session. Every other request has its own ticket.</summary>
    private const int NoTicket = 0;

    private const int RearmingBytes = 128 << 10;

    private readonly QuorateOptions _options;
    private readonly ConnectionString _servers;
    private readonly ClientTransport _transport;
    private readonly Lock _gate = new();
    private readonly CompletionPump _pump;
    private readonly Kernel.Clients.ClientSession _client;
    private readonly ClientEffects _effects = new();
    private readonly ConcurrentQueue<ClientOperation> _submitted = new();
    private readonly List<ClientOperation?> _underWay = [null];    // by ticket
    private readonly Stack<int> _freeTickets = new();
    private readonly TaskCompletionSource<SessionState> _firstConnected = new();
    private readonly TaskCompletionSource<SessionState> _ended = new();
    private readonly ITimer _timer;
    private readonly int _chrootBytes;
    private Link? _link;
    private Instant _armedFor = Instant.Never;
    private Instant _readsUntil = Instant.Origin;
    private Exception? _failure;
    private string _lastFault = "";
    private bool _wasRejected;   // whether a server has answered, but not opened a session
    private volatile SessionState _state;
    private int _isDisposed;

    /// <summary>Creates a client that does not connect yet.</summary>
    private QuorateSession(QuorateOptions options)
    {
        _options = options.Validated();
        _servers = Quorate.ConnectionString.Parse(options.ConnectionString);
        _transport = options.TransportTo(_servers);
        bool Prefetch(int server) =>
            _transport is not TcpTransport { ResolvesNames: true } || HostConnector.Prefetch(_servers.Servers[server].Host);
        for (var server = 0; server < _servers.Servers.Count; server++)
            Prefetch(server);   // resolve in parallel, so that slow DNS does not use up connection attempts one by one
        Callbacks = new(options.CallbackFailed, _transport);
        _chrootBytes = Encoding.UTF8.GetByteCount(_servers.Chroot);
        _defaultAcl = new(_options.EffectiveAcl);
        _pump = new(this);
        if (OwnThreads.IsRealTime(_transport.Time))
            _callbackThreads = new(OwnThreads.StartForCallbacks, idleTime: TimeSpan.FromMilliseconds(100));
        StateChanged += Count;
        var settings = new ClientSettings
        {
            Servers = _servers.Servers.Count,
            HasAddress = Prefetch,
            SessionTimeout = options.SessionTimeout,
            RequestTimeout = _options.RequestTimeout,
            AcceptsReadOnly = options.AcceptsReadOnly,
            ClockDrift = options.ClockDrift,
            FenceLead = FenceLead,
            MaxOutstandingRequests = options.MaxOutstandingRequests,
            FrameBytes = options.MaxRequestBytes,
            SetWatchesBytes = Math.Min(RearmingBytes, options.MaxRequestBytes),
        };
        var seed = options.Seed ?? BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong)));
        _client = new(settings, seed);
        CounterTurns = new(new SeededRandom(seed).Split());
        _timer = CreateDeadline(() => Process(Tick));
    }

    /// <summary>Opens a session. The caller owns it, and must call <see cref="DisposeAsync"/>.</summary>
    /// <exception cref="ArgumentException">
    /// An option is invalid, the chroot does not exist, or the session file cannot be written.
    /// </exception>
    /// <exception cref="AuthFailedException">A server rejected a credential.</exception>
    /// <exception cref="ConnectionLossException">
    /// No session could be opened within <see cref="QuorateOptions.ConnectTimeout"/>.
    /// </exception>
    internal static async ValueTask<QuorateSession> ConnectAsync(QuorateOptions options, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(options);
        var client = new QuorateSession(options);
        client._transport.AttemptBegins(client._servers);
        try
        {
            await client.Open(cancellationToken).ConfigureAwait(IsSimulated);
            client.WriteSessionFile();
            await client.ClosePredecessors(cancellationToken).ConfigureAwait(IsSimulated);
            client._transport.AttemptEnded(client._servers, problem: null);
            return client;
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            _ = client.DisposeAsync().AsTask();   // in the background: the caller no longer waits
            throw;
        }
        catch (Exception problem)
        {
            client._transport.AttemptEnded(client._servers, problem);
            await client.DisposeAsync().ConfigureAwait(IsSimulated);
            throw;
        }
    }

    /// <summary>Opens a session with default options.</summary>
    /// <inheritdoc cref="ConnectAsync(QuorateOptions, CancellationToken)"/>
    internal static ValueTask<QuorateSession> ConnectAsync(string connectionString, CancellationToken cancellationToken = default) =>
        ConnectAsync(new QuorateOptions { ConnectionString = connectionString }, cancellationToken);

    /// <summary>
    /// Occurs when the session state changes. Events are raised in order, one at a time. Handlers must return quickly. Any exceptions they
    /// throw are passed to <see cref="QuorateOptions.CallbackFailed"/>.
    /// </summary>
    public event Action<SessionState>? StateChanged;

    /// <summary>Gets the last known session state.</summary>
    public SessionState State => _state;

    /// <summary>
    /// Gets the local address of the most recent connection, or <see langword="null"/> if the transport has none. Other hosts on that
    /// network can reach this machine at this address.
    /// </summary>
    public IPAddress? LocalAddress { get; private set; }

    /// <summary>Gets the session ID.</summary>
    public SessionId Id => Ask(static client => client.Session);

    /// <summary>Gets the session timeout that the server granted.</summary>
    public TimeSpan SessionTimeout => Ask(static client => client.Timeout);

    /// <summary>
    /// The fence: before this instant of <see cref="Now"/>, the session cannot have ended unless this client has closed it. From then on,
    /// it may have expired. The fence advances with each request that a leader confirms. If <see cref="ArePongsConfirmed"/> is false, only
    /// writes advance it; once there has been an election or a lock, the client sends such writes itself.
    /// </summary>
    internal Instant FenceAt => _failure is null ? Ask(static client => client.FenceAt) + FenceLead : Instant.Origin;

    /// <summary>
    /// Whether a ping response proves that the current leader has renewed the session. Quorate servers advertise this during the
    /// handshake, whereas ZooKeeper followers answer pings locally.
    /// </summary>
    internal bool ArePongsConfirmed => Ask(static client => client.ArePongsConfirmed);

    /// <summary>The current time of the client's clock, which continues while the machine is suspended.</summary>
    internal Instant Now => NowOf(_transport.Time);

    /// <summary>Gets the clock and timers that the session uses.</summary>
    public TimeProvider Time => _transport.Time;

    /// <summary>Gets a task that completes with the session's final state: expired, closed, or authentication failed.</summary>
    public Task<SessionState> Ended => _ended.Task;

    /// <summary>
    /// Closes the session, which deletes its ephemeral znodes and watches. Waits up to <see cref="QuorateOptions.CloseTimeout"/> for the
    /// server to confirm.
    /// </summary>
    /// <remarks>Deliberately not <see cref="IAsyncDisposable"/>: only code that can open a session can close it.</remarks>
    internal async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _isDisposed, 1) != 0)
            return;
        _chrootAclTimer?.Dispose();
        await GiveUpRecipes().ConfigureAwait(IsSimulated);
        if (State == SessionState.Connected)
            try
            {
                await CloseSession().WaitAsync(_options.CloseTimeout, _transport.Time).ConfigureAwait(IsSimulated);
            }
            catch (TimeoutException)
            {
                // The session is left to expire.
            }
        if (State == SessionState.Expired && _failure is null)
            DeleteSessionFile();
        Process(Abandon);
        await _timer.DisposeAsync().ConfigureAwait(IsSimulated);
    }

    /// <summary>Ends all locks and leaderships, and notifies their holders, before the request that closes the session is sent.</summary>
    private async Task GiveUpRecipes()
    {
        lock (_gate)
        {
            _isClosing = true;
            if (_runs.Count == 0)
                return;
        }
        Process(EndRecipes);
        await WaitForCallbacks().ConfigureAwait(IsSimulated);
        var told = new TaskCompletionSource<bool>();
        Deliver(new TaskResult<bool>(told, true));   // after the completions for the holders
        await told.Task.ConfigureAwait(IsSimulated);
    }

    private async Task CloseSession()
    {
        try
        {
            var closing = _plainOperations.Rent(OpCode.CloseSession, null, static (in _, ref _) => default);
            await CallTime.WithoutTimeout(() => Begin(closing, CancellationToken.None)).ConfigureAwait(IsSimulated);
            DeleteSessionFile();
        }
        catch (QuorateException)
        {
            // The session is already gone, or is left to expire.
        }
    }

    /// <summary>
    /// Begins to connect. The kernel keeps the credentials, and sends them first on this and every later connection. Returns one task per
    /// credential, whose result is the error, or null if the credential was accepted.
    /// </summary>
    private Task<QuorateException?>[] BeginConnecting()
    {
        Task<QuorateException?>[] logins;
        lock (_gate)   // no connection begins before all credentials are submitted
            logins = [.. _options.Credentials.Select(each => LogIn(each.Scheme, each.Credential))];
        Process(Tick);
        return logins;
    }

    private async Task<QuorateException?> LogIn(string scheme, byte[] credential)
    {
        try
        {
            await CallTime.WithoutTimeout(() => AddAuthAsync(scheme, credential, CancellationToken.None)).ConfigureAwait(IsSimulated);
            return null;
        }
        catch (QuorateException rejection)
        {
            return rejection;
        }
    }

    /// <summary>Waits for a session, logs in, and checks the chroot, until the connect timeout.</summary>
    private async Task Open(CancellationToken cancellationToken)
    {
        var logins = BeginConnecting();
        using var timeout = new CancellationTokenSource(_options.ConnectTimeout, _transport.Time);
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, timeout.Token);
        try
        {
            await _firstConnected.Task.WaitAsync(deadline.Token).ConfigureAwait(IsSimulated);
            foreach (var login in logins)
                if (await login.WaitAsync(deadline.Token).ConfigureAwait(IsSimulated) is { } rejection)
                    throw rejection;
            while (_servers.Chroot.Length > 0)
                try
                {
                    await EnterChroot(deadline.Token).ConfigureAwait(IsSimulated);
                    return;
                }
                catch (QuorateException lost) when (lost.Code == ErrorCode.ConnectionLoss)
                {
                    // The retry waits for the next connection.
                }
        }
        catch (SessionExpiredException) when (_failure is null)
        {
            // No caller has seen this session yet, so report a retryable connection failure instead of an expiry.
            throw new ConnectionLossException(
                OpCode.CreateSession, null, $"The connection was lost, and the new session expired before it could be used.{LastFault}");
        }
        catch (OperationCanceledException) when (deadline.IsCancellationRequested)
        {
            cancellationToken.ThrowIfCancellationRequested();
            throw new ConnectionLossException(OpCode.CreateSession, null, SilentFolder("opened no session") ??
                $"None of {string.Join(", ", _servers.Servers)} opened a session within {_options.ConnectTimeout.TotalSeconds:0.###} s " +
                $"(QuorateOptions.ConnectTimeout).{LastFault} {ClientErrors.ConnectAdvice(_wasRejected)}");
        }
    }

    internal TimeSpan RequestTimeout => _options.RequestTimeout;

    private string? Folder => (_transport as TcpTransport)?.Folder;

    private string? SilentFolder(string what) => Folder is not { } folder ? null
        : $"The server in {folder} {what} within {_options.ConnectTimeout.TotalSeconds:0.###} s.{LastFault} "
            + (_wasRejected ? ClientErrors.ConnectAdvice(wasRejected: true) : $"Run quorate status --dir {folder} to find out why.");

    internal static Instant NowOf(TimeProvider time) =>
        new((long)(time.GetTimestamp() * ((double)TimeSpan.TicksPerSecond / time.TimestampFrequency)));

    private string LastFault => _lastFault.Length == 0 ? "" : $" Last attempt: {_lastFault.TrimEnd('.')}.";

    private T Ask<T>(Func<Kernel.Clients.ClientSession, T> question)
    {
        lock (_gate)
            return question(_client);
    }

    /// <returns>The token for the caller's ValueTask.</returns>
    private short Submit<T>(ClientOperation<T> operation, CancellationToken cancellationToken)
    {
        operation.CalledAt = RequestTimeout == Timeout.InfiniteTimeSpan ? Instant.Never : CallTime.Current ?? Now;
        var token = operation.Register(this, cancellationToken);
        _submitted.Enqueue(operation);
        _pump.Schedule();
        return token;
    }
}
