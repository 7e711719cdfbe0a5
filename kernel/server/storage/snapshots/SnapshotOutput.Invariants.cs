namespace Quorate.Kernel.Storage;

internal abstract partial class SnapshotOutput
{
    public void CheckInvariants()
    {
        _disk.CheckInvariants();
        Invariant.Holds((Progress == SnapshotProgress.Abandoned) == (Failure is not null));
        Invariant.Holds(ChunkStart <= Chunks.Length);
        if (Progress == SnapshotProgress.Flushing)
            Invariant.Holds(!_disk.IsIdle);
        if (Progress == SnapshotProgress.Finished)
            Invariant.Holds(_disk.IsIdle && _disk.Failure is null && Chunks.Length == 0);
        if (Progress == SnapshotProgress.Abandoned)
            Invariant.Holds(_dropRequested || !_disk.IsIdle);
        else
            Invariant.Holds(!_dropRequested);
    }
}
