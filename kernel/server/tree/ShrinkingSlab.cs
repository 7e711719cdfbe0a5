using System.Runtime.InteropServices;

namespace Quorate.Kernel.Trees;

/// <summary>A slab that gives all memory of its free slots back, in small steps. To do so, it gives elements new numbers.</summary>
/// <remarks>
/// Each group of slots has its own free list, and the lowest group with a free slot is filled first. So an element that is moved out of the
/// last group goes far down, and is seldom moved again.
/// </remarks>
internal sealed class ShrinkingSlab<T> where T : struct, ISlot
{
    private const int GroupSlots = 1024;

    private readonly List<int> _firstFree = [];   // the first free slot of each group
    private int _lowestOpen;                      // no group below it has a free slot

    /// <summary>The slots. Take and return them only through this class.</summary>
    public Slab<T> Slots { get; } = new();

    /// <summary>The number of free slots.</summary>
    public int Free { get; private set; }

    /// <summary>
    /// Whether enough slots are free for <see cref="Shrink"/>. Some free slots stay, so that a steady load moves nothing.
    /// </summary>
    public bool CanShrink => Free > GroupSlots + Slots.HighWater / 32;

    public ref T this[int slot] => ref Slots[slot];

    /// <summary>Takes a free slot. It keeps its old content.</summary>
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

    /// <summary>Releases the last group.</summary>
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
