namespace Quorate.Simulation.Disks;

/// <summary>
/// A simulated file, stored as sectors. It holds the content that reads see (the page cache) and, for each sector written since the last
/// flush, the older content that is still on disk. Sectors that were never written read as zeros and use no memory.
/// </summary>
internal sealed class SimFile(DiskFile name, BytePool pool, SimFile.SharedPools memory)
{
    public const int SectorBytes = SectorPool.Bytes;

    internal struct Sector
    {
        public int Number;   // the sector's buffer in the SectorPool, or 0 if the sector is all zeros
        public bool IsUnflushed;
        public bool IsGivenUp;   // after a failed flush: the operating system treats it as written, but it is not on the disk
    }

    /// <summary>Pools shared by the files of a disk, since thousands of small files come and go.</summary>
    internal sealed class SharedPools
    {
        internal SectorPool Sectors { get; } = new();
        internal PooledArrays<Sector> SectorLists { get; } = new(smallestShift: 2);
        internal PooledArrays<(int Sector, int Durable)> Unflushed { get; } = new(smallestShift: 2);
    }

    private (int Sector, int Durable)[] _unflushed = [];
    private Sector[] _sectors = [];
    private int _durableLength;
    private byte[]? _atFalseFlush;

    public DiskFile Name => name;
    public int Length { get; private set; }

    /// <summary>The number of sectors that a crash now could lose.</summary>
    public int Unflushed { get; private set; }

    /// <summary>Whether the last flush of the file reported success without any effect.</summary>
    public bool HasFalseFlush => _atFalseFlush is not null;

    /// <summary>Whether the file has been deleted. <c>SimDisk</c> removes deleted files from its file list lazily.</summary>
    public bool IsDeleted { get; set; }

    /// <summary>When the most recent request on this file completes. A later request must not complete before this time.</summary>
    public Times.TrueTime BusyUntil { get; set; }

    /// <summary>Returns a copy of the bytes at an offset, up to the end of the file.</summary>
    public PooledBytes Read(long offset, int length)
    {
        var at = (int)Math.Min(offset, Length);
        var count = Math.Min(length, Length - at);
        if (count == 0)
            return default;
        var found = pool.Rent(count);
        for (var target = found.AsSpan(0, count); target.Length > 0;)
        {
            var part = PartOf(at, target.Length);
            if (_sectors[at / SectorBytes].Number is > 0 and var number)
                memory.Sectors[number].Slice(at % SectorBytes, part).CopyTo(target);
            else
                target[..part].Clear();
            target = target[part..];
            at += part;
        }
        return new(found, 0, count);
    }

    /// <summary>
    /// Returns a copy of the data that the server believes to be durable. This differs from the flushed data if the last flush falsely
    /// reported success.
    /// </summary>
    public byte[] ReportedFlushed()
    {
        if (_atFalseFlush is null)
            return Flushed();
        var reported = CopyCurrent(Math.Min(Length, _atFalseFlush.Length));
        foreach (var (sector, _) in _unflushed.AsSpan(0, Unflushed))
        {
            var at = sector * SectorBytes;
            if (at < reported.Length)
                _atFalseFlush.AsSpan(at, PartOf(at, reported.Length - at)).CopyTo(reported.AsSpan(at));
        }
        return reported;
    }

    /// <summary>Returns a copy of the data that a read finds, flushed or not.</summary>
    public byte[] Cached() => CopyCurrent(Length);

    /// <summary>Records whether a flush falsely reported success. If it did, saves the content that it should have made durable.</summary>
    public void RecordFlush(bool isFalse) => _atFalseFlush = isFalse ? Cached() : null;

    public void ForgetFalseFlush() => _atFalseFlush = null;

    /// <summary>Returns a copy of the data that the disk would have after a loss of power.</summary>
    public byte[] Flushed()
    {
        var flushed = CopyCurrent(_durableLength);
        foreach (var (sector, durable) in _unflushed.AsSpan(0, Unflushed))
            if (sector * SectorBytes is var at && at < flushed.Length)
            {
                var target = flushed.AsSpan(at, PartOf(at, flushed.Length - at));
                target.Clear();
                if (durable > 0)
                    memory.Sectors[durable][..target.Length].CopyTo(target);
            }
        return flushed;
    }

