using Quorate.Simulation.Programs;

namespace Quorate.Simulation;

/// <summary>
/// Represents a simulated machine that runs your code, with a single thread, drifting clocks and connections to the cluster. It can be
/// paused, partitioned and crashed. A crash discards its programs' memory without running their finally blocks, and they restart from the
/// beginning.
/// </summary>
public sealed class ChaosComputer
{
    private readonly ChaosRun _run;
    private readonly List<Func<Task>> _programs = [];

    internal ChaosComputer(ChaosRun run, string name) => (_run, Name) = (run, name);

    /// <summary>Gets the machine name.</summary>
    public string Name { get; }

    /// <summary>
    /// Gets the machine's clocks and timers. Your code must use this provider, or the equivalent <see cref="QuorateConnection.Time"/>, for
    /// all timestamps and delays.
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
    /// Installs a program that runs when the machine starts. A machine can run multiple programs. A program that throws
    /// <see cref="ConnectionLossException"/>, <see cref="UnknownOutcomeException"/>, <see cref="SessionExpiredException"/> or
    /// <see cref="StaleFencingTokenException"/> restarts after one second, as it would under a supervisor. Any other exception fails the
    /// run, even in a task that the program does not await.
    /// </summary>
    /// <exception cref="InvalidOperationException">The simulation has already started.</exception>
    public void Run(Func<ChaosComputer, Task> program)
    {
        ArgumentNullException.ThrowIfNull(program);
        _run.RequireNotStarted("Run must be called");
        if (NewApplication is not null)
            throw new InvalidOperationException($"{Name} runs an application. Give the program its own computer.");
        _programs.Add(() => program(this));
    }

    /// <summary>
    /// Sets the application that this machine runs. <paramref name="newApplication"/> is called to create its process each time the machine
    /// starts.
    /// </summary>
    internal void Install(Func<ProgramComputer, ProgramRun> newApplication)
    {
        _run.RequireNotStarted("RunApplication must be called");
        if (NewApplication is not null || _programs.Count > 0)
            throw new InvalidOperationException($"{Name} already runs something. Give the application its own computer.");
        NewApplication = newApplication;
        _run.WorldThread.HasApplications = true;
    }

    /// <summary>Creates options for a client on this machine. Customize them using a <c>with</c> expression, as in production.</summary>
    public QuorateOptions Options(ChaosEnsemble ensemble)
    {
        ArgumentNullException.ThrowIfNull(ensemble);
        var process = Started.Running ?? throw new InvalidOperationException($"{Name} is off.");
        return new()
        {
            ConnectionString = ensemble.ConnectionString,
            Transport = new ProgramTransport(Started, process),
            Seed = Started.Draw(),
        };
    }
}
