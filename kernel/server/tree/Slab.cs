using System.Runtime.CompilerServices;

namespace Quorate.Kernel.Trees;

/// <summary>A struct for a <see cref="Slab{T}"/>, with a link that the slab uses while the slot is free.</summary>
internal interface ISlot
{
    /// <summary>The next slot in the list that contains this one: the free list, or a hash bucket.</summary>
    int Next { get; set; }
}

/// <summary>A pool of structs that are addressed by slot number. Freed slots are reused through a free list.</summary>
/// <remarks>
/// Slots are allocated in chunks, so that growing the slab does not copy them. The exception is the first chunk, which starts small and is
/// resized, so refs to slots are invalid after a <see cref="Take"/>. The free list is last in, first out, so when operations are undone in
/// reverse order, <see cref="TakeBack"/> can restore each element to its previous slot. For large elements such as znodes, a full chunk
/// exceeds 85,000 bytes and goes on the large object heap, where the garbage collector normally does not move it.
/// <para>
/// A slot's physical position equals its number until <see cref="Compact"/> moves it. Its number never changes, so links stay valid.
/// </para>
/// </remarks>
internal sealed class Slab<T> where T : struct, ISlot
{
    /// <summary><see cref="Compact"/> keeps this many free slots allocated, plus one for every 32 used slots.</summary>
    public const int SpareSlots = 4096;

    private const int Shift = 10, ChunkSlots = 1 << Shift, Mask = ChunkSlots - 1, FirstSlots = 32;

    private T[][] _chunks = [];
    private int _free = Tree.None;
    private int _positions;   // the number of slots backed by memory: those in use plus those on the free list
    private long _chunkBytes;
    private Moves? _moves;    // maps slot numbers to physical positions; null until compaction first moves one

    /// <summary>The highest slot ever used, plus 1.</summary>
    public int HighWater { get; private set; }

    /// <summary>The number of used slots.</summary>
    public int Live { get; private set; }

    /// <summary>The memory used by the slab, including free slots, in bytes.</summary>
    public long RetainedBytes => _chunkBytes + (_moves?.RetainedBytes ?? 0);

    /// <summary>
    /// The element in the given slot. Reading a free slot is allowed, but may return the stale content of any freed element.
    /// </summary>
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

    /// <summary>
    /// Undoes the most recent <c>Return</c> by allocating <paramref name="slot"/> again. It must be the slot that was freed last.
    /// </summary>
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
    /// Releases memory by moving elements from the end of the storage into the gaps left by free slots, until few gaps remain. Slot numbers
    /// do not change, and each released slot still takes four bytes of mapping. Afterward, refs to elements are invalid, and
    /// <c>TakeBack</c> cannot undo earlier frees.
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

    /// <summary>
    /// Maps slot numbers to physical positions and back, once compaction has moved elements. Also keeps a stack of released slots: free
    /// slot numbers that no longer have any storage.
    /// </summary>
    private sealed class Moves
    {
        private int _released;   // the top of the stack of released slots, plus 1; 0 if it is empty

        /// <summary>A copy of a freed element, which the indexer returns for any slot whose storage has been released.</summary>
        public T Returned;

        /// <summary>
        /// The physical position of each slot. A released slot has none, so it stores its stack link instead, as the negative value ~(next
        /// released slot + 1).
        /// </summary>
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