    public void Write(long offset, ReadOnlySpan<byte> bytes)
    {
        var at = (int)offset;
        var end = checked(at + bytes.Length);
        var needed = (end + SectorBytes - 1) / SectorBytes;
        if (needed > _sectors.Length)
            Grow(memory.SectorLists, ref _sectors, needed);
        while (bytes.Length > 0)
        {
            var part = PartOf(at, bytes.Length);
            ref var sector = ref _sectors[at / SectorBytes];
            SaveDurable(ref sector, at / SectorBytes);
            bytes[..part].CopyTo(WritableBytes(ref sector, isOverwritten: part == SectorBytes)[(at % SectorBytes)..]);
            bytes = bytes[part..];
            at += part;
        }
        Length = Math.Max(Length, end);
    }

    /// <summary>Makes written data durable, except for sectors that an earlier flush failed to write and that were not rewritten.</summary>
    public void Flush()
    {
        var kept = 0;
        foreach (var (sector, durable) in _unflushed.AsSpan(0, Unflushed))
            if (_sectors[sector].IsGivenUp)
                _unflushed[kept++] = (sector, durable);
            else
                ReleaseDurable(sector, durable);
        TrimUnflushed(kept);
        _durableLength = Length;
    }

    /// <summary>
    /// Simulates a failed fsync: each dirty sector either reaches the disk or is abandoned, at random. Later flushes do not retry the
    /// abandoned sectors.
    /// </summary>
    public void FailFlush(ref RandomStream chance)
    {
        var kept = 0;
        foreach (var (sector, durable) in _unflushed.AsSpan(0, Unflushed))
            if (_sectors[sector].IsGivenUp || chance.Below(2) == 0)
            {
                _sectors[sector].IsGivenUp = true;
                _unflushed[kept++] = (sector, durable);
            }
            else
                ReleaseDurable(sector, durable);
        TrimUnflushed(kept);
    }

    /// <summary>Reverts the sectors that a failed flush never wrote to their on-disk content.</summary>
    public void DropGivenUp()
    {
        var kept = 0;
        foreach (var (sector, durable) in _unflushed.AsSpan(0, Unflushed))
            if (_sectors[sector].IsGivenUp)
            {
                var cached = _sectors[sector].Number;
                _sectors[sector].Number = durable;
                ReleaseDurable(sector, cached);
            }
            else
                _unflushed[kept++] = (sector, durable);
        TrimUnflushed(kept);
    }

    /// <summary>Applies a loss of power: each unflushed sector has its old or new content. Returns the number of sectors lost.</summary>
    public int Crash(CrashMode mode, ref RandomStream chance)
    {
        var length = _durableLength;
        var lost = 0;
        // Prefix mode models a disk that writes back its cache in order, so only the earliest writes survive.
        var kept = mode == CrashMode.Prefix ? chance.Below(Unflushed + 1) : 0;
        for (var i = 0; i < Unflushed; i++)
        {
            var (sector, durable) = _unflushed[i];
            var stays = !_sectors[sector].IsGivenUp && mode switch
            {
                CrashMode.Keep => true,
                CrashMode.Lose => false,
                CrashMode.Prefix => i < kept,
                _ => chance.Below(2) == 0,
            };
            if (stays)
                length = Math.Max(length, Math.Min(Length, (sector + 1) * SectorBytes));
            else
            {
                lost++;
                (_sectors[sector].Number, durable) = (durable, _sectors[sector].Number);
            }
            ReleaseDurable(sector, durable);
        }
        TrimUnflushed(0);
        Cut(length);
        _durableLength = Length;
        return lost;
    }

