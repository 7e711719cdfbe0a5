namespace Quorate.Simulation.Disks;

/// <summary>The part of the log that is flushed and intact on a member's disk. It is read from the bytes, not from the server.</summary>
internal sealed class DurableLog
{
    private readonly Dictionary<ulong, LogPosition> _entries = [];
    private readonly List<(ulong Segment, JournalRecordReport Record)> _records = [];
    private readonly OrderedDictionary<ulong, LogPosition> _snapshots = [];
    private readonly Func<SimFile, byte[]> _contentOf;
    private LogIndex _snapshot;   // the last entry covered by an intact snapshot
    private LogIndex _proven;     // the last entry that a later record or the tail mark shows to have been flushed

    private DurableLog(SimDisk disk, DiskFile without, Func<SimFile, byte[]> contentOf)
    {
        _contentOf = contentOf;
        if (SuperblockOf(disk, contentOf) is not { } superblock)
            return;
        NamedSnapshots = superblock.Snapshots;
        foreach (var pointer in superblock.Snapshots)
        {
            var name = new DiskFile(DiskFileKind.Snapshot, pointer.Number);
            if (name == without)
                continue;
            if (disk.Files.FirstOrDefault(file => file.Name == name) is not { } file || !IsWhole(_contentOf(file), pointer))
                continue;
            _snapshots[pointer.Number] = pointer.Position;
            _snapshot = pointer.Position.Index > _snapshot ? pointer.Position.Index : _snapshot;
        }
        var mark = disk.Files.Where(static file => file.Name.Kind == DiskFileKind.TailMark)
            .SelectMany(file => DataFolderReport.TailMark(_contentOf(file))).MaxBy(static slot => slot.Sequence);
        ReadJournal(disk, superblock, mark?.Segment ?? 0, without);
        // Trust the tail mark only if it refers to the newest segment. An older tail mark may describe entries that a snapshot or a later
        // segment has since replaced.
        if (mark?.Segment >= superblock.State.FirstSegment && _records.TrueForAll(one => one.Segment <= mark.Segment))
            RecordFlushMark(mark.Position.Index);
    }

    public LogPosition Last { get; private set; }

    /// <summary>The snapshots that the superblock names, intact or not.</summary>
    public IReadOnlyList<SnapshotPointer> NamedSnapshots { get; } = [];

    /// <summary>
    /// The intact journal records that a flush mark shows to have been flushed, so that recovery would detect their loss.
    /// </summary>
    public IEnumerable<(ulong Segment, LogPosition Entry)> ProvenRecords =>
        _records.Where(one => one.Record.Position.Index <= _proven).Select(static one => (one.Segment, one.Record.Position));

    /// <summary>The first entry that is missing although a later one is intact, or null.</summary>
    public LogIndex? FirstGap
    {
        get
        {
            var index = _snapshot.Next;
            while (HasEntryAt(index))
                index = index.Next;
            return index < Last.Index ? index : null;
        }
    }

    /// <summary>Reads only the flushed content of a disk.</summary>
    public static DurableLog Of(SimDisk disk) => new(disk, without: default, static file => file.Flushed());

    /// <summary>
    /// Reads the given disk including unflushed writes in the page cache, as a server sees it after its process was killed.
    /// </summary>
    public static DurableLog AsCached(SimDisk disk) => new(disk, without: default, static file => file.Cached());

    /// <summary>Reads the given disk as if every flush that reported success had really made its data durable.</summary>
    /// <param name="disk">The disk.</param>
    /// <param name="without">A journal segment or snapshot to leave out.</param>
    public static DurableLog AsReported(SimDisk disk, DiskFile without = default) =>
        new(disk, without, static file => file.ReportedFlushed());

    /// <summary>Returns the snapshots that a disk's cached superblock names, without reading any other file.</summary>
    public static IReadOnlyList<SnapshotPointer> SnapshotsNamedOn(SimDisk disk) =>
        SuperblockOf(disk, static file => file.Cached())?.Snapshots ?? [];

    /// <summary>Returns whether an intact snapshot covers the given index.</summary>
    public bool IsInSnapshot(LogIndex index) => index <= _snapshot;

    public bool HasEntryAt(LogIndex index) => index <= _snapshot || _entries.ContainsKey(index.Value);

