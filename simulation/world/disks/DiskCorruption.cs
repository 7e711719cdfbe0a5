namespace Quorate.Simulation.Disks;

/// <summary>
/// Injected corruption of flushed data: bit rot, misdirected writes and flushes that do nothing. <see cref="FaultAtlas"/> decides which
/// members may suffer it, so that each entry stays intact on a majority.
/// </summary>
/// <remarks>
/// A server cannot detect two kinds of data loss: a flush that falsely reported success, and a misdirected journal write that no later
/// flush mark covers yet. A member that may have lost data in either way must not restart. Check <see cref="IsUndetectable"/> when the
/// member crashes.
/// </remarks>
internal sealed class DiskCorruption(EventQueue events, FaultCounts counts, RandomStream chance)
{
    private const int PreambleBlockBytes = 60;

    /// <summary>
    /// How long after a write the simulator assumes that an on-disk flush mark covers it, so that recovery can detect its loss. This is
    /// generous: an idle server writes such a mark (the tail mark) after 10 ms.
    /// </summary>
    private static readonly TimeSpan FlushMarkDelay = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// The offsets of the headers and flush marks in a journal segment's preamble. The rest of the preamble is never read, so corrupting it
    /// would have no effect.
    /// </summary>
    private static readonly int[] PreambleBlocks =
        [0, SegmentHeader.MarkAt, SegmentHeader.PageBytes, SegmentHeader.PageBytes + SegmentHeader.MarkAt];

    private RandomStream _chance = chance;
    private DiskFileKind? _misdirected;
    private TrueTime _doubtfulUntil;
    private bool _lostToFalseFlushes;

    /// <summary>Whether flushes currently report success without making any data durable.</summary>
    public bool IsLying { get; set; }

    /// <summary>Whether any data was destroyed, or may have been.</summary>
    public bool HasHappened { get; private set; }

    /// <summary>
    /// Whether the disk has been corrupted since the server last started. The running server may not notice, because it still has its
    /// entries in memory.
    /// </summary>
    public bool IsUndetected { get; private set; }

    /// <summary>Whether a crash now would leave a loss that no server could detect.</summary>
    public bool IsUndetectable => _lostToFalseFlushes || HasRecentMisdirection;

    /// <summary>
    /// Whether a write was misdirected so recently that there may be no flush mark for it yet, in which case recovery could not detect the
    /// loss.
    /// </summary>
    public bool HasRecentMisdirection => events.Now < _doubtfulUntil;

    /// <summary>Records that a server started and read the disk.</summary>
    public void Detected() => IsUndetected = false;

    /// <summary>Makes the next write to a file of the given kind land at a wrong offset.</summary>
    public void MisdirectNext(DiskFileKind kind) => _misdirected = kind;

    /// <summary>Flips a random bit in a flushed sector of a file of the given kind. Does nothing if there is no such sector.</summary>
    /// <param name="files">The files of the disk.</param>
    /// <param name="kind">The kind of file.</param>
    /// <param name="may">Returns whether a sector of a file may be corrupted. By default all may be.</param>
    /// <param name="isAtEnd">Whether to corrupt the last sector.</param>
    public void Rot(IReadOnlyList<SimFile> files, DiskFileKind kind, Func<SimFile, int, bool>? may = null, bool isAtEnd = false)
    {
        var candidates = files.Where(file => file.Name.Kind == kind && file.Length >= SimFile.SectorBytes).ToList();
        if (candidates.Count == 0)
            return;
        var (file, sector) = isAtEnd ? (candidates[^1], (candidates[^1].Length - 1) / SimFile.SectorBytes) : AnySector(candidates);
        var isInPreamble = kind == DiskFileKind.Journal && sector * SimFile.SectorBytes < SegmentHeader.RecordsAt;
        var usedBytes = isInPreamble ? PreambleBlockBytes : SimFile.SectorBytes;
        if (may?.Invoke(file, sector) == false || !file.Rot(sector, ref _chance, usedBytes))
            return;
        Happened(FaultClass.BitRot, kind);
    }

