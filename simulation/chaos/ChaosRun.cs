using Quorate.Simulation.Programs;
using Quorate.Simulation.Timelines;

namespace Quorate.Simulation;

/// <summary>
/// A run of a user's world, from a seed or from a scenario. The code that describes the world runs like a program. Until its first
/// StormAsync or CalmAsync it sets up the world. After that, it continues each time that the requested period has passed.
/// </summary>
internal sealed class ChaosRun : IEventTarget
{
    private static readonly TimeSpan IdleLimit = TimeSpan.FromHours(1);
    private static readonly TimeSpan FinalCalm = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan InspectionInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan InvariantInterval = TimeSpan.FromSeconds(1);

    /// <summary>The extra time that an application gets to start its host after the test has ended.</summary>
    private static readonly TimeSpan StartPatience = TimeSpan.FromMinutes(1);

    /// <summary>How long after a fault ends it can still delay an application, through late calls and reconnects.</summary>
    private static readonly TimeSpan FaultAftermath = TimeSpan.FromMinutes(1);

    private const int Ends = 0, Inspects = 1, Arrives = 2, ChecksInvariants = 3;

    private readonly Func<ChaosWorld, Task> _description;
    private readonly Scenario? _given;
    private readonly DiagramData? _diagramData;
    private readonly Requirement? _expected;
    private readonly RunQueue _queue;
    private readonly OrderedDictionary<string, ChaosComputer> _computers = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, ChaosResource> _resources = new(StringComparer.Ordinal);
    private readonly List<(TrueTime From, TrueTime To)> _calms = [];
    private readonly List<Action> _inTransit = [];
    private readonly List<Type> _trusted = [];
    private ChaosEnsemble? _ensemble;
    private World? _world;
    private UnobservedExceptions? _faults;
    private Period? _period;
    private int _periods, _faultsUsed;
    private long _wallStart = World.UsualWallStart.Milliseconds;
    private TrueTime _lastStormEnd = TrueTime.Start;
    private TrueTime? _lastDisturbedCall;

    /// <summary>A period of virtual time that the code describing the world waits for.</summary>
    private sealed record Period(Faults Faults, TimeSpan Duration)
    {
        /// <summary>The name of the call that requested the period.</summary>
        public string Call => Faults == Faults.None ? nameof(ChaosWorld.CalmAsync) : nameof(ChaosWorld.StormAsync);

        public TaskCompletionSource Completion { get; } = new();
        public bool HasBegun { get; set; }
        public bool HasClockJumps { get; set; }
    }

    /// <summary>Creates the world of a seed.</summary>
    /// <param name="test">Describes the world.</param>
    /// <param name="seed">The seed.</param>
    /// <param name="keepsTurns">Whether to record the schedule, to compare it with another run.</param>
    public ChaosRun(Func<ChaosWorld, Task> test, ulong seed, bool keepsTurns = false)
    {
        (_description, Seed) = (test, seed);
        WorldThread = new() { Turns = keepsTurns ? [] : null };
        _queue = new("the code that describes the world", WorldThread);
    }

    /// <summary>Creates the world of a scenario.</summary>
    /// <param name="test">Describes the world.</param>
    /// <param name="given">The scenario. Computers that it does not name stay off.</param>
    /// <param name="expected">The requirement that an earlier run broke. If a stale action breaks it again, the run ends there.</param>
    /// <param name="diagramData">Records what the diagram shows.</param>
    public ChaosRun(Func<ChaosWorld, Task> test, Scenario given, Requirement? expected = null, DiagramData? diagramData = null)
        : this(test, given.Seed) => (_given, _expected, _diagramData) = (given, expected, diagramData);

    public ulong Seed { get; }

    public WorldThread WorldThread { get; }

    /// <summary>Whether to scan the code for calls that leave the simulation unnoticed. Once is enough for all runs of a world.</summary>
    public bool ReadsCode { get; init; }

    /// <summary>The true time in the world.</summary>
    public TrueTime Now => _world?.Now ?? TrueTime.Start;

    /// <inheritdoc cref="ChaosEnsemble.EarliestTime"/>
    public WallTime EarliestMemberTime => _world is null
        ? World.UsualWallStart
        : new(_world.Computers.OfType<MemberComputer>().Min(member => member.Clock.Read(Now).Wall.Milliseconds));

