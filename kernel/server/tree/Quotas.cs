namespace Quorate.Kernel.Trees;

/// <summary>Limits and counters of subtrees, which clients keep in znodes below /zookeeper/quota (docs/semantics.md#quotas).</summary>
/// <remarks>
/// All replicated state is in those znodes. A quota is active while its limits znode exists; its counters are the text in its stats znode,
/// which is updated in place. So snapshots and undo need nothing special for quotas. This class has the number of limits znodes, so that a
/// tree without quotas has no cost, and the quotas as they were before the current transaction. All operations of the transaction are
/// checked against these saved quotas, so together they may exceed a limit.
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
        public int Above;   // a saved quota whose subtree is known to contain this one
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

    /// <summary>Whether the nearest quota at or above the path permits this growth, by its hard limits before the transaction.</summary>
    /// <remarks>A number that does not change is not checked, even if it already exceeds its limit.</remarks>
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

    /// <summary>Records that a znode was added to the tree, for any reason.</summary>
    internal void Entered(ReadOnlySpan<byte> path) => Active += IsLimits(path) ? 1 : 0;

    /// <summary>Records that a znode was removed from the tree, for any reason.</summary>
    internal void Left(ReadOnlySpan<byte> path) => Active -= IsLimits(path) ? 1 : 0;

    /// <summary>Begins a transaction: until <see cref="Forget"/>, the previous state of changed quotas is kept.</summary>
    internal void Begin() => _remembers = true;

    /// <summary>Keeps the previous state of a quota, if a change of this znode is the first in the transaction to alter it.</summary>
    internal void Remember(ReadOnlySpan<byte> path)
    {
        if (!_remembers)
            return;
        if (IsLimits(path))
            RememberSubtree(path[SystemNodes.Quota.Length..^Limits.Length]);
        else if (IsQuotaZnode(path, Stats))
            RememberSubtree(path[SystemNodes.Quota.Length..^Stats.Length]);
    }

    /// <summary>Ends the transaction.</summary>
    internal void Forget()
    {
        _remembers = false;
        if (_saved.Live == 0)
            return;
        _saved.Clear();
        _chains.Clear();
        _subtrees.Clear();
    }

    /// <summary>Handles a client's new znode: new stats are counted from the tree, and the nearest quota gets another znode.</summary>
    /// <remarks>
    /// For stats inside of a quota's own subtree, the size is that of the data that the client sent, as in ZooKeeper, not of the text that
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

    /// <summary>Handles the deletion of a znode.</summary>
    internal void Deleted(ReadOnlySpan<byte> path, int dataLength)
    {
        if (Active > 0)
            AddToStats(path, -1, -dataLength);
    }

    /// <summary>Handles data that a client set.</summary>
    internal void DataSet(ReadOnlySpan<byte> path, int growth)
    {
        if (Active > 0)
            AddToStats(path, 0, growth);
    }

    /// <summary>Counts the stats of all quotas at or above a path again; for a stats znode, those at or above its subtree.</summary>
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

    /// <summary>Whether a path is that of a limits znode of a quota.</summary>
    internal static bool IsLimits(ReadOnlySpan<byte> path) => IsQuotaZnode(path, Limits);

    /// <summary>Whether a path is that of the limits or the stats of a quota.</summary>
    internal static bool HasText(ReadOnlySpan<byte> path) => IsLimits(path) || IsQuotaZnode(path, Stats);

    private static bool IsWithin(long used, long delta, long limit) => delta == 0 || limit < 0 || used + delta <= limit;

    private static bool IsQuotaZnode(ReadOnlySpan<byte> path, ReadOnlySpan<byte> name) =>
        path.EndsWith(name) && path.StartsWith(SystemNodes.Quota) && path.Length > SystemNodes.Quota.Length + name.Length
        && path[SystemNodes.Quota.Length] == '/';

    /// <summary>
    /// Whether a path is that of the stats of a quota, or of the stats of the root. The root has no quota, but its stats are counted when
    /// they are created.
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

    /// <summary>Returns the length of the deepest path at or above <paramref name="path"/> that has an active quota, or 0.</summary>
    /// <remarks>Each level hashes and compares only its own name, so the cost is that of the path, however deep it is.</remarks>
    /// <param name="path">The path.</param>
    /// <param name="former">Whether to use the quotas as they were before the current transaction.</param>
    private int Nearest(ReadOnlySpan<byte> path, bool former)
    {
        former &= _saved.Live > 0;
        var nearest = 0;
        var above = Tree.None;
        var inTree = new Hash64.Prefixes(_key);
        var inSaved = new Hash64.Prefixes(_key);
        var folder = _tree.Find(SystemNodes.Quota);   // the quota znode for this level; if missing, no quota exists below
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
    /// Finds the saved quota of a subtree. <paramref name="above"/> is a saved quota that contains the subtree, or none. Their common bytes
    /// are compared only once in a transaction.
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
