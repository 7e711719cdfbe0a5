using static Quorate.Simulation.Swarm;

namespace Quorate.Simulation;

/// <summary>
/// Generates scenarios with a takeover from ZooKeeper, an export to ZooKeeper, or interference from the members of another cluster.
/// </summary>
internal static class Migrations
{
    private static readonly TimeSpan LongerStorm = TimeSpan.FromSeconds(3);

    public static Scenario DrawTakeover(Scenario plain) => WithTakeover(DrawWithoutUpgrade(plain));

    public static Scenario DrawExport(Scenario plain) => WithExport(DrawWithoutUpgrade(plain));

    public static Scenario DrawStrangers(Scenario plain) => WithStrangers(DrawWithoutUpgrade(plain));

    /// <summary>Returns an ordinary scenario in which all members run the same release.</summary>
    private static Scenario DrawWithoutUpgrade(Scenario plain) =>
        Without(DrawOrdinary(plain), static fault => fault.Kind is FaultKind.Downgrade or FaultKind.Commit);

    /// <summary>
    /// Adds a takeover from a ZooKeeper cluster that shuts down before or during the storm phase. Some members take over late, and some
    /// crash during the takeover.
    /// </summary>
    private static Scenario WithTakeover(Scenario scenario)
    {
        var chance = scenario.Choice("swarm takeover");
        var end = Pick(ref chance, 0, 1000, 2100, 3000) + chance.Below(500);
        var faults = new List<string>();
        for (var id = 1; id <= scenario.Members + scenario.Observers; id++)
        {
            if (chance.Below(3) == 0)
                faults.Add($"at 0s follow {id} for {end + 1 + chance.Below(Pick(ref chance, 300, 5000))}ms");
            var cue = Pick(
                ref chance, "", "on elected", "before superblock", "after superblock", "before journal", "after journal", "after snapshot");
            var at = Math.Max(0, end - 50 + chance.Below(Pick(ref chance, 100, 1500)));
            if (chance.Below(2) == 0)
                faults.Add($"at {at}ms {Pick(ref chance, "crash", "kill")} {id} for {1 + chance.Below(1000)}ms {cue}".TrimEnd());
        }
        // Postpone the faults, including reconfigs, because an operator would wait for the takeover to finish.
        if (scenario.ChangesMembers)
            scenario = scenario with { Faults = [.. scenario.Faults.Select(fault => fault with { At = fault.At + LongerStorm })] };
        var zooKeeper = DrawZooKeeper(ref chance) with { End = TimeSpan.FromMilliseconds(end) };
        // A member whose ZooKeeper data differs discards its import and is repaired by the other members, so they must stay healthy.
        if (zooKeeper.HasDifferences)
            scenario = Without(scenario, static fault => fault.IsCorruption) with { Core = [], Others = OthersState.Well, Absent = [] };
        return Deployments.WithFaults(scenario, faults) with
        {
            ZooKeeper = zooKeeper,
            Storm = scenario.Storm + LongerStorm,
            Settings = scenario.Settings with { ReadOnlyMode = false },
            NextSettings = scenario.NextSettings is { } next ? next with { ReadOnlyMode = false } : null,
        };
    }

    private static ZooKeeperPlan DrawZooKeeper(ref RandomStream chance) => new()
    {
        Transactions = Pick(ref chance, 15, 60, 200),
        Epoch = Pick(ref chance, 1, 3, 40),
        Elections = chance.Below(3),
        Lag = Pick(ref chance, 0, 5, 200),
        Orphans = Pick(ref chance, 0, 1, 3),
        Diverged = Pick(ref chance, 0, 0, 0, 0, 1, 2),
        IsOneAhead = chance.Below(6) == 0,
        HasCrashes = chance.Below(3) == 0,
    };

    /// <summary>
    /// Adds a second cluster, and mixes the two up through wrong addresses and swapped disks. Usually both clusters began with a takeover
    /// from ZooKeeper. Either may have the higher term.
    /// </summary>
    private static Scenario WithStrangers(Scenario scenario)
    {
        var chance = scenario.Choice("swarm strangers");
        if (chance.Below(4) > 0)
            scenario = WithTakeover(scenario);
        scenario = scenario with
        {
            OtherZooKeeper = chance.Below(4) > 0 ? DrawZooKeeper(ref chance) : null,
            Storm = scenario.Storm + TimeSpan.FromSeconds(4),
        };
        var faults = new List<string>();
        for (var times = 2 + chance.Below(3); times > 0; times--)
        {
            var stranger = 1 + chance.Below(scenario.Members);
            var member = 1 + (stranger + chance.Below(scenario.Members - 1)) % scenario.Members;
            var (at, lasts) = (Deployments.During(scenario, ref chance), 500 + chance.Below(5000));
            var what = Pick(ref chance, $"swap {stranger}", $"stranger {stranger} -> {member}", $"stranger {stranger} -> others");
            faults.Add($"at {at}ms {what} for {lasts}ms");
            if (chance.Below(2) == 0)   // a leaderless member is the most likely to follow a foreign leader
                faults.Add($"at {at + chance.Below(lasts)}ms kill leader for {1 + chance.Below(2000)}ms");
        }
        return Deployments.WithFaults(scenario, faults);
    }

    /// <summary>
    /// Adds an export to ZooKeeper, which stops all writes, in the middle of the ordinary faults. In half of the scenarios the rollback
    /// window is open, so sessions survive the export.
    /// </summary>
    private static Scenario WithExport(Scenario scenario)
    {
        var chance = scenario.Choice("swarm export");
        var rollbackWindowEnd = new WallTime(Pick(ref chance, 0, long.MaxValue));
        // Remove the faults that would break the export: the exporting member must stay available, and the cluster that starts from the
        // export needs all its members and correct clocks.
        scenario = Without(scenario, static fault => fault.IsCorruption || fault.Kind is FaultKind.Jump or FaultKind.Reconfig);
        var export = $"at {Deployments.During(scenario, ref chance)}ms export {1 + chance.Below(scenario.Members)}";
        return Deployments.WithFaults(scenario, [$"{export} for {1 + chance.Below(Pick(ref chance, 200, 5000))}ms"]) with
        {
            // Avoid the quota workload. An import recalculates quota usage, as ZooKeeper does at startup, but the checker's model does not.
            Clients = [.. scenario.Clients.Select(static plan => plan.Workload == "quotas" ? plan with { Workload = "mixed" } : plan)],
            Core = [],
            Others = OthersState.Well,
            Storm = scenario.Storm + TimeSpan.FromSeconds(4),
            Settings = scenario.Settings with { RollbackWindowEnd = rollbackWindowEnd },
            NextSettings = scenario.NextSettings is { } next ? next with { RollbackWindowEnd = rollbackWindowEnd } : null,
            Limits = scenario.Limits with { ZxidCounter = uint.MaxValue },
            NextLimits = scenario.NextLimits is { } limits ? limits with { ZxidCounter = uint.MaxValue } : null,
        };
    }

    private static Scenario Without(Scenario scenario, Func<Fault, bool> isLeftOut) =>
        scenario with { Faults = [.. scenario.Faults.Where(fault => !isLeftOut(fault))] };
}
