using System.Runtime.InteropServices;

namespace Quorate.Kernel.Trees;

/// <summary>
/// A slab that can release the memory of free slots incrementally, by moving elements to lower slots. Moved elements change their slot
/// numbers.
/// </summary>
/// <remarks>
/// Each group of slots has its own free list, and the lowest group with a free slot is filled first. An element moved out of the last group
/// therefore lands in a low slot, and rarely has to be moved again.
/// </remarks>
internal sealed class ShrinkingSlab<T> where T : struct, ISlot
{
    private const int GroupSlots = 1024;

    private readonly List<int> _firstFree = [];   // the first free slot of each group
    private int _lowestOpen;                      // all groups before this index are full

    /// <summary>The underlying slab. Allocate and free slots only through this class, which keeps its own free lists.</summary>
    public Slab<T> Slots { get; } = new();

    /// <summary>The number of free slots.</summary>
    public int Free { get; private set; }

    /// <summary>
    /// Whether enough slots are free to call <see cref="Shrink"/>. The threshold leaves some slack, so that a steady workload does not keep
    /// moving elements.
    /// </summary>
    public bool CanShrink => Free > GroupSlots + Slots.HighWater / 32;

    public ref T this[int slot] => ref Slots[slot];

    /// <summary>Allocates a slot. Its previous content is not cleared.</summary>
    public int Take()
    {
        if (Free == 0)
            return Extend();
        if (_firstFree[_lowestOpen] == Tree.None)
            _lowestOpen += CollectionsMarshal.AsSpan(_firstFree)[_lowestOpen..].IndexOfAnyExcept(Tree.None);
        var slot = _firstFree[_lowestOpen];
        _firstFree[_lowestOpen] = Slots[slot].Next;
        Free--;
        return slot;
    }

    public void Return(int slot)
    {
        var group = slot / GroupSlots;
        Slots[slot].Next = _firstFree[group];
        _firstFree[group] = slot;
        _lowestOpen = Free == 0 ? group : Math.Min(_lowestOpen, group);
        Free++;
    }

    /// <summary>Releases the highest group of slots, after moving its elements to free slots in lower groups.</summary>
    /// <param name="move">Moves an element from its slot into another, and updates all references to it.</param>
    public void Shrink(Action<int, int> move)
    {
        Invariant.Holds(CanShrink);
        var group = _firstFree.Count - 1;
        var first = group * GroupSlots;
        Span<bool> isFree = stackalloc bool[GroupSlots];
        isFree.Clear();
        for (var slot = _firstFree[group]; slot != Tree.None; slot = Slots[slot].Next)
        {
            isFree[slot - first] = true;
            Free--;
        }
        _firstFree.RemoveAt(group);
        for (var slot = first; slot < Slots.HighWater; slot++)
            if (!isFree[slot - first])
                move(slot, Take());
        Slots.Truncate(first);
    }

    private int Extend()
    {
        if (Slots.HighWater % GroupSlots == 0)
            _firstFree.Add(Tree.None);
        return Slots.Take();
    }
}
