using Quorate.Kernel;
using Quorate.Simulation;
using Quorate.Simulation.Disks;
using Quorate.Simulation.Times;

namespace Quorate.Tests.Simulation;

/// <summary>
/// Tests that a lagging follower still catches up if the log entries or the snapshot that it needs are corrupt on the leader's disk.
/// </summary>
public class CorruptCatchUpTests
{
    /// <summary>A simulation event that corrupts all files of the given kind (journal or snapshot) on the leader's disk.</summary>
    private sealed class DiskRot(World world, DiskFileKind kind) : IEventTarget
    {
        public void HandleEvent(int what, ulong subject, PooledBytes bytes)
        {
            var chance = new RandomStream(1, "decay");
            foreach (var file in world.Leader!.Disk.Files)
                for (var sector = kind == DiskFileKind.Journal ? 16 : 0;
                    file.Name.Kind == kind && sector * SimFile.SectorBytes < file.Length; sector++)
                    file.Rot(sector, ref chance);
        }
    }

    [Theory]
    [InlineData(DiskFileKind.Journal, 100_000, "Sending a snapshot instead.")]
    [InlineData(DiskFileKind.Snapshot, 200, "Writing a new snapshot for the follower.")]
    public void A_member_catches_up_although_the_leaders_files_are_corrupt(DiskFileKind kind, int snapshotEntries, string note)
    {
        // Try several seeds, because in some runs the leader replaces the corrupt files before it ever reads them.
        ulong[] seeds = [1, 2, 3, 4, 5];
        var logs = seeds.SelectMany(seed => LogOfRun(seed, kind, snapshotEntries));
        Assert.True(logs.Any(line => line.Text.Contains(note, StringComparison.Ordinal)), $"No run has logged: {note}");
    }

    private static List<LogLine> LogOfRun(ulong seed, DiskFileKind kind, int snapshotEntries)
    {
        var scenario = new Scenario
        {
            Seed = seed,
            Members = 3,
            Settings = new() { SnapshotEveryEntries = snapshotEntries, SnapshotsKept = 1, SegmentBytes = 16 << 10 },
            Limits = Scenario.SmallLimits with { LogRingEntries = 16 },
            Clients = [.. Enumerable.Range(1, 4)
                .Select(static n => new ClientPlan { Number = n, Operations = 100_000, ThinkTime = TimeSpan.FromMilliseconds(4) })],
            Storm = TimeSpan.FromSeconds(10),
            Core = [new(1), new(2), new(3)],
            Faults = [new()
            {
                At = TimeSpan.FromSeconds(3),
                Duration = TimeSpan.FromSeconds(6),
                Kind = FaultKind.Kill,
                Targets = [FaultTarget.Member(new(3))],
            }],
        };
        var world = new World(scenario);
        var decay = new DiskRot(world, kind);
        for (var milliseconds = 8950; milliseconds < 10_000; milliseconds += 50)
            world.Events.Add(TrueTime.Start + TimeSpan.FromMilliseconds(milliseconds), decay, 0);
        Assert.Null(world.Run().Violation);
        Assert.True(world.IsAtRest);
        return world.Checkers.Log;
    }
}
