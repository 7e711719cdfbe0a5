namespace Quorate.Kernel.Trees;

/// <summary>
/// Enforces ZooKeeper's subtree quotas, whose limits and usage are stored in znodes below /zookeeper/quota (docs/semantics.md#quotas).
/// </summary>
/// <remarks>
/// A quota is active while its zookeeper_limits znode exists, and its usage is the text in its zookeeper_stats znode. All replicated state
/// is in those znodes, so snapshots and rollbacks need no special handling. This class counts the active quotas, to skip all work if there
/// are none. It also saves each quota as it was before the current transaction. Every operation of a multi is checked against those saved
/// values, so the operations together may exceed a limit.
/// </remarks>
internal sealed class Quotas
{
    private struct SavedQuota : IHashed
    {
        public Slice Subtree;
        public bool IsActive;
        public bool HasStats;
        public QuotaValues Limits;
        public QuotaValues Stats;
        public int Above;   // a saved quota on an ancestor path, whose prefix need not be compared again
        public uint Hash;
        public int Next;

        readonly uint IHashed.Hash => Hash;

        int ISlot.Next { readonly get => Next; set => Next = value; }
    }

    private readonly Tree _tree;
    private readonly ulong _key;
    private readonly Arena _path = new(256);
    private readonly Arena _subtrees = new(256);
    private readonly Slab<SavedQuota> _saved = new();
    private readonly HashChains<SavedQuota> _chains;
    private bool _remembers;

    internal Quotas(Tree tree, ulong key)
    {
        _tree = tree;
        _key = key;
        _chains = new(_saved);
    }

    private static ReadOnlySpan<byte> Limits => "/zookeeper_limits"u8;

    private static ReadOnlySpan<byte> Stats => "/zookeeper_stats"u8;

    public int Active { get; private set; }

    /// <summary>
    /// Whether the given growth stays within the hard limits of the nearest quota at or above the path. Uses the limits and usage from
    /// before the current transaction.
    /// </summary>
    /// <remarks>The znode count or byte size is checked only if it changes, even if it already exceeds its limit.</remarks>
    public bool Allows(ReadOnlySpan<byte> path, long countDelta, long bytesDelta)
    {
        if (Active == 0 && _saved.Live == 0)
            return true;
        var nearest = path[..Nearest(path, former: true)];
        if (nearest.IsEmpty)
            return true;
        var known = FindSaved(nearest);
        var quota = known != Tree.None ? _saved[known] : Read(nearest);
        if (!quota.HasStats)
            return true;
        return IsWithin(quota.Stats.Count, countDelta, quota.Limits.CountHardLimit)
            && IsWithin(quota.Stats.Bytes, bytesDelta, quota.Limits.ByteHardLimit);
    }

    /// <summary>
    /// Updates the count of active quotas when a znode is added to the tree, whether by a create, a rollback or a snapshot load.
    /// </summary>
    internal void Entered(ReadOnlySpan<byte> path) => Active += IsLimits(path) ? 1 : 0;

    /// <summary>Updates the count of active quotas when a znode is removed from the tree, whether by a delete or a rollback.</summary>
    internal void Left(ReadOnlySpan<byte> path) => Active -= IsLimits(path) ? 1 : 0;

    /// <summary>
    /// Begins a transaction. Until <see cref="Forget"/> is called, each quota's original state is saved before it is first changed.
    /// </summary>
    internal void Begin() => _remembers = true;

    /// <summary>
    /// Call this before changing the znode at the given path. If it is a quota's limits or stats znode, the quota's state is saved, once
    /// per transaction.
    /// </summary>
    internal void Remember(ReadOnlySpan<byte> path)
    {
        if (!_remembers)
            return;
        if (IsLimits(path))
            RememberSubtree(path[SystemNodes.Quota.Length..^Limits.Length]);
        else if (IsQuotaZnode(path, Stats))
            RememberSubtree(path[SystemNodes.Quota.Length..^Stats.Length]);
    }

    /// <summary>Ends the transaction and discards the saved quotas.</summary>
    internal void Forget()
    {
        _remembers = false;
        if (_saved.Live == 0)
            return;
        _saved.Clear();
        _chains.Clear();
        _subtrees.Clear();
    }

