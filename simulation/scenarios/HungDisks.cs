using static Quorate.Simulation.Swarm;

namespace Quorate.Simulation;

/// <summary>The part of the swarm in which the disk for one kind of file hangs, while the other disks of the member work.</summary>
internal static class HungDisks
{
    /// <summary>Adds hangs to the ordinary faults of every eighth world. A snapshot begins in each hang.</summary>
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

    /// <summary>Lets a disk hang in a healthy world. The leadership must move only if the others could do better.</summary>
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
    /// Lets the snapshots of the member with the highest priority hang while it leads. Then its successor fails or gives the leadership
    /// up, so that the member has every reason to lead again.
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

    /// <summary>Hangs the other members' disks too: either during a snapshot, or while idle, so that they are unaware of it.</summary>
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

    /// <summary>Makes even the smallest write wait while a snapshot waits for its disk.</summary>
    private static Scenario WithoutRoomForSnapshots(Scenario scenario) =>
        scenario with { Limits = scenario.Limits with { SnapshotBytesInFlight = 1, SnapshotOverflowBytes = 0 } };
}
