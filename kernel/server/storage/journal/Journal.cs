namespace Quorate.Kernel.Storage;

/// <summary>
/// The log on disk. Entries are appended in memory. Once per batch, everything appended is written with one write and one flush
/// (docs/design.md#group-commit).
/// </summary>
/// <remarks>
/// At most one flush is outstanding. Entries that are appended in the meantime wait for the next one, so batches grow as far as the disk is
/// slow. An entry counts as flushed when all requests of its batch have succeeded. If the log was truncated during a flush, the flush
/// covers only the entries that were kept, and none that replaced the others.
/// <para>
/// A batch takes several writes only where a segment ends. The header of a segment is written together with its first records, so opening a
/// segment needs no flush of its own.
/// </para>
/// <para>
/// Recovery distinguishes a torn tail from damage by flush marks, of which there are three kinds. Each record says how far
/// the log had been flushed when it was written. That costs nothing, but small batches share a sector with the next one, which could be
/// lost together with them. Therefore a batch also writes a mark into the first page of its segment, at most once per
/// <see cref="MarkInterval"/> and under the same flush. And when the journal has been idle for <see cref="IdleMarkDelay"/>, the tail mark
/// is written and flushed. The delay keeps that flush from slowing down a client that sends its next write when it has the last reply.
/// Corruption can therefore look like a torn tail only in what was flushed within one of these intervals and two flushes before the crash
/// (docs/design.md#torn-tail-or-damage).
/// </para>
/// </remarks>
internal sealed class Journal
{
    /// <summary>How long the journal must be idle before a tail mark is written.</summary>
    public static readonly TimeSpan IdleMarkDelay = TimeSpan.FromMilliseconds(10);

    /// <summary>The minimum time between two segment marks.</summary>
    public static readonly TimeSpan MarkInterval = TimeSpan.FromMilliseconds(1);

    private readonly long _segmentBytes;
    private readonly ulong _diskId;
    private readonly DiskRequests _batch;
    private readonly DiskRequests _drops;
    private readonly TailMark _mark;
    private readonly Arena _pending = new(initial: 4096, kept: 8 << 20);
    private readonly List<SegmentSpan> _segments = [];
    private readonly List<ulong> _replaced = [];   // segments to delete when no writes to them are outstanding

    private LogPosition _last;        // the last appended entry
    private LogPosition _written;     // the last entry that was submitted to the disk
    private LogPosition _inFlight;    // the last entry that the outstanding flush covers
    private LogIndex _verifiedAfter;  // older records may be truncated entries, if the segment that superseded them is gone
    private int _inFlightBytes;
    private ulong _nextSegment;
    private bool _segmentIsOpen;
    private bool _supersedes;      // the next segment supersedes truncated entries in older ones
    private long _offset;
    private ulong _segmentMarks;   // number of marks written to the open segment
    private Instant _nextSegmentMark = Instant.Origin;
    private Instant _markAt = Instant.Never;
    private Instant _earliestMarkAt = Instant.Never;   // while a flush is outstanding
    private LogIndex _markCeiling = LogIndex.Max;   // a mark above it must be lowered before anything is written

    /// <summary>Creates a journal that continues after recovery.</summary>
    /// <param name="segmentBytes">The maximum size of a segment, unless a single record is larger.</param>
    /// <param name="tickets">Issues the tickets.</param>
    /// <param name="diskId">The disk id of the member.</param>
    /// <param name="start">What recovery found.</param>
    public Journal(long segmentBytes, DiskTickets tickets, ulong diskId, JournalStart start)
    {
        _segmentBytes = segmentBytes;
        _diskId = diskId;
        Salt = JournalRecord.SaltOf(diskId);
        _batch = new(tickets, DiskFileKind.Journal);
        _drops = new(tickets, DiskFileKind.Journal);
        _mark = new(tickets, start.Mark);
        _segments.AddRange(start.Segments);
        _nextSegment = start.NextSegment;
        _verifiedAfter = start.VerifiedAfter;
        _last = _written = _inFlight = Flushed = start.Last;
        // A mark above the recovered end belongs to a discarded history. It must not seem to cover new entries.
        if (_mark.Highest > _last.Index)
            _markCeiling = _last.Index;
    }

    /// <summary>The position of the last flushed entry.</summary>
    public LogPosition Flushed { get; private set; }

    /// <summary>The index of the last flushed entry.</summary>
    public LogIndex FlushedIndex => Flushed.Index;

    /// <summary>The term of the last flushed entry.</summary>
    public Term FlushedTerm => Flushed.Term;

