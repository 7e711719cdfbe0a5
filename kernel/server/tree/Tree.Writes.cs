namespace Quorate.Kernel.Trees;

/// <summary>
/// The part of the tree that creates, modifies and deletes znodes, optionally inside a transaction that can be rolled back.
/// </summary>
internal sealed partial class Tree
{
    /// <summary>
    /// The initial cversion of a new container, and therefore the suffix of its first sequential child. It is 0 except in simulations.
    /// </summary>
    public int FirstSequenceNumber { get; set; }

    /// <summary>
    /// Creates a znode, and updates its parent's cversion and pzxid. The znode takes ownership of the caller's reference to the
    /// reference-counted ACL.
    /// </summary>
    /// <returns>The slot of the znode.</returns>
    public int Create(
        int parent, ReadOnlySpan<byte> path, ReadOnlySpan<byte> data, bool dataIsNull, int acl, long owner, Zxid zxid, long time)
    {
        Invariant.Holds(!_slots[parent].IsEphemeral);
        Quotas.Remember(path);
        BeforeChange(parent, UndoKind.Children);
        ref var above = ref _slots[parent];
        if (above.Cversion != int.MaxValue)   // saturates, so that sequence numbers never go backward
            above.Cversion++;
        above.Pzxid = zxid;
        ClearExpired(parent);
        AfterChange(parent, UndoKind.Children);

        var znode = new Znode { Parent = parent, Acl = acl, Owner = owner, Czxid = zxid, Mzxid = zxid, Pzxid = zxid };
        znode.Ctime = time;
        znode.Mtime = time;
        znode.Cversion = owner == EphemeralType.Container ? FirstSequenceNumber : 0;
        var slot = Insert(znode, path, data, dataIsNull);
        Quotas.Created(slot, data.Length);
        return slot;
    }

    /// <summary>
    /// Deletes a childless znode, and updates its parent's pzxid. The parent's stored cversion does not change, because it counts only
    /// creates.
    /// </summary>
    public void Delete(int slot, Zxid zxid)
    {
        Invariant.Holds(slot != Root && ChildCountOf(slot) == 0);
        Quotas.Remember(PathOf(slot));
        BeforeChange(slot, UndoKind.Deleted);
        var gone = _slots[slot];
        RemoveFromIndexes(slot);
        _siblings.Remove(slot);
        Free(slot);

        BeforeChange(gone.Parent, UndoKind.Children);
        ref var above = ref _slots[gone.Parent];
        if (zxid > above.Pzxid)
            above.Pzxid = zxid;
        AfterChange(gone.Parent, UndoKind.Children);

        Acls.Release(gone.Acl);
        Quotas.Deleted(_blobs[gone.Path], gone.Data.Size);
        if (!_undo.IsOpen)
            Drop(gone);
    }

    /// <summary>Sets a znode's data, and increments its version even if the data is unchanged.</summary>
    public void SetData(int slot, ReadOnlySpan<byte> data, bool dataIsNull, Zxid zxid, long time)
    {
        Quotas.Remember(PathOf(slot));
        var growth = data.Length - _slots[slot].Data.Size;
        BeforeChange(slot, UndoKind.Data);
        Replace(slot, data, dataIsNull);
        ref var znode = ref _slots[slot];
        znode.Version = unchecked(znode.Version + 1);
        znode.Mzxid = zxid;
        znode.Mtime = time;
        ClearExpired(slot);
        AfterChange(slot, UndoKind.Data);
        Quotas.DataSet(PathOf(slot), growth);
    }

    /// <summary>
    /// Marks a container whose last child has expired by TTL, so that it can be deleted even though it has data. The mark is not visible to
    /// clients.
    /// </summary>
    public void MarkExpired(int container)
    {
        Invariant.Holds(OwnerOf(container) == EphemeralType.Container && ChildCountOf(container) == 0);
        BeforeChange(container, UndoKind.Children);
        _slots[container].Owner = EphemeralType.ExpiredContainer;
        AfterChange(container, UndoKind.Children);
    }

    private void ClearExpired(int slot)
    {
        if (IsExpiredContainer(slot))
            _slots[slot].Owner = EphemeralType.Container;
    }

    /// <summary>
    /// Replaces a znode's data without changing its version, mzxid or mtime. Used for znodes that the server maintains itself, such as
    /// quota stats.
    /// </summary>
    internal void Overwrite(int slot, ReadOnlySpan<byte> data)
    {
        BeforeChange(slot, UndoKind.Data);
        Replace(slot, data, isNull: false);
        AfterChange(slot, UndoKind.Data);
    }

    /// <summary>Replaces the data of /zookeeper/config. Its version is −1 after each change, as in ZooKeeper.</summary>
    internal void Publish(int slot, ReadOnlySpan<byte> data, Zxid zxid, long time)
    {
        BeforeChange(slot, UndoKind.Data);
        Replace(slot, data, isNull: false);
        ref var znode = ref _slots[slot];
        znode.Version = -1;
        znode.Mzxid = zxid;
        znode.Mtime = time;
        AfterChange(slot, UndoKind.Data);
    }

