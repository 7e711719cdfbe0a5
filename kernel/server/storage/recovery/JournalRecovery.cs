namespace Quorate.Kernel.Storage;

/// <summary>
/// Reads the journal after a restart. Distinguishes a torn tail, which is removed, from damage, which is not
/// (docs/design.md#torn-tail-or-damage).
/// </summary>
/// <remarks>
/// Entries are delivered as long as the records are intact, belong to this member and segment, and form a chain without a gap. Where that
/// ends, the question is whether anything after it had been flushed. Flush marks answer it: each record, each segment header, each segment
/// mark and the tail mark says what had been flushed before it was written. If the highest flush mark covers the missing entry, the entry
/// may have been acknowledged, and its absence is damage. If not, the entry belongs to the one batch whose flush had not ended. A crash may
/// keep or lose any sectors of that batch, in any order, so the tail is torn even if intact records of the same batch follow. To find
/// flush marks after a damaged record, the rest is searched at every offset where a record may begin.
/// <para>
/// If a later segment supersedes a segment (its header names an index at or before), the records from there on are evidence of nothing
/// (docs/design/storage.md#truncation). Entries before the snapshot are not needed, so damage there is ignored. If the header of a
/// superseding segment is lost, the truncated entries look valid again. That is damage if the snapshot or a later write contradicts them.
/// </para>
/// <para>
/// After damage, a member of an ensemble must know up to where it may have acknowledged entries (docs/design.md#damaged-members): the end
/// of its log as it was before the damage. Therefore intact records after the damage are recorded too, as runs without a gap. A gap at or
/// below the highest flush mark is damage, and the log continued after it. The first gap above it is where the tail is torn.
/// </para>
/// </remarks>
internal sealed class JournalRecovery(ulong diskId, IRecoverySink sink)
{
    private enum Mode : byte
    {
        Follow,   // the next record should be at the front of the window
        Search,   // the next record is not there; search for it and for flush marks
    }

    private readonly uint _salt = JournalRecord.SaltOf(diskId);
    private readonly List<RecoveredSegment> _segments = [];
    private readonly List<(LogIndex First, LogPosition Last)> _runs = [];   // runs of intact records that could not be delivered
    private readonly List<LogPosition> _positions = [];                     // the positions of flush marks, and of records outside the runs
    private readonly List<LogPosition> _delivered = [];                     // stays empty unless the header of a segment is damaged

    private bool _delivers;
    private bool _hasDamagedHeader;
    private LogPosition _from;
    private LogPosition _known;
    private TailMarkState _mark;
    private bool _markCounts;
    private LogIndex _proven;
    private string? _contradiction;

    private RecoveredSegment? _segment;
    private int _position = -1;
    private Mode _mode;
    private LogPosition _local;              // in Follow: the record before the front of the window
    private (LogIndex Least, LogIndex Flushed) _headless;   // the lowest entry and the highest flush mark of a segment without a header

    private RecoveredSegment? _stopSegment;      // where the entry after Last should be
    private long _stopOffset;
    private bool _stopIsTorn;                // other bytes are in the place of that entry

    /// <summary>The position of the last entry delivered, or of the snapshot.</summary>
    public LogPosition Last { get; private set; }

    /// <summary>The highest commit index in any delivered record.</summary>
    public LogIndex Commit { get; private set; }

    /// <summary>The entry after which the records are known to belong to the log, since they lead to the snapshot or follow it.</summary>
    public LogIndex VerifiedAfter { get; private set; }

    /// <summary>The segments, sorted by number.</summary>
    public IReadOnlyList<RecoveredSegment> Segments => _segments;

    /// <summary>Adds a segment, in ascending order. Returns the reason if it cannot be used at all; otherwise null.</summary>
    public string? Add(ulong number, long length, ReadOnlySpan<byte> preamble)
    {
        var condition = SegmentHeader.Read(preamble, number, out var header);
        if (condition == BlockCondition.Newer)
            return RecoveryText.Newer(DiskRequests.NameOf(new(DiskFileKind.Journal, number)), SealedBlock.VersionOf(preamble));
        if (condition == BlockCondition.Valid && header.DiskId != diskId)
            return RecoveryText.OtherMember(number, header.DiskId, diskId);
        _hasDamagedHeader |= condition != BlockCondition.Valid;
        _segments.Add(new(number, length, condition, header, SegmentHeader.ReadMark(preamble, number).Position));
        return null;
    }

