using static Quorate.Simulation.FaultText;
using static Quorate.Simulation.Swarm;
using static Quorate.Simulation.SwarmWorlds;

namespace Quorate.Simulation;

// The worlds for changes of the leader and of the membership.
internal static partial class SpecialWorlds
{
    /// <summary>Lets an operator move the leadership among members with priorities. Many moves outlast the stabilization time.</summary>
    public static Scenario WithMovesUnderPriorities(Scenario scenario)
    {
        const int StormMilliseconds = 20_000, PriorityMax = 7;
        var chance = scenario.Choice("swarm moves");
        var faults = new List<Fault>();
        for (var at = 0; at < StormMilliseconds; at += 1 + chance.Below(Pick(ref chance, 20, 5000, 5000, 5000)))
        {
            var move = $"ask {Pick(ref chance, "leader", "follower")} moveLeadership {chance.Below(scenario.Members + 1)}";
            var other = Pick(ref chance, "transfer leader", "restart leader", "kill follower for 400ms", "cut leader | others for 400ms");
            faults.Add(Parse($"at {(int)scenario.WarmUp.TotalMilliseconds + at}ms {Pick(ref chance, move, move, other)}"));
        }
        return scenario with
        {
            Storm = TimeSpan.FromMilliseconds(StormMilliseconds),
            Settings = new() { ElectionTimeout = TimeSpan.FromMilliseconds(150), HeartbeatInterval = TimeSpan.FromMilliseconds(50) },
            Priorities = [.. scenario.Ids.Select(id => Math.Min(id.Value + chance.Below(2), PriorityMax))],
            Clients = Crowd(2, "mixed", TimeSpan.FromMilliseconds(200)),
            Faults = faults,
        };
    }

    /// <summary>
    /// Partitions a two-member cluster just before the leader appends its own removal. Only that member is electable afterwards.
    /// </summary>
    public static Scenario WithInterruptedRemovalOfLeader(Scenario scenario) => WithOperator(scenario) with
    {
        Members = 2,
        Spares = 0,
        Settings = scenario.Settings with { StandaloneEnabled = false, ReconfigEnabled = true },
        Network = new() { Datagrams = true },
        Faults = [Parse("at 2.5s enable 1,2 for 1s stayJoint"), Parse("at 2.6s reconfig leader remove"), Parse("at 3.4s cut 1 | 2 for 2s")],
    };

    /// <summary>
    /// Reconfigures a follower to be the only voter, and drops its responses so that the change is not committed. Its apply lag keeps it
    /// from electing itself. Another member requests its vote, before or after a restart that makes it treat the change as committed.
    /// </summary>
    public static Scenario WithOnlyVoterAndRival(Scenario scenario)
    {
        var chance = scenario.Choice("swarm only voter");
        return WithInterruptedRemovalOfLeader(scenario with { Clients = Crowd(16, Writer.Name, TimeSpan.FromMilliseconds(10)) }) with
        {
            Members = 3,
            Limits = Scenario.SmallLimits,
            Disk = new() { Stalls = 0 },
            BatchTime = TimeSpan.FromMilliseconds(8),
            WarmUp = TimeSpan.FromSeconds(1),
            Faults =
            [
                Parse("at 1s enable follower for 3s slowApply"), Parse("at 2.5s enable others for 500ms stayJoint"),
                Parse("at 2.6s reconfig follower only"), Parse("at 2.95s cut follower -> others for 1s"),
                Parse("at 3.2s enable others for 1s campaignNow"), Parse($"at {3200 + chance.Below(600)}ms kill follower for 10ms"),
            ],
        };
    }

    /// <summary>
    /// Grows a single server to three. During or after the change, it is partitioned with an unreplicated entry, and restarts.
    /// </summary>
    public static Scenario WithGrowth(Scenario scenario)
    {
        var chance = scenario.Choice("swarm growth");
        var cutAt = 2500 + chance.Below(600);
        return WithOperator(scenario) with
        {
            Spares = 2,
            Faults = [Parse("at 2.5s reconfig 2,3 add"), Parse($"at {cutAt}ms cut 1 | others for 1.5s"),
                Parse($"at {cutAt + 200}ms {Pick(ref chance, "kill", "crash")} 1 for 100ms")],
        };
    }

    /// <summary>Cuts off a single server in a joint membership. It is the majority of the old voters, and must confirm no sync.</summary>
    public static Scenario WithCutWhileJoint(Scenario scenario) => WithClients(WithOperator(scenario) with
    {
        Spares = 2,
        Faults = [Parse("at 2.4s enable 1 for 2s stayJoint"), Parse("at 2.5s reconfig 2,3 add"), Parse("at 3.5s cut 1 | others for 1.5s")],
    }, "syncers", 4);

    /// <summary>
    /// Gives a cut-off leader a longer log than its successor has. It then asks for votes, or gets a snapshot that ends within its log.
    /// </summary>
    public static Scenario WithLongerStaleLog(Scenario scenario)
    {
        var chance = scenario.Choice("swarm stale log");
        var others = string.Join(',', scenario.Ids.Skip(1));
        var ending = Pick(ref chance, "at 5.9s kill leader for 1s", "at 5.7s snapshot others");
        var flooder = new ClientPlan { Number = 2, Workload = Flooder.Name, Operations = 300, SessionTimeout = TimeSpan.FromSeconds(20) };
        scenario = scenario with
        {
            Settings = new() { SnapshotsKept = 1, SegmentBytes = 4096 },
            Limits = Scenario.SmallLimits,
            Network = new() { Datagrams = true },
            Clients = [.. scenario.Clients, flooder],
        };
        return Deployments.WithFaults(scenario,
        [
            "at 0s cut c1 | 1 for 6s", $"at 0s cut c2 | {others} for 6s", "at 2s ask leader moveLeadership 1",
            "at 2.99s drop 1 -> others for 1s append", "at 3.2s cut 1 | others for 2.8s",
            $"at 3s enable {others} for 4s evictEntries", ending,
        ]);
    }

    /// <summary>Drops a leader's appends but not its heartbeats, for long enough that it must be replaced (S-25).</summary>
    public static Scenario WithOnlyHeartbeats(Scenario scenario) => scenario with
    {
        Storm = TimeSpan.FromSeconds(8),
        Network = new() { Datagrams = true },
        Faults = [Parse("at 3s drop leader -> others for 8s append")],
    };
}