    /// <summary>The position that the durable tail mark names.</summary>
    public LogPosition Marked => _mark.Durable;

    /// <summary>The time at which the newest batch was submitted to the disk.</summary>
    public Instant SubmittedAt { get; private set; }

    /// <summary>The size of all segments on the disk in bytes.</summary>
    public long Bytes
    {
        get
        {
            var bytes = 0L;
            foreach (var segment in _segments)
                bytes += segment.Bytes;
            return bytes;
        }
    }

    /// <summary>The room that is left in the open segment, in bytes. A host reserves it on the disk.</summary>
    public long ReservedBytes => _segmentIsOpen ? Math.Max(0, _segmentBytes - _offset) : 0;

    /// <summary>The initial value of the header checksums of this member's records.</summary>
    public uint Salt { get; }

    public ulong NextSegment => _nextSegment;

    /// <summary>The segments on the disk, oldest first.</summary>
    public IReadOnlyList<SegmentSpan> Segments => _segments;

    /// <summary>The size of the entries that are not flushed yet, in bytes.</summary>
    public long PendingBytes => (long)_pending.Length + _inFlightBytes;

    /// <summary>Whether everything appended is flushed and covered by the tail mark, and no requests are outstanding.</summary>
    public bool Idle => IsAtRest && !_mark.IsBusy && _drops.IsIdle && _replaced.Count == 0 && _mark.Durable == Flushed;

    /// <summary>The time at which <see cref="Submit"/> must be called even without another input.</summary>
    /// <remarks>
    /// During a flush this is the earliest time at which the tail mark can become due. So the end of the flush only postpones the deadline,
    /// and a host need not wake a sleeping thread just to set its timer.
    /// </remarks>
    public Instant Deadline => Failure is null ? Instant.Earlier(_markAt, _earliestMarkAt) : Instant.Never;

    /// <summary>Why the journal has stopped, as a text for operators; null if there was no failure.</summary>
    public string? Failure => _batch.Failure ?? _mark.Failure ?? _drops.Failure;

    private bool IsAtRest => _pending.Length == 0 && _batch.IsIdle;

    /// <summary>Appends an entry. It is written by the next <see cref="Submit"/> without an outstanding flush.</summary>
    /// <param name="index">The index after the last one.</param>
    /// <param name="term">The term of the entry.</param>
    /// <param name="time">The leader's time stamp.</param>
    /// <param name="commit">The present commit index.</param>
    /// <param name="chain">The chain value after the entry.</param>
    /// <param name="body">The body of the entry, which is copied.</param>
    public void Append(LogIndex index, Term term, WallTime time, LogIndex commit, ulong chain, ReadOnlySpan<byte> body)
    {
        var entry = new JournalEntry(index, term, time, commit, chain, body.Length, Crc32C.Of(body), LogIndex.Zero);
        Invariant.Holds(JournalRecord.Continues(entry, _last) && body.Length <= JournalRecord.BodyBytesMax);
        var slice = _pending.Reserve(JournalRecord.SizeOf(body.Length));
        JournalRecord.Write(_pending[slice], entry, body);
        _last = new(index, term, chain);
    }

    /// <summary>Writes the appended entries if no flush is outstanding. Called once at the end of each batch of inputs.</summary>
    public void Submit(Instant now, Effects effects)
    {
        if (Failure is not null)
            return;
        _earliestMarkAt = Instant.Never;
        DropReplaced(effects);
        if (_mark.Highest > _markCeiling)
        {
            LowerMark(effects);
            return;
        }
        _markCeiling = LogIndex.Max;
        if (_pending.Length > 0 && _batch.IsIdle)
            WritePending(now, effects);
        if (!_batch.IsIdle && now < SubmittedAt + IdleMarkDelay)
            _earliestMarkAt = SubmittedAt + IdleMarkDelay;
        MarkWhenIdle(now, effects);
    }

    /// <summary>Processes a completion of the journal or its tail mark.</summary>
    public void Completed(DiskTicket ticket, DiskOutcome outcome)
    {
        if (_mark.Completed(ticket, outcome) || _drops.Completed(ticket, outcome))
            return;
        Invariant.Holds(_batch.Completed(ticket, outcome));
        if (!_batch.IsIdle || Failure is not null)
            return;
        Invariant.Holds(_inFlight.Index >= Flushed.Index);
        Flushed = _inFlight;
        _inFlightBytes = 0;
    }

