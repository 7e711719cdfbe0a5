using static Quorate.Simulation.FaultText;
using static Quorate.Simulation.Swarm;
using static Quorate.Simulation.SwarmWorlds;

namespace Quorate.Simulation;

// Scenario generators that test disk corruption, repair and restarts.
internal static partial class SpecialWorlds
{
    /// <summary>
    /// Rolls a member's disk back to an older copy. The other members know that the member had acknowledged more than the copy holds, so it
    /// must stop with a failure.
    /// </summary>
    public static Scenario WithRevertedDisk(Scenario scenario) => scenario with
    {
        Faults = [Parse($"at 3s revert {scenario.Ids.Except(scenario.Core).First()} for 2s")],
        Expectations = [new(ScenarioValueText.Name(RunEvent.Failures), 1)],
    };

    /// <summary>
    /// Rolls member 3's disk back to a copy from before its last restart. The other members have restarted too, so they cannot detect the
    /// rollback, but they still have all writes. Rolling restarts move clients to member 3 both before and after the rollback.
    /// </summary>
    public static Scenario WithAcceptedCopy(Scenario scenario) => WithClients(scenario with
    {
        Members = 3,
        Observers = 0,
        Core = [new(1), new(2)],
        Storm = TimeSpan.FromSeconds(13),
        Faults =
        [
            Parse("at 2.5s revert 3 for 6.5s"), Parse("at 3s kill 3 for 200ms"),
            Parse("at 4.5s kill 1 for 200ms"), Parse("at 5.5s kill 2 for 200ms"),
            Parse("at 7s kill 3 for 2.5s"), Parse("at 8s kill 1 for 500ms"), Parse("at 8s kill 2 for 500ms"),
            Parse("at 11.5s kill 1 for 200ms"), Parse("at 12.5s kill 2 for 200ms"),
        ],
    }, Writer.Name, 3);

    /// <summary>
    /// Leaves only three servers running: a voter with a corrupt journal, a lagging voter, and an observer. No leader can be elected until
    /// the observer has repaired the corrupt voter.
    /// </summary>
    public static Scenario WithRepairByObserver(Scenario scenario) => scenario with
    {
        Members = 3,
        Observers = 1,
        Core = [new(1), new(2), new(4)],
        Others = OthersState.Down,
        Faults =
        [
            Parse($"at 3s enable 4 for {1 + scenario.Choice("swarm observer evicts").Below(2) * 3000}ms evictEntries"),
            Parse("at 3s rot 1 journal"), Parse("at 3.1s kill 2 for 4s"),
            Parse("at 6.5s pause c1 for 1s"), Parse("at 6.9s kill 1,3 for 1s"),
        ],
    };

    /// <summary>
    /// Extends the repair-by-observer scenario: the observer compacts its journal, so it must repair the corrupt voter from a snapshot.
    /// </summary>
    public static Scenario WithRepairBySnapshot(Scenario scenario) => scenario with
    {
        Settings = scenario.Settings with { SnapshotsKept = 1, SegmentBytes = 12 << 10 },
        Faults = [Parse("at 2.5s enable 4 for 5s evictEntries"), .. scenario.Faults, Parse("at 6.6s snapshot 4")],
    };

    /// <summary>
    /// Corrupts the journal of a partitioned member, and corrupts it again before the repair finishes. The same leader must therefore
    /// resend entries that it has already sent.
    /// </summary>
    public static Scenario WithRepeatedCorruption(Scenario scenario) => scenario with
    {
        Core = [],
        Limits = scenario.Limits with { InflightFrames = 1 },
        Faults =
        [
            Parse("at 4s cut 1 | others for 2s"), Parse("at 4s enable others for 3s splitAppend"),
            .. Enumerable.Range(1, 3).SelectMany(static turn =>
                (Fault[])[Parse($"at {4000 + 400 * turn}ms rot 1 journal"), Parse($"at {4001 + 400 * turn}ms kill 1 for 1ms")]),
            // Interrupt the repair after its first journal write. By then, only the superblock records where the original log ended.
            Parse("at 6s kill 1 for 700ms after journal"), Parse("at 6.6s rot 1 journal"),
        ],
    };

    /// <summary>Cuts the power during the first write of a repair. The corrupt member is then needed for a majority.</summary>
    public static Scenario WithInterruptedRepair(Scenario scenario) => scenario with
    {
        Members = 3,
        Observers = 0,
        Core = [new(1), new(2)],
        Others = OthersState.Down,
        Faults =
        [
            Parse("at 3s rot 1 journal"), Parse("at 3.5s cut 1 | others for 1s"), Parse("at 3.5s kill 1 for 100ms"),
            Parse("at 4.4s crash 1 for 3s tear before journal"),
        ],
    };

    /// <summary>
    /// Shrinks the cluster to one voter and corrupts that voter's only snapshot, taken either before or after the reconfig. No peer can
    /// repair the voter, so it must refuse to start until the operator restores a copy of its disk.
    /// </summary>
    public static Scenario WithCorruptionAfterShrinking(Scenario scenario)
    {
        var chance = scenario.Choice("swarm shrinking");
        return WithSingleVoter(
            scenario, $"at {Pick(ref chance, "2.4s", "6s")} snapshot 1",
            "at 7s crash 1 for 100ms keep", "at 7.01s revert 1 for 1s", "at 7.02s rot 1 snapshot");
    }

