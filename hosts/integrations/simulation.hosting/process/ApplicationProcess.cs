using System.Globalization;
using Microsoft.Extensions.Logging;

namespace Quorate.Simulation.Applications;

/// <summary>An application from its start to its crash or exit. It provides the simulated runtime services that the hooks call.</summary>
/// <remarks>
/// The simulated machine's work queue replaces the thread pool, and likewise has no synchronization context. A step must not block the
/// simulator's thread, but a typical Main blocks in app.Run(), perhaps after some awaits. So steps run on a coroutine until the host has
/// started, and again during shutdown. Other steps run directly, because a thread switch costs more than most steps.
/// </remarks>
internal sealed class ApplicationProcess : ProgramRun, IProcess
{
    private const int FailedStartsMax = 10;

    private static readonly TimeSpan ShortLife = TimeSpan.FromSeconds(5);

    /// <summary>
    /// The grace period during which a new instance may not yet be registered with service discovery. It is measured from the start of its
    /// generic host or, until then, from the start of its process.
    /// </summary>
    private static readonly TimeSpan Youth = TimeSpan.FromSeconds(30);

    private readonly ChaosApplication _application;
    private readonly Times.TrueTime _started;
    private readonly ExecutionContext _cleanContext = ExecutionContext.Capture()!;
    private readonly List<Coroutine> _coroutines = [];
    private readonly ProgramTransport _transport;
    private RandomStream _random;
    private bool _needsHost, _isInFirstStepOfMain, _hasMainEnded, _isShuttingDown;

    public ApplicationProcess(ProgramComputer computer, ChaosApplication application)
        : base(computer)
    {
        _application = application;
        _started = computer.World.Now;
        _transport = new(computer, this);
        _random = new(computer.Draw(), "process");
        Id = 1 + _random.Below(4_000_000);
        _needsHost = application.NeedsHost;
        Sockets = new(this);
        Errors = new(this, application);
        Host = new(this, application.Overrides, application.HostBuilt);
        Variables = new(StringComparer.OrdinalIgnoreCase)
        {
            ["ConnectionStrings__quorate"] = ProgramTransport.ConnectionString(computer.World.Members.Length),
            ["ASPNETCORE_URLS"] = "http://*:80",
            ["HOSTNAME"] = Name,
            // Avoid FileSystemWatcher, which needs a real thread.
            ["DOTNET_hostBuilder__reloadConfigOnChange"] = "false",
            ["DOTNET_USE_POLLING_FILE_WATCHER"] = "true",
        };
        foreach (var (name, value) in application.Variables)
            Variables[name] = value;
        Queue(() => Begin(() => RunMain(application.Main)));
    }

    /// <summary>The process whose code runs on this thread, or null.</summary>
    public static ApplicationProcess? Current
    {
        get => IProcess.Current as ApplicationProcess;
        set
        {
            IProcess.Current = value;
            ProgramTransport.UseOnThisThread(value?._transport);
        }
    }

    public int Id { get; }

    public Dictionary<string, string> Variables { get; }

    public TimeProvider Clock => Computer.Time;

    public Dictionary<object, IDisposable> Substitutes { get; } = new(ReferenceEqualityComparer.Instance);

    /// <summary>The databases that stand in for PostgreSQL or SQL Server, where transactions are READ COMMITTED by default.</summary>
    public HashSet<ChaosSqlDatabase> StandInDatabases { get; } = [];

    public SocketTable Sockets { get; }

    public HostInterceptor Host { get; }

    public ErrorWatch Errors { get; }

    public ThrownExceptions Thrown { get; } = new();

    public override bool IsStarting => _needsHost && !Host.HasStarted;

    public override bool IsShuttingDown => _isShuttingDown;

    public bool IsYoung => Computer.World.Now - (Host.StartedAt ?? _started) < Youth;

    /// <summary>
    /// Whether the application may run synchronous SQL statements. They are allowed only during startup, for example to seed data.
    /// </summary>
    public bool MayWaitForDatabase => !Host.HasStarted && (_needsHost || _isInFirstStepOfMain);

    public ulong NextRandom() => _random.Next();

    public void Queue(Action work) => Post(static work => ((Action)work!)(), work);