    /// <summary>Truncates the log after one of its positions, where another leader's log differs.</summary>
    /// <remarks>
    /// Before the first new entry is written, the tail mark is lowered and flushed, and a new segment begins whose header names its first
    /// index. Bytes of older segments from there on are no evidence any more, so a torn first write of the new history cannot be taken for
    /// damage in the old one (docs/design/storage.md#truncation). A second segment begins only after the first is flushed. If only the
    /// second survived a crash, it would contradict the old entries, and recovery could not tell that the first had never been flushed.
    /// </remarks>
    public void TruncateAfter(in LogPosition position)
    {
        Invariant.Holds(position.Index <= _last.Index);
        CutPending(position.Index);
        _last = position;
        if (_written.Index <= position.Index)
            return;
        _written = position;
        _segmentIsOpen = false;
        _supersedes = true;
        if (_inFlight.Index > position.Index)
            _inFlight = position;
        if (Flushed.Index > position.Index)
            Flushed = position;
        if (_markCeiling > position.Index)
            _markCeiling = position.Index;
    }

    /// <summary>Continues after an installed snapshot. The present segments hold another history and are deleted.</summary>
    /// <remarks>
    /// Call this only when the superblock that names the snapshot, and <see cref="NextSegment"/> as the first segment of the log, is
    /// durable (docs/design/snapshots.md#replaced-journals). Nothing may have been submitted since it was written.
    /// </remarks>
    public void Restart(in LogPosition position)
    {
        _pending.Clear();
        _last = _written = _inFlight = Flushed = position;
        _verifiedAfter = position.Index;
        _segmentIsOpen = false;
        foreach (var segment in _segments)
            _replaced.Add(segment.Number);
        _segments.Clear();
        _markCeiling = position.Index;   // also replaces a lower ceiling of the old history, which no mark could reach any more
    }

    /// <summary>
    /// Deletes segments that hold only entries before <paramref name="index"/>, which a snapshot contains too. Entries from
    /// <paramref name="pinned"/> on are kept for a member that needs them soon, as long as all segments together do not exceed
    /// <paramref name="bytes"/>. A member that is slower needs another snapshot (docs/design/snapshots.md#catching-up).
    /// </summary>
    public void DropBelow(LogIndex index, LogIndex pinned, long bytes, Effects effects)
    {
        if (Failure is not null)
            return;
        var count = Droppable(index, pinned, bytes);
        Invariant.Holds(count == 0 || count < _segments.Count);
        for (var i = 0; i < count; i++)
            _drops.Drop(effects, new(DiskFileKind.Journal, _segments[i].Number));
        _segments.RemoveRange(0, count);
    }

    /// <summary>Counts the segments that begin after an entry and were ended less than half full, by a start or a truncation.</summary>
    public int ShortSegmentsAfter(LogIndex index)
    {
        var count = 0;
        for (var i = _segments.Count - 2; i >= 0 && _segments[i].First > index; i--)
            count += _segments[i].Bytes < _segmentBytes / 2 ? 1 : 0;
        return count;
    }

    /// <summary>Returns whether an entry is flushed, in an existing segment, and known to belong to the log.</summary>
    public bool Holds(LogIndex index) => TryFind(index, out _, out _);

    /// <summary>Finds the segment that holds a flushed entry, and the index at which a later segment supersedes it.</summary>
    public bool TryFind(LogIndex index, out SegmentSpan segment, out LogIndex ceiling)
    {
        (segment, ceiling) = (default, LogIndex.Max);
        if (index <= _verifiedAfter || index > FlushedIndex)
            return false;
        for (var i = _segments.Count - 1; i >= 0; i--)
        {
            segment = _segments[i];
            if (segment.First <= index && index < ceiling)
                return true;
            if (segment.First < ceiling)
                ceiling = segment.First;
        }
        return false;
    }

    /// <summary>
    /// Returns the number of the oldest segments that can be deleted. If a segment can be deleted, all older ones can be too, so the newest
    /// one is searched for from the end.
    /// </summary>
    private int Droppable(LogIndex index, LogIndex pinned, long bytes)
    {
        var (least, kept) = (LogIndex.Max, 0L);
        for (var i = _segments.Count - 1; i > 0; i--)
        {
            least = _segments[i].First < least ? _segments[i].First : least;
            kept += _segments[i].Bytes;
            if (least <= index && (least <= pinned || kept + _segments[i - 1].Bytes > bytes))
                return i;
        }
        return 0;
    }