    /// <summary>
    /// Damages a file of the given kind as a broken file system or a careless operator might: empties it, truncates it, flips a bit, zeroes
    /// its tail, or replaces it with another file.
    /// </summary>
    /// <param name="files">The files of the disk.</param>
    /// <param name="kind">The kind of file.</param>
    /// <param name="all">The files of all disks, from which a replacement may be chosen.</param>
    public void Tamper(IEnumerable<SimFile> files, DiskFileKind kind, IEnumerable<SimFile> all)
    {
        if (files.Where(IsCandidate).ToArray() is not [.., var newest] own)
            return;
        var file = Swarm.Pick(ref _chance, newest, Swarm.Pick(ref _chance, own));
        var (bytes, at) = (file.Flushed(), _chance.Below(Swarm.Pick(ref _chance, Math.Min(64, file.Length), file.Length)));
        var sector = at - at % SimFile.SectorBytes;
        byte[] corrupt = Swarm.Pick<byte[]>(
            ref _chance, [], bytes[..at], [.. bytes[..at], (byte)(bytes[at] ^ 1), .. bytes[(at + 1)..]],
            [.. bytes[..sector], .. new byte[bytes.Length - sector]], Swarm.Pick(ref _chance, all.Where(IsCandidate).ToArray()).Flushed());
        file.Release();
        file.Write(0, corrupt);
        file.Flush();
        Happened(FaultClass.BitRot, kind);

        bool IsCandidate(SimFile one) => one.Name.Kind == kind && one is { Length: > 0, Unflushed: 0 };
    }

    /// <summary>Returns a random offset within the headers and flush marks of a segment.</summary>
    public static int AnyUsedByteOfPreamble(ref RandomStream chance) =>
        Swarm.Pick(ref chance, PreambleBlocks) + chance.Below(PreambleBlockBytes);

    private (SimFile File, int Sector) AnySector(List<SimFile> files)
    {
        var sectors = files.SelectMany(SectorsInUse, static (file, sector) => (file, sector)).ToList();
        return sectors[_chance.Below(sectors.Count)];
    }

    private static IEnumerable<int> SectorsInUse(SimFile file)
    {
        var sectors = Enumerable.Range(0, file.Length / SimFile.SectorBytes);
        if (file.Name.Kind != DiskFileKind.Journal)
            return sectors;
        return sectors.Where(static sector =>
            sector * SimFile.SectorBytes >= SegmentHeader.RecordsAt || PreambleBlocks.Contains(sector * SimFile.SectorBytes));
    }

    /// <summary>Returns the offset at which a write takes place. It differs from the requested one if the write is misdirected.</summary>
    public long OffsetOf(in DiskPlace place, SimFile? file)
    {
        if (_misdirected != place.File.Kind || file is null || file.Length <= place.Length + SimFile.SectorBytes)
            return place.Offset;
        _misdirected = null;
        var offset = (long)_chance.Below((file.Length - place.Length) / SimFile.SectorBytes) * SimFile.SectorBytes;
        if (offset == place.Offset)
            return offset;
        Happened(FaultClass.Misdirection, place.File.Kind);
        _doubtfulUntil = events.Now + FlushMarkDelay;
        return offset;
    }

    /// <summary>Records a flush, and returns whether it lies: reports success without making the data durable.</summary>
    public bool Lies(SimFile? file)
    {
        if (file is null)
            return false;
        file.RecordFlush(isFalse: IsLying);
        HasHappened |= IsLying;
        if (IsLying)
            counts.Fired(FaultClass.Lie);
        return IsLying;
    }

    /// <summary>Records that a crash lost sectors of a file.</summary>
    public void Lost(SimFile file)
    {
        _lostToFalseFlushes |= file.HasFalseFlush;
        file.ForgetFalseFlush();
    }

    /// <summary>Clears the pending and undetectable corruption after the disk has been wiped.</summary>
    public void Wiped() => (_doubtfulUntil, _lostToFalseFlushes, _misdirected) = (default, false, null);

    private void Happened(FaultClass fault, DiskFileKind kind)
    {
        counts.Fired(fault);
        HasHappened = true;
        IsUndetected |= kind != DiskFileKind.TailMark;
    }
}
