using Quorate.Kernel;
using Quorate.Simulation.Actors;
using static Quorate.Simulation.Swarm;

namespace Quorate.Simulation;

/// <summary>The irregular worlds of the swarm: clients at the edge of their timeouts, members that differ, and failpoints.</summary>
internal static class SwarmWorlds
{
    /// <summary>Adds irregularities to a scenario that has its ordinary faults.</summary>
    public static Scenario Vary(Scenario scenario)
    {
        var chance = new RandomStream(scenario.Seed, "swarm worlds");
        if (chance.Below(8) > 0)
            scenario = WithModerateLoad(scenario);
        if (chance.Below(2) == 0)
            scenario = WithLatePingers(scenario, 1 + chance.Below(3));
        if (chance.Below(3) > 0 && scenario.ChangesMembers)
            scenario = scenario with { Settings = scenario.Settings with { StandaloneEnabled = false } };
        if (chance.Below(5) == 0)
            scenario = WithRollingChange(scenario);
        var habit = Pick(ref chance, Enum.GetValues<HolderHabit>());
        scenario = scenario with
        {
            Clients = [.. scenario.Clients.Select(plan => LockWorkload.Of(plan.Workload) is null ? plan : plan with { Habit = habit })],
            // Deep states need time without other faults.
            Faults = chance.Below(3) > 0 ? scenario.Faults : [.. scenario.Faults.Where(static fault => fault.Kind == FaultKind.Reconfig)],
        };
        return scenario with { Faults = new SwarmFaults(scenario).DrawIrregular() };
    }

    /// <summary>
    /// Returns a world with the limits that ship, and with more outstanding writes than the log holds. Leadership changes while it is full.
    /// </summary>
    public static Scenario WithShippedLimits(Scenario scenario)
    {
        const int Flooders = 72;
        var chance = new RandomStream(scenario.Seed, "swarm flood");
        var limits = new Limits { Connections = Scenario.SmallLimits.Connections };
        var flooder = new ClientPlan
        {
            Number = 0,
            Workload = Flooder.Name,
            Operations = limits.RequestsPerConnection,
            SessionTimeout = TimeSpan.FromSeconds(40),
        };
        var flooded = new Scenario
        {
            Seed = scenario.Seed,
            Members = scenario.Members,
            Limits = limits,
            Settings = new() { ElectionTimeout = TimeSpan.FromSeconds(1), MinSessionTimeout = TimeSpan.FromSeconds(2) },
            Disk = new() { Flush = TimeSpan.FromMilliseconds(200) },
            Clients = [.. Enumerable.Range(1, Flooders).Select(number => flooder with { Number = number })],
            WarmUp = TimeSpan.FromSeconds(8),
            Storm = TimeSpan.FromSeconds(6),
            Faults =
            [
                new()
                {
                    At = TimeSpan.FromMilliseconds(8100 + chance.Below(600)),
                    Duration = TimeSpan.FromSeconds(4),
                    Kind = Pick(ref chance, FaultKind.Pause, FaultKind.Kill),
                    Targets = [FaultTarget.Leader],
                },
            ],
        };
        return WithLatePingers(flooded, 3);
    }

    /// <summary>Slows down the busiest clients. They take most of a campaign's time, and hide timeouts behind their own traffic.</summary>
    private static Scenario WithModerateLoad(Scenario scenario) => scenario with
    {
        Clients = [.. scenario.Clients.Select(plan => plan.Workload != "probe" && !Workload.Names.Contains(plan.Workload) ? plan : plan with
        {
            ThinkTime = plan.ThinkTime + scenario.Storm / (plan.Workload == "pipeline" ? 20 : 200),
        })],
    };

    private static Scenario WithLatePingers(Scenario scenario, int count) => scenario with
    {
        Clients =
        [
            .. scenario.Clients,
            .. Enumerable.Range(scenario.Clients.Count + 1, count).Select(static number =>
                new ClientPlan { Number = number, Workload = LatePinger.Name, SessionTimeout = TimeSpan.FromSeconds(2) }),
        ],
    };

    /// <summary>Gives each member other settings and limits from its first restart on.</summary>
    private static Scenario WithRollingChange(Scenario scenario)
    {
        var chance = new RandomStream(scenario.Seed, "swarm rolling change");
        var (settings, limits) = (DrawSettings(chance.Next()), DrawLimits(chance.Next()));
        // The checkers take their time limits from the first settings, so the next are not slower.
        var faster = settings.ElectionTimeout < scenario.Settings.ElectionTimeout ? settings : scenario.Settings;
        return scenario with
        {
            NextSettings = scenario.Settings with
            {
                ElectionTimeout = faster.ElectionTimeout,
                HeartbeatInterval = faster.HeartbeatInterval,
                MaxSessionTimeout = TimeSpan.FromSeconds(Pick(ref chance, 2, 20)),
                SnapshotEveryEntries = settings.SnapshotEveryEntries,
                SnapshotsKept = settings.SnapshotsKept,
                SegmentBytes = settings.SegmentBytes,
            },
            NextLimits = scenario.Limits with
            {
                FrameBytes = limits.FrameBytes,
                LogRingEntries = limits.LogRingEntries,
                LogRingBytes = limits.LogRingBytes,
                PeerFrameBytes = limits.PeerFrameBytes,
                InflightFrames = limits.InflightFrames,
                SnapshotBytesInFlight = limits.SnapshotBytesInFlight,
            },
        };
    }
}