    private void WritePending(Instant now, Effects effects)
    {
        Invariant.Holds(_batch.IsIdle && Flushed.Index <= _written.Index);
        _markAt = Instant.Never;
        var start = 0;   // the offset in the pending bytes of the records for the open segment
        var at = 0;
        var hasOvertaken = false;
        while (at < _pending.Length)
        {
            var record = _pending[new(at, _pending.Length - at)];
            var entry = JournalRecord.Read(record);
            var size = JournalRecord.SizeOf(entry.BodyLength);
            if (!_segmentIsOpen || _offset + at - start + size > _segmentBytes)   // a record larger than a segment gets its own
            {
                if (hasOvertaken)
                    break;
                (hasOvertaken, _supersedes) = (_supersedes, false);
                WriteGroup(start, at, now, effects);
                OpenSegment(now, effects);
                start = at;
            }
            JournalRecord.Seal(record, _nextSegment - 1, Flushed.Index, Salt);
            _written = new(entry.Index, entry.Term, entry.Chain);
            at += size;
        }
        WriteGroup(start, at, now, effects);
        _inFlight = _written;
        SubmittedAt = now;
        _inFlightBytes = at;
        KeepPending(at);
        Invariant.Holds(_written.Index <= _last.Index && _inFlightBytes > 0);
    }

    private void WriteGroup(int start, int end, Instant now, Effects effects)
    {
        if (start == end)
            return;
        if (now >= _nextSegmentMark)
            WriteSegmentMark(now, effects);
        Invariant.Holds(_segmentIsOpen && _segments[^1].Number == _nextSegment - 1);
        var file = new DiskFile(DiskFileKind.Journal, _nextSegment - 1);
        _batch.Write(effects, file, _offset, _pending[new(start, end - start)]);
        _batch.Flush(effects, file);
        _offset += end - start;
        _segments[^1] = _segments[^1] with { Bytes = _offset };
    }

    private void OpenSegment(Instant now, Effects effects)
    {
        Invariant.Holds(_segments.Count == 0 || _segments[^1].Number < _nextSegment);
        var header = new SegmentHeader(_nextSegment++, _diskId, _written, Flushed.Index);
        Span<byte> sector = stackalloc byte[SegmentHeader.Bytes];
        header.Write(sector);
        _batch.Write(effects, new(DiskFileKind.Journal, header.Number), 0, sector);
        _segments.Add(new(header.Number, header.Before, SegmentHeader.RecordsAt));
        _segmentIsOpen = true;
        _offset = SegmentHeader.RecordsAt;
        _segmentMarks = 0;
        _nextSegmentMark = now + MarkInterval;   // the header has the same flush mark
    }

    private void WriteSegmentMark(Instant now, Effects effects)
    {
        _nextSegmentMark = now + MarkInterval;
        if (_mark.Durable == Flushed)
            return;   // after a pause, the tail mark says the same
        var mark = new TailMarkState(++_segmentMarks, Flushed, _nextSegment - 1);
        Span<byte> slot = stackalloc byte[TailMarkState.SlotBytes];
        mark.Write(slot);
        var at = SegmentHeader.MarksAt + (int)(mark.Sequence & 1) * TailMarkState.SlotBytes;
        _batch.Write(effects, new(DiskFileKind.Journal, mark.Segment), at, slot);
    }

    private void MarkWhenIdle(Instant now, Effects effects)
    {
        if (!IsAtRest || _mark.IsBusy || _mark.Durable == Flushed)
            _markAt = Instant.Never;
        else if (_markAt == Instant.Never)
            _markAt = now + IdleMarkDelay;
        else if (_markAt <= now)
        {
            _markAt = Instant.Never;
            _mark.Write(Flushed, _nextSegment - 1, effects);
        }
    }

    // A write that completes after the deletion would create the file again.
    private void DropReplaced(Effects effects)
    {
        if (!_batch.IsIdle)
            return;
        foreach (var number in _replaced)
            _drops.Drop(effects, new(DiskFileKind.Journal, number));
        _replaced.Clear();
    }

    private void LowerMark(Effects effects)
    {
        Invariant.Holds(Flushed.Index <= _markCeiling);
        _markAt = Instant.Never;
        if (!_mark.IsBusy)
            _mark.Write(Flushed, _nextSegment - 1, effects);
    }

    private void KeepPending(int from)
    {
        var rest = _pending[new(from, _pending.Length - from)];
        if (rest.IsEmpty)
        {
            _pending.Clear();
            return;
        }
        rest.CopyTo(_pending[new(0, rest.Length)]);
        _pending.CutTo(rest.Length);
    }

    private void CutPending(LogIndex last)
    {
        var at = 0;
        while (at < _pending.Length)
        {
            var entry = JournalRecord.Read(_pending[new(at, _pending.Length - at)]);
            if (entry.Index > last)
                break;
            at += JournalRecord.SizeOf(entry.BodyLength);
        }
        _pending.CutTo(at);
    }
}
