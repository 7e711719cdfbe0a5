using Quorate.Simulation.Programs;
using Quorate.Simulation.Timelines;

namespace Quorate.Simulation;

/// <summary>
/// One run of a user's chaos test, from a seed or a scenario. The test body runs on the simulation thread, like the programs under test. It
/// sets up the world until it first awaits StormAsync or CalmAsync, and resumes each time that the awaited period of virtual time has
/// passed.
/// </summary>
internal sealed class ChaosRun : IEventTarget
{
    private static readonly TimeSpan IdleLimit = TimeSpan.FromHours(1);
    private static readonly TimeSpan FinalCalm = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan InspectionInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan InvariantInterval = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How much more virtual time an application gets to start its .NET host, or to open a session, after the test body has finished.
    /// </summary>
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

    /// <summary>A period of virtual time that the test body awaits, requested by StormAsync or CalmAsync.</summary>
    private sealed record Period(Faults Faults, TimeSpan Duration)
    {
        /// <summary>The name of the call that requested the period.</summary>
        public string Call => Faults == Faults.None ? nameof(ChaosWorld.CalmAsync) : nameof(ChaosWorld.StormAsync);

        public TaskCompletionSource Completion { get; } = new();
        public bool HasBegun { get; set; }
        public bool HasClockJumps { get; set; }
    }

    /// <summary>Creates a run whose faults are generated from the given seed.</summary>
    /// <param name="test">The test body, which sets up the world.</param>
    /// <param name="seed">The seed.</param>
    /// <param name="keepsTurns">Whether to record when each machine runs, for comparison with a second run of the seed.</param>
    public ChaosRun(Func<ChaosWorld, Task> test, ulong seed, bool keepsTurns = false)
    {
        (_description, Seed) = (test, seed);
        WorldThread = new() { Turns = keepsTurns ? [] : null };
        _queue = new("the code that describes the world", WorldThread);
    }

    /// <summary>Creates a run that replays the faults of the given scenario.</summary>
    /// <param name="test">The test body, which sets up the world.</param>
    /// <param name="given">The scenario. Computers that it does not name stay off.</param>
    /// <param name="expected">
    /// The requirement that an earlier run violated. If it is a resource's <c>NeverTwoActors</c> or <c>NeverAcceptsOlder</c>, it is checked
    /// after every action, so that this run stops at the violation.
    /// </param>
    /// <param name="diagramData">Records what the diagram shows.</param>
    public ChaosRun(Func<ChaosWorld, Task> test, Scenario given, Requirement? expected = null, DiagramData? diagramData = null)
        : this(test, given.Seed) => (_given, _expected, _diagramData) = (given, expected, diagramData);

    public ulong Seed { get; }

    public WorldThread WorldThread { get; }

    /// <summary>
    /// Whether to scan the user's code for nondeterministic calls, such as DateTime.UtcNow, that cannot be detected at run time. The result
    /// does not depend on the seed, so one scan per test is enough.
    /// </summary>
    public bool ReadsCode { get; init; }

    /// <summary>The simulator's global time, which is unaffected by clock drift and jumps.</summary>
    public TrueTime Now => _world?.Now ?? TrueTime.Start;

    /// <inheritdoc cref="ChaosEnsemble.EarliestTime"/>
    public WallTime EarliestMemberTime => _world is null
        ? World.UsualWallStart
        : new(_world.Computers.OfType<MemberComputer>().Min(member => member.Clock.Read(Now).Wall.Milliseconds));

    /// <summary>The time of a wall clock that no fault affects, in milliseconds since 1970.</summary>
    public long WallMilliseconds => _wallStart + Now.Ticks / TimeSpan.TicksPerMillisecond;

    /// <summary>
    /// The number of simulation events processed so far. The watchdog reads it from another thread to detect a blocked run.
    /// </summary>
    public long Progress => Volatile.Read(ref _world)?.Events.ProcessedCount ?? 0;

    /// <summary>Returns the name of a computer, given its node in the network.</summary>
    public string NameOf(int node) => _world!.Computers[node].Name;

    public string CurrentProgram => WorldThread.Current?.Name ?? _queue.Name;

    public IEnumerable<ChaosResource> Resources => _resources.Values;

    /// <inheritdoc cref="WorldThread.HasApplications"/>
    public bool HasApplications => WorldThread.HasApplications;

    /// <summary>The assembly that contains the test body.</summary>
    public Assembly TestAssembly => _description.Method.Module.Assembly;

    /// <summary>Whether a fault has begun, or a call to a resource was delayed or lost.</summary>
    public bool HasHadFault => _lastDisturbedCall is not null || _world is { HasHadFault: true };