    /// <summary>
    /// Adds a newly created znode to the usage of the nearest enclosing quota. If it is itself a zookeeper_stats znode, first replaces its
    /// data with the actual usage of its subtree.
    /// </summary>
    /// <remarks>
    /// As in ZooKeeper, a stats znode that is itself covered by a quota is charged for the data that the client sent, not for the text that
    /// replaced it.
    /// </remarks>
    internal void Created(int slot, int dataLength)
    {
        var path = _tree.PathOf(slot);
        if (IsStats(path))
            Recount(slot, path[SystemNodes.Quota.Length..^Stats.Length]);
        if (Active > 0)
            AddToStats(path, 1, dataLength);
    }

    /// <summary>Subtracts a deleted znode from the usage of the nearest enclosing quota.</summary>
    internal void Deleted(ReadOnlySpan<byte> path, int dataLength)
    {
        if (Active > 0)
            AddToStats(path, -1, -dataLength);
    }

    /// <summary>Adds a znode's change in data size to the usage of the nearest enclosing quota.</summary>
    internal void DataSet(ReadOnlySpan<byte> path, int growth)
    {
        if (Active > 0)
            AddToStats(path, 0, growth);
    }

    /// <summary>
    /// Recomputes the usage of every quota at or above the given path. If the path is a zookeeper_stats znode, starts from the subtree that
    /// it describes instead.
    /// </summary>
    internal void RecountAbove(ReadOnlySpan<byte> path)
    {
        if (_tree.ChildCountOf(_tree.Find(SystemNodes.Quota)) == 0)
            return;
        if (IsStats(path))
            path = path[SystemNodes.Quota.Length..^Stats.Length];
        for (; !path.IsEmpty; path = Paths.Parent(path))
        {
            var stats = FindQuotaZnode(path, Stats);
            if (stats != Tree.None)
                Recount(stats, path);
        }
    }

    /// <summary>Whether the given path is a quota's zookeeper_limits znode.</summary>
    internal static bool IsLimits(ReadOnlySpan<byte> path) => IsQuotaZnode(path, Limits);

    /// <summary>
    /// Whether the given path is a quota's zookeeper_limits or zookeeper_stats znode, whose data is parsed as quota values.
    /// </summary>
    internal static bool HasText(ReadOnlySpan<byte> path) => IsLimits(path) || IsQuotaZnode(path, Stats);

    private static bool IsWithin(long used, long delta, long limit) => delta == 0 || limit < 0 || used + delta <= limit;

    private static bool IsQuotaZnode(ReadOnlySpan<byte> path, ReadOnlySpan<byte> name) =>
        path.EndsWith(name) && path.StartsWith(SystemNodes.Quota) && path.Length > SystemNodes.Quota.Length + name.Length
        && path[SystemNodes.Quota.Length] == '/';

    /// <summary>
    /// Whether the given path is a zookeeper_stats znode, including the one directly below /zookeeper/quota. That one describes the root,
    /// which cannot have a quota, but it is still filled in when it is created.
    /// </summary>
    private static bool IsStats(ReadOnlySpan<byte> path) =>
        IsQuotaZnode(path, Stats)
        || path.Length == SystemNodes.Quota.Length + Stats.Length && path.StartsWith(SystemNodes.Quota) && path.EndsWith(Stats);

    private void AddToStats(ReadOnlySpan<byte> path, int count, int bytes)
    {
        var nearest = path[..Nearest(path, former: false)];
        if (nearest.IsEmpty)
            return;
        var stats = FindQuotaZnode(nearest, Stats);
        if (stats == Tree.None)
            return;
        RememberSubtree(nearest);
        var usage = _tree.QuotaValuesOf(stats);
        WriteStats(stats, usage.Count + count, usage.Bytes + bytes);
    }

    private void Recount(int stats, ReadOnlySpan<byte> subtree)
    {
        var top = _tree.Find(subtree);
        if (top == Tree.None)
        {
            WriteStats(stats, count: 0, bytes: 0);
            return;
        }
        var below = _tree.TotalsBelow(top);
        WriteStats(stats, 1L + below.Znodes, _tree.DataOf(top, out _).Length + below.DataBytes);
    }

    private void WriteStats(int slot, long count, long bytes)
    {
        Span<byte> text = stackalloc byte[QuotaValues.StatsLengthMax];
        _tree.Overwrite(slot, text[..QuotaValues.WriteStats(text, count, bytes)]);
    }

