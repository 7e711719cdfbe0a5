using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Trees;

/// <summary>The tree as content of snapshots: written in steps while the tree changes, and loaded from records in any order.</summary>
internal sealed partial class Tree
{
    private TreeCursor? _cursor;
    private int _snapshots;
    private Loading? _loading;

    public bool IsInSnapshot => _cursor is not null;

    /// <summary>
    /// Whether the snapshot has yet to write the old state of changed znodes. A <see cref="Sweep"/> would copy all of that into its sink at
    /// once, so the next entry should wait.
    /// </summary>
    public bool IsSnapshotBehind => _cursor is { IsBehind: true };

    /// <summary>The highest slot ever used, plus 1.</summary>
    internal int HighWater => _slots.HighWater;

    /// <summary>Begins a snapshot of the current state. Only one runs at a time, and it cannot begin inside a transaction.</summary>
    /// <param name="sink">Receives the records.</param>
    /// <param name="overflowBytes">How many bytes of changing znodes may still be written to a full sink before further ones are
    /// postponed.</param>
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

    /// <summary>Returns what a snapshot records of a znode. It stays valid until the next <see cref="Sweep"/>.</summary>
    internal (Znode Znode, long EphemeralOrdinal) StateOf(int slot) =>
        (_slots[slot], _slots[slot].IsEphemeral ? _ephemerals.OrdinalOf(slot) : 0);

    /// <summary>Writes a znode's record, with the number that its ACL has in the snapshot.</summary>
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

    /// <summary>Computes a znode's contribution to the digest from its stored bytes, without the summaries.</summary>
    private Digest ContributionOf(in Znode znode)
    {
        var pathKey = TreeDigest.PathKey(_blobs[znode.Path]);
        var data = TreeDigest.Data(pathKey, _blobs[znode.Data], znode.Data.IsNull);
        return TreeDigest.Rest(pathKey, znode, Acls.DigestKeyOf(znode.Acl)) + data;
    }

    /// <summary>Loads a record of a snapshot. The first record replaces the system znodes; the tree must not have any others.</summary>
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
        _index.Reserve(Count);   // an index that grows with the records would visit each znode several times, in random order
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
        _slots.TakeBack(Root);   // reserved for the root, whose record may be at any position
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
        var below = TotalsBelow(slot);   // of the descendants that have been linked already
        _siblings.AddToTotalsAbove(slot, 1 + below.Znodes, znode.Data.Size + below.DataBytes);
    }

    /// <summary>Finds the parent of a znode by its path. Siblings mostly follow each other, so the last parent is tried first.</summary>
    private int FindParent(int slot, int lastParent)
    {
        var path = Paths.Parent(_blobs[_slots[slot].Path]);
        return _blobs[_slots[lastParent].Path].SequenceEqual(path) ? lastParent : Find(path);
    }

    /// <summary>The data that is needed until loading is complete.</summary>
    private sealed class Loading
    {
        /// <summary>The ids of the loaded ACL lists, in the order of their numbers. Each has an extra reference.</summary>
        public List<int> Lists { get; } = [];

        /// <summary>The parent of the znode that was linked last.</summary>
        public int LastParent { get; set; } = Root;

        /// <summary>The parents whose children were not loaded in order.</summary>
        public SortedSet<int> DisorderedParents { get; } = [];

        /// <summary>The sessions whose ephemerals were not loaded in order.</summary>
        public SortedSet<long> DisorderedSessions { get; } = [];
    }
}