    /// <summary>
    /// Grows a cluster from one voter to three, then corrupts the original voter's snapshot or journal. The new members must repair it,
    /// even if it restarts a second time first.
    /// </summary>
    public static Scenario WithCorruptionAfterGrowing(Scenario scenario)
    {
        var chance = scenario.Choice("swarm growing");
        return WithSingleVoter(
            scenario, "at 5s reconfig 2,3 add", $"at {Pick(ref chance, "3.5s", "4.9s", "6.5s")} snapshot 1",
            $"at 7s rot 1 {Pick(ref chance, "journal", "snapshot")}", "at 7.01s kill 1 for 100ms",
            $"at 7.02s cut 1 | others for {Pick(ref chance, "10ms", "1s")}", "at 7.5s kill 1 for 100ms");
    }

    /// <summary>
    /// Restarts a member so often that it must take a snapshot to bound its segment count. Nothing else triggers a snapshot.
    /// </summary>
    public static Scenario WithManyStarts(Scenario scenario) => scenario with
    {
        Members = 1,
        Core = [],
        Disk = new() { Stalls = 0 },
        Storm = TimeSpan.FromSeconds(9),
        Faults = [.. Enumerable.Range(0, 40).Select(static turn => Parse($"at {3000 + 200 * turn}ms kill 1 for 10ms"))],
        Expectations = [new(ScenarioValueText.Name(RunEvent.SnapshotsWritten), 1)],
    };

    /// <summary>
    /// Returns a scenario that shrinks the cluster to voter 1, retains only one snapshot, and also injects the given faults.
    /// </summary>
    private static Scenario WithSingleVoter(Scenario scenario, params string[] faults) => WithOperator(scenario) with
    {
        Members = 3,
        Core = [new(2), new(3)],
        Settings = scenario.Settings with { StandaloneEnabled = false, SnapshotsKept = 1, ReconfigEnabled = true },
        Storm = TimeSpan.FromSeconds(7),
        Faults = [.. faults.Append("at 2.5s reconfig 1 only").Select(Parse).OrderBy(static fault => fault.At)],
    };

    /// <summary>
    /// Corrupts a partitioned leader that has unreplicated entries. A later leader that lacks those entries must repair it.
    /// </summary>
    public static Scenario WithCorruptionOfFormerLeader(Scenario scenario) => WithClients(scenario with
    {
        Core = [],
        Storm = TimeSpan.FromSeconds(6),
        Faults = [Parse("at 4s cut leader | others for 2s"), Parse("at 5.9s rot former journal"), Parse("at 5.91s kill former for 10ms")],
    }, Writer.Name, 4);

    /// <summary>
    /// Crashes a member while it installs a snapshot from the leader: either while the snapshot replaces its journal, or before it has
    /// started a new journal.
    /// </summary>
    public static Scenario WithRestartAtInstall(Scenario scenario)
    {
        var moment = scenario.Choice("swarm install moment").Below(3) == 0 ? "snapshotReceived" : "snapshotInstalled";
        return scenario with
        {
            Settings = scenario.Settings with { SnapshotsKept = 1, SegmentBytes = 4096 },
            Limits = scenario.Limits with { LogRingEntries = 16 },
            Faults = [Parse("at 2s kill follower for 1s"), Parse("at 2.8s snapshot others"),
                Parse($"at 3s crash others for 9ms on {moment}")],
        };
    }

    /// <summary>
    /// Corrupts either the snapshot that the leader must send to a lagging follower, or a follower's own snapshot. In the second case the
    /// follower also crashes during its repair.
    /// </summary>
    public static Scenario WithCorruptionAtCatchUp(Scenario scenario)
    {
        string[] faults = scenario.Choice("swarm damaged snapshot").Below(2) == 0
            ? ["at 2s pause c1 for 400ms", "at 2.1s enable 3 for 300ms campaignNow", "at 2.5s kill 1 for 1.5s",
                "at 3.5s snapshot others", "at 3.9s rot 3 snapshot"]
            : ["at 2s enable others for 3s evictEntries", "at 2.5s snapshot others", "at 3.5s rot 3 snapshot",
                "at 3.5s kill 3 for 9ms", "at 3.5s crash 3 for 9ms on snapshotInstalled"];
        return scenario with { Members = 3, Core = [new(1), new(2)], Faults = [.. faults.Select(Parse)] };
    }

    /// <summary>
    /// Kills or crashes members just before they flush a segment header or a batch of entries. After a kill, unlike a crash, the unflushed
    /// writes survive in the page cache.
    /// </summary>
    public static Scenario WithStopsBetweenSegments(Scenario scenario) => scenario with
    {
        Settings = new() { SegmentBytes = 4096 },
        Disk = new() { Flush = TimeSpan.FromMilliseconds(5), Stalls = 0 },
        Clients = Crowd(4, Writer.Name, TimeSpan.FromMilliseconds(20)),
        Faults = [.. Enumerable.Range(4, 8).Select(static n =>
            Parse($"at {500 * n}ms {(n % 3 == 0 ? "crash" : "kill")} others for 9ms before journal"))],
    };
}
