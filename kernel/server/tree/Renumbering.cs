namespace Quorate.Kernel.Trees;

/// <summary>
/// An int-to-int map that starts as the identity mapping. It allocates memory in chunks, and only for ranges in which a value was changed.
/// </summary>
internal sealed class Renumbering
{
    private const int Shift = 10, ChunkNumbers = 1 << Shift, Mask = ChunkNumbers - 1;

    private int[]?[] _offsets = [];

    public long RetainedBytes { get; private set; }

    public int this[int number]
    {
        get => number >> Shift < _offsets.Length && _offsets[number >> Shift] is { } chunk ? number + chunk[number & Mask] : number;
        set
        {
            if (this[number] == value)
                return;
            if (number >> Shift >= _offsets.Length)
                Array.Resize(ref _offsets, Math.Max((number >> Shift) + 1, 2 * _offsets.Length));
            ref var chunk = ref _offsets[number >> Shift];
            if (chunk is null)
            {
                chunk = new int[ChunkNumbers];
                RetainedBytes += ChunkNumbers * sizeof(int);
            }
            chunk[number & Mask] = value - number;
        }
    }

    /// <summary>
    /// Drops <paramref name="number"/>, which must be the highest key in use, and frees its chunk if no lower key belongs to it.
    /// </summary>
    public void RemoveLast(int number)
    {
        if ((number & Mask) != 0 || number >> Shift >= _offsets.Length || _offsets[number >> Shift] is null)
            return;
        _offsets[number >> Shift] = null;
        RetainedBytes -= ChunkNumbers * sizeof(int);
    }
}