    /// <summary>
    /// Whether an application exceeded its shutdown timeout when a fault could have been the cause. If so, shutdown is tested again without
    /// faults at the end of the run.
    /// </summary>
    public bool HasExcusedShutdown { get; set; }

    /// <summary>
    /// Whether the run is retesting application shutdown without faults, after the test body has finished. Calls to resources get no long
    /// delays during that time.
    /// </summary>
    public bool RepeatsShutdown { get; private set; }

    /// <summary>
    /// The last time at which an application called a service instance that was not up yet, or null. Errors caused by such a call are not
    /// reported as bugs.
    /// </summary>
    public TrueTime? LastEarlyCall { get; set; }

    /// <summary>The fault classes enabled by the StormAsync call in progress, or <c>Faults.None</c> if there is no such call.</summary>
    public Faults StormFaults => _period is { HasBegun: true } period ? period.Faults : Faults.None;

    public List<Requirement> Invariants { get; } = [];

    /// <summary>For each checked requirement that needs actions, whether it had seen one when it was last checked.</summary>
    public OrderedDictionary<(string Requirement, string Resource), bool> SawAction { get; } = [];

    /// <summary>The requirement whose violation ended the run, or null.</summary>
    public Requirement? Broken { get; private set; }

    /// <summary>The action that has broken an invariant, or null.</summary>
    public TimedAct? BreakingAct { get; private set; }

    /// <summary>Whether the test body is currently awaiting CalmAsync, a period without faults.</summary>
    public bool IsCalm => _period is { Faults: Faults.None };

    /// <summary>The time since the end of the last storm, or since the start; zero during a storm.</summary>
    public TimeSpan TimeSinceStorm => StormFaults == Faults.None ? Now - _lastStormEnd : TimeSpan.Zero;

    /// <summary>The calm periods so far, including the current one.</summary>
    public IReadOnlyList<(TrueTime From, TrueTime To)> Calms => _calms;

