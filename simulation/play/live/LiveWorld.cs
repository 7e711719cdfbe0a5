namespace Quorate.Simulation.Live;

/// <summary>
/// An interactive simulation. The caller advances time in steps, and between them can inspect the state and begin or end faults.
/// </summary>
/// <remarks>
/// Replaying the scenario that <see cref="Finish"/> returns must give the same digest. Simultaneous events run in the order in which they
/// were scheduled, and a replay schedules faults earlier than this class can. To avoid such ties, a fault begins or ends at the next whole
/// millisecond at which no other event occurs.
/// </remarks>
internal sealed class LiveWorld
{
    /// <summary>The duration for a fault that lasts until you end it, or until the storm ends.</summary>
    public static readonly TimeSpan UntilEnded = TimeSpan.FromHours(1);

    private readonly WorldObserver _observer;

    /// <summary>
    /// Starts the simulation and runs its warm-up. The scenario's storm duration is ignored: the storm lasts until <c>Finish</c>.
    /// </summary>
    public LiveWorld(Scenario scenario) => _observer = WarmUp(scenario);

    /// <summary>The simulated time since the start of the run.</summary>
    public TimeSpan Now => World.Now - TrueTime.Start;

    /// <summary>The faults that have begun and not ended.</summary>
    public IEnumerable<Fault> ActiveFaults => World.Scenario.Faults.Where(IsActive);

    private World World => _observer.World;

    /// <summary>
    /// Runs the simulation until the given time since its start. Once a checker has found a violation, time no longer advances.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">The time has passed.</exception>
    public void RunUntil(TimeSpan time)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(time, Now);
        if (World.Checkers.Violation is null)
            World.RunChecked(() => World.RunUntil(TrueTime.Start + time));
    }

    /// <summary>Injects the given fault now, ignoring its start time. This advances the simulation by about a millisecond.</summary>
    public void Begin(Fault fault)
    {
        if (!RunToIdleMillisecond())
            return;
        World.AddFaults([fault with { At = Now }]);
        if (!World.Scenario.IsWithinBound)
            World.LockHistory.LeaveDriftBound();
        RunUntil(Now);
    }

    /// <summary>
    /// Ends the matching active faults, which takes about a simulated millisecond each. Skips faults whose end time is fixed when they
    /// begin (pause, clog, hold), and faults whose start can be deferred (crash, and kill with a cue).
    /// </summary>
    public void End(Func<Fault, bool> matches)
    {
        foreach (var (number, fault) in World.Scenario.Faults.Index())
            if (fault is { Kind: not (FaultKind.Pause or FaultKind.Clog or FaultKind.Hold or FaultKind.Crash), Cue: FaultCue.None }
                && IsActive(fault) && matches(fault) && RunToIdleMillisecond() && IsActive(fault))
            {
                World.EndFault(number);
                RunUntil(Now);
            }
    }

    /// <summary>Returns the current state of the simulation for display, without affecting the run.</summary>
    public WorldSnapshot Snapshot() => _observer.Read();

    /// <summary>
    /// Ends the storm, runs the calm phase and the final checks, and returns the result. Do not use this instance afterwards.
    /// </summary>
    public Outcome Finish()
    {
        var scenario = World.Scenario with { Storm = Now - World.Scenario.WarmUp };
        return World.Finish() with { Scenario = scenario };
    }

    private static WorldObserver WarmUp(Scenario scenario)
    {
        var observer = new WorldObserver(scenario);
        var world = observer.World;
        world.Start();
        world.RunChecked(() =>
        {
            world.Enter(Phase.WarmUp);
            if (world.RunUntil(TrueTime.Start + scenario.WarmUp))
                world.Enter(Phase.Storm);
        });
        return observer;
    }

    private bool IsActive(Fault fault) => fault.At <= Now && Now < fault.At + fault.Duration;

    /// <summary>
    /// Runs to the next whole millisecond at which no event occurs. Returns false if a checker violation has stopped the simulation.
    /// </summary>
    private bool RunToIdleMillisecond()
    {
        long processed;
        do
        {
            var next = TimeSpan.FromMilliseconds(Now.Ticks / TimeSpan.TicksPerMillisecond + 1);
            RunUntil(next - TimeSpan.FromTicks(1));
            processed = World.Events.ProcessedCount;
            RunUntil(next);
        }
        while (World.Events.ProcessedCount != processed);
        return World.Checkers.Violation is null;
    }
}