    /// <summary>The time of a wall clock that no fault affects, in milliseconds since 1970.</summary>
    public long WallMilliseconds => _wallStart + Now.Ticks / TimeSpan.TicksPerMillisecond;

    /// <summary>The number of events processed. Other threads read it.</summary>
    public long Progress => Volatile.Read(ref _world)?.Events.ProcessedCount ?? 0;

    /// <summary>Returns the name of a computer, given its node in the network.</summary>
    public string NameOf(int node) => _world!.Computers[node].Name;

    public string CurrentProgram => WorldThread.Current?.Name ?? _queue.Name;

    public IEnumerable<ChaosResource> Resources => _resources.Values;

    /// <inheritdoc cref="WorldThread.HasApplications"/>
    public bool HasApplications => WorldThread.HasApplications;

    /// <summary>The assembly of the code that describes the world.</summary>
    public Assembly TestAssembly => _description.Method.Module.Assembly;

    /// <summary>Whether a fault has begun, or a call to a resource was delayed or lost.</summary>
    public bool HasHadFault => _lastDisturbedCall is not null || _world is { HasHadFault: true };

    /// <summary>Whether an application exceeded its shutdown timeout at a time when a fault could have been the cause.</summary>
    public bool HasExcusedShutdown { get; set; }

    /// <summary>Whether the shutdown is being repeated without faults after the test. No long call delays are injected then.</summary>
    public bool RepeatsShutdown { get; private set; }

    /// <summary>The last time at which an application called an instance that was not up yet, or null.</summary>
    public TrueTime? LastEarlyCall { get; set; }

    /// <summary>The fault classes of the current storm; none outside a storm.</summary>
    public Faults StormFaults => _period is { HasBegun: true } period ? period.Faults : Faults.None;

    public List<Requirement> Invariants { get; } = [];

    /// <summary>The requirement that has ended the run, or null.</summary>
    public Requirement? Broken { get; private set; }

    /// <summary>The action that has broken an invariant, or null.</summary>
    public TimedAct? BreakingAct { get; private set; }

    /// <summary>Whether the code that describes the world waits for a calm.</summary>
    public bool IsCalm => _period is { Faults: Faults.None };

    /// <summary>The time since the end of the last storm, or since the start; zero during a storm.</summary>
    public TimeSpan TimeSinceStorm => StormFaults == Faults.None ? Now - _lastStormEnd : TimeSpan.Zero;

    /// <summary>The calm periods so far, including the current one.</summary>
    public IReadOnlyList<(TrueTime From, TrueTime To)> Calms => _calms;

    /// <summary>The time from which no past fault can delay an application any longer.</summary>
    private TrueTime UndisturbedFrom
    {
        get
        {
            var last = TrueTime.Later(_world!.LastFault, _lastDisturbedCall ?? TrueTime.Start);
            return last == TrueTime.Start ? last : last + FaultAftermath;
        }
    }

    private IEnumerable<ProgramComputer> Computers =>
        _computers.Values.Select(static computer => computer.Simulated).OfType<ProgramComputer>();

    /// <summary>Runs the world to its end, or to the first violation.</summary>
    public Outcome Run()
    {
        // Ignore exceptions in applications, which track their own failed tasks, including those failed by a resource.
        using var faults = new UnobservedExceptions(() => HasApplications && !SimulatedContext.IsSimulated ? null : (CurrentProgram, Now));
        _faults = faults;
        Task? test = null;
        try
        {
            _queue.Enter(() => test = _queue.Begin(() => _description(new(this))));
            if (test!.IsFaulted)
                test.GetAwaiter().GetResult();   // time has not started: the description itself is wrong
            if (test.IsCompleted && _period is { } left)
                throw NotAwaited(left);
            var scenario = _given ?? NewScenario();
            if (scenario.Check() is { } problem)
                throw new ArgumentException(problem);
            _world = new(scenario with { Faults = [] }, diagramData: _diagramData, newProgram: NewProgram);
            return _world.RunCourse(() =>
            {
                if (ReadsCode && !HasApplications)
                    ScanCode();
                RunDescription(test);
                LookForFaults(TrueTime.Start);
                ReportEscape();
                StopPrograms();
            });
        }
        finally
        {
            WorldThread.IsOver = true;
            _queue.End();
            foreach (var computer in Computers)
                computer.Release();
            foreach (var resource in Resources)
                resource.Release();
        }
    }

