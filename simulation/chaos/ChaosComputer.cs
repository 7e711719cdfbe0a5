using Quorate.Simulation.Programs;

namespace Quorate.Simulation;

/// <summary>
/// A simulated computer that runs your code, with one thread, drifting clocks and connections to the ensemble. It can be paused,
/// partitioned and crashed. After a crash its programs restart from their first line. Their memory is lost, and their finally blocks have
/// not run.
/// </summary>
public sealed class ChaosComputer
{
    private readonly ChaosRun _run;
    private readonly List<Func<Task>> _programs = [];

    internal ChaosComputer(ChaosRun run, string name) => (_run, Name) = (run, name);

    /// <summary>The name of the computer.</summary>
    public string Name { get; }

    /// <summary>
    /// The clocks and timers of the computer. Your code must take all its times and delays from here, or from <see cref="ZooClient.Time"/>,
    /// which is the same.
    /// </summary>
    public TimeProvider Time => Started.Time;

    /// <summary>The programs that run each time the computer starts.</summary>
    internal IReadOnlyList<Func<Task>> Programs => _programs;

    /// <inheritdoc cref="ProgramComputer.NewApplication"/>
    internal Func<ProgramComputer, ProgramRun>? NewApplication { get; private set; }

    internal ProgramComputer? Simulated { get; set; }

    internal ChaosRun ChaosRun => _run;

    private ProgramComputer Started => Simulated
        ?? throw new InvalidOperationException($"{Name} has not started. Use this only in the program that it runs.");

    /// <summary>
    /// Installs a program that runs when the computer starts. A computer can have several programs. A program that ends with
    /// <see cref="ConnectionLossException"/>, <see cref="UnknownOutcomeException"/>, <see cref="SessionExpiredException"/> or
    /// <see cref="StaleFencingTokenException"/> restarts after a second, as under a supervisor. Any other exception fails the run, also in
    /// a task that the program does not await.
    /// </summary>
    /// <exception cref="InvalidOperationException">Time has started in the world.</exception>
    public void Run(Func<ChaosComputer, Task> program)
    {
        ArgumentNullException.ThrowIfNull(program);
        _run.RequireNotStarted("Run must be called");
        if (NewApplication is not null)
            throw new InvalidOperationException($"{Name} runs an application. Give the program a computer of its own.");
        _programs.Add(() => program(this));
    }

    /// <summary>Installs an application, whose process starts itself.</summary>
    internal void Install(Func<ProgramComputer, ProgramRun> newApplication)
    {
        _run.RequireNotStarted("RunApplication must be called");
        if (NewApplication is not null || _programs.Count > 0)
            throw new InvalidOperationException($"{Name} already runs something. Give the application a computer of its own.");
        NewApplication = newApplication;
        _run.WorldThread.HasApplications = true;
    }

    /// <summary>Opens a session, as <see cref="ZooClient.ConnectAsync(ZooClientOptions, CancellationToken)"/> does.</summary>
    public ValueTask<ZooClient> ConnectAsync(ChaosEnsemble ensemble, CancellationToken cancellationToken = default) =>
        ZooClient.ConnectAsync(Options(ensemble), cancellationToken);

    /// <summary>Creates the options of a client on this computer. Change them with <c>with</c>, as in production.</summary>
    public ZooClientOptions Options(ChaosEnsemble ensemble)
    {
        ArgumentNullException.ThrowIfNull(ensemble);
        var life = Started.Running ?? throw new InvalidOperationException($"{Name} is off.");
        return new()
        {
            ConnectionString = ensemble.ConnectionString,
            Transport = new ProgramTransport(Started, life),
            Seed = Started.Draw(),
        };
    }
}
