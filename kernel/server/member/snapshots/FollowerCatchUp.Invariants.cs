namespace Quorate.Kernel.Members;

internal sealed partial class FollowerCatchUp
{
    /// <summary>
    /// Checks that no follower's catch-up can hang: each snapshot transfer has a disk read or a timer pending, and each follower that needs
    /// a snapshot is receiving one or is queued for one.
    /// </summary>
    /// <param name="transfers">The number of snapshots that are being sent.</param>
    public void CheckInvariants(out int transfers)
    {
        transfers = 0;
        for (var id = 1; id < _end; id++)
        {
            if (_catchUps[id] is not { } catchUp)
                continue;
            Invariant.Holds(!catchUp.IsEnded);
            Invariant.Holds((catchUp.From != LogIndex.Zero) == catchUp.Reader.IsReading);
            if (_raft.AwaitsSnapshot(new((byte)id)))
                Invariant.Holds(catchUp.WantsSnapshot || catchUp.Source is not null);
            if (catchUp.Source is not { } source)
                continue;
            transfers++;
            catchUp.Window.CheckInvariants();
            Invariant.Holds(_raft.Role == Role.Leader || context.Now.Instant < catchUp.RepairsUntil);
            Invariant.Holds(source.Bytes == context.SnapshotFiles.BytesOf(source.Pointer.Number));
            Invariant.Holds(source.IsReading || Deadline <= context.Now.Instant + _raft.ElectionTimeout);
        }
    }

    public void CheckBaseline()
    {
        foreach (var catchUp in _catchUps)
            Invariant.Holds(catchUp is null or { Source: null, WantsSnapshot: false, Reader.IsReading: false });
    }
}