    /// <summary>
    /// Flips a random bit in the first <paramref name="usedBytes"/> bytes of the given sector. Returns false if the sector is not
    /// completely flushed.
    /// </summary>
    public bool Rot(int sector, ref RandomStream chance, int usedBytes = SectorBytes)
    {
        var start = sector * SectorBytes;
        if (start >= _durableLength || _sectors[sector].IsUnflushed)
            return false;
        var length = Math.Min(usedBytes, _durableLength - start);
        WritableBytes(ref _sectors[sector])[chance.Below(length)] ^= (byte)(1 << chance.Below(8));
        return true;
    }

    /// <summary>Returns a deleted file's memory to the pools.</summary>
    public void Release()
    {
        foreach (var (sector, durable) in _unflushed.AsSpan(0, Unflushed))
            ReleaseDurable(sector, durable);
        TrimUnflushed(0);
        Cut(0);
        GiveBack(memory.SectorLists, ref _sectors);
        _durableLength = 0;
    }

    private byte[] CopyCurrent(int length)
    {
        var copy = new byte[length];
        for (var at = 0; at < length; at += SectorBytes)
            if (_sectors[at / SectorBytes].Number is > 0 and var number)
                memory.Sectors[number][..PartOf(at, length - at)].CopyTo(copy.AsSpan(at));
        return copy;
    }

    /// <summary>
    /// Returns how many of the <paramref name="length"/> bytes starting at offset <paramref name="at"/> lie before the next sector
    /// boundary.
    /// </summary>
    private static int PartOf(int at, int length) => Math.Min(SectorBytes - at % SectorBytes, length);

    private Span<byte> WritableBytes(ref Sector sector, bool isOverwritten = false)
    {
        if (sector.Number > 0)
            return memory.Sectors[sector.Number];
        sector.Number = memory.Sectors.Rent();
        var bytes = memory.Sectors[sector.Number];
        if (!isOverwritten)
            bytes.Clear();
        return bytes;
    }

    /// <summary>Truncates the file and clears the rest, so that it reads as zeros if the file grows again.</summary>
    private void Cut(int length)
    {
        for (var at = length; at < Length; at += PartOf(at, Length - at))
        {
            ref var number = ref _sectors[at / SectorBytes].Number;
            if (number == 0)
                continue;
            if (at % SectorBytes > 0)
                memory.Sectors[number][(at % SectorBytes)..].Clear();
            else
            {
                memory.Sectors.Return(number);
                number = 0;
            }
        }
        Length = length;
    }

    private void SaveDurable(ref Sector sector, int number)
    {
        sector.IsGivenUp = false;
        if (sector.IsUnflushed)
            return;
        sector.IsUnflushed = true;
        if (Unflushed == _unflushed.Length)
            Grow(memory.Unflushed, ref _unflushed, Unflushed + 1);
        _unflushed[Unflushed++] = (number, sector.Number > 0 ? memory.Sectors.Copy(sector.Number) : 0);
    }

    private void ReleaseDurable(int sector, int durable)
    {
        _sectors[sector].IsUnflushed = _sectors[sector].IsGivenUp = false;
        if (durable > 0)
            memory.Sectors.Return(durable);
    }

    /// <summary>Shortens the list of unflushed sectors to the given length, and returns its array to the pool if it is empty.</summary>
    private void TrimUnflushed(int unflushed)
    {
        Unflushed = unflushed;
        if (unflushed == 0)
            GiveBack(memory.Unflushed, ref _unflushed);
    }

    private static void Grow<T>(PooledArrays<T> buckets, ref T[] array, int length)
    {
        var larger = buckets.Rent(length);
        array.CopyTo(larger, 0);
        GiveBack(buckets, ref array);
        array = larger;
    }

    private static void GiveBack<T>(PooledArrays<T> buckets, ref T[] array)
    {
        if (array.Length == 0)
            return;
        Array.Clear(array);
        buckets.Return(array);
        array = [];
    }
}

/// <summary>What happens to unflushed sectors at a loss of power.</summary>
internal enum CrashMode
{
    /// <summary>Each sector is lost or kept at random.</summary>
    Tear,
    /// <summary>The sectors written first are kept.</summary>
    Prefix,
    /// <summary>All unflushed sectors are lost.</summary>
    Lose,
    /// <summary>All unflushed sectors survive.</summary>
    Keep,
}
