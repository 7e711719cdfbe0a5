using System.Numerics;

namespace Quorate.Kernel.Trees;

/// <summary>A set of slot numbers, stored as a chunked bitmap and enumerated in ascending order.</summary>
/// <remarks>
/// C# masks the shift count of a <c>ulong</c> to six bits, so the code shifts by the slot number without taking it modulo 64.
/// </remarks>
internal sealed class SlotSet
{
    private const int ChunkShift = 16, ChunkWords = (1 << ChunkShift) / 64, InChunkMask = (1 << ChunkShift) - 1;

    private ulong[]?[] _chunks = [];

    public int Count { get; private set; }

    public bool Contains(int slot) =>
        slot >> ChunkShift < _chunks.Length && _chunks[slot >> ChunkShift] is { } words
        && (words[(slot & InChunkMask) >> 6] >> slot & 1) != 0;

    /// <summary>Adds a slot; returns false if it is already in the set.</summary>
    public bool Add(int slot)
    {
        var chunk = slot >> ChunkShift;
        if (chunk >= _chunks.Length)
            Array.Resize(ref _chunks, Math.Max(chunk + 1, _chunks.Length * 2));
        ref var word = ref (_chunks[chunk] ??= new ulong[ChunkWords])[(slot & InChunkMask) >> 6];
        var bit = 1ul << slot;
        if ((word & bit) != 0)
            return false;
        word |= bit;
        Count++;
        return true;
    }

    /// <summary>Adds all slots of another set, 64 at a time.</summary>
    public void UnionWith(SlotSet other)
    {
        if (other._chunks.Length > _chunks.Length)
            Array.Resize(ref _chunks, other._chunks.Length);
        for (var chunk = 0; chunk < other._chunks.Length; chunk++)
        {
            if (other._chunks[chunk] is not { } added)
                continue;
            var words = _chunks[chunk] ??= new ulong[ChunkWords];
            for (var at = 0; at < ChunkWords; at++)
            {
                Count += BitOperations.PopCount(added[at] & ~words[at]);
                words[at] |= added[at];
            }
        }
    }

    /// <summary>Removes a slot, which must be in the set.</summary>
    public void Remove(int slot)
    {
        Invariant.Holds(Contains(slot));
        _chunks[slot >> ChunkShift]![(slot & InChunkMask) >> 6] &= ~(1ul << slot);
        Count--;
    }

    /// <summary>Returns the lowest slot above <paramref name="after"/>, or <see cref="Tree.None"/>.</summary>
    public int Next(int after)
    {
        if (Count == 0)
            return Tree.None;
        var from = after + 1;
        for (var chunk = from >> ChunkShift; chunk < _chunks.Length; chunk++, from = chunk << ChunkShift)
        {
            if (_chunks[chunk] is not { } words)
                continue;
            var at = (from & InChunkMask) >> 6;
            var word = words[at] & (ulong.MaxValue << from);
            while (word == 0 && ++at < ChunkWords)
                word = words[at];
            if (word != 0)
                return (chunk << ChunkShift) + (at << 6) + BitOperations.TrailingZeroCount(word);
        }
        return Tree.None;
    }
}