    /// <summary>Returns whether the disk has the given entry, either as a journal record or in a snapshot.</summary>
    public bool Has(LogPosition entry) =>
        entry.Index <= _snapshot || (_entries.TryGetValue(entry.Index.Value, out var found) && found == entry);

    /// <summary>
    /// Returns whether the given entry is lost undetectably: it is missing, and neither a later record nor the tail mark shows that it had
    /// been flushed.
    /// </summary>
    public bool IsLostWithoutFlushMark(LogPosition entry) => !Has(entry) && entry.Index > _proven;

    /// <summary>Returns whether the disk has all entries up to the given one.</summary>
    public bool HasAllUpTo(LogPosition entry)
    {
        for (var index = entry.Index; index > _snapshot; index = new(index.Value - 1))
            if (!_entries.ContainsKey(index.Value))
                return false;
        return Has(entry);
    }

    /// <summary>Returns the entries whose records overlap the given sector of the given journal segment.</summary>
    public IEnumerable<LogPosition> EntriesIn(ulong segment, int sector)
    {
        var (from, to) = (sector * SimFile.SectorBytes, (sector + 1) * SimFile.SectorBytes);
        return _records.Where(one => one.Segment == segment && one.Record.Offset < to && one.Record.Offset + one.Record.Bytes > from)
            .Select(static one => one.Record.Position);
    }

    /// <summary>
    /// Returns whether recovery could detect the loss of the given journal sector, because a flush mark shows that the sector had been
    /// flushed.
    /// </summary>
    public bool IsProven(ulong segment, int sector)
    {
        if (sector * SimFile.SectorBytes < SegmentHeader.RecordsAt)
            // A lost preamble cannot hide lost records, because the tail mark names each segment before records are written to it.
            return true;
        var entries = EntriesIn(segment, sector);
        return entries.Any() && entries.All(entry => entry.Index <= _proven);
    }

    /// <summary>Returns the last entry of a snapshot, or null if there is no intact snapshot with this number.</summary>
    public LogPosition? EndOf(ulong snapshot) => _snapshots.TryGetValue(snapshot, out var last) ? last : null;

    private void RecordFlushMark(LogIndex flushed) => _proven = flushed > _proven ? flushed : _proven;

    private static SuperblockSlotReport? SuperblockOf(SimDisk disk, Func<SimFile, byte[]> contentOf)
    {
        var file = disk.Files.FirstOrDefault(static file => file.Name.Kind == DiskFileKind.Superblock);
        var slots = file is null ? [] : DataFolderReport.Superblock(contentOf(file), FormatVersion.ForTests);
        return slots.Where(static slot => slot.Condition == BlockCondition.Valid).MaxBy(static slot => slot.Generation);
    }

    private static bool IsWhole(ReadOnlySpan<byte> file, SnapshotPointer pointer)
    {
        var number = 0u;
        for (var at = 0; at < file.Length; number++)
        {
            var chunk = DataFolderReport.Chunk(pointer.Number, at, file[at..]);
            if (chunk.Condition != BlockCondition.Valid || chunk.Number != number || (number == 0 && chunk.Position != pointer.Position))
                return false;
            if (chunk.Kind == SnapshotChunkKind.Trailer)
                return true;
            at += (int)chunk.Bytes;
        }
        return false;
    }

    private void ReadJournal(SimDisk disk, SuperblockSlotReport superblock, ulong namedSegment, DiskFile without)
    {
        var segments = disk.Files.Where(file => file.Name.Kind == DiskFileKind.Journal && file.Name != without)
            .Select(file => DataFolderReport.Segment(file.Name.Number, superblock.State.DiskId, _contentOf(file))).ToList();
        var classifier = new JournalClassifier(segments, superblock.State.FirstSegment, namedSegment, LogIndex.Max, tornTail: null);
        foreach (var segment in segments.Where(static segment => segment.Condition == BlockCondition.Valid))
            foreach (var (record, counts) in segment.Records.Zip(classifier.ClassifyRecords(segment)))
                if (counts == RecordStatus.Valid)
                {
                    _entries[record.Position.Index.Value] = record.Position;
                    _records.Add((segment.Number, record));
                    RecordFlushMark(record.Flushed);
                    Last = record.Position.Index > Last.Index ? record.Position : Last;
                }
        foreach (var (_, end) in _snapshots)
            Last = end.Index > Last.Index ? end : Last;
    }
}
