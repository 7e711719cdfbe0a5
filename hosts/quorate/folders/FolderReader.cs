using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Storage;

namespace Quorate.Cli;

/// <summary>Reads a data folder into an <see cref="InspectReport"/>: the content of each file, and the resulting state.</summary>
/// <remarks>
/// Corrupt parts are listed and skipped. An exception is thrown only if the folder cannot be read at all. Files are read one after the
/// other, and only the records to show are kept, so that a large folder fits into the memory of a small machine.
/// </remarks>
internal sealed class FolderReader(string folder, ReadOnlyFiles files, bool allRecords, bool withTree)
{
    /// <summary>How many records at the end of a segment are shown by default. Corrupt and torn ones are always shown.</summary>
    private const int RecordsShown = 10;

    /// <summary>
    /// How many bytes are read at a time. A bad sector fails the whole read, so I/O errors are located only to within this many bytes.
    /// </summary>
    private const int ReadBytes = 64 << 10;

    // A journal that is known to be in another directory is not lost, so its absence is not corruption.
    private readonly bool _isJournalElsewhere = files.JournalElsewhere is not null;
    private readonly FolderInspection _inspection = new() { AcceptsLoss = files.JournalElsewhere is not null };
    private readonly List<string> _corruption = [];
    private readonly List<string> _notes = [];
    private readonly ArrayBufferWriter<byte> _chunk = new();

    public InspectReport Read()
    {
        var found = files.Found;
        new DirectDisk(files).Run(_inspection.Begin, _inspection.Completed);
        if (StoppedMember.LacksJournal(_inspection, found))
            _notes.Add(StoppedMember.NoJournal);
        else if (files.JournalElsewhere is { } problem)
            _notes.Add($"{problem} {StoppedMember.NameJournal}");
        var superblock = DataFolderReport.Superblock(Whole(found, DiskFileKind.Superblock));
        var newest = superblock.Where(static slot => slot.Condition == BlockCondition.Valid).MaxBy(static slot => slot.Generation);
        var marks = DataFolderReport.TailMark(Whole(found, DiskFileKind.TailMark));
        foreach (var slot in superblock)
            RecordSlot("superblock", slot.Slot, slot.Condition);
        foreach (var slot in marks)
            RecordSlot("tail mark", slot.Slot, slot.Condition);
        var journal = Journal(found, newest, namedSegment: marks.MaxBy(static slot => slot.Sequence)!.Segment);
        var snapshots = Snapshots(found, newest);
        // Report lost log entries separately, because a missing or truncated segment has no corrupt bytes for the scans above to find.
        if (_corruption.Count == 0 && !_isJournalElsewhere && _inspection.Loss is { } loss)
            _corruption.Add(loss);
        List<string> notes = _isJournalElsewhere ? _notes : [.. _inspection.Notes, .. _notes];
        return new(
            folder, _corruption.Count == 0 && _inspection.Refusal is null, _inspection.Refusal, [.. _corruption], notes,
            [.. superblock.Select(View)], [.. marks.Select(View)], journal, snapshots, View(_inspection.State),
            [.. _inspection.Sessions.Select(View)], withTree ? Znodes() : null);
    }

    private IEnumerable<ZnodeView> Znodes()
    {
        for (var znode = _inspection.ZnodeAfter(null); znode is { } found; znode = _inspection.ZnodeAfter(found))
            yield return View(found);
    }

    private void RecordSlot(string file, int slot, BlockCondition condition)
    {
        if (condition is BlockCondition.Corrupt or BlockCondition.Newer or BlockCondition.Older)
            _corruption.Add($"{file}, slot {slot}: {Word(condition)}.");
    }

    private List<SegmentView> Journal(List<(DiskFile File, long Length)> found, SuperblockSlotReport? newest, ulong namedSegment)
    {
        var segments = found.FindAll(static it => it.File.Kind == DiskFileKind.Journal);
        var reports = segments.ConvertAll(it =>
            DataFolderReport.Segment(it.File.Number, diskId: 0, Bytes(it.File, SegmentHeader.RecordsAt)) with { Bytes = it.Length });
        // If no superblock slot is valid, take the disk id from the first valid journal segment header.
        var diskId = newest?.State.DiskId ?? reports.Find(static it => it.Condition == BlockCondition.Valid)?.Preamble.Header.DiskId ?? 0;
        var classifier = new JournalClassifier(
            reports, newest?.State.FirstSegment ?? 0, namedSegment, _inspection.State?.Index ?? LogIndex.Zero, _inspection.TornAt);
        return [.. segments.Select(it => Segment(it.File, it.Length, diskId, classifier))];
    }