    /// <summary>
    /// The time at which the aftereffects of the last fault end. From then on, a fault no longer excuses a slow application.
    /// </summary>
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
        // Watch for exceptions in unawaited tasks, but not inside applications. Each application tracks its own failed tasks, including
        // those that a resource completes with an exception.
        using var faults = new UnobservedExceptions(() => HasApplications && !SimulatedContext.IsSimulated ? null : (CurrentProgram, Now));
        _faults = faults;
        Task? test = null;
        try
        {
            _queue.Enter(() => test = _queue.Begin(() => _description(new(this))));
            if (test!.IsFaulted)
                // The test's setup code threw before the simulation started, so rethrow its exception directly.
                test.GetAwaiter().GetResult();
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

    /// <summary>Throws if the simulation has started, because the world can be set up only before that.</summary>
    public void RequireNotStarted(string what)
    {
        if (_world is not null)
            throw new InvalidOperationException($"{what} before the first Storm or Calm.");
    }

    /// <summary>Throws if the simulation has not started, because a requirement would then pass without being checked.</summary>
    public void RequireStarted()
    {
        if (_world is not null)
            return;
        if (_period is not null)
            throw NotAwaited(_period);
        throw new InvalidOperationException(
            "world.Require checks only once, and nothing has run yet. Call it after a Storm or a Calm, or use world.RequireAlways.");
    }

    /// <summary>Excludes the given type from the scan for nondeterministic calls.</summary>
    public void Trust(Type type)
    {
        RequireNotStarted("Trust must be called");
        _trusted.Add(UserCode.Outermost(type));
    }

    /// <summary>
    /// Requests a period of virtual time with the given fault classes, and returns a task that completes when the period ends.
    /// </summary>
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

    /// <summary>
    /// Checks the invariants added by <c>RequireAlways</c> while a period is still running, and reports the first that is violated.
    /// </summary>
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
                // The invariant threw because its resource is not set up yet, so skip it for now. If it still throws at the end of the
                // period, the test fails then.
            }
    }

    /// <summary>Records that a call to a resource was delayed or lost, which counts as a fault.</summary>
    public void CallDisturbed() => _lastDisturbedCall = Now;

    /// <summary>Returns whether a fault or its aftereffects may have delayed an application at or after the given time.</summary>
    public bool MayBeHeldUpSince(TrueTime time) => time < UndisturbedFrom;

    /// <summary>
    /// Schedules <paramref name="arrival"/> to run after the given delay, even if the sending machine is paused or has crashed by then.
    /// </summary>
    public void Deliver(TimeSpan delay, Action arrival)
    {
        if (_world is not { } world)
            throw new InvalidOperationException("Nothing can be sent before the first Storm or Calm, because time has not started yet.");
        _inTransit.Add(arrival);
        world.Events.Add(world.Now + delay, this, Arrives, (ulong)_inTransit.Count - 1);
    }

    /// <summary>Records an action on a resource.</summary>
    public void Acted(Act act) => Acted(act.Who, act.Token.Value, act.What, act.ToString());

    /// <summary>
    /// Records an action on a resource: adds it to the run's determinism digest, and writes its description to the log and the diagram.
    /// </summary>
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
            // Check the invariants periodically, because state can change without any action on a resource. Stop after the test's last
            // period: invariants need not hold once the machines are switched off.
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
    /// <remarks>
    /// Setting the clocks to an earlier time would prolong the clock jump's effect: correct code that stored a timestamp from a fast clock
    /// would wait until that time comes again.
    /// </remarks>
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
        if (requirement.Actions is { } actions)
            SawAction[(actions.Requirement, actions.Resource)] = actions.Any();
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

    /// <summary>Ends the run: stops all user code, and lets the cluster settle and expire the remaining sessions without faults.</summary>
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
        ReportUnknownServer();
        AwaitSessions();
        AwaitFailedTasks();
        InspectPrograms();
        ReportEscape();
        StopPrograms();
        world.AwaitRest();
        world.RunUntil(world.Now + 4 * world.Scenario.Settings.MaxSessionTimeout + FinalCalm);
    }

    /// <summary>
    /// Shuts all applications down again without faults, after a slow shutdown was excused. During fault injection nearly any slow shutdown
    /// can be blamed on a fault, which would hide an application that never stops. Every application is stopped, because the role that made
    /// one slow, such as being the leader, may have passed to another.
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
    /// Runs until each connection string that has failed for a mistake has opened a session on some computer. Another program may create a
    /// missing chroot. Otherwise the application never leads, and would pass trivially.
    /// </summary>
    private void AwaitSessions()
    {
        if (FindMistake() is null)
            return;
        RunUntil(Now + StartPatience, () => FindMistake() is null);
        if (FindMistake() is { } mistake)
            _world!.Checkers.Report("NeverConnects", mistake);

        string? FindMistake() => (
            from computer in Computers
            from failed in computer.Attempts.Mistakes
            where !Computers.Any(any => any.Attempts.Opened.Contains(failed.Key))
            select $"{computer.Name} never opened a session. {failed.Value}").FirstOrDefault();
    }

    /// <summary>Reports a connection that names no member. Its recipes never run, so they would pass trivially.</summary>
    private void ReportUnknownServer()
    {
        if (Computers.FirstOrDefault(static computer => computer.Attempts.UnknownServer is not null) is not { } lost)
            return;
        var remedy = lost.RunsApplication
            ? "Only the connection string named quorate points to the simulated cluster. For another name, call "
                + "UseSetting(\"ConnectionStrings:NAME\", ensemble.ConnectionString)."
            : "Connect with computer.Options(ensemble), and keep its ConnectionString.";
        _world!.Checkers.Report(
            "NeverConnects",
            $"A connection of {lost.Name} dialed only servers that do not exist in this world, such as {lost.Attempts.UnknownServer}. "
            + remedy);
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

    /// <summary>
    /// Reports code that ran outside the simulator's control, such as on the thread pool. This replaces any other violation, because the
    /// results of such a run cannot be trusted.
    /// </summary>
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

    /// <summary>
    /// Processes events until the time <paramref name="end"/>, or until <paramref name="isEnough"/> returns true. Returns false if a
    /// violation was found.
    /// </summary>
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

    /// <summary>Scans all user code for nondeterministic calls, such as DateTime.UtcNow, that cannot be detected at run time.</summary>
    private void ScanCode()
    {
        if (CodeScanner.Scan(_description, _computers.Values.SelectMany(static computer => computer.Programs), _trusted) is { } found)
            _world!.Checkers.Report(nameof(Escape), found);
    }

    /// <summary>Reports user code that is awaiting a task that the simulator does not control.</summary>
    private void InspectPrograms()
    {
        foreach (var computer in Computers)
            if (computer.FindEscape() is { } escape)
                _world!.Checkers.Report(nameof(Escape), escape.Describe());
    }

    /// <summary>
    /// Reports exceptions in tasks that nobody awaited. After a CalmAsync period, this runs before the test body resumes and checks its
    /// requirements, because such an exception may be the real reason why they fail.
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

    /// <summary>Generates this seed's scenario, without faults. The faults are generated later, for each StormAsync period.</summary>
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
