using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Trees;

/// <summary>
/// The part of the tree that writes and loads snapshots. A snapshot is written incrementally while the tree keeps changing, so loading
/// accepts znodes in any order.
/// </summary>
internal sealed partial class Tree
{
    private TreeCursor? _cursor;
    private int _snapshots;
    private Loading? _loading;

    public bool IsInSnapshot => _cursor is not null;

    /// <summary>
    /// Whether the snapshot in progress has a backlog of changed znodes whose old state it has not written yet. If so, delay applying the
    /// next log entry, because its <see cref="Sweep"/> would copy the whole backlog into the write buffer at once.
    /// </summary>
    public bool IsSnapshotBehind => _cursor is { IsBehind: true };

    /// <summary>The highest slot ever used, plus 1.</summary>
    internal int HighWater => _slots.HighWater;

    /// <summary>Begins a snapshot of the current state. Only one runs at a time, and it cannot begin inside a transaction.</summary>
    /// <param name="sink">Receives the records.</param>
    /// <param name="overflowBytes">
    /// How many bytes of znodes that are about to change may still be written after the sink reports that it is full. Further ones are
    /// queued.
    /// </param>
    public void BeginSnapshot(ISnapshotSink sink, int overflowBytes = TreeCursor.OverflowBytes)
    {
        Invariant.Holds(_cursor is null && !_undo.IsOpen);
        _cursor = new(this, sink, ++_snapshots, overflowBytes);
    }

    /// <summary>Continues the snapshot by up to <paramref name="budget"/> znodes, fewer if its sink is full.</summary>
    /// <returns>Whether the snapshot is complete.</returns>
    public bool Advance(int budget)
    {
        Invariant.Holds(_cursor is not null);
        if (!_cursor.Advance(budget))
            return false;
        _cursor = null;
        return true;
    }

    /// <summary>Cancels the snapshot, if there is one.</summary>
    public void AbandonSnapshot() => _cursor = null;

    /// <summary>
    /// Returns a copy of the znode fields that a snapshot stores. The path, data and ACL that it refers to stay valid until the next
    /// <see cref="Sweep"/>.
    /// </summary>
    internal (Znode Znode, long EphemeralOrdinal) StateOf(int slot) =>
        (_slots[slot], _slots[slot].IsEphemeral ? _ephemerals.OrdinalOf(slot) : 0);

    /// <summary>
    /// Writes a znode's snapshot record. <paramref name="aclNumber"/> identifies its ACL among the snapshot's ACL records.
    /// </summary>
    /// <returns>The znode's contribution to the digest.</returns>
    internal Digest Record(in Znode znode, long ephemeralOrdinal, int aclNumber, ISnapshotSink sink)
    {
        var path = _blobs[znode.Path];
        var data = _blobs[znode.Data];
        Work.Visit(path.Length + data.Length);
        ZnodeRecord.Write(sink, znode, aclNumber, ephemeralOrdinal, path, data, znode.Data.IsNull);
        return ContributionOf(znode);
    }

    /// <summary>Whether a slot below <see cref="HighWater"/> has a znode.</summary>
    internal bool IsLive(int slot) => !_slots[slot].IsFree;

    /// <summary>
    /// Computes a znode's contribution to the tree digest from its stored bytes, bypassing the cached digests of long data.
    /// </summary>
    private Digest ContributionOf(in Znode znode)
    {
        var pathKey = TreeDigest.PathKey(_blobs[znode.Path]);
        var data = TreeDigest.Data(pathKey, _blobs[znode.Data], znode.Data.IsNull);
        return TreeDigest.Rest(pathKey, znode, Acls.DigestKeyOf(znode.Acl)) + data;
    }

    /// <summary>
    /// Loads one snapshot record. The tree must be newly constructed before the first call, which removes the default system znodes because
    /// the snapshot has its own.
    /// </summary>
    /// <exception cref="InvalidContentException">The record is invalid.</exception>
    public void Load(ReadOnlySpan<byte> record)
    {
        _loading ??= BeginLoad();
        var reader = new JuteReader(record[1..]);
        switch (record[0])
        {
            case ZnodeRecord.AclTag:
                AclList.Read(ref reader);
                InvalidContentException.ThrowUnless(!reader.Failed && reader.Rest.IsEmpty, "an ACL record is malformed");
                _loading.Lists.Add(Acls.InternBytes(record[1..]));
                break;
            case ZnodeRecord.Tag:
                var znode = ZnodeRecord.Read(ref reader);
                InvalidContentException.ThrowUnless(!reader.Failed && reader.Rest.IsEmpty, "a znode record is malformed");
                Load(znode, _loading);
                break;
            default:
                throw new InvalidContentException($"a record has the unknown tag {record[0]}");
        }
    }

