namespace Quorate.Kernel.Trees;

/// <summary>A sparse map from slots to values. Its memory is proportional to the number of values, not to the slot range.</summary>
internal sealed class SlotValues<T> where T : struct
{
    private struct Entry : IHashed
    {
        public T Value;
        public int Slot;
        public int Next;

        readonly uint IHashed.Hash => HashOf(Slot);

        int ISlot.Next { readonly get => Next; set => Next = value; }
    }

    private readonly Slab<Entry> _entries = new();
    private readonly HashChains<Entry> _chains;

    public SlotValues() => _chains = new(_entries);

    public int Count => _chains.Count;

    /// <summary>The memory used by the map, in bytes.</summary>
    public long RetainedBytes => _entries.RetainedBytes + _chains.RetainedBytes;

    /// <summary>The value of a slot. It must be set before it is read.</summary>
    public T this[int slot]
    {
        get => _entries[Find(slot)].Value;
        set
        {
            var entry = Find(slot);
            if (entry == Tree.None)
            {
                entry = _entries.Take();
                _entries[entry].Slot = slot;
                _chains.Add(entry);
            }
            _entries[entry].Value = value;
        }
    }

    /// <summary>Removes the value of a slot, if it has one.</summary>
    public void Remove(int slot)
    {
        var entry = Find(slot);
        if (entry == Tree.None)
            return;
        _chains.Remove(entry);
        _entries.Return(entry);
        _chains.Compact();
    }

    private static uint HashOf(int slot) => (uint)Hash64.Bits((ulong)slot);

    private int Find(int slot)
    {
        var entry = _chains.First(HashOf(slot));
        while (entry != Tree.None && _entries[entry].Slot != slot)
            entry = _entries[entry].Next;
        return entry;
    }
}
