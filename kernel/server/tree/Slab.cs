using System.Runtime.CompilerServices;

namespace Quorate.Kernel.Trees;

/// <summary>A struct for a <see cref="Slab{T}"/>, with a link that the slab uses while the slot is free.</summary>
internal interface ISlot
{
    /// <summary>The next slot in the list that contains this one: the free list, or a hash bucket.</summary>
    int Next { get; set; }
}

/// <summary>Structs in numbered slots, with a free list.</summary>
/// <remarks>
/// The slots are in chunks, so that growth neither copies nor moves them. The exception is the first chunk, which begins small; so
/// references to slots are invalid after a <see cref="Take"/>. The free list is last in, first out. So operations undone in reverse order
/// find the free list as it was, and <see cref="TakeBack"/> can restore an element into its former slot. A full chunk is large enough for
/// the large-object heap, where it is not moved, and has no references for the garbage collector to follow.
/// </remarks>
internal sealed class Slab<T> where T : struct, ISlot
{
    private const int Shift = 10, ChunkSlots = 1 << Shift, Mask = ChunkSlots - 1, FirstSlots = 32;

    private T[][] _chunks = [];
    private int _free = Tree.None;

    /// <summary>The highest slot ever used, plus 1.</summary>
    public int HighWater { get; private set; }

    /// <summary>The number of used slots.</summary>
    public int Live { get; private set; }

    /// <summary>The memory of all slots that were ever used, in bytes. It is never released.</summary>
    public long HeldBytes { get; private set; }

    public ref T this[int slot] => ref _chunks[slot >> Shift][slot & Mask];

    /// <summary>Takes a free slot. It keeps its old content.</summary>
    public int Take()
    {
        Live++;
        if (_free == Tree.None)
            return Extend();
        var slot = _free;
        _free = this[slot].Next;
        return slot;
    }

    public void Return(int slot)
    {
        Invariant.Holds(Live > 0 && slot < HighWater);
        this[slot].Next = _free;
        _free = slot;
        Live--;
    }

    /// <summary>Takes the slot that was freed last, which must be <paramref name="slot"/>.</summary>
    public void TakeBack(int slot)
    {
        Invariant.Holds(_free == slot);
        Take();
    }

    /// <summary>Frees every slot and keeps the memory.</summary>
    public void Clear() => (HighWater, Live, _free) = (0, 0, Tree.None);

    /// <summary>Removes the slots from <paramref name="count"/> on, and releases their chunks. No slot may be free.</summary>
    public void Truncate(int count)
    {
        Invariant.Holds(Live == HighWater && count <= HighWater);
        for (var chunk = (count + Mask) >> Shift; chunk << Shift < HighWater; chunk++)
        {
            HeldBytes -= (long)_chunks[chunk].Length * Unsafe.SizeOf<T>();
            _chunks[chunk] = [];
        }
        Live = HighWater = count;
    }

    private int Extend()
    {
        var chunk = HighWater >> Shift;
        if (chunk == _chunks.Length)
            Array.Resize(ref _chunks, Math.Max(4, _chunks.Length * 2));
        ref var slots = ref _chunks[chunk];
        var before = slots?.Length ?? 0;
        if ((HighWater & Mask) == before)
        {
            Array.Resize(ref slots, chunk == 0 ? Math.Max(FirstSlots, before * 2) : ChunkSlots);
            HeldBytes += (long)(slots.Length - before) * Unsafe.SizeOf<T>();
        }
        return HighWater++;
    }
}