    /// <summary>Begins after the position of a snapshot, or at the start of the log.</summary>
    /// <param name="from">The position of the last entry that the snapshot contains.</param>
    /// <param name="known">A position that the log is known to contain: the superblock's snapshot pointer.</param>
    /// <param name="firstSegment">The first segment of the log. Marks of older segments do not count.</param>
    /// <param name="mark">The tail mark; its sequence is 0 if there is none.</param>
    /// <param name="delivers">Whether entries are delivered. They are not if the snapshot before them is lost.</param>
    public void Begin(in LogPosition from, in LogPosition known, ulong firstSegment, in TailMarkState mark, bool delivers)
    {
        _delivers = delivers;
        _from = Last = from;
        _known = known;
        Commit = VerifiedAfter = from.Index;
        _mark = mark;
        _positions.Add(known);
        _markCounts = mark.Sequence > 0 && mark.Segment >= firstSegment && mark.Position.Index > from.Index;
        var (ceiling, flushed) = (LogIndex.Max, LogIndex.Zero);
        for (var i = _segments.Count - 1; i >= 0; i--)
        {
            var segment = _segments[i];
            segment.Ceiling = ceiling;
            segment.IsFlushed = flushed.Next >= ceiling;
            if (segment.Marked.Index < ceiling)
            {
                AddFlushMark(segment.Marked.Index);
                _positions.Add(segment.Marked);
            }
            if (!segment.HeaderIsValid)
                continue;
            if (segment.Header.Flushed > flushed)
                flushed = segment.Header.Flushed;
            if (segment.First < ceiling)
            {
                ceiling = segment.First;
                _positions.Add(segment.Before);
            }
            if (segment.Number > mark.Segment && segment.First <= mark.Position.Index)
                _markCounts = false;
        }
        if (_markCounts)
            _positions.Add(mark.Position);
    }

    /// <summary>Opens the next segment that may matter. Returns null if there is none.</summary>
    public RecoveredSegment? Next()
    {
        while (++_position < _segments.Count)
        {
            var segment = _segments[_position];
            var isOvertaken = segment.HeaderIsValid && segment.First >= segment.Ceiling;
            if (isOvertaken || segment.Ceiling <= Last.Index.Next)
                continue;
            _segment = segment;
            Enter(segment);
            return segment;
        }
        return null;
    }

    /// <summary>Processes the window. Returns false if more must be read, and true at the end of the segment.</summary>
    public bool Advance(FileScan scan)
    {
        bool? isAtEnd = null;
        while (isAtEnd is null)
            isAtEnd = _mode == Mode.Follow ? Follow(scan) : Search(scan);
        if (isAtEnd.Value)
            Leave(scan);
        return isAtEnd.Value;
    }

    /// <summary>Returns, after the last segment, what is missing of the flushed entries; null if nothing is.</summary>
    public JournalDamage? Damage()
    {
        var proven = _known.Index;
        if (_proven > proven)
            proven = _proven;
        if (_markCounts && _mark.Position.Index > proven)
            proven = _mark.Position.Index;
        if (_contradiction is null && proven <= Last.Index)
            return null;
        var (segment, offset) = (_stopSegment?.Number ?? 0, _stopOffset);
        var what = _contradiction ?? Missing(proven);
        return new(segment, offset, Last, proven, ExpectedEndAt(proven), what);
    }

    /// <summary>Returns, after the last segment, whether records and flush marks agree, and name no entry beyond a position.</summary>
    public bool EndsWithin(in LogPosition end) => _contradiction is null && !Newest().IsNewerThan(end);

    private LogPosition? ExpectedEndAt(LogIndex proven)
    {
        if (_contradiction is not null)
            return null;
        if (HasOverlap)
            return Newest();
        var end = EndOfRecordsAt(proven);
        return end is { } known && WasTruncated(known) ? Newest() : end;
    }

    private LogPosition? EndOfRecordsAt(LogIndex proven)
    {
        var mark = Last;
        foreach (var (first, last) in _runs)
            if (first <= proven.Next)
                mark = last;
        if (mark.Index >= proven)
            return mark;
        foreach (var position in _positions)
            if (position.Index == proven)
                return position;
        return null;
    }

    // Terms never fall along a log. So a later term at or before the index of an entry belongs to a history that has replaced the entry.
    private bool WasTruncated(LogPosition entry) => _positions.Exists(other => other.Index <= entry.Index && other.Term > entry.Term);

    /// <summary>
    /// Whether two segments have records for the same entries, and a damaged header hides which of them counts. A crash during the first
    /// write of a repair leaves this behind.
    /// </summary>
    private bool HasOverlap
    {
        get
        {
            var end = Last.Index;
            foreach (var (first, last) in _runs)
            {
                if (first <= end)
                    return true;
                end = last.Index;
            }
            return false;
        }
    }