    /// <summary>
    /// Finds the nearest znode at or above <paramref name="path"/> that has an active quota. Returns the length of its path, or 0 if there
    /// is none.
    /// </summary>
    /// <remarks>
    /// Each path component is hashed and compared incrementally, so the cost is linear in the path length, not quadratic.
    /// </remarks>
    /// <param name="path">The path.</param>
    /// <param name="former">Whether to use the quotas as they were before the current transaction.</param>
    private int Nearest(ReadOnlySpan<byte> path, bool former)
    {
        former &= _saved.Live > 0;
        var nearest = 0;
        var above = Tree.None;
        var inTree = new Hash64.Prefixes(_key);
        var inSaved = new Hash64.Prefixes(_key);
        // The znode under /zookeeper/quota that mirrors the current path prefix. If it is missing, the tree has no deeper quota on this
        // path.
        var folder = _tree.Find(SystemNodes.Quota);
        _path.Clear();
        _path.Append(SystemNodes.Quota);
        for (int start = 0, end; start < path.Length && (former || folder != Tree.None); start = end)
        {
            var slash = path[(start + 1)..].IndexOf((byte)'/');
            end = slash >= 0 ? start + 1 + slash : path.Length;
            _path.Append(path[start..end]);
            folder = ChildOf(folder, ref inTree);
            var known = former ? FindSaved(path[..end], HashOf(path[..end], ref inSaved), above) : Tree.None;
            var isActive = known != Tree.None ? _saved[known].IsActive : HasLimits(folder, inTree);
            if (isActive)
                nearest = end;
            if (known != Tree.None)
                above = known;
        }
        return nearest;
    }

    private bool HasLimits(int folder, Hash64.Prefixes hash)
    {
        var name = _path.Append(Limits);
        var limits = ChildOf(folder, ref hash);
        _path.CutTo(name.Offset);
        return limits != Tree.None;
    }

    private int ChildOf(int parent, ref Hash64.Prefixes hash) =>
        parent == Tree.None ? Tree.None : _tree.FindChild(parent, _path.Written, HashOf(_path.Written, ref hash));

    private int FindQuotaZnode(ReadOnlySpan<byte> subtree, ReadOnlySpan<byte> name)
    {
        _path.Clear();
        _path.Append(SystemNodes.Quota);
        _path.Append(subtree);
        _path.Append(name);
        _tree.Work.Visit(_path.Length);
        return _tree.Find(_path.Written);
    }

    private SavedQuota Read(ReadOnlySpan<byte> subtree)
    {
        var limits = FindQuotaZnode(subtree, Limits);
        var stats = FindQuotaZnode(subtree, Stats);
        return new()
        {
            IsActive = limits != Tree.None,
            HasStats = stats != Tree.None,
            Limits = limits == Tree.None ? default : _tree.QuotaValuesOf(limits),
            Stats = stats == Tree.None ? default : _tree.QuotaValuesOf(stats),
        };
    }

    private void RememberSubtree(ReadOnlySpan<byte> subtree)
    {
        if (!_remembers || FindSaved(subtree) != Tree.None)
            return;
        var former = _saved.Take();
        _saved[former] = Read(subtree) with { Subtree = _subtrees.Append(subtree), Hash = HashOf(subtree), Above = Tree.None };
        _chains.Add(former);
    }

    private int FindSaved(ReadOnlySpan<byte> subtree) => _saved.Live == 0 ? Tree.None : FindSaved(subtree, HashOf(subtree), Tree.None);

    /// <summary>
    /// Finds the quota saved for the given subtree in this transaction. <paramref name="above"/> is the saved quota of an ancestor, or
    /// <c>Tree.None</c>. It lets repeated lookups skip comparing the ancestor's path prefix.
    /// </summary>
    private int FindSaved(ReadOnlySpan<byte> subtree, uint hash, int above)
    {
        for (var former = _chains.First(hash); former != Tree.None; former = _saved[former].Next)
        {
            ref var saved = ref _saved[former];
            if (saved.Hash != hash)
                continue;
            var equal = above != Tree.None && saved.Above == above ? _saved[above].Subtree.Length : 0;
            _tree.Work.Visit(subtree.Length - equal);
            if (!_subtrees[saved.Subtree][equal..].SequenceEqual(subtree[equal..]))
                continue;
            if (above != Tree.None)
                saved.Above = above;
            return former;
        }
        return Tree.None;
    }

    private uint HashOf(ReadOnlySpan<byte> subtree)
    {
        var hash = new Hash64.Prefixes(_key);
        return HashOf(subtree, ref hash);
    }

    private uint HashOf(ReadOnlySpan<byte> path, ref Hash64.Prefixes hash)
    {
        _tree.Work.Visit(path.Length - hash.Consumed);
        return hash.Of(path);
    }
}
