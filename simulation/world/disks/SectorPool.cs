namespace Quorate.Simulation.Disks;

/// <summary>
/// The sectors of a disk's files, identified by number. 0 means none. They are parts of larger arrays, since tens of thousands of small
/// ones would slow down each garbage collection. Rented sectors are not cleared.
/// </summary>
internal sealed class SectorPool
{
    public const int Bytes = 512;

    private const int SlabShift = 6, SlabSectors = 1 << SlabShift;

    private byte[][] _slabs = [];
    private int _slabCount;
    private int _next = 1;
    private int[] _free = new int[SlabSectors];
    private int _freeCount;

    public Span<byte> this[int number] => _slabs[number >> SlabShift].AsSpan((number & (SlabSectors - 1)) * Bytes, Bytes);

    public int Rent()
    {
        if (_freeCount > 0)
            return _free[--_freeCount];
        if (_next >> SlabShift == _slabCount)
        {
            if (_slabCount == _slabs.Length)
                Array.Resize(ref _slabs, Math.Max(8, _slabCount * 2));
            _slabs[_slabCount++] = new byte[SlabSectors * Bytes];
        }
        return _next++;
    }

    /// <summary>Rents a sector and copies the content of another one to it.</summary>
    public int Copy(int number)
    {
        var copy = Rent();
        this[number].CopyTo(this[copy]);
        return copy;
    }

    public void Return(int number)
    {
        if (_freeCount == _free.Length)
            Array.Resize(ref _free, _freeCount * 2);
        _free[_freeCount++] = number;
    }
}
