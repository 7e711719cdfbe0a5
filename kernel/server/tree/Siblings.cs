namespace Quorate.Kernel.Trees;

/// <summary>The children of each znode in the order of their creation, as links between slots.</summary>
/// <remarks>
/// The order is defined because all members must list children in the same order. A child's ordinal is one more than that of the last child
/// before it. So the order can be restored when slots are loaded from a snapshot in any order.
/// </remarks>
internal sealed class Siblings(Slab<Znode> slots, WorkMeter work)
{
    private readonly Slab<ChildList> _lists = new();

    public long RetainedBytes => _lists.RetainedBytes;

    /// <summary>Releases the memory of free lists.</summary>
    public void Compact() => _lists.Compact();

    /// <summary>Returns the oldest child, or <see cref="Tree.None"/>.</summary>
    public int FirstOf(int parent)
    {
        var list = slots[parent].Children;
        return list < 0 ? Tree.None : _lists[list].First;
    }

    /// <summary>Returns the newest child, or <see cref="Tree.None"/>.</summary>
    public int LastOf(int parent)
    {
        var list = slots[parent].Children;
        return list < 0 ? Tree.None : _lists[list].Last;
    }

    public int CountOf(int parent)
    {
        var list = slots[parent].Children;
        return list < 0 ? 0 : _lists[list].Count;
    }

    public long NameBytesOf(int parent)
    {
        var list = slots[parent].Children;
        return list < 0 ? 0 : _lists[list].NameBytes;
    }

    /// <summary>Returns the number of znodes below a znode, at any depth, and the size of their data.</summary>
    public (int Znodes, long DataBytes) TotalsBelow(int parent)
    {
        var list = slots[parent].Children;
        return list < 0 ? (0, 0) : (_lists[list].Descendants, _lists[list].DataBytes);
    }

    /// <summary>Adds to the subtree totals of all of a znode's ancestors. Removals pass negative numbers.</summary>
    public void AddToTotalsAbove(int slot, int znodes, long dataBytes)
    {
        for (var above = slots[slot].Parent; above >= 0; above = slots[above].Parent)
        {
            ref var list = ref _lists[slots[above].Children];
            work.Visit();
            list.Descendants += znodes;
            list.DataBytes += dataBytes;
        }
    }

    /// <summary>Returns the ordinal for the next child of <paramref name="parent"/>.</summary>
    public long NextOrdinal(int parent)
    {
        var last = LastOf(parent);
        return last == Tree.None ? 0 : slots[last].Ordinal + 1;
    }

    /// <summary>Adds a child after all others of its parent.</summary>
    public void Append(int child)
    {
        ref var znode = ref slots[child];
        znode.PreviousSibling = LastOf(znode.Parent);
        znode.NextSibling = Tree.None;
        Restore(child);
    }

    /// <summary>Inserts a child between its previous neighbours, which must be adjacent.</summary>
    public void Restore(int child)
    {
        ref readonly var znode = ref slots[child];
        ref var list = ref ListFor(znode.Parent);
        (znode.PreviousSibling == Tree.None ? ref list.First : ref slots[znode.PreviousSibling].NextSibling) = child;
        (znode.NextSibling == Tree.None ? ref list.Last : ref slots[znode.NextSibling].PreviousSibling) = child;
        list.Count++;
        list.NameBytes += NameLength(znode);
    }

    /// <summary>Removes a child. The child keeps the links to its neighbours, for <see cref="Restore"/>.</summary>
    public void Remove(int child)
    {
        ref readonly var znode = ref slots[child];
        ref var parent = ref slots[znode.Parent];
        ref var list = ref _lists[parent.Children];
        (znode.PreviousSibling == Tree.None ? ref list.First : ref slots[znode.PreviousSibling].NextSibling) = znode.NextSibling;
        (znode.NextSibling == Tree.None ? ref list.Last : ref slots[znode.NextSibling].PreviousSibling) = znode.PreviousSibling;
        list.NameBytes -= NameLength(znode);
        if (--list.Count > 0)
            return;
        Invariant.Holds(list.Descendants == 0 && list.DataBytes == 0 && list.NameBytes == 0);
        _lists.Return(parent.Children);
        parent.Children = Tree.None;
    }

    /// <summary>Sorts the children of a parent by their ordinals, after they were added in any order.</summary>
    public void Sort(int parent)
    {
        ref var list = ref _lists[slots[parent].Children];
        var children = new int[list.Count];
        var ordinals = new long[list.Count];
        var count = 0;
        for (var child = list.First; child != Tree.None; child = slots[child].NextSibling)
        {
            children[count] = child;
            ordinals[count++] = slots[child].Ordinal;
        }
        Array.Sort(ordinals, children);
        list.First = Tree.None;
        list.Last = Tree.None;
        list.Count = 0;
        list.NameBytes = 0;
        foreach (var child in children)
            Append(child);
    }

    /// <summary>
    /// Returns the slot after <paramref name="slot"/> in a walk through <paramref name="top"/> and everything below it, parents first.
    /// </summary>
    public int NextInSubtree(int slot, int top)
    {
        if (slots[slot].Children >= 0)
            return FirstOf(slot);
        while (slot != top && slots[slot].NextSibling == Tree.None)
            slot = slots[slot].Parent;
        return slot == top ? Tree.None : slots[slot].NextSibling;
    }

    private int NameLength(in Znode child) => child.Path.Length - slots[child.Parent].Path.Length - 1;

    /// <summary>Returns the list of a parent, which is new for its first child.</summary>
    private ref ChildList ListFor(int parent)
    {
        ref var children = ref slots[parent].Children;
        Invariant.Holds(children >= Tree.None);   // an ephemeral has no children
        if (children == Tree.None)
        {
            children = _lists.Take();
            _lists[children] = new() { First = Tree.None, Last = Tree.None };
        }
        return ref _lists[children];
    }
}
