using System.Runtime.CompilerServices;

namespace Quorate.Kernel.Trees;

/// <summary>A value for each slot that needs one. Memory is taken only for the chunks of slots in which a value was set.</summary>
internal sealed class SlotValues<T> where T : struct
{
    private const int Shift = 7, ChunkSlots = 1 << Shift, Mask = ChunkSlots - 1;

    private T[]?[] _chunks = [];

    /// <summary>The memory of the values, in bytes.</summary>
    public long HeldBytes { get; private set; }

    /// <summary>The value of a slot. It must be set before it is read.</summary>
    public T this[int slot]
    {
        get => _chunks[slot >> Shift]![slot & Mask];
        set
        {
            if (slot >> Shift >= _chunks.Length)
                Array.Resize(ref _chunks, Math.Max((slot >> Shift) + 1, _chunks.Length * 2));
            ref var chunk = ref _chunks[slot >> Shift];
            HeldBytes += chunk is null ? ChunkSlots * Unsafe.SizeOf<T>() : 0;
            (chunk ??= new T[ChunkSlots])[slot & Mask] = value;
        }
    }
}