    // Timer callbacks go through the work queue, as real ones go through the thread pool. The Quorate client's work can therefore run
    // before a timer that is already due, as it can in production, where the client has dedicated threads.
    public IDisposable StartTimer(Action callback, TimeSpan due, TimeSpan period) => NewTimer(_ => Queue(callback), null, due, period);

    public ValueTask<Stream> ConnectAsync(DnsEndPoint server, CancellationToken cancellationToken) =>
        Sockets.ConnectAsync(server, cancellationToken);

    public void Block(Task until)
    {
        if (Coroutine.Current is not { } coroutine)
            throw Refuse("blocks a thread after its host has started. Use the asynchronous method, or replace the service that blocks");
        until.ConfigureAwait(false).GetAwaiter().UnsafeOnCompleted(() => Queue(coroutine.Resume));
        coroutine.Suspend();
    }

    public Exception Refuse(string what)
    {
        var message = $"{Name} left the simulation: it {what}.";
        // Report the failure directly as well, because the application may catch and ignore the returned exception.
        if (!IsOver)
            Computer.World.Checkers.Report(nameof(Escape), $"{message}\n{StackOfApplication()}");
        return new NotSupportedException(message);
    }

    public void Exit(int code) => Exit($"it called Environment.Exit({code})", hasFailed: code != 0);

    public void BuildsHost() => _needsHost = true;

    public void TaskFailed(Task task) => Errors.TaskFailed(task);

    public void Logged(LogLevel level, Exception? exception, Func<string> text)
    {
        if (IsOver)
            return;
        if (level >= LogLevel.Error && (exception ?? Thrown.QuotedIn(text())) is { } problem)
            Errors.Logged(problem);
        if (!Computer.KeepsLog || exception is ErrorWatch.Probe)
            return;
        var isWarning = level >= LogLevel.Warning;
        var verb = isWarning ? "warned" : "logged";
        var cause = exception is null ? "" : $" ({exception.GetType().Name}: {exception.Message})";
        Computer.AddToStory($"{verb}: {text()}{cause}".ReplaceLineEndings(" "), isWarning);
    }

    public void MainReturned(int code)
    {
        Host.ThrowIfServiceFailed();
        // A Main that returns 0 without building a generic host is a command-line tool, so stop waiting for its host to start. In all other
        // cases, such as a Main that caught a startup failure, keep waiting.
        if (code == 0 && !Host.IsConfigured)
            _needsHost = false;
        Exit($"Main returned {code}", hasFailed: code != 0 || Host is { IsConfigured: true, HasStarted: false });
    }

    // The shutdown request is ignored during startup, because a deployment does not stop an instance that is still starting. It is also
    // ignored after the main function has returned, because no application code is left to stop the host.
    public override void ShutDown()
    {
        if (IsOver || _isShuttingDown || _hasMainEnded || Host.Running is not { } host)
            return;
        _isShuttingDown = true;
        var world = Computer.World;
        var begun = world.Now;
        world.Counts.Fired(FaultClass.Restart);
        Computer.AddToStory("was asked to shut down", isWarning: false);
        Queue(() =>
        {
            // Start this timer first, so that it fires before the host's own shutdown timeout, which would abandon the services and exit
            // normally.
            NewTimer(_ => ShutdownTimedOut(begun, host.ShutdownTimeout), null, host.ShutdownTimeout, Timeout.InfiniteTimeSpan);
            host.Lifetime.StopApplication();
        });
    }

    public override void ResetConnections() => Sockets.ResetAll();

    public override IEnumerable<TaskFailure> UnawaitedFailures() => Errors.UnawaitedFailures();

    public override void End()
    {
        if (IsOver)
            return;
        base.End();
        Errors.ProcessEnded();
        foreach (var client in Substitutes.Values.OfType<SqlClient>())
            client.Dispose();
    }

    public override T Outside<T>(Func<T> function)
    {
        var before = Current;
        Current = null;
        try
        {
            return function();
        }
        finally
        {
            Current = before;
        }
    }

    public override void Enter(Action what)
    {
        var before = Current;
        Current = this;
        try
        {
            what();
        }
        catch (Exception) when (IsOver)
        {
            // The simulated process exited during this step, so the exception is only unwinding its stack.
        }
        finally
        {
            Current = before;
        }
    }

