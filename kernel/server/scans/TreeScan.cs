using Quorate.Kernel.Frontend;
using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Trees;

namespace Quorate.Kernel.Scans;

/// <summary>What a scan has found at and below a znode.</summary>
/// <param name="Znodes">The znodes that the caller may see, including this one.</param>
/// <param name="Bytes">The size of their paths and data.</param>
/// <param name="Children">The children of this znode, including those that the caller may not read.</param>
internal record struct SubtreeTotals(int Znodes, long Bytes, int Children);

/// <summary>A depth-first walk through a subtree that changes between its portions. Siblings come in the order of creation.</summary>
/// <remarks>
/// It visits a znode only if the caller may read both the znode and its parent, as <see cref="CallerAccess.MayShow"/> demands. Other znodes
/// are also left out of the totals, so the tree's own subtree totals cannot be used.
/// </remarks>
/// <param name="top">The path at which the walk begins.</param>
/// <param name="seesAll">Whether the caller may read every znode. Otherwise it has no identity.</param>
internal abstract class TreeScan(string top, bool seesAll) : IScan
{
    private readonly List<Level> _levels = [];   // reused, so that a znode costs no allocation
    private int _depth;

    /// <summary>Whether there was a znode at the top path when the walk began.</summary>
    public bool HasFoundTop => _levels.Count > 0;

    /// <summary>Whether the walk has left out a znode that the caller may not see.</summary>
    public bool HasHidden { get; private set; }

    /// <summary>Whether the walk can stop early, because its result is full.</summary>
    protected virtual bool IsFull => false;

    /// <inheritdoc/>
    public bool Advance(Machine machine, Front front) => Advance(machine.Tree, IScan.PortionBytes);

    /// <summary>Walks on until it has touched a number of bytes, and returns whether the walk is complete.</summary>
    public bool Advance(Tree tree, long workMax)
    {
        var access = new CallerAccess(tree, [], seesAll);
        if (HasFoundTop)
            Resume(tree, access);
        else
            Begin(tree, access);
        workMax += access.Work;
        for (var work = 0L; _depth > 0 && !IsFull; work += WorkMeter.ItemBytes)
        {
            if (work + access.Work >= workMax)
                return false;
            if (!TryNextChild(tree, access, _levels[_depth - 1]))
                work += Leave(tree);
        }
        return true;
    }

    /// <summary>Handles a znode after all znodes below it, and returns the number of bytes that it has read or copied.</summary>
    protected abstract int Visit(Tree tree, int slot, SubtreeTotals totals);

    private void Begin(Tree tree, CallerAccess access)
    {
        var slot = tree.Find(Encoding.UTF8.GetBytes(top));
        if (slot != Tree.None)
            Enter(tree, access, slot);
    }

    /// <summary>Adjusts the walk to the deletions and ACL changes since the last portion.</summary>
    private void Resume(Tree tree, CallerAccess access)
    {
        while (_depth > 0 && !_levels[_depth - 1].Znode.IsIn(tree))
            _depth--;
        for (var depth = 0; depth < _depth; depth++)
        {
            var level = _levels[depth];
            level.IsVisible = access.MayShow(level.Znode.Slot);
            if (level.LastChild is not { } last || last.IsIn(tree))
                continue;
            // The link to the next sibling is gone. So the walk begins at the first child again, and skips the visited children.
            level.LastChild = null;
            level.SkipsThrough = Math.Max(level.SkipsThrough, last.Ordinal);
        }
    }

    private bool TryNextChild(Tree tree, CallerAccess access, Level level)
    {
        var slot = level.LastChild is { } last ? tree.NextSibling(last.Slot) : tree.FirstChild(level.Znode.Slot);
        if (slot == Tree.None || level.Totals.Children == level.ChildrenMax)
            return false;
        var child = Bookmark.Of(tree, slot);
        level.LastChild = child;
        if (child.Ordinal <= level.SkipsThrough)
            return true;
        level.Totals.Children++;
        Enter(tree, access, slot);
        return true;
    }

    private void Enter(Tree tree, CallerAccess access, int slot)
    {
        if (_depth == _levels.Count)
            _levels.Add(new());
        var level = _levels[_depth++];
        level.Znode = Bookmark.Of(tree, slot);
        level.IsVisible = access.MayShow(slot);
        level.ChildrenMax = tree.ChildCountOf(slot);
        level.LastChild = null;
        level.SkipsThrough = long.MinValue;
        level.Totals = default;
    }

    private int Leave(Tree tree)
    {
        var level = _levels[--_depth];
        var slot = level.Znode.Slot;
        HasHidden |= !level.IsVisible;
        if (level.IsVisible)
        {
            level.Totals.Znodes++;
            level.Totals.Bytes += tree.PathOf(slot).Length + tree.DataOf(slot, out _).Length;
        }
        if (_depth > 0)
        {
            _levels[_depth - 1].Totals.Znodes += level.Totals.Znodes;
            _levels[_depth - 1].Totals.Bytes += level.Totals.Bytes;
        }
        return level.IsVisible ? Visit(tree, slot, level.Totals) : 0;
    }

    /// <summary>A slot, with the fields that distinguish its znode from a later znode in the same slot.</summary>
    private readonly record struct Bookmark(int Slot, int Parent, Zxid Czxid, long Ordinal)
    {
        public static Bookmark Of(Tree tree, int slot)
        {
            var znode = tree.ZnodeOf(slot);
            return new(slot, znode.Parent, znode.Czxid, znode.Ordinal);
        }

        public bool IsIn(Tree tree) => Slot < tree.HighWater && this == Of(tree, Slot);
    }

    /// <summary>A znode that the walk has entered and not left.</summary>
    private sealed class Level
    {
        public Bookmark Znode;
        public bool IsVisible;
        /// <summary>The child count when the walk entered the znode. It bounds the walk, however fast clients add children.</summary>
        public int ChildrenMax;
        public Bookmark? LastChild;
        /// <summary>The ordinal up to which children are skipped.</summary>
        public long SkipsThrough;
        public SubtreeTotals Totals;
    }
}
