namespace Quorate.Simulation.Disks;

/// <summary>
/// A pool of sector buffers for a disk's files. Each is identified by a number, with 0 meaning none. The buffers are slices of larger
/// arrays, because tens of thousands of small arrays would slow down garbage collection. Rented sectors are not cleared.
/// </summary>
internal sealed class SectorPool
{
    public const int Bytes = 512;

    private const int SlabShift = 6, SlabSectors = 1 << SlabShift;

    private readonly List<byte[]> _slabs = [];
    private readonly Stack<int> _free = new();
    private int _next = 1;

    public Span<byte> this[int number] => _slabs[number >> SlabShift].AsSpan((number & (SlabSectors - 1)) * Bytes, Bytes);

    public int Rent()
    {
        if (_free.TryPop(out var number))
            return number;
        if (_next >> SlabShift == _slabs.Count)
            _slabs.Add(new byte[SlabSectors * Bytes]);
        return _next++;
    }

    /// <summary>Rents a sector and copies the content of another one to it.</summary>
    public int Copy(int number)
    {
        var copy = Rent();
        this[number].CopyTo(this[copy]);
        return copy;
    }

    public void Return(int number) => _free.Push(number);
}
