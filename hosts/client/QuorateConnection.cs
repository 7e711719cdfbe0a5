namespace Quorate;

/// <summary>
/// Represents an application's connection to Quorate or ZooKeeper, used for data, locks and elections. This class is thread-safe; create
/// one instance and share it. It connects on first use and opens a new session whenever the current one expires or is closed.
/// </summary>
/// <remarks>
/// Reads and writes wait for a session, and fail like <see cref="GetSessionAsync"/> if none can be opened. If the session is lost before a
/// request is executed, the request is sent in the next session. A write is never applied twice. Concurrent calls may execute in any order.
/// <see cref="QuorateOptions.RequestTimeout"/> is measured from the start of the call, across sessions.
/// <para>
/// Ephemeral znodes and watches do not outlive their session, so recreate them for each session that <see cref="GetSessionsAsync"/> yields.
/// For a write that requires a lock, use <see cref="Lease.Transaction"/>.
/// </para>
/// </remarks>
public sealed partial class QuorateConnection : IAsyncDisposable
{
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();
    private readonly string _chroot;
    private readonly CancellationTokenSource _disposing = new();
    private readonly SeededRandom _random;
    private SessionNode _latest = new(null);
    private TaskCompletionSource<QuorateSession> _attempt = NewAttempt();
    private Task? _loop;
    private bool _isDisposed;

    /// <summary>
    /// A session, and a signal for the next one. Nodes are not linked, so that a slow reader does not keep all later sessions in memory.
    /// </summary>
    private sealed record SessionNode(QuorateSession? Session)
    {
        public TaskCompletionSource<bool> Next { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }

    /// <summary>Initializes a new instance of the <see cref="QuorateConnection"/> class without connecting.</summary>
    /// <param name="options">The options. The connection copies them, so later changes have no effect.</param>
    /// <exception cref="ArgumentException">The connection string is malformed, or an option is invalid.</exception>
    public QuorateConnection(QuorateOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        var servers = ConnectionString.Parse(options.ConnectionString);
        Options = options.Validated() with { Transport = options.TransportTo(servers) };
        _chroot = servers.Chroot;
        Callbacks = new(options.CallbackFailed, Options.Transport);
        _random = new(options.Seed ?? BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong))));
        Registry = new(this, options.ServicesRoot)
        {
            Layout = options.ServicesLayout,
            Zone = options.Zone,
            SuspectTimeout = options.SuspectTimeout,
            CacheDirectory = options.CacheDirectory,
            CacheMaxAge = options.CacheMaxAge,
        };
    }

    /// <summary>
    /// Initializes a new instance of the <see cref="QuorateConnection"/> class with the specified servers and default options.
    /// </summary>
    /// <param name="connectionString">The servers and an optional chroot: <c>host:2181,host:2181/chroot</c>.</param>
    /// <exception cref="ArgumentException">The connection string is malformed.</exception>
    public QuorateConnection(string connectionString)
        : this(new QuorateOptions { ConnectionString = connectionString }) { }

    /// <summary>
    /// Occurs when the session state changes or a new session starts. Handlers must return quickly. Any exceptions they throw are passed to
    /// <see cref="QuorateOptions.CallbackFailed"/>.
    /// </summary>
    public event Action<SessionState>? StateChanged;

    /// <summary>
    /// Occurs when an attempt to open a session fails. The connection retries automatically. Handlers must return quickly. Any exceptions
    /// they throw are passed to <see cref="QuorateOptions.CallbackFailed"/>.
    /// </summary>
    public event Action<Exception>? AttemptFailed;

    /// <summary>
    /// Gets the most recently opened session, which may no longer be alive, or <see langword="null"/> if none has been opened.
    /// </summary>
    public QuorateSession? Current => Volatile.Read(ref _latest).Session;

    /// <summary>Logs a warning of a recipe that keeps running; null if the host has no logger.</summary>
    internal Action<string>? WarningLog { get; set; }

    /// <summary>Reports a rejection that no caller sees, in the host's log or else on standard error.</summary>
    internal void WarnOfRejection(string warning) =>
        Callbacks.Call(WarningLog ?? (static line => Console.Error.WriteLine($"Quorate: {line}")), warning);

    /// <summary>Gets the clock and timers that the sessions use.</summary>
    public TimeProvider Time => Options.Transport!.Time;

    /// <summary>Gets the error from the last attempt to open a session, or <see langword="null"/> if the attempt succeeded.</summary>
    public Exception? LastError { get; private set; }

    /// <summary>Why the last connection to a server failed, as a sentence; empty if none has failed.</summary>
    internal string LastFault => _lastFault.TrimStart();

    /// <summary>Invokes application callbacks and reports their exceptions. Recipes built on this connection use it too.</summary>
    internal Callbacks Callbacks { get; }

    internal QuorateOptions Options { get; }

    /// <summary>Receives each new session before anyone can use it. If it throws, the attempt fails.</summary>
    internal Action<QuorateSession>? SessionOpened { get; init; }

    /// <summary>Starts connecting in the background. Subsequent calls have no effect.</summary>
    /// <exception cref="ObjectDisposedException">The connection has been disposed.</exception>
    public void Open()
    {
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            _loop ??= RunLoop(_disposing.Token);
        }
    }

    /// <summary>Returns the current session. If there is none, waits for the outcome of the current attempt to open one.</summary>
    /// <remarks>All users of the connection share the session, and only the connection closes it.</remarks>
    /// <exception cref="ConnectionLossException">The attempt failed. The connection retries automatically.</exception>
    /// <exception cref="AuthFailedException">A server rejected the credential. The connection retries automatically.</exception>
    /// <exception cref="ArgumentException">The chroot does not exist, or the session file cannot be written.</exception>
    /// <exception cref="ObjectDisposedException">The connection has been disposed.</exception>
    public async ValueTask<QuorateSession> GetSessionAsync(CancellationToken cancellationToken = default)
    {
        Task<QuorateSession> attempt;
        lock (_gate)
        {
            if (LiveSession() is { } session)
                return session;
            attempt = _attempt.Task;
        }
        return await attempt.WaitFor(cancellationToken).ConfigureAwait(IsSimulated);
    }

    /// <summary>Yields the current session, followed by each session that replaces it.</summary>
    /// <exception cref="ObjectDisposedException">The connection has been disposed, which terminates the enumeration.</exception>
    public async IAsyncEnumerable<QuorateSession> GetSessionsAsync([EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        SessionNode node;
        lock (_gate)
        {
            Open();
            node = _latest;
        }
        while (true)
        {
            if (node.Session is { Ended.IsCompleted: false } session)
                yield return session;
            await node.Next.Task.WaitFor(cancellationToken).ConfigureAwait(IsSimulated);
            node = Volatile.Read(ref _latest);
        }
    }

    /// <summary>Closes the current session and stops opening new ones.</summary>
    public async ValueTask DisposeAsync()
    {
        Task? life;
        lock (_gate)
        {
            if (_isDisposed)
                return;
            _isDisposed = true;
            life = _loop;
            _loop ??= Task.CompletedTask;
        }
        _disposing.Cancel();
        if (life is not null)
            await life.ConfigureAwait(IsSimulated);
        var disposed = new ObjectDisposedException(nameof(QuorateConnection));
        _attempt.FailObserved(disposed);
        _latest.Next.FailObserved(disposed);
        _disposing.Dispose();
    }

    /// <summary>Creates a random number generator for a component that uses this connection.</summary>
    internal SeededRandom NewRandom()
    {
        lock (_gate)
            return new(_random.Next());
    }

    /// <summary>Creates another connection with the same identity, which also accepts a read-only member.</summary>
    internal QuorateConnection AcceptingReadOnly() => new(Options with { AcceptsReadOnly = true, Seed = NewRandom().Next() });

    /// <summary>Begins to connect, and returns the current session; null if there is none, or it has ended.</summary>
    private QuorateSession? LiveSession()
    {
        Open();
        return Current is { Ended.IsCompleted: false } session ? session : null;
    }

    private async Task RunLoop(CancellationToken stopping)
    {
        // Do not start the work inside the caller's lock.
        var continued = IsSimulated ? ConfigureAwaitOptions.ContinueOnCapturedContext : ConfigureAwaitOptions.None;
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding | continued);
        var pause = FirstPause;
        while (!stopping.IsCancellationRequested)
        {
            try
            {
                await RunSession(stopping).ConfigureAwait(IsSimulated);
                pause = FirstPause;
            }
            catch (OperationCanceledException) when (stopping.IsCancellationRequested)
            {
                return;
            }
            catch (Exception problem)
            {
                Report(problem);
            }
            await Task.Delay(NewRandom().Between(pause / 2, pause), Time, stopping)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | continued);
            pause = pause * 2 < LongestPause ? pause * 2 : LongestPause;
        }
    }

    /// <summary>Opens a session, and keeps it until it has ended or the connection is disposed.</summary>
    private async Task RunSession(CancellationToken stopping)
    {
        var options = Options with { Seed = NewRandom().Next(), LinkFailed = RecordFault };
        var session = await QuorateSession.ConnectAsync(options, stopping).ConfigureAwait(IsSimulated);
        try
        {
            SessionOpened?.Invoke(session);
            Publish(session);
            await session.Ended.WaitAsync(stopping).ConfigureAwait(IsSimulated);
        }
        finally
        {
            await session.DisposeAsync().ConfigureAwait(IsSimulated);
        }
    }

    private void Publish(QuorateSession session)
    {
        SessionNode former;
        TaskCompletionSource<QuorateSession> attempt;
        var node = new SessionNode(session);
        lock (_gate)
        {
            former = _latest;
            attempt = _attempt;
            LastError = null;
            _attempt = NewAttempt();
            Volatile.Write(ref _latest, node);
        }
        attempt.TrySetResult(session);   // before the handlers run, which may take time
        former.Next.TrySetResult(true);
        session.StateChanged += ReportState;
        ReportState(session.State);
    }

    private void ReportState(SessionState state) => Callbacks.Call(StateChanged, state);

    private void Report(Exception problem)
    {
        TaskCompletionSource<QuorateSession> attempt;
        lock (_gate)
        {
            attempt = _attempt;
            LastError = problem;
            _attempt = NewAttempt();
        }
        attempt.FailObserved(problem);
        Callbacks.Call(AttemptFailed, problem);
    }

    private static TaskCompletionSource<QuorateSession> NewAttempt() => new(TaskCreationOptions.RunContinuationsAsynchronously);
}