    /// <summary>Sets a znode's ACL. The znode takes ownership of the caller's reference to the reference-counted ACL.</summary>
    public void SetAcl(int slot, int acl)
    {
        BeforeChange(slot, UndoKind.Acl);
        ref var znode = ref _slots[slot];
        Acls.Release(znode.Acl);
        znode.Acl = acl;
        znode.Aversion = unchecked(znode.Aversion + 1);
        AfterChange(slot, UndoKind.Acl);
    }

    /// <summary>
    /// Overwrites a znode's zxids, times, versions and sibling ordinal. Must not be called inside a transaction. If
    /// <paramref name="replacesAcl"/> is set, also replaces the ACL, taking ownership of the caller's reference to the new one.
    /// </summary>
    internal void SetStat(int slot, in Znode stat, bool replacesAcl = false)
    {
        BeforeChange(slot, UndoKind.Acl);
        ref var znode = ref _slots[slot];
        znode.Czxid = stat.Czxid;
        znode.Mzxid = stat.Mzxid;
        znode.Pzxid = stat.Pzxid;
        znode.Ctime = stat.Ctime;
        znode.Mtime = stat.Mtime;
        znode.Version = stat.Version;
        znode.Cversion = stat.Cversion;
        znode.Aversion = stat.Aversion;
        znode.Ordinal = stat.Ordinal;
        if (replacesAcl)
        {
            Acls.Release(znode.Acl);
            znode.Acl = stat.Acl;
        }
        AfterChange(slot, UndoKind.Acl);
    }

    /// <summary>Re-sorts the children of every znode by ordinal. Call this after changing ordinals with <see cref="SetStat"/>.</summary>
    internal void SortChildren()
    {
        for (var slot = Root; slot < HighWater; slot++)
            if (IsLive(slot) && ChildCountOf(slot) > 1)
                _siblings.Sort(slot);
    }

    /// <summary>
    /// Inserts a znode as its parent's last child, and returns its slot. The parent, Stat fields, owner and ACL are copied from
    /// <paramref name="znode"/>.
    /// </summary>
    internal int Insert(in Znode znode, ReadOnlySpan<byte> path, ReadOnlySpan<byte> data, bool dataIsNull)
    {
        var slot = _slots.Take();
        _cursor?.Created(slot);
        ref var fresh = ref _slots[slot];
        fresh = znode;
        fresh.Children = None;
        fresh.PreviousSibling = None;
        fresh.NextSibling = None;
        fresh.Path = _blobs.Store(slot, path);
        fresh.Data = _blobs.Store(slot, data, dataIsNull);
        Work.Visit(path.Length + data.Length);
        Summarize(slot);
        if (slot != Root)
        {
            fresh.Ordinal = _siblings.NextOrdinal(fresh.Parent);
            _siblings.Append(slot);
        }
        if (fresh.IsEphemeral)
            _ephemerals.Add(slot);
        AddToIndexes(slot);
        _undo.Record(UndoKind.Created, slot, fresh);
        AfterChange(slot, UndoKind.Created);
        return slot;
    }

    /// <summary>Begins a transaction. Its changes are undone by <see cref="Rollback"/> or kept by <see cref="Commit"/>.</summary>
    public void Begin()
    {
        _undo.Begin(Digest);
        Quotas.Begin();
    }

    /// <summary>Keeps the changes of the transaction.</summary>
    public void Commit()
    {
        for (var i = 0; i < _undo.Count; i++)
        {
            ref readonly var entry = ref _undo[i];
            if (entry.Kind == UndoKind.Data)
                _dropped.Add(entry.Before.Data);
            else if (entry.Kind == UndoKind.Deleted)
                Drop(entry.Before);
        }
        _undo.End();
        Quotas.Forget();
    }

    /// <summary>Undoes the changes of the transaction, in reverse order.</summary>
    public void Rollback()
    {
        for (var i = _undo.Count - 1; i >= 0; i--)
        {
            ref readonly var entry = ref _undo[i];
            Work.Visit();
            if (entry.Kind == UndoKind.Created)
                Uncreate(entry.Slot);
            else if (entry.Kind == UndoKind.Deleted)
                Undelete(entry);
            else
                Revert(entry);
            if (entry.Kind is UndoKind.Data or UndoKind.Deleted)
                SetSummary(entry.Slot, entry.Summary);
        }
        Digest = _undo.End();
        Quotas.Forget();
    }

    private void Revert(in UndoLog.Entry entry)
    {
        ref var znode = ref _slots[entry.Slot];
        ref readonly var before = ref entry.Before;
        znode.Owner = before.Owner;   // a setData or a new child may have changed ExpiredContainer to Container
        switch (entry.Kind)
        {
            case UndoKind.Children:
                znode.Cversion = before.Cversion;
                znode.Pzxid = before.Pzxid;
                break;
            case UndoKind.Data:
                RemoveSummary(entry.Slot);
                Grow(entry.Slot, before.Data.Size - znode.Data.Size);
                _blobs.Free(znode.Data);
                znode.Data = before.Data;
                znode.Version = before.Version;
                znode.Mzxid = before.Mzxid;
                znode.Mtime = before.Mtime;
                break;
            case UndoKind.Acl:
                Acls.Retain(before.Acl);
                Acls.Release(znode.Acl);
                znode.Acl = before.Acl;
                znode.Aversion = before.Aversion;
                break;
        }
    }