    /// <summary>
    /// Returns the newest position that any record or flush mark names. It is at or after the end of the log, whichever segment counts. A
    /// repair target that is too new is safe: the member only refuses more candidates.
    /// </summary>
    private LogPosition Newest()
    {
        var newest = Last;
        foreach (var (_, last) in _runs)
            newest = last.IsNewerThan(newest) ? last : newest;
        foreach (var position in _positions)
            newest = position.IsNewerThan(newest) ? position : newest;
        return newest;
    }

    /// <summary>Returns a text about the removed tail; null if the log ends cleanly.</summary>
    public string? DescribeTornTail() => _stopIsTorn && _stopSegment is { } segment
        ? RecoveryText.Torn(segment.Number, _stopOffset, Last.Index)
        : null;

    /// <summary>The position of the removed tail; null if the log ends cleanly.</summary>
    public TornTail? TornAt => _stopIsTorn && _stopSegment is { } segment ? new(segment.Number, _stopOffset) : null;

    private string Missing(LogIndex proven)
    {
        var missing = Last.Index.Next;
        foreach (var segment in _segments)
            if (!segment.HeaderIsValid && segment.First == LogIndex.Max && segment.Number > (_stopSegment?.Number ?? 0))
                return RecoveryText.HeaderDamaged(segment.Number, missing, proven);
        return _stopSegment is null
            ? RecoveryText.SegmentMissing(missing, proven)
            : RecoveryText.RecordMissing(_stopSegment.Number, _stopOffset, missing, _stopIsTorn, proven);
    }

    private void Enter(RecoveredSegment segment)
    {
        var marked = segment.Marked.Index;   // a segment mark names an entry of its own segment
        _headless = (segment.HeaderIsValid || marked == LogIndex.Zero ? LogIndex.Max : marked, marked);
        _mode = Mode.Search;
        if (!segment.HeaderIsValid)
            return;
        AddFlushMark(segment.Header.Flushed);
        var before = segment.Header.Before;
        if (before.Index > Last.Index)
            return;   // there is a gap, so only the flush marks of the records count
        if (before.Index == Last.Index && before != Last)
        {
            _contradiction ??= RecoveryText.Discontinued(segment.Number, segment.First);
            return;
        }
        _mode = Mode.Follow;
        _local = before;
    }

    private bool? Follow(FileScan scan)
    {
        var segment = _segment!;
        var bytes = scan.Bytes;
        if (bytes.Length < JournalRecord.HeaderBytes && !scan.AtEnd)
            return false;
        if (!JournalRecord.TryRead(bytes, segment.Number, _salt, out var entry))
            return Stop(scan, bytes[..Math.Min(bytes.Length, JournalRecord.HeaderBytes)].ContainsAnyExcept((byte)0));
        if (entry.Index >= segment.Ceiling)
            return true;
        var size = JournalRecord.SizeOf(entry.BodyLength);
        if (bytes.Length < size && !scan.AtEnd && scan.Remaining >= JournalRecord.HeaderBytes + entry.BodyLength)
            return false;
        AddFlushMark(entry.Flushed);
        if (!JournalRecord.IsWhole(bytes, entry) || !JournalRecord.Continues(entry, _local))
            return Stop(scan, true);
        _local = new(entry.Index, entry.Term, entry.Chain);
        if (_local == _from)
            VerifiedAfter = segment.Before.Index;
        else if (entry.Index == _from.Index)
        {
            _contradiction ??= RecoveryText.Contradicted(segment.Number, entry.Index, "the snapshot");
            return true;
        }
        if (entry.Index > Last.Index)
            Accept(entry, bytes);
        scan.Consume(Math.Min(size, bytes.Length));
        return null;
    }

    private bool? Search(FileScan scan)
    {
        var segment = _segment!;
        var bytes = scan.Bytes;
        var at = 0;
        while (bytes.Length - at >= JournalRecord.HeaderBytes)
        {
            if (JournalRecord.TryRead(bytes[at..], segment.Number, _salt, out var entry) && entry.Index < segment.Ceiling)
            {
                AddFlushMark(entry.Flushed);
                TrackHeadless(entry);
                if (entry.Index == Last.Index.Next)
                {
                    scan.Consume(at);
                    bytes = scan.Bytes;
                    at = 0;
                    if (bytes.Length < JournalRecord.SizeOf(entry.BodyLength) && !scan.AtEnd)
                        return false;
                    if (JournalRecord.IsWhole(bytes, entry) && JournalRecord.Continues(entry, Last))
                    {
                        if (segment is { HeaderIsValid: false } && segment.First == LogIndex.Max)
                            segment.BeginsAfter(Last);
                        _local = Last;
                        _mode = Mode.Follow;
                        return null;
                    }
                }
                if (scan.Remaining >= at + JournalRecord.HeaderBytes + (long)entry.BodyLength
                    && bytes.Length - at < JournalRecord.HeaderBytes + entry.BodyLength)
                {
                    scan.Consume(at);
                    return false;
                }
                at += Track(entry, bytes[at..]);
                _stopIsTorn |= segment == _stopSegment;
            }
            else
                at += JournalRecord.Alignment;
            at = Math.Min(at, bytes.Length);
            var zeros = bytes[at..].IndexOfAnyExcept((byte)0);
            at += (zeros < 0 ? bytes.Length - at : zeros) & -JournalRecord.Alignment;
            _stopIsTorn |= zeros >= 0 && segment == _stopSegment;
        }
        scan.Consume(Math.Min(at, bytes.Length));
        return scan.AtEnd;
    }

