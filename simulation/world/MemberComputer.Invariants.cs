namespace Quorate.Simulation;

// This part of the simulated host checks the internal invariants of the server, the client scheduler and the connection gate.
internal sealed partial class MemberComputer
{
    public void CheckInvariants()
    {
        Server!.CheckInvariants();
        _scheduler!.CheckInvariants(_connections.Values);
        Gate!.Rules.CheckInvariants();
    }

    public void CheckBaseline()
    {
        Server!.CheckBaseline([.. Disk.Files.Select(static file => file.Name).Where(file => Disk.Has(file) && !MayBeSkipped(file))]);
        Invariant.Holds(_connections.Count == 0 && _scheduler is { QueuedBytes: 0, HasWork: false });
        Gate!.Rules.CheckBaseline();
    }

    /// <summary>
    /// Returns whether a file may be a corrupt snapshot that recovery has skipped. Recovery must not delete a file that the superblock
    /// names, so the file stays until a newer snapshot replaces it.
    /// </summary>
    private bool MayBeSkipped(DiskFile file) =>
        file.Kind == DiskFileKind.Snapshot && Disk.Corruption.HasHappened
        && !DurableLog.AsCached(Disk).NamedSnapshots.Any(named => named.Number > file.Number);
}
