using System.Net;
using Quorate.Simulation.Timelines;

namespace Quorate.Simulation.Programs;

/// <summary>
/// A simulated machine that runs user code with the production client. While it is paused, no code runs and timers fire late. A crash
/// discards the programs' state and breaks their connections, and the programs then restart from the beginning.
/// </summary>
internal class ProgramComputer(
    World world, string name, int node, int number, DriftingClock clock, WorldThread thread, IReadOnlyList<Func<Task>> programs)
    : ClientComputer(world, name, node, clock)
{
    /// <summary>The record types under which program steps and actions on resources are hashed into the run's determinism digest.</summary>
    private const int TurnMark = 200, ActMark = 201;

    /// <summary>
    /// The kinds of simulator event that this class handles: the process exits, or restarts. All other events go to the base class.
    /// </summary>
    private const int Exits = 1, Restarts = 2;

    private const int FramesMax = 6;

    private static readonly TimeSpan RestartPause = TimeSpan.FromSeconds(1);

    private readonly SortedDictionary<ulong, ProgramLink> _links = [];
    private readonly List<ClientTap> _taps = [];

    /// <summary>
    /// Processes that have crashed or exited. They stay referenced until the run ends. Otherwise a failed task that a process had not yet
    /// awaited could be garbage collected, and wrongly reported as an unobserved exception.
    /// </summary>
    private readonly List<ProgramRun> _pastRuns = [];

    /// <summary>
    /// Whether, after a pause, user code resumes before the client library does, and so runs before the cancellation tokens of its expired
    /// leases fire. That is the usual order in a real process. It is chosen once per machine rather than per pause, so that shrinking a
    /// scenario does not change it.
    /// </summary>
    private readonly bool _wakesBeforeClient = new RandomStream(world.Seed, "waking " + name).Below(4) != 0;

    private TrueTime _lastTurn = TrueTime.Start;
    private RandomStream _seeds = new(world.Seed, "program " + name);
    private uint _startedProcess;

    public WorldThread WorldThread { get; } = thread;

    /// <summary>
    /// The factory for this machine's process if it runs a whole application (<c>RunApplication</c>), which needs a simulated .NET runtime
    /// environment. Null if it runs plain programs (<c>Run</c>).
    /// </summary>
    public Func<ProgramComputer, ProgramRun>? NewApplication { get; init; }

    public bool RunsApplication => NewApplication is not null;

    public IPAddress Address => field ??= new([10, 0, (byte)(number >> 8), (byte)number]);

    /// <summary>The application's log, across restarts. It is empty unless <see cref="KeepsLog"/> is true.</summary>
    public List<LoggedLine> Log { get; } = [];

    /// <summary>Whether to record log lines, which is needed only in the rerun that produces a failure report.</summary>
    public bool KeepsLog => World.DiagramData is not null;

    public ProgramTime Time => field ??= new(this);

    /// <summary>The current simulated process, or null while the machine is off.</summary>
    public ProgramRun? Running { get; private set; }

    /// <summary>
    /// Whether the application has yet to start its .NET host. If no process is running, this refers to the most recent one.
    /// </summary>
    public bool IsStarting => (Running ?? _pastRuns.LastOrDefault()) is { IsStarting: true };

    /// <summary>The locks and leaderships that the programs have acquired, across restarts.</summary>
    public List<ProgramLease> Leases { get; } = [];

    public ConnectionAttempts Attempts { get; } = new();

    /// <summary>The current reading of this machine's monotonic and wall clocks.</summary>
    public ClockReading Now => Clock.Read(World.Now);

    public override MemberComputer? Server => _links.Count > 0 ? _links.Values.Last().Member : null;

    public override bool IsFinished => Running is null || Running.Roots.TrueForAll(static root => root.IsCompleted);

    /// <summary>The programs that each process runs.</summary>
    protected virtual IReadOnlyList<Func<Task>> Programs => programs;

    protected override bool HasWork => base.HasWork || Running is { HasWork: true };

    protected override Instant NextDeadline => Running?.NextDeadline ?? Instant.Never;

    /// <summary>Returns a random number from the computer's own stream.</summary>
    public ulong Draw() => _seeds.Next();

    /// <summary>Schedules the machine to run newly queued work, unless it is already running.</summary>
    public void HasMore()
    {
        if (WorldThread.Current != this)
            ScheduleNow();
    }

    /// <summary>
    /// Hashes a program's action into the run's digest, so that the determinism check fails if two runs of a seed perform different
    /// actions.
    /// </summary>
    public void Mark(long what, ReadOnlySpan<byte> bytes) => World.Digest.Add(Node, ActMark, (ulong)what, World.Now.Ticks, bytes);

    /// <summary>Records a line for the failure report's timeline and diagram.</summary>
    /// <param name="text">The rest of a sentence that begins with the name of the computer.</param>
    /// <param name="isWarning">Whether something has gone wrong.</param>
    public void AddToStory(string text, bool isWarning)
    {
        if (World.DiagramData is not { } diagram)
            return;
        Log.Add(new(World.Now, Name, text, isWarning));
        diagram.AddNote(Node, text);
    }

    /// <summary>Ends the process after its current step, and starts it again a second later, as a supervisor would.</summary>
    public void Exit(string reason, bool isWarning = true)
    {
        AddToStory($"exited: {reason}", isWarning);
        Running!.End();
        World.Events.Add(World.Now, this, Exits, ProcessNumber);
    }

    public override void HandleEvent(int what, ulong subject, PooledBytes bytes)
    {
        switch (what)
        {
            case Exits when IsUp && subject == ProcessNumber:
                ResetOtherConnections();
                EndProcess(powered: true);
                World.Events.Add(World.Now + RestartPause, this, Restarts);
                break;
            case Exits:
                break;   // The machine crashed before this exit event fired, so the process is already gone.
            case Restarts:
                Start();
                break;
            default:
                base.HandleEvent(what, subject, bytes);
                break;
        }
    }

    public ProgramLink Connect(MemberComputer member, ILinkOwner owner)
    {
        var link = new ProgramLink(this, World.Network.Connect(this, member), owner);
        _links.Add(link.Number, link);
        return link;
    }

    /// <summary>
    /// Returns the history recorder for the session that the given ConnectRequest frame names, or a new recorder for a new session. The
    /// checkers thus see each session as a separate client.
    /// </summary>
    public ClientTap TapOf(ReadOnlySpan<byte> frame)
    {
        var asks = ConnectRequest.TryRead(frame, out var request) ? request.Session : default;
        if (asks != default && _taps.Find(tap => tap.Session == asks) is { } known)
            return known;
        var tap = new ClientTap(World.HistoryCheckers.History, number + _taps.Count * World.Scenario.Clients.Count, () => World.Now);
        _taps.Add(tap);
        return tap;
    }

    public void Forget(ProgramLink link) => _links.Remove(link.Number);

    /// <summary>
    /// Returns an escape report if a program is awaiting something that the simulator does not control, such as a real timer. Otherwise,
    /// returns null.
    /// </summary>
    public Escape? FindEscape() => RunsApplication
        ? null
        : Running?.Roots.Select(root => SuspendedCode.FindEscape(Name, root)).FirstOrDefault(static escape => escape is not null);

    /// <summary>Returns unobserved exceptions of tasks that the programs still reference.</summary>
    public IEnumerable<Exception> Unobserved() => RunsApplication ? [] : Running?.Roots.SelectMany(SuspendedCode.Unobserved) ?? [];

    /// <summary>Returns the application's failed tasks that have not been awaited yet, across restarts.</summary>
    public IEnumerable<TaskFailure> UnawaitedFailures() =>
        _pastRuns.Append(Running).SelectMany(static run => run?.UnawaitedFailures() ?? []);

    /// <summary>
    /// Completes an escape report that does not name the offending method, by inspecting the awaits at which the programs are suspended.
    /// </summary>
    public Escape Locate(Escape escape) => escape.Method is not null
        ? escape
        : FindEscape() ?? escape with
        {
            Method = Running?.Roots.Select(SuspendedCode.Where).FirstOrDefault(static method => method is not null),
        };

    /// <summary>Turns the computer off for good.</summary>
    public void StopPrograms()
    {
        DownFaults++;
        if (IsUp)
            SwitchOff();
    }

    /// <summary>Frees the unmanaged resources of all this machine's processes, after the simulation has ended.</summary>
    public void Release()
    {
        StopPrograms();
        foreach (var process in _pastRuns)
            process.Release();
    }

    public override void ResetOtherConnections() => Running?.ResetConnections();

    public override void ShutDown() => Running?.ShutDown();

    public override void Finish() { }

    protected override void Load() => Running = NewApplication?.Invoke(this) ?? new(this);

    protected override void Unload()
    {
        foreach (var lease in Leases)
            lease.Close(LeaseEndReason.None);
        if (Running is { } process)
        {
            process.End();
            _pastRuns.Add(process);
        }
        Running = null;
        foreach (var tap in _taps)
            tap.Closed();
        _links.Clear();
    }

    protected override TimeSpan Process(in ClockReading now)
    {
        var (process, instant, steps) = (Running!, now.Instant, 0);
        WorldThread.Current = this;
        try
        {
            process.Enter(() => steps = RunTurn(process, instant));
        }
        catch (Exception problem)
        {
            Fail(problem);
        }
        finally
        {
            WorldThread.Current = null;
        }
        World.Digest.Add(Node, TurnMark, (ulong)steps, World.Now.Ticks, default);
        WorldThread.Turns?.Add(new(World.Now, Node, steps));
        return World.Scenario.BatchTime + World.Scenario.InputTime * steps;
    }

    private int RunTurn(ProgramRun process, Instant now)
    {
        if (_startedProcess != ProcessNumber)
        {
            _startedProcess = ProcessNumber;
            foreach (var program in Programs)
                _ = RunProgram(process, program);
        }
        var wasPaused = PausedUntil > _lastTurn && PausedUntil <= World.Now;
        _lastTurn = World.Now;
        return wasPaused && _wakesBeforeClient ? RunWithoutClient(process, now) : RunWithClient(process, now);
    }

    private int RunWithoutClient(ProgramRun process, Instant now)
    {
        if (KeepsLog && Leases.Exists(static lease => lease.HasEndedUnnoticed))
            AddToStory("woke up before its cancellation token fired; only MayAct showed that its lease had ended", isWarning: true);
        process.FireDueOfProgram(now);
        var steps = 0;
        while (steps < World.Scenario.BatchInputs && process.RunNextOrdinary())
            steps++;
        return steps;
    }

    private int RunWithClient(ProgramRun process, Instant now)
    {
        var steps = 0;
        for (; steps < World.Scenario.BatchInputs && TryDequeue(out var message); steps++)
        {
            Take(message);
            World.Pool.Return(message.Bytes);
        }
        process.FireDue(now);
        while (steps < World.Scenario.BatchInputs && process.RunNext())
            steps++;
        return steps;
    }

    /// <summary>
    /// Runs a program while the computer is on. If it ends because of a lost connection, session or lease, it starts again, as under a
    /// supervisor. Any other exception fails the run.
    /// </summary>
    private async Task RunProgram(ProgramRun process, Func<Task> program)
    {
        while (true)
        {
            try
            {
                var root = process.Begin(program);
                process.Roots.Add(root);
                await root;
                return;
            }
            catch (Exception problem) when (IsCausedByFault(problem))
            {
                World.Checkers.Write($"{Name} exited and is restarting: {problem.Message}");
            }
            catch (Exception problem)
            {
                Fail(problem);
                return;
            }
            process.Roots.RemoveAll(static root => root.IsCompleted);
            await Task.Delay(RestartPause, Time);
        }
    }

    /// <summary>
    /// Returns whether the given exception reports a lost connection, session or lease. Injected faults cause these even in correct code.
    /// </summary>
    public static bool IsCausedByFault(Exception problem) =>
        problem is ConnectionLossException or UnknownOutcomeException or SessionExpiredException or StaleFencingTokenException;

    /// <summary>Fails the run.</summary>
    /// <param name="problem">The exception of the program.</param>
    /// <param name="advice">Lines that follow the exception in the report.</param>
    public void Fail(Exception problem, string advice = "")
    {
        World.Checkers.Write($"{Name} failed: {problem}");
        World.Checkers.Report("Exception", $"{Name} failed: {Describe(problem)}{advice}");
    }

    /// <summary>Describes an exception and where it was thrown.</summary>
    public static string Describe(Exception problem) => $"{problem.GetType().FullName}: {problem.Message}{Frames(problem)}";

    /// <summary>Returns the frames of the stack trace that belong to the user's code.</summary>
    private static string Frames(Exception problem) => string.Concat((problem.StackTrace ?? "").Split('\n')
        .Select(static frame => frame.Trim())
        .Where(static frame =>
            frame.StartsWith("at ", StringComparison.Ordinal) && !frame.StartsWith("at System.", StringComparison.Ordinal))
        .Take(FramesMax).Select(static frame => "; " + frame));

    private void Take(in Message message)
    {
        // Ignore messages of connections that the program has closed.
        if (!_links.TryGetValue(message.Subject, out var link))
            return;
        switch ((Kind)message.Kind)
        {
            case Kind.Connected:
                link.Opened();
                break;
            case Kind.Received:
                link.Received(message.Bytes);
                break;
            case Kind.Closed:
                _links.Remove(message.Subject);
                link.Closed();
                break;
        }
    }
}