    private void Uncreate(int slot)
    {
        Invariant.Holds(ChildCountOf(slot) == 0);
        var gone = _slots[slot];
        RemoveFromIndexes(slot);
        if (slot != Root)
            _siblings.Remove(slot);
        Free(slot);
        Acls.Release(gone.Acl);
        Drop(gone);
    }

    private void Undelete(in UndoLog.Entry entry)
    {
        Invariant.Holds(_slots[entry.Before.Parent].Parent != Znode.Free);
        var slot = entry.Slot;
        _slots.TakeBack(slot);
        _slots[slot] = entry.Before;
        Acls.Retain(entry.Before.Acl);
        _siblings.Restore(slot);
        if (entry.Before.IsEphemeral)
            _ephemerals.Restore(slot, entry.Place);
        AddToIndexes(slot);
    }

    /// <summary>
    /// Must be called before a znode is changed. Saves its old state to any snapshot in progress and to the undo log, and subtracts that
    /// state from the tree digest.
    /// </summary>
    private void BeforeChange(int slot, UndoKind kind)
    {
        _cursor?.BeforeChange(slot);
        ref readonly var znode = ref _slots[slot];
        Invariant.Holds(znode.Parent != Znode.Free);
        var place = kind == UndoKind.Deleted && znode.IsEphemeral ? _ephemerals[slot] : default;
        var summary = kind is UndoKind.Data or UndoKind.Deleted ? SummaryOf(slot) : default;
        _undo.Record(kind, slot, znode, place, summary);
        Digest -= Contribution(slot, kind);
    }

    /// <summary>Must be called after any change: adds the new state to the digest.</summary>
    private void AfterChange(int slot, UndoKind kind) => Digest += Contribution(slot, kind);

    /// <summary>
    /// Returns the part of a znode's digest that the given kind of change can affect. The data digest is omitted for child and ACL changes.
    /// </summary>
    private Digest Contribution(int slot, UndoKind kind)
    {
        ref readonly var znode = ref _slots[slot];
        Work.Visit();
        var pathKey = PathKeyOf(slot);
        var rest = TreeDigest.Rest(pathKey, znode, Acls.DigestKeyOf(znode.Acl));
        return kind is UndoKind.Children or UndoKind.Acl ? rest : rest + DataDigestOf(slot, pathKey);
    }

    private void Replace(int slot, ReadOnlySpan<byte> data, bool isNull)
    {
        ref var znode = ref _slots[slot];
        Grow(slot, data.Length - znode.Data.Size);
        RemoveSummary(slot);
        var old = znode.Data;
        znode.Data = _blobs.Store(slot, data, isNull);
        Work.Touch(data.Length);
        Summarize(slot);
        if (!_undo.IsOpen)
            _dropped.Add(old);
    }

    /// <summary>Adds a change in a znode's data size to the tree's total size and to the subtree totals of its ancestors.</summary>
    private void Grow(int slot, int bytes)
    {
        if (bytes == 0)
            return;
        Bytes += bytes;
        _siblings.AddToTotalsAbove(slot, 0, bytes);
    }

    /// <summary>
    /// Adds a znode to the tree's indexes and size totals. The caller must link it into its parent's child list and its session's ephemeral
    /// list.
    /// </summary>
    private void AddToIndexes(int slot)
    {
        ref readonly var znode = ref _slots[slot];
        Work.Visit(znode.Path.Length);
        if (slot != Root && _loading is null)
            _index.Add(slot);
        if (EphemeralType.IsDeletedByServer(znode.Owner))
            _containersAndTtls.Add(slot);
        Bytes += PathOf(slot).Length + znode.Data.Size;
        _siblings.AddToTotalsAbove(slot, 1, znode.Data.Size);
        Quotas.Entered(PathOf(slot));
    }

    /// <summary>
    /// Removes a znode from the tree's indexes and size totals and, if it is ephemeral, from its session's ephemeral list.
    /// </summary>
    private void RemoveFromIndexes(int slot)
    {
        ref readonly var znode = ref _slots[slot];
        if (slot != Root)
            _index.Remove(slot);
        if (znode.IsEphemeral)
            _ephemerals.Remove(slot);
        if (EphemeralType.IsDeletedByServer(znode.Owner))
            _containersAndTtls.Remove(slot);
        Bytes -= PathOf(slot).Length + znode.Data.Size;
        Invariant.Holds(Bytes >= 0);
        _siblings.AddToTotalsAbove(slot, -1, -znode.Data.Size);
        Quotas.Left(PathOf(slot));
    }

    private void Free(int slot)
    {
        Invariant.Holds(_slots[slot].Parent != Znode.Free);
        RemoveSummary(slot);
        _slots[slot].Parent = Znode.Free;
        _slots.Return(slot);
    }

    private void Drop(in Znode gone)
    {
        _dropped.Add(gone.Path);
        _dropped.Add(gone.Data);
    }
}