    public ChaosEnsemble NewEnsemble(int members, Settings settings)
    {
        RequireNotStarted("Ensemble must be called");
        if (_ensemble is not null)
            throw new InvalidOperationException("A world can have only one cluster.");
        return _ensemble = new(this, _given?.Members ?? members, settings);
    }

    public ChaosComputer ComputerOf(string name)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        if (_computers.TryGetValue(name, out var known))
            return known;
        RequireNotStarted($"Computer {name} must be created");
        if (!name.All(static letter => char.IsAsciiLetterOrDigit(letter) || letter is '-' or '_' or '.'))
            throw new ArgumentException(
                $"'{name}' is not a valid computer name. Use letters, digits, dashes, dots and underscores.", nameof(name));
        var computer = new ChaosComputer(this, name);
        _computers.Add(name, computer);
        return computer;
    }

    public T ResourceOf<T>(string name, Func<T> create)
        where T : ChaosResource
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        if (!_resources.TryGetValue(name, out var resource))
        {
            _resources.Add(name, resource = create());
            if (name == _expected?.Resource?.Name)
                Invariants.AddRange(new[] { resource.NeverTwoActors, resource.NeverAcceptsOlder }.Where(own => own.Name == _expected.Name));
        }
        return resource as T ?? throw new ArgumentException($"{name} is a different kind of resource. Choose another name.", nameof(name));
    }

    /// <summary>Throws if time has started, since the world can no longer be set up then.</summary>
    public void RequireNotStarted(string what)
    {
        if (_world is not null)
            throw new InvalidOperationException($"{what} before the first Storm or Calm.");
    }

    /// <summary>Excludes a type from the scan of the code.</summary>
    public void Trust(Type type)
    {
        RequireNotStarted("Trust must be called");
        _trusted.Add(UserCode.Outermost(type));
    }

    /// <summary>Lets virtual time pass.</summary>
    public Task PassTime(Faults faults, TimeSpan duration)
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(duration, TimeSpan.Zero);
        if (_period is not null)
            throw NotAwaited(_period);
        _period = new(faults, duration);
        return _period.Completion.Task;
    }

    /// <summary>Reports the first requirement that does not hold.</summary>
    public void Require(IReadOnlyList<Requirement> requirements)
    {
        foreach (var requirement in requirements)
            Require(requirement, after: null);
    }

    /// <summary>Reports the first invariant that does not hold, in the middle of a storm or a calm.</summary>
    /// <param name="after">The action that triggered the check, or null.</param>
    public void CheckInvariants(TimedAct? after)
    {
        foreach (var invariant in Invariants)
            try
            {
                Require(invariant, after);
            }
            catch (Exception problem) when (Resources.Any(resource => resource.IsPremature(problem)))
            {
                // If the invariant still cannot be checked at the end of the period, the test fails there.
            }
    }

    /// <summary>Records that a call to a resource was delayed or lost, which counts as a fault.</summary>
    public void CallDisturbed() => _lastDisturbedCall = Now;

    /// <summary>Returns whether a fault may have held up an application at or after a time.</summary>
    public bool MayBeHeldUpSince(TrueTime time) => time < UndisturbedFrom;

    /// <summary>Schedules an action that arrives later, whatever happens to its sender.</summary>
    public void Deliver(TimeSpan delay, Action arrival)
    {
        if (_world is not { } world)
            throw new InvalidOperationException("Nothing can be sent before the first Storm or Calm, because time has not started yet.");
        _inTransit.Add(arrival);
        world.Events.Add(world.Now + delay, this, Arrives, (ulong)_inTransit.Count - 1);
    }

    /// <summary>Records an action on a resource.</summary>
    public void Acted(Act act) => Acted(act.Who, act.Token.Value, act.What, act.ToString());

    /// <summary>Records an action in the digest, and its description in the log and the diagram.</summary>
    public void Acted(string who, long token, string what, string description)
    {
        if (_world is null)
            return;
        _world.Checkers.Write(description);
        if (!_computers.TryGetValue(who, out var named) || named.Simulated is not { } computer)
            return;
        _diagramData?.AddNote(computer.Node, description);
        computer.Mark(token, System.Text.Encoding.UTF8.GetBytes(what));
    }

    /// <inheritdoc/>
    void IEventTarget.HandleEvent(int what, ulong subject, PooledBytes bytes)
    {
        if (what == Inspects)
        {
            InspectPrograms();
            _world!.Events.Add(Now + InspectionInterval, this, Inspects);
            return;
        }
        if (what == ChecksInvariants)
        {
            // Check periodically, because state can change without an action. Stop after the last period: invariants need not hold once the
            // machines are switched off.
            if (_period is null)
                return;
            CheckInvariants(after: null);
            _world!.Events.Add(Now + InvariantInterval, this, ChecksInvariants);
            return;
        }
        if (what == Arrives)
        {
            _inTransit[(int)subject]();
            return;
        }
        var period = _period!;
        _period = null;
        Require(Invariants);
        if (period.Faults == Faults.None)
            LookForFaults(_calms[^1].From);
        else
            EndStorm(period);
        _queue.Enter(period.Completion.SetResult);
    }

    private void EndStorm(Period storm)
    {
        _lastStormEnd = Now;
        _world!.Calm();
        _world.Enter(Phase.Calm);
        if (storm.HasClockJumps)
            SynchronizeClocks();
    }

    /// <summary>Sets all wall clocks to the latest time that any of them has shown.</summary>
    /// <remarks>An earlier time would prolong the fault: correct code that has stored a timestamp waits until that has passed.</remarks>
    private void SynchronizeClocks()
    {
        var clocks = _world!.Computers.Select(static computer => computer.Clock).ToList();
        var latest = Math.Max(WallMilliseconds, clocks.Max(clock => clock.LatestWall(Now).Milliseconds));
        foreach (var clock in clocks)
            clock.Jump(Now, TimeSpan.FromMilliseconds(latest - clock.Read(Now).Wall.Milliseconds));
        _wallStart += latest - WallMilliseconds;
    }

    private void Require(Requirement requirement, TimedAct? after)
    {
        if (_world is not { Checkers.Violation: null })
            return;
        var finding = WorldThread.Current?.Running is { } caller ? caller.Outside(requirement.Find) : requirement.Find();
        if (finding is not { } found)
            return;
        (Broken, BreakingAct) = (requirement, after);
        _world.Checkers.Report(requirement.Name, found.Text, found.At);
    }

    private void RunDescription(Task test)
    {
        var world = _world!;
        world.Enter(Phase.WarmUp);
        world.Events.Add(Now + InspectionInterval, this, Inspects);
        world.Events.Add(Now + InvariantInterval, this, ChecksInvariants);
        if (!RunUntil(world.Now + world.Scenario.WarmUp))
            return;
        while (!test.IsCompleted)
        {
            if (_period is { HasBegun: false } period)
                Begin(period);
            else if (_period is null)
            {
                world.Checkers.Report(
                    "WaitsOutsideTime",
                    "The code that describes the world must await only a Storm or a Calm, because time passes only during those.");
                return;
            }
            if (!RunUntil(world.Now + IdleLimit, () => _period is not { HasBegun: true }))
                return;
        }
        if (test.IsFaulted || test.IsCanceled)
            test.GetAwaiter().GetResult();
        if (_period is { } left)
            throw NotAwaited(left);
        if (world.Checkers.Violation is null)
            RunFinalCalm();
    }

    /// <summary>Stops all user code, and lets the ensemble come to rest and close the remaining sessions.</summary>
    private void RunFinalCalm()
    {
        var world = _world!;
        if (world.Phase != Phase.Calm)
        {
            world.Calm();
            world.Enter(Phase.Calm);
        }
        if (HasExcusedShutdown)
            RepeatShutdown();
        AwaitStarts();
        AwaitFailedTasks();
        InspectPrograms();
        ReportEscape();
        StopPrograms();
        world.AwaitRest();
        world.RunUntil(world.Now + 4 * world.Scenario.Settings.MaxSessionTimeout + FinalCalm);
    }

    /// <summary>
    /// Shuts the applications down without faults. In a storm, some fault could explain nearly any slow shutdown, and would hide an
    /// application that never stops. All of them are stopped, because the role that was slow, such as the leader's, may have moved.
    /// </summary>
    private void RepeatShutdown()
    {
        RepeatsShutdown = true;
        if (!RunUntil(TrueTime.Later(Now, UndisturbedFrom)))
            return;
        foreach (var computer in Computers)
            computer.ShutDown();
        RunUntil(Now + IdleLimit, () => !Computers.Any(static computer => computer.Running is { IsShuttingDown: true }));
    }

    /// <summary>
    /// Runs until every application has started its host. Otherwise an application that never starts would pass trivially.
    /// </summary>
    private void AwaitStarts()
    {
        var starting = Computers.Where(static computer => computer.IsStarting).ToList();
        if (starting.Count == 0)
            return;
        RunUntil(Now + StartPatience, HaveStarted);
        if (starting is [var first, ..])
            _world!.Checkers.Report(
                "NeverStarts",
                $"{first.Name} has not started its host, even after another minute without faults. Find out what its Main, or the "
                + "StartAsync of a hosted service, is waiting for.");

        bool HaveStarted()
        {
            starting.RemoveAll(static computer => !computer.IsStarting);
            return starting.Count == 0;
        }
    }

    /// <summary>
    /// Runs until the applications have awaited all tasks that have failed so far, or the grace period for that has expired.
    /// </summary>
    private void AwaitFailedTasks()
    {
        var end = Now;
        while (UnawaitedFailures().Any(failure => failure.At <= end) && RunUntil(Now + InspectionInterval))
            ReportFailedTask();
    }

    private void ReportFailedTask()
    {
        if (UnawaitedFailures().FirstOrDefault(failure => Now - failure.At >= TaskFailure.Patience) is { } overdue)
            _world!.Checkers.Report("Exception", overdue.Describe(), overdue.At);
    }

    private IEnumerable<TaskFailure> UnawaitedFailures() => Computers.SelectMany(static computer => computer.UnawaitedFailures());

    /// <summary>Reports code that has left the simulation. This replaces any other violation, which would be unreliable.</summary>
    private void ReportEscape()
    {
        WorldThread.AwaitPool();
        if (WorldThread.Escape is null)
            return;
        WorldThread.AwaitName();
        _world!.Checkers.ReplaceViolation(nameof(Escape), Locate(WorldThread.Escape).Describe());
    }

    private void StopPrograms()
    {
        foreach (var computer in Computers)
            computer.StopPrograms();
    }

    /// <summary>Processes events until a time or a condition. Returns false if a violation was found.</summary>
    private bool RunUntil(TrueTime end, Func<bool>? isEnough = null)
    {
        var world = _world!;
        while (world.Checkers.Violation is null)
        {
            if (_queue.HasWork)
                _queue.Enter(() => { while (_queue.RunNext()) { } });
            if (WorldThread.Escape is not null)
                ReportEscape();
            else if (isEnough?.Invoke() == true)
                return world.Checkers.Violation is null;
            else if (!world.Events.Next(end))
                return true;
        }
        return false;
    }

    /// <summary>Scans all user code for calls that leave the simulation unnoticed.</summary>
    private void ScanCode()
    {
        if (CodeScanner.Scan(_description, _computers.Values.SelectMany(static computer => computer.Programs), _trusted) is { } found)
            _world!.Checkers.Report(nameof(Escape), found);
    }

    /// <summary>Checks that user code waits only for tasks of the simulation.</summary>
    private void InspectPrograms()
    {
        foreach (var computer in Computers)
            if (computer.FindEscape() is { } escape)
                _world!.Checkers.Report(nameof(Escape), escape.Describe());
    }

    /// <summary>
    /// Looks for exceptions in tasks that are not awaited. After a calm period this runs before the requirements, since such an exception
    /// may be the reason why they fail.
    /// </summary>
    /// <param name="before">
    /// A failed task that a program still references, and could await, counts only if it failed before this time.
    /// </param>
    private void LookForFaults(TrueTime before)
    {
        ReportFailedTask();
        var held = Computers.SelectMany(static computer => computer.Unobserved());
        if (_world!.Checkers.Violation is null && _faults!.Find(held, before) is { } fault)
            _world.Checkers.Report("Exception", fault.Describe(), fault.At);
    }

    private Escape Locate(Escape escape) =>
        _computers.TryGetValue(escape.Program, out var computer) && computer.Simulated is { } simulated ? simulated.Locate(escape) : escape;

    private void Begin(Period period)
    {
        var world = _world!;
        period.HasBegun = true;
        var end = world.Now + period.Duration;
        if (period.Faults == Faults.None)
            _calms.Add((world.Now, end));
        else
        {
            world.Enter(Phase.Storm);
            var faults = FaultsOf(period);
            period.HasClockJumps = faults.Any(static fault => fault.Kind == FaultKind.Jump);
            world.AddFaults(faults);
        }
        world.Events.Add(end, this, Ends);
    }

    private static InvalidOperationException NotAwaited(Period period) => new(
        $"world.{period.Call} is not awaited: time passes only while the code that describes the world waits. Write await "
        + $"world.{period.Call}(...).");

    /// <summary>Returns the faults of a period: from the scenario if there is one, otherwise drawn from the seed.</summary>
    private IReadOnlyList<Fault> FaultsOf(Period period)
    {
        var from = _world!.Now - TrueTime.Start;
        if (_given is null)
        {
            var part = _world.Scenario with
            {
                Seed = Seed + (ulong)_periods++ * 0x9E37_79B9_7F4A_7C15,
                WarmUp = from,
                Storm = period.Duration
            };
            var faults = new SwarmFaults(part, FaultRates.ForApplications(period.Faults));
            return HasApplications ? faults.DrawForApplications() : faults.Draw();
        }
        var own = _given.Faults.Skip(_faultsUsed).TakeWhile(fault => fault.At < from + period.Duration).ToList();
        _faultsUsed += own.Count;
        own.RemoveAll(fault => fault.At < from);
        return own;
    }

    /// <summary>Creates the scenario of the seed, without faults. Faults are drawn when a storm begins.</summary>
    private Scenario NewScenario()
    {
        if (_computers.Count == 0)
            throw new InvalidOperationException(
                "No program runs in this world. Give a computer a program, as in world.Computer(\"job\").Run(async computer => ...).");
        var chance = new RandomStream(Seed, "chaos world");
        var ensemble = _ensemble ?? new(this, 3, new());
        return new()
        {
            Seed = Seed,
            Members = ensemble.Members,
            Settings = ensemble.Settings,
            Limits = ChaosLimits,
            Drift = Swarm.Pick(ref chance, 0, 50, 200, 1000),
            TimerLateness = TimeSpan.FromMicroseconds(Swarm.Pick(ref chance, 20, 100, 2000)),
            Network = new()
            {
                Floor = TimeSpan.FromMicroseconds(Swarm.Pick(ref chance, 50, 200, 2000, 20_000)),
                Tail = TimeSpan.FromMicroseconds(Swarm.Pick(ref chance, 50, 500, 5000)),
            },
            Clients = [.. _computers.Values.Select(static (computer, i) => new ClientPlan { Number = i + 1, Program = computer.Name })],
        };
    }

    /// <summary>Production-sized limits, so that requests that a real server accepts also work in the simulation.</summary>
    private static Limits ChaosLimits { get; } = Scenario.SmallLimits with
    {
        FrameBytes = new Limits().FrameBytes,
        LogRingBytes = 8 << 20,
        PeerFrameBytes = 2 << 20,
        InflightBytes = 8 << 20,
        RequestBytesPerConnection = 2 << 20,
        UncommittedBytes = 16 << 20,
    };

    private ClientComputer NewProgram(World world, ClientPlan plan, int node, DriftingClock clock)
    {
        if (!_computers.TryGetValue(plan.Program!, out var computer))
            throw new ArgumentException($"The scenario contains the computer {plan.Program}, which the test does not create.");
        return computer.Simulated = new(world, computer.Name, node, plan.Number, clock, WorldThread, computer.Programs)
        {
            NewApplication = computer.NewApplication,
        };
    }
}
