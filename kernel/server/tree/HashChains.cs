namespace Quorate.Kernel.Trees;

/// <summary>A struct with a hash, for use in <see cref="HashChains{T}"/>.</summary>
internal interface IHashed : ISlot
{
    uint Hash { get; }
}

/// <summary>
/// A chained hash table whose elements live in a slab and are linked by slot number. It does not compare keys: the caller walks a bucket's
/// chain and compares the elements itself.
/// </summary>
/// <remarks>
/// This is linear hashing: every addition beyond one element per bucket splits a single bucket. So a table of any size grows by moving a
/// few links at a time, and no step pays for a complete rehash. Nothing observable depends on the order of the buckets. The first chunk
/// grows from a few buckets to its full size by doubling.
/// </remarks>
internal sealed class HashChains<T>(Slab<T> slots) where T : struct, IHashed
{
    private const int Shift = 12, ChunkHeads = 1 << Shift, Mask = ChunkHeads - 1;
    private const int FirstLevel = 6;

    private int[][] _chunks = [new int[1 << FirstLevel]];   // each bucket's first slot plus 1; 0 if the bucket is empty
    private int _level = FirstLevel;                    // 1 << level buckets existed when the current round of splits began
    private int _split;                                 // the next bucket to split

    /// <summary>The number of elements in the hash table.</summary>
    public int Count { get; private set; }

    /// <summary>The memory used by the buckets, in bytes.</summary>
    public long RetainedBytes => ((1L << _level) + _split) * sizeof(int);

    /// <summary>Returns the first slot in a hash's bucket, or <see cref="Tree.None"/>; <see cref="ISlot.Next"/> links the others.</summary>
    public int First(uint hash) => Head(BucketOf(hash)) - 1;

    public void Add(int slot)
    {
        Push(BucketOf(slots[slot].Hash), slot);
        Reserve(++Count);
    }

    /// <summary>
    /// Grows the table to at least <paramref name="count"/> buckets. This is cheapest before elements are added, because none have to be
    /// moved.
    /// </summary>
    public void Reserve(int count)
    {
        while (count > (1 << _level) + _split)
            Split();
    }

    /// <summary>
    /// Shrinks the table to <paramref name="count"/> buckets, but not below its initial size, and releases the unused memory.
    /// </summary>
    public void Shrink(int count)
    {
        while ((1 << _level) + _split > Math.Max(count, 1 << FirstLevel))
            Merge();
    }

    /// <summary>Compacts the underlying slab, and shrinks the hash table to fit the remaining elements.</summary>
    public void Compact()
    {
        slots.Compact();
        Shrink(Count + Count / 32 + Slab<T>.SpareSlots);
    }

    public void Remove(int slot)
    {
        ref var head = ref Head(BucketOf(slots[slot].Hash));
        var at = head - 1;
        if (at == slot)
            head = slots[slot].Next + 1;
        else
        {
            while (slots[at].Next != slot)
                at = slots[at].Next;
            slots[at].Next = slots[slot].Next;
        }
        Count--;
    }

    /// <summary>
    /// Removes all elements. Only the buckets currently in use are cleared, so this stays cheap even if the table was once much larger.
    /// </summary>
    public void Clear()
    {
        for (int chunk = 0, left = (1 << _level) + _split; left > 0; chunk++, left -= ChunkHeads)
            Array.Clear(_chunks[chunk], 0, Math.Min(left, ChunkHeads));
        _level = FirstLevel;
        _split = 0;
        Count = 0;
    }

    private int BucketOf(uint hash)
    {
        var bucket = (int)(hash & ((1u << _level) - 1));
        return bucket < _split ? (int)(hash & ((2u << _level) - 1)) : bucket;
    }

    private ref int Head(int bucket) => ref _chunks[bucket >> Shift][bucket & Mask];

    private void Push(int bucket, int slot)
    {
        ref var head = ref Head(bucket);
        slots[slot].Next = head - 1;
        head = slot + 1;
    }

    /// <summary>Removes the last bucket by merging it back into the bucket that it was split from.</summary>
    private void Merge()
    {
        if (_split == 0)
            _split = 1 << --_level;
        _split--;
        var last = (1 << _level) + _split;
        for (int slot = Head(last) - 1, next; slot != Tree.None; slot = next)
        {
            next = slots[slot].Next;
            Push(_split, slot);
        }
        Head(last) = 0;
        if ((last & Mask) == 0)
            _chunks[last >> Shift] = null!;
    }

    private void Split()
    {
        var fresh = (1 << _level) + _split;
        if (fresh >> Shift == _chunks.Length)
            Array.Resize(ref _chunks, _chunks.Length * 2);
        ref var heads = ref _chunks[fresh >> Shift];
        heads ??= new int[ChunkHeads];
        if ((fresh & Mask) == heads.Length)
            Array.Resize(ref heads, heads.Length * 2);

        var slot = First((uint)_split);
        Head(_split) = 0;
        while (slot != Tree.None)
        {
            var next = slots[slot].Next;
            Push((slots[slot].Hash >> _level & 1) == 0 ? _split : fresh, slot);
            slot = next;
        }
        if (++_split == 1 << _level)
        {
            _level = _level + 1;
            _split = 0;
        }
    }
}
