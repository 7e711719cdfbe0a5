using Quorate.Kernel.Frontend;
using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Trees;

namespace Quorate.Kernel.Scans;

/// <summary>What a scan has found at and below a znode.</summary>
/// <param name="Znodes">The znodes that the caller may see, including this one.</param>
/// <param name="Bytes">The size of their paths and data.</param>
/// <param name="Children">The children of this znode, including those that the caller may not read.</param>
internal record struct SubtreeTotals(int Znodes, long Bytes, int Children);

/// <summary>
/// An incremental depth-first walk of a subtree, which tolerates changes to the tree between calls. Siblings are visited in creation order.
/// </summary>
/// <remarks>
/// It visits a znode only if the caller may read both the znode and its parent, as <see cref="CallerAccess.MayShow"/> demands. Other znodes
/// are also left out of the totals, so the tree's own subtree totals cannot be used.
/// </remarks>
/// <param name="top">The path at which the walk begins.</param>
/// <param name="seesAll">Whether the caller may read every znode. If false, ACLs are checked as for an anonymous client.</param>
internal abstract class TreeScan(string top, bool seesAll) : IScan
{
    // The traversal stack. Its elements are reused, so that visiting a znode allocates nothing.
    private readonly List<Level> _levels = [];
    private int _depth;

    /// <summary>Whether there was a znode at the top path when the walk began.</summary>
    public bool HasFoundTop => _levels.Count > 0;

    /// <summary>Whether the walk has left out a znode that the caller may not see.</summary>
    public bool HasHidden { get; private set; }

    /// <summary>Whether the walk can stop early, because its result is full.</summary>
    protected virtual bool IsFull => false;

    /// <summary>How many levels below the top the walk descends.</summary>
    protected virtual int DepthMax => int.MaxValue;

    /// <inheritdoc/>
    public bool Advance(Machine machine, Front front) => Advance(machine.Tree, IScan.PortionBytes);

    /// <summary>Continues the walk for about <paramref name="workMax"/> bytes of work, and returns whether it is complete.</summary>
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

    /// <summary>Visits a znode after all its descendants. Returns the bytes read or copied, which count toward the work budget.</summary>
    protected abstract int Visit(Tree tree, int slot, SubtreeTotals totals);

    private void Begin(Tree tree, CallerAccess access)
    {
        var slot = tree.Find(Encoding.UTF8.GetBytes(top));
        if (slot != Tree.None)
            Enter(tree, access, slot);
    }

    /// <summary>Repairs the traversal stack after any znode deletions and ACL changes since the previous call of <c>Advance</c>.</summary>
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
            // The last visited child was deleted, so its next-sibling link is gone. Restart at the first child, and skip those already
            // visited.
            level.LastChild = null;
            level.SkipsThrough = Math.Max(level.SkipsThrough, last.Ordinal);
        }
    }

    private bool TryNextChild(Tree tree, CallerAccess access, Level level)
    {
        var slot = level.LastChild is { } last ? tree.NextSibling(last.Slot) : tree.FirstChild(level.Znode.Slot);
        if (slot == Tree.None || level.Totals.Children == level.ChildrenMax || _depth > DepthMax)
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

    /// <summary>A reference to a znode by tree slot, with enough fields to detect that the znode was deleted or the slot reused.</summary>
    private readonly record struct Bookmark(int Slot, int Parent, Zxid Czxid, long Ordinal)
    {
        public static Bookmark Of(Tree tree, int slot)
        {
            var znode = tree.ZnodeOf(slot);
            return new(slot, znode.Parent, znode.Czxid, znode.Ordinal);
        }

        public bool IsIn(Tree tree) => Slot < tree.HighWater && this == Of(tree, Slot);
    }

    /// <summary>A frame of the traversal stack: a znode whose children are still being visited.</summary>
    private sealed class Level
    {
        public Bookmark Znode;
        public bool IsVisible;
        /// <summary>The child count when the walk entered the znode. It bounds the walk, however fast clients add children.</summary>
        public int ChildrenMax;
        public Bookmark? LastChild;
        /// <summary>
        /// Children with a creation ordinal up to this one were already visited, and are skipped if the child list is rescanned.
        /// </summary>
        public long SkipsThrough;
        public SubtreeTotals Totals;
    }
}