    public override void Release() => Enter(() =>
    {
        _coroutines.ForEach(static coroutine => coroutine.Dispose());
        Host.DisposeServices();
    });

    protected override void RunStep(SendOrPostCallback callback, object? state)
    {
        if (Host.HasStarted && !_isShuttingDown)
            Step();
        else
            IdleCoroutine().Run(Step);

        void Step() => ExecutionContext.Run(_cleanContext, callback.Invoke, state);
    }

    /// <summary>Kills the process, as an orchestrator does at the end of the grace period.</summary>
    private void ShutdownTimedOut(Times.TrueTime begun, TimeSpan timeout)
    {
        var overrun = string.Create(CultureInfo.InvariantCulture, $"did not exit within its shutdown timeout of {timeout.TotalSeconds} s");
        if (_application.Run.MayBeHeldUpSince(begun))
        {
            _application.Run.HasExcusedShutdown = true;
            Exit($"it {overrun}, and was killed", hasFailed: true);
            return;
        }
        Computer.World.Checkers.Report(
            "SlowShutdown",
            $"{Name} was asked to shut down and {overrun}, although no fault held it up. Pass the stopping token, or the "
            + "leadership's cancellation token, to every call that waits.");
    }

    private void Exit(string reason, bool hasFailed)
    {
        if (IsOver)
            return;
        // Report unawaited faulted tasks only if the process exits normally and on its own. A shutdown or failure may have interrupted the
        // application before it could await them.
        if (!hasFailed && !_isShuttingDown)
            Errors.ReportUnawaitedFailure();
        // Calls to this process fail until it restarts, which is not a bug in the callers.
        Errors.CalledTooEarly();
        Computer.Exit(reason, isWarning: hasFailed || !_isShuttingDown);
        // Detect crash loops: an application that never starts violates no invariant, so the test would pass vacuously.
        var world = Computer.World;
        var isFailedStart = hasFailed && world.Phase != Phase.Storm && world.Now - _started < ShortLife;
        _application.FailedStarts = isFailedStart ? _application.FailedStarts + 1 : 0;
        if (_application.FailedStarts == FailedStartsMax)
            world.Checkers.Report("CrashLoop", $"{Name} failed to start {FailedStartsMax} times with no fault injected: {reason}");
    }

    private Coroutine IdleCoroutine()
    {
        if (_coroutines.Find(static coroutine => coroutine.IsIdle) is { } idle)
            return idle;
        _coroutines.Add(new(this));
        return _coroutines[^1];
    }

    private async Task RunMain(Func<Task> main)
    {
        try
        {
            _isInFirstStepOfMain = true;
            var running = main();
            _isInFirstStepOfMain = false;
            await running;
            _hasMainEnded = true;
            Host.ThrowIfServiceFailed();
            if (!IsOver)
                _needsHost = false;
            if (_isShuttingDown)
                Exit("its function returned", hasFailed: false);
        }
        catch (Exception problem) when (IsOver || IsCausedByFault(problem))
        {
            Exit(problem.Message, hasFailed: true);
        }
        catch (Exception problem)
        {
            if (!Errors.ReportOtherDriver(problem))
                Computer.Fail(problem);
        }
    }

    private bool IsCausedByFault(Exception? problem) => problem switch
    {
        null => false,
        // Startup may depend on remote settings or on another service that is not reachable yet.
        TimeoutException or HttpRequestException when !Host.HasStarted => true,
        TransientSqlException => _application.Run.HasHadFault,
        _ => ProgramComputer.IsCausedByFault(problem) || IsCausedByFault(problem.InnerException),
    };

    /// <summary>Returns the stack without the frames of the simulator and of the compiler's helpers.</summary>
    private static string StackOfApplication()
    {
        string[] hidden = ["Quorate.Simulation", "System.Runtime.CompilerServices", "System.Reflection"];
        var frames = new StackTrace(fNeedFileInfo: true).GetFrames().Where(frame => !IsHidden(frame.GetMethod()?.DeclaringType?.Namespace));
        return new StackTrace(frames).ToString().TrimEnd();

        bool IsHidden(string? space) => space is not null && hidden.Any(prefix => space.StartsWith(prefix, StringComparison.Ordinal));
    }
}