    private bool? Stop(FileScan scan, bool isTorn)
    {
        if (_local.Index == Last.Index || _stopSegment is null)
            (_stopSegment, _stopOffset, _stopIsTorn) = (_segment, scan.Offset, isTorn);
        _mode = Mode.Search;
        return null;
    }

    // Tracks a record that does not follow the delivered entries. Returns the number of bytes that need no further search.
    private int Track(in JournalEntry entry, ReadOnlySpan<byte> record)
    {
        var position = new LogPosition(entry.Index, entry.Term, entry.Chain);
        if (!JournalRecord.IsWhole(record, entry))
        {
            _positions.Add(position);
            return JournalRecord.Alignment;
        }
        sink.Record(entry, JournalRecord.Body(record, entry));
        if (_runs.Count > 0 && JournalRecord.Continues(entry, _runs[^1].Last))
            _runs[^1] = (_runs[^1].First, position);
        else if (entry.Index > Last.Index)
            _runs.Add((entry.Index, position));
        else
            _positions.Add(position);   // a record of a later term is newer than the delivered entries, whatever its index
        return JournalRecord.SizeOf(entry.BodyLength);
    }

    // In a segment with a damaged header, the records show whether the header had been flushed. If they overlap delivered entries, the
    // segment had superseded an older one, and without the header it is unknown which of the two counts.
    private void TrackHeadless(in JournalEntry entry)
    {
        if (_segment!.HeaderIsValid)
            return;
        var least = ContradictsDelivered(entry) ? entry.Flushed : entry.Index;
        _headless = (least < _headless.Least ? least : _headless.Least,
            entry.Flushed > _headless.Flushed ? entry.Flushed : _headless.Flushed);
    }

    // The first record of a batch continues a flushed entry. If another entry was delivered for that index, the flushed entry is lost.
    private bool ContradictsDelivered(in JournalEntry entry)
    {
        var beginsBatch = entry.Index == entry.Flushed.Next;
        if (!beginsBatch || entry.Flushed <= _from.Index || entry.Flushed > Last.Index)
            return false;
        return !JournalRecord.Continues(entry, _delivered[(int)(entry.Flushed.Value - _from.Index.Next.Value)]);
    }

    private void Leave(FileScan scan)
    {
        if (_mode == Mode.Follow && _local.Index == Last.Index)
            (_stopSegment, _stopOffset, _stopIsTorn) = (_segment, scan.Offset, false);
        var (least, flushed) = _headless;
        if (Last != _from && least <= Last.Index && flushed >= least && _segment!.First == LogIndex.Max)
            _contradiction ??= RecoveryText.HeaderAmbiguous(_segment.Number, least);
    }

    private void Accept(in JournalEntry entry, ReadOnlySpan<byte> bytes)
    {
        Invariant.Holds(JournalRecord.Continues(entry, Last));
        if (Last == _from)
            _contradiction = null;   // this segment continues the snapshot, so it has superseded the older records that did not
        Last = new(entry.Index, entry.Term, entry.Chain);
        if (_hasDamagedHeader)
            _delivered.Add(Last);
        if (entry.Commit > Commit)
            Commit = entry.Commit;
        sink.Record(entry, JournalRecord.Body(bytes, entry));
        if (_delivers)
            sink.Entry(entry, JournalRecord.Body(bytes, entry));
        Contradict(_markCounts, _mark.Position, "the tail mark");
        Contradict(_known != _from, _known, "the superblock's snapshot pointer");
        (_stopSegment, _stopOffset, _stopIsTorn) = (null, 0, false);
    }

    private void Contradict(bool counts, in LogPosition evidence, string who)
    {
        if (counts && evidence.Index == Last.Index && evidence != Last)
            _contradiction ??= RecoveryText.Contradicted(_segment!.Number, Last.Index, who);
    }

    private void AddFlushMark(LogIndex flushed)
    {
        if (flushed > _proven)
            _proven = flushed;
    }
}
