namespace Quorate.Kernel.Trees;

/// <summary>Maintains each znode's children as a doubly linked list in creation order.</summary>
/// <remarks>
/// All members must list children in the same order. Each child therefore stores an ordinal, one higher than that of its newest sibling
/// when it was created. The ordinals restore the order after loading a snapshot, which holds znodes in arbitrary order.
/// </remarks>
internal sealed class Siblings(Slab<Znode> slots, WorkMeter work)
{
    private readonly Slab<ChildList> _lists = new();

    public long RetainedBytes => _lists.RetainedBytes;

    /// <summary>Releases the memory of child lists that are no longer in use.</summary>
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

    /// <summary>Appends the given znode to its parent's list of children.</summary>
    public void Append(int child)
    {
        ref var znode = ref slots[child];
        znode.PreviousSibling = LastOf(znode.Parent);
        znode.NextSibling = Tree.None;
        Restore(child);
    }

    /// <summary>
    /// Links a child into its parent's list, between the siblings that its own links point to. Those siblings must be adjacent.
    /// </summary>
    public void Restore(int child)
    {
        ref readonly var znode = ref slots[child];
        ref var list = ref ListFor(znode.Parent);
        (znode.PreviousSibling == Tree.None ? ref list.First : ref slots[znode.PreviousSibling].NextSibling) = child;
        (znode.NextSibling == Tree.None ? ref list.Last : ref slots[znode.NextSibling].PreviousSibling) = child;
        list.Count++;
        list.NameBytes += NameLength(znode);
    }

    /// <summary>
    /// Unlinks a child from its parent's list. The child keeps its own sibling links, so that <see cref="Restore"/> can undo the removal.
    /// </summary>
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

    /// <summary>Sorts the given parent's children into creation order, after they were loaded in arbitrary order.</summary>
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
    /// Returns the znode after <paramref name="slot"/> in a pre-order traversal of the subtree rooted at <paramref name="top"/>, or
    /// <c>Tree.None</c> at the end.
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

    /// <summary>Returns the given parent's list of children, creating it if the parent has none yet.</summary>
    private ref ChildList ListFor(int parent)
    {
        ref var children = ref slots[parent].Children;
        Invariant.Holds(children >= Tree.None);   // lower values mark ephemerals, which cannot have children
        if (children == Tree.None)
        {
            children = _lists.Take();
            _lists[children] = new() { First = Tree.None, Last = Tree.None };
        }
        return ref _lists[children];
    }
}
