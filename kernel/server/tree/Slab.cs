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
/// <para>A slot's position equals its number until <see cref="Compact"/> moves it. Its number never changes, so links stay valid.</para>
/// </remarks>
internal sealed class Slab<T> where T : struct, ISlot
{
    /// <summary>The free slots that <see cref="Compact"/> leaves, in addition to one for every 32 used slots.</summary>
    public const int SpareSlots = 4096;

    private const int Shift = 10, ChunkSlots = 1 << Shift, Mask = ChunkSlots - 1, FirstSlots = 32;

    private T[][] _chunks = [];
    private int _free = Tree.None;
    private int _positions;   // the number of positions: those of the used slots, and those of the free list
    private long _chunkBytes;
    private Moves? _moves;    // null until the first compaction

    /// <summary>The highest slot ever used, plus 1.</summary>
    public int HighWater { get; private set; }

    /// <summary>The number of used slots.</summary>
    public int Live { get; private set; }

    /// <summary>The memory of the slots, free ones included, in bytes.</summary>
    public long RetainedBytes => _chunkBytes + (_moves?.RetainedBytes ?? 0);

    /// <summary>The element in a slot. A free slot holds the stale content of some freed element.</summary>
    public ref T this[int slot]
    {
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        get => ref _moves is null ? ref At(slot) : ref Moved(slot, _moves);
    }

    /// <summary>Takes a free slot. Its content is arbitrary.</summary>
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
    public void Clear()
    {
        HighWater = Live = _positions = 0;
        _free = Tree.None;
        _moves = null;
    }

    /// <summary>
    /// Moves the last elements into the positions of free slots and releases their chunks, until few positions are free. Each released slot
    /// still takes four bytes. Afterwards references to slots are invalid, and no slot can be taken back.
    /// </summary>
    public void Compact()
    {
        while (_positions - Live > SpareSlots + Live / 32)
            ReleaseFreeSlot(_moves ??= new());
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private ref T At(int position) => ref _chunks[position >> Shift][position & Mask];

    private ref T Moved(int slot, Moves moves)
    {
        var position = moves.PositionOf[slot];
        return ref position < 0 ? ref moves.Returned : ref At(position);
    }

    private void ReleaseFreeSlot(Moves moves)
    {
        var slot = _free;
        var hole = moves.PositionOf[slot];
        var last = --_positions;
        moves.Returned = At(hole);
        _free = moves.Returned.Next;
        At(hole) = At(last);
        moves.Place(moves.SlotAt[last], hole);
        moves.PushReleased(slot);
        moves.SlotAt.RemoveLast(last);
        if ((last & Mask) != 0)
            return;
        _chunks[last >> Shift] = null!;
        _chunkBytes -= (long)ChunkSlots * Unsafe.SizeOf<T>();
    }

    /// <summary>Removes the slots from <paramref name="count"/> on, and releases their chunks. No slot may be free.</summary>
    public void Truncate(int count)
    {
        Invariant.Holds(_moves is null && Live == HighWater && count <= HighWater);
        for (var chunk = (count + Mask) >> Shift; chunk << Shift < HighWater; chunk++)
        {
            _chunkBytes -= (long)_chunks[chunk].Length * Unsafe.SizeOf<T>();
            _chunks[chunk] = [];
        }
        Live = HighWater = _positions = count;
    }

    private int Extend()
    {
        var position = _positions++;
        var chunk = position >> Shift;
        if (chunk == _chunks.Length)
            Array.Resize(ref _chunks, Math.Max(4, _chunks.Length * 2));
        ref var slots = ref _chunks[chunk];
        var before = slots?.Length ?? 0;
        if ((position & Mask) == before)
        {
            Array.Resize(ref slots, chunk == 0 ? Math.Max(FirstSlots, before * 2) : ChunkSlots);
            _chunkBytes += (long)(slots.Length - before) * Unsafe.SizeOf<T>();
        }
        var slot = position < HighWater ? _moves!.PopReleased() : HighWater++;
        _moves?.Place(slot, position);
        return slot;
    }

    /// <summary>The positions of the slots after a compaction. Free slots without a position are released, and form a stack.</summary>
    private sealed class Moves
    {
        private int _released;   // the top of the stack, as slot + 1

        /// <summary>The content of all released slots.</summary>
        public T Returned;

        /// <summary>The position of each slot. For a released slot it is the complement of (next released slot + 1).</summary>
        public Renumbering PositionOf { get; } = new();

        public Renumbering SlotAt { get; } = new();

        public long RetainedBytes => PositionOf.RetainedBytes + SlotAt.RetainedBytes;

        public void Place(int slot, int position)
        {
            PositionOf[slot] = position;
            SlotAt[position] = slot;
        }

        public void PushReleased(int slot)
        {
            PositionOf[slot] = ~_released;
            _released = slot + 1;
        }

        public int PopReleased()
        {
            var slot = _released - 1;
            _released = ~PositionOf[slot];
            return slot;
        }
    }
}