    /// <summary>Completes loading: indexes the paths, links children to their parents, and sorts them where necessary.</summary>
    /// <exception cref="InvalidContentException">The znodes do not form a tree.</exception>
    public void FinishLoad()
    {
        InvalidContentException.ThrowUnless(_loading is not null && IsLive(Root), "the root is missing");
        // Size the index up front. Growing it gradually would revisit each znode several times, in random memory order.
        _index.Reserve(Count);
        for (var slot = Root + 1; slot < HighWater; slot++)
            if (IsLive(slot))
                InvalidContentException.ThrowUnless(_index.TryAdd(slot), "two znodes have the same path");
        for (var slot = Root + 1; slot < HighWater; slot++)
            if (IsLive(slot))
                LinkToParent(slot, _loading);
        foreach (var parent in _loading.DisorderedParents)
            _siblings.Sort(parent);
        foreach (var session in _loading.DisorderedSessions)
            _ephemerals.Sort(new(session));
        foreach (var list in _loading.Lists)
            Acls.Release(list);
        _loading = null;
    }

    private Loading BeginLoad()
    {
        Invariant.Holds(Count == SystemNodes.Count && HighWater == SystemNodes.Count && !_undo.IsOpen && _cursor is null);
        for (var slot = HighWater - 1; slot >= Root; slot--)
            Uncreate(slot);
        _slots.TakeBack(Root);   // reserve the root's slot, because its record need not come first in the snapshot
        Digest = Digest.Empty;
        return new();
    }

    private void Load(in ZnodeRecord record, Loading loading)
    {
        InvalidContentException.ThrowUnless(record.Acl >= 0 && record.Acl <= loading.Lists.Count, "a znode's ACL is missing");
        var isRoot = record.Path.IsEmpty;
        if (isRoot)
            InvalidContentException.ThrowUnless(!IsLive(Root), "there are two roots");
        else
            InvalidContentException.ThrowUnless(Paths.IsChild(record.Path), "a znode's path is malformed");
        var slot = isRoot ? Root : _slots.Take();
        ref var znode = ref _slots[slot];
        znode = record.Znode;
        znode.Parent = None;
        znode.Children = None;
        znode.PreviousSibling = None;
        znode.NextSibling = None;
        znode.Acl = record.Acl == 0 ? AclTable.OpenToAll : loading.Lists[record.Acl - 1];
        Acls.Retain(znode.Acl);
        znode.Path = _blobs.Store(slot, record.Path);
        znode.Data = _blobs.Store(slot, record.Data, record.DataIsNull);
        Summarize(slot);
        if (znode.IsEphemeral && !_ephemerals.Add(slot, record.EphemeralOrdinal))
            loading.DisorderedSessions.Add(znode.Owner);
        AddToIndexes(slot);
        AfterChange(slot, UndoKind.Created);
    }

    private void LinkToParent(int slot, Loading loading)
    {
        ref var znode = ref _slots[slot];
        var parent = FindParent(slot, loading.LastParent);
        loading.LastParent = parent;
        InvalidContentException.ThrowUnless(parent != None, "a znode's parent is missing");
        InvalidContentException.ThrowUnless(!_slots[parent].IsEphemeral, "an ephemeral znode has children");
        if (znode.Ordinal < _siblings.NextOrdinal(parent))
            loading.DisorderedParents.Add(parent);
        znode.Parent = parent;
        _siblings.Append(slot);
        var below = TotalsBelow(slot);   // covers the descendants linked so far; the rest add themselves later
        _siblings.AddToTotalsAbove(slot, 1 + below.Znodes, znode.Data.Size + below.DataBytes);
    }

    /// <summary>
    /// Finds a znode's parent by path. Siblings are usually adjacent in a snapshot, so the previous znode's parent is tried first.
    /// </summary>
    private int FindParent(int slot, int lastParent)
    {
        var path = Paths.Parent(_blobs[_slots[slot].Path]);
        return _blobs[_slots[lastParent].Path].SequenceEqual(path) ? lastParent : Find(path);
    }

    /// <summary>Temporary state that exists only while a snapshot is being loaded.</summary>
    private sealed class Loading
    {
        /// <summary>The ids of the ACLs loaded so far, in snapshot order. The loader holds a reference to each until it finishes.</summary>
        public List<int> Lists { get; } = [];

        /// <summary>The parent of the znode that was linked last.</summary>
        public int LastParent { get; set; } = Root;

        /// <summary>The parents whose children were not loaded in order.</summary>
        public SortedSet<int> DisorderedParents { get; } = [];

        /// <summary>The sessions whose ephemerals were not loaded in order.</summary>
        public SortedSet<long> DisorderedSessions { get; } = [];
    }
}