    private SegmentView Segment(DiskFile file, long length, ulong diskId, JournalClassifier classifier)
    {
        var name = DiskFiles.NameOf(file);
        var bytes = Bytes(file, length);
        var report = DataFolderReport.Segment(file.Number, diskId, bytes);
        var header = classifier.ClassifyHeader(report);
        var isOtherVersion = report.Condition is BlockCondition.Newer or BlockCondition.Older;
        if (header == RecordStatus.Corrupt && !isOtherVersion)
            _corruption.Add($"{name}, offset {report.Preamble.CorruptCopyAt ?? 0}: the header is corrupt.");
        var statuses = isOtherVersion ? [] : classifier.ClassifyRecords(report);
        var shown = new List<RecordView>();
        for (var i = 0; i < statuses.Length; i++)
        {
            var record = report.Records[i];
            if (statuses[i] == RecordStatus.Corrupt)
                _corruption.Add($"{name}, offset {record.Offset}: {record.Bytes} bytes are corrupt.");
            if (statuses[i] is RecordStatus.Corrupt or RecordStatus.Torn || i >= statuses.Length - RecordsShown)
                shown.Add(View(record, statuses[i], bytes));
        }
        var condition = isOtherVersion ? Word(report.Condition) : Word(header);
        var marked = report.Preamble.Marked?.Index.Value ?? 0;
        var view = new SegmentView(file.Number, name, length, condition, report.First.Value, marked, statuses.Length, shown);
        return allRecords
            ? view with { Records = AllRecords(file, bytes.Length, diskId, statuses) }
            : view with { Hidden = statuses.Length - shown.Count };
    }

    /// <summary>Reads a segment again, so that only one at a time is in memory.</summary>
    private IEnumerable<RecordView> AllRecords(DiskFile file, long length, ulong diskId, RecordStatus[] statuses)
    {
        var bytes = Bytes(file, length);
        foreach (var (record, status) in DataFolderReport.Segment(file.Number, diskId, bytes).Records.Zip(statuses))
            yield return View(record, status, bytes);
    }

    private List<SnapshotView> Snapshots(List<(DiskFile File, long Length)> found, SuperblockSlotReport? newest)
    {
        var views = found.FindAll(static it => it.File.Kind == DiskFileKind.Snapshot)
            .ConvertAll(it => Snapshot(it.File, it.Length, RoleOf(it.File.Number, newest)));
        foreach (var pointer in newest?.Snapshots ?? [])
            if (!views.Exists(it => it.Number == pointer.Number))
                _corruption.Add(
                    $"{DiskFiles.NameOf(new(DiskFileKind.Snapshot, pointer.Number))} is missing, but the superblock references it.");
        return views;
    }

    private SnapshotView Snapshot(DiskFile file, long length, string role)
    {
        var chunks = 0;
        var records = 0L;
        var condition = BlockCondition.Valid;
        LogPosition position = default;
        Digest? digest = null;
        long offset = 0;
        using var stream = files.Open(file);
        while (condition == BlockCondition.Valid && offset < length)
        {
            var bytes = Chunk(stream, length - offset);
            var chunk = DataFolderReport.Chunk(file.Number, offset, bytes);
            condition = chunk.Condition == BlockCondition.Valid && chunk.Number != chunks ? BlockCondition.Corrupt : chunk.Condition;
            if (condition != BlockCondition.Valid)
                break;
            if (chunk.Kind == SnapshotChunkKind.Header)
                position = chunk.Position;
            else if (chunk.Kind == SnapshotChunkKind.Content)
                records += DataFolderReport.Records(DataFolderReport.Payload(bytes, chunk));
            else
                digest = SnapshotFraming.ReadTrailer(DataFolderReport.Payload(bytes, chunk));
            chunks++;
            offset += chunk.Bytes;
        }
        var isNamed = role != Unnamed;
        if (isNamed && (condition != BlockCondition.Valid || digest is null))
            _corruption.Add(
                $"{DiskFiles.NameOf(file)}, offset {offset}: chunk {chunks} is {(offset < length ? Word(condition) : "missing")}.");
        var word = condition == BlockCondition.Newer ? Word(condition) : digest is not null && condition == BlockCondition.Valid ? "ok"
            : isNamed ? "corrupt" : "unfinished";
        return new(
            file.Number, DiskFiles.NameOf(file), length, role, word, position.Index.Value, position.Term.Value, chunks, records,
            digest?.ToString());
    }

    /// <summary>Reads a chunk into a reused buffer. Separate arrays would leave as much garbage as the snapshot is large.</summary>
    private ReadOnlySpan<byte> Chunk(FileStream stream, long rest)
    {
        var start = stream.Position;
        var header = new byte[Math.Min(SnapshotChunk.HeaderBytes, rest)];
        stream.ReadExactly(header);
        var length = (int)Math.Clamp(DataFolderReport.ChunkBytes(header), header.Length, Math.Min(rest, Array.MaxLength));
        var bytes = _chunk.GetSpan(length)[..length];
        stream.Position = start;
        stream.ReadExactly(bytes);
        return bytes;
    }

    private const string Unnamed = "not named by the superblock";

    private static string RoleOf(ulong number, SuperblockSlotReport? newest)
    {
        var named = newest?.Snapshots.Select(static pointer => pointer.Number).ToList() ?? [];
        return named.IndexOf(number) switch { 0 => "newest", < 0 => Unnamed, _ => "kept" };
    }

