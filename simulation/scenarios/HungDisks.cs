using static Quorate.Simulation.Swarm;

namespace Quorate.Simulation;

/// <summary>
/// Generates scenarios in which a member's I/O hangs for one kind of file, such as snapshots, while its other files still work.
/// </summary>
internal static class HungDisks
{
    /// <summary>Adds disk hangs to one scenario in eight. Each affected member is told to take a snapshot just as its disk hangs.</summary>
    public static Scenario Vary(Scenario scenario)
    {
        var chance = scenario.Choice("swarm hangs");
        if (chance.Below(8) > 0)
            return scenario;
        var faults = new List<string>();
        for (var left = 1 + chance.Below(3); left > 0; left--)
        {
            var at = Deployments.During(scenario, ref chance);
            var stormEnd = (int)(scenario.WarmUp + scenario.Storm).TotalMilliseconds;
            var target = Pick(ref chance, "leader", "leader", "follower", "others");
            var kind = Pick(ref chance, "snapshot", "snapshot", "snapshot", "superblock", "journal", "tailMark");
            faults.Add($"at {at}ms hang {target} for {1 + chance.Below(stormEnd - at)}ms {kind}");
            faults.Add($"at {at}ms snapshot {target}");
        }
        return Deployments.WithFaults(WithoutRoomForSnapshots(scenario), faults);
    }

    /// <summary>
    /// Generates a scenario with a hung disk in an otherwise healthy cluster. Leadership must move only if the leader's disk hangs and the
    /// followers' disks do not.
    /// </summary>
    public static Scenario Draw(Scenario quiet)
    {
        var chance = quiet.Choice("swarm hung disk");
        var scenario = WithoutRoomForSnapshots(quiet) with { Storm = TimeSpan.FromSeconds(8) };
        return chance.Below(4) switch
        {
            0 => WithSameLeader(scenario, "follower", "snapshot", "superblock"),
            1 => WithSameLeader(WithFollowersHung(scenario, ref chance), "leader", "snapshot", "superblock"),
            _ => WithHandover(scenario, ref chance),
        };
    }

    /// <summary>
    /// Hangs the snapshot disk of member 1, which leads because it has the highest priority. Later, its successor fails or gives up
    /// leadership, which tempts the cluster to re-elect member 1 while its disk still hangs.
    /// </summary>
    private static Scenario WithHandover(Scenario scenario, ref RandomStream chance)
    {
        var faults = Hang("1", "snapshot", Pick(ref chance, "superblock", "snapshot"));
        var temptation = Pick(ref chance, "transfer leader", "ask leader moveLeadership 1", "pause leader for 600ms", "restart leader");
        faults.Add($"at {8000 + chance.Below(1000)}ms {temptation}");
        return Deployments.WithFaults(scenario, faults) with
        {
            Settings = new() { ElectionTimeout = TimeSpan.FromMilliseconds(150), HeartbeatInterval = TimeSpan.FromMilliseconds(50) },
            Priorities = [1],
        };
    }

    /// <summary>
    /// Hangs the followers' disks too: either during a snapshot, or on an idle file, so that the followers do not notice the hang.
    /// </summary>
    private static Scenario WithFollowersHung(Scenario scenario, ref RandomStream chance)
    {
        var faults = chance.Below(2) == 0 ? Hang("others", "snapshot") : ["at 4s hang others for 5.5s superblock"];
        return Deployments.WithFaults(scenario, faults);
    }

    private static Scenario WithSameLeader(Scenario scenario, string target, params string[] kinds) =>
        Deployments.WithFaults(scenario, Hang(target, kinds)) with
        {
            Expectations = [new(ScenarioValueText.Name(RunEvent.LaterElections), 0, 0)],
        };

    private static List<string> Hang(string target, params string[] kinds) =>
        [.. kinds.Distinct().Select(kind => $"at 4s hang {target} for 5.5s {kind}"), $"at 4s snapshot {target}"];

    /// <summary>
    /// Shrinks the snapshot buffers to the minimum, so that even the smallest write blocks while a snapshot waits for its disk.
    /// </summary>
    private static Scenario WithoutRoomForSnapshots(Scenario scenario) =>
        scenario with { Limits = scenario.Limits with { SnapshotBytesInFlight = 1, SnapshotOverflowBytes = 0 } };
}
