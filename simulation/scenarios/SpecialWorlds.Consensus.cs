using static Quorate.Simulation.FaultText;
using static Quorate.Simulation.Swarm;
using static Quorate.Simulation.SwarmWorlds;

namespace Quorate.Simulation;

// Scenario generators that test leader changes and membership changes.
internal static partial class SpecialWorlds
{
    /// <summary>
    /// Has an operator repeatedly transfer leadership among members with different priorities. Many transfers are far enough apart that the
    /// cluster could move leadership back to the highest priority in between.
    /// </summary>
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
    /// Partitions a two-member cluster just before the leader appends the entry that removes itself. Afterwards only the removed leader can
    /// win an election, because it has the longer log.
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
    /// Reconfigures the cluster so that a follower becomes the only voter, and drops the follower's responses so that the change is not
    /// committed. The follower applies entries slowly, which keeps it from electing itself. Another member then requests its vote, either
    /// before or after a restart that makes the follower treat the change as committed.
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
    /// Grows a single-server cluster to three members. During or after the reconfig, the original server is partitioned while it has an
    /// unreplicated entry, and then restarts.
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

    /// <summary>
    /// Partitions the original server while a cluster that grows from one to three members is in joint consensus. That server alone is a
    /// majority of the old voters but not of the new ones, so it must not confirm any sync request.
    /// </summary>
    public static Scenario WithCutWhileJoint(Scenario scenario) => WithClients(WithOperator(scenario) with
    {
        Spares = 2,
        Faults = [Parse("at 2.4s enable 1 for 2s stayJoint"), Parse("at 2.5s reconfig 2,3 add"), Parse("at 3.5s cut 1 | others for 1.5s")],
    }, "syncers", 4);

    /// <summary>
    /// Makes a partitioned leader accumulate a longer log than its successor's. After the partition heals, the old leader either campaigns,
    /// or receives a snapshot whose last index lies within its stale log.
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
