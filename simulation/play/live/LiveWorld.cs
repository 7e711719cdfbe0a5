namespace Quorate.Simulation.Live;

/// <summary>A world whose storm you run piece by piece. In between you can look at it, and begin and end faults.</summary>
/// <remarks>
/// The scenario that <see cref="Finish"/> returns repeats the run with the same digest. Events of the same time run in the order in which
/// they were scheduled, and a replay schedules faults earlier than this class can. So a fault begins or ends at the next whole millisecond
/// at which no other event occurs.
/// </remarks>
internal sealed class LiveWorld
{
    /// <summary>The duration for a fault that lasts until you end it, or until the storm ends.</summary>
    public static readonly TimeSpan UntilEnded = TimeSpan.FromHours(1);

    private WorldObserver _observer;

    /// <summary>Starts a world and runs its warm-up. The scenario's duration of the storm is ignored.</summary>
    public LiveWorld(Scenario scenario) => _observer = WarmUp(scenario);

    /// <summary>The true time since the start.</summary>
    public TimeSpan Now => World.Now - TrueTime.Start;

    /// <summary>The faults that have begun and not ended.</summary>
    public IEnumerable<Fault> ActiveFaults => World.Scenario.Faults.Where(IsActive);

    private World World => _observer.World;

    /// <summary>Lets time pass until the given time since the start. A violation stops time for good.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The time has passed.</exception>
    public void RunUntil(TimeSpan time)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(time, Now);
        if (World.Checkers.Violation is null)
            World.RunChecked(() => World.RunUntil(TrueTime.Start + time));
    }

    /// <summary>Begins a fault now, and ignores its start time. This takes about a millisecond of true time.</summary>
    public void Begin(Fault fault)
    {
        if (!RunToIdleMillisecond())
            return;
        var (now, wasWithinBound) = (Now, World.Scenario.IsWithinBound);
        World.AddFaults([fault with { At = now }]);
        // A world chooses its checkers at the start, and some apply only to clocks within the bound.
        if (World.Scenario.IsWithinBound != wasWithinBound)
            _observer = WarmUp(World.Scenario);
        RunUntil(now);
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

    /// <summary>Returns what is visible now. This does not change the run.</summary>
    public WorldSnapshot Snapshot() => _observer.Read();

    /// <summary>Ends the storm, runs the calm phase and the final checks, and returns the result. This is the last call.</summary>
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

    /// <summary>Runs to the next whole millisecond at which no event occurs. Returns false if a violation has stopped time.</summary>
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
