namespace Quorate.Simulation.Checking;

/// <summary>
/// The checker of snapshot retention: a member deletes old snapshots. It counts the files on the disks at the end of a run, when no
/// snapshot is being written or sent, and compares them with the configured number.
/// </summary>
internal sealed class SnapshotRetention(World world) : Checker
{
    /// <summary>
    /// The snapshot files allowed beyond the configured number: one for a backup, and one kept so that an interrupted transfer can resume.
    /// </summary>
    private const int ExtraSnapshots = 2;

    /// <inheritdoc/>
    public override void RunEnding(TrueTime now)
    {
        if (world.Checkers.Violation is not null || world.Phase < Phase.Calm || !world.IsAtRest)
            return;
        // If the scenario changes SnapshotsKept, use the larger value, because lowering it takes effect only with the next snapshot.
        var retained = Math.Max(world.Scenario.Settings.SnapshotsKept, world.Scenario.NextSettings?.SnapshotsKept ?? 0);
        foreach (var member in world.Core.Where(static member => member.Disk is { HasFailed: false, Waiting: 0 }))
        {
            var files = member.Disk.Files.Count(static file => file is { Name.Kind: DiskFileKind.Snapshot, Length: > 0 });
            if (files > retained + ExtraSnapshots)
                Report($"Member {member.Id} has {files} snapshot files, but is configured to retain {retained}.");
        }
    }
}