    private byte[] Whole(List<(DiskFile File, long Length)> found, DiskFileKind kind)
    {
        var at = found.FindIndex(it => it.File.Kind == kind);
        return at < 0 ? [] : Bytes(found[at].File, found[at].Length);
    }

    private byte[] Bytes(DiskFile file, long length)
    {
        var max = file.Kind is DiskFileKind.Journal ? Math.Min(Array.MaxLength, ProcessMemory.Available / 2) : 1 << 20;
        if (length > max)
            _notes.Add($"{DiskFiles.NameOf(file)} is too large to list in full; only the first {max} bytes are shown.");
        var bytes = new byte[Math.Min(length, max)];
        using var stream = files.Open(file);
        var read = 0;
        try
        {
            while (stream.Read(bytes, read, Math.Min(ReadBytes, bytes.Length - read)) is > 0 and var count)
                read += count;
        }
        catch (IOException e)
        {
            RecordOnce($"{DiskFiles.NameOf(file)}, offset {read}: the file could not be read: {e.Message}");
        }
        return read == bytes.Length ? bytes : bytes[..read];
    }

    /// <summary>Skips duplicate reports, which arise because a segment is read twice: first its preamble, and then in full.</summary>
    private void RecordOnce(string corruption)
    {
        if (!_corruption.Contains(corruption))
            _corruption.Add(corruption);
    }

    private static SlotView View(SuperblockSlotReport slot) => new(
        slot.Slot, Word(slot.Condition), slot.Condition != BlockCondition.Valid ? null : Content(slot));

    private static SlotContent Content(SuperblockSlotReport slot) => new(
        slot.Generation, ReportRows.Hex(slot.State.Ensemble), ReportRows.Hex(slot.State.DiskId), slot.State.Starts,
        slot.State.Term.Value, slot.State.VotedFor.Value, FolderInspection.MembersOf(slot),
        [.. slot.Snapshots.Select(
            static it => new PointerView(it.Number, it.Position.Index.Value, it.Position.Term.Value, ReportRows.Hex(it.Position.Chain)))],
        slot.State.FirstSegment);

    private static MarkView View(TailMarkSlotReport slot) => new(
        slot.Slot, Word(slot.Condition), slot.Sequence, slot.Position.Index.Value, slot.Position.Term.Value,
        ReportRows.Hex(slot.Position.Chain), slot.Segment);

    private static RecordView View(in JournalRecordReport record, RecordStatus status, ReadOnlySpan<byte> file)
    {
        var command = record.Condition == BlockCondition.Valid ? CommandReport.Of(DataFolderReport.Body(file, record)) : null;
        return new(
            record.Offset, record.Bytes, Word(status), record.Position.Index.Value, record.Position.Term.Value,
            record.Condition == BlockCondition.Valid ? ReportRows.Time(record.Time.Milliseconds) : null, KindOf(command),
            command?.Op?.ToString(),
            command is null || command.Session == SessionId.None ? null : command.Session.ToString(), command?.Sequence ?? 0,
            command?.Path ?? "",
            record.BodyBytes);
    }

    /// <summary>
    /// Returns the name of a log entry's kind. NoOp is printed as "Open", because scripts parse these names from the JSON output, so they
    /// must not change when an enum member is renamed.
    /// </summary>
    private static string KindOf(CommandReport? command) => command?.Kind switch
    {
        null => "?",
        CommandKind.NoOp => "Open",
        { } kind => kind.ToString(),
    };

    private static StateView? View(StateReport? state) => state is null ? null : new(
        state.Index.Value, state.Term.Value, state.Zxid.ToString(), state.Digest.ToString(), state.Znodes, state.Ephemerals, state.Sessions,
        state.Bytes);

    private static SessionView View(SessionReport session) =>
        new(session.Id.ToString(), session.TimeoutMilliseconds, session.Attachment, session.Ephemerals);

    private static ZnodeView View(ZnodeReport znode)
    {
        var stat = znode.Stat;
        var isEphemeral = znode.Stat.EphemeralOwner != SessionId.None;
        var kind = isEphemeral ? "ephemeral" : znode.IsContainer ? "container" : znode.TimeToLive is not null ? "ttl" : "persistent";
        return new(
            znode.Path, kind, (long?)znode.TimeToLive?.TotalMilliseconds, isEphemeral ? stat.EphemeralOwner.ToString() : null,
            stat.DataLength,
            stat.NumChildren, stat.Version, stat.Cversion, stat.Aversion, stat.Czxid.ToString(), stat.Mzxid.ToString(),
            stat.Pzxid.ToString(),
            ReportRows.Time(stat.Ctime), ReportRows.Time(stat.Mtime));
    }

    private static string Word(BlockCondition condition) => condition switch
    {
        BlockCondition.Valid => "ok",
        BlockCondition.Blank => "blank",
        BlockCondition.Newer => "of a newer version",
        BlockCondition.Older => "of an older version",
        _ => "corrupt",
    };

    private static string Word(RecordStatus status) => status switch
    {
        RecordStatus.Valid => "ok",
        RecordStatus.Superseded => "superseded",
        RecordStatus.Torn => "torn",
        _ => "corrupt",
    };
}
