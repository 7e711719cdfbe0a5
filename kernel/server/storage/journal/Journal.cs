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
/// A batch never spans segments. A new segment is opened in steps, each of which waits for the flush of the one before: the earlier
/// entries, its header, a tail mark that names it, and then its records (docs/design/storage.md#segments).
/// </para>
/// <para>
/// Recovery distinguishes a torn tail from corruption by flush marks, of which there are three kinds. Each record says how far
/// the log had been flushed when it was written. That costs nothing, but small batches share a sector with the next one, which could be
/// lost together with them. Therefore a batch also writes a mark into the preamble of its segment, at most once per
/// <see cref="MarkInterval"/> and under the same flush. And when the journal has been idle for <see cref="IdleMarkDelay"/>, the tail mark
/// is written and flushed. The delay keeps that flush from slowing down a client that sends its next write when it has the last reply.
/// Corruption can therefore look like a torn tail only in what was flushed within one of these intervals and two flushes before the crash
/// (docs/design.md#torn-tail-or-corruption).
/// </para>
/// </remarks>
internal sealed partial class Journal
{
    /// <summary>How long the journal must be idle before it records its flushed position in the tail mark file.</summary>
    public static readonly TimeSpan IdleMarkDelay = TimeSpan.FromMilliseconds(10);

    /// <summary>The minimum time between two updates of the flushed position that is recorded in a segment's preamble.</summary>
    public static readonly TimeSpan MarkInterval = TimeSpan.FromMilliseconds(1);

    private readonly long _segmentBytes;
    private readonly ulong _diskId;
    private readonly DiskRequests _batch;
    private readonly DiskRequests _drops;
    private readonly TailMark _mark;
    private readonly Arena _pending = new(initial: 4096, kept: 8 << 20);
    private readonly List<SegmentSpan> _segments = [];
    private readonly Queue<ulong> _obsolete = [];   // segments to delete, oldest first

    private LogPosition _last;        // the last appended entry
    private LogPosition _written;     // the last entry that was submitted to the disk
    private LogPosition _inFlight;    // the last entry that the outstanding flush covers
    // Only records after this index are known to belong to the log. Earlier ones may be leftovers of a truncation, if the segment that
    // superseded them is gone.
    private LogIndex _verifiedAfter;
    private int _inFlightBytes;
    private ulong _nextSegment;
    private bool _segmentIsOpen;
    private ulong _namedSegment;   // the segment number to record in the tail mark; later segments have no records
    private long _offset;
    private ulong _segmentMarks;   // number of flush marks written to the open segment's preamble
    private Instant _nextSegmentMark = Instant.Origin;
    private Instant _markAt = Instant.Never;
    private Instant _earliestMarkAt = Instant.Never;   // during a flush: the earliest time the tail mark can become due

    /// <summary>Creates a journal that continues after recovery.</summary>
    /// <param name="segmentBytes">The maximum size of a segment, unless a single batch is larger.</param>
    /// <param name="tickets">Issues the tickets that identify disk requests.</param>
    /// <param name="diskId">The disk id of the member.</param>
    /// <param name="start">The segments, tail mark and last entry that recovery found on disk.</param>
    public Journal(long segmentBytes, DiskTickets tickets, ulong diskId, JournalStart start)
    {
        _segmentBytes = segmentBytes;
        _diskId = diskId;
        Salt = JournalRecord.SaltOf(diskId);
        _batch = new(tickets, DiskFileKind.Journal);
        _drops = new(tickets, DiskFileKind.Journal);
        _mark = new(tickets, start.Mark);
        _segments.AddRange(start.Segments);
        _namedSegment = start.NewestSegment;
        _nextSegment = start.NextSegment;
        _verifiedAfter = start.VerifiedAfter;
        _last = _written = _inFlight = Flushed = start.Last;
    }

    /// <summary>The position of the last flushed entry.</summary>
    public LogPosition Flushed { get; private set; }

    /// <summary>The index of the last flushed entry.</summary>
    public LogIndex FlushedIndex => Flushed.Index;

    /// <summary>The term of the last flushed entry.</summary>
    public Term FlushedTerm => Flushed.Term;

    /// <summary>The flushed log position that is durably recorded in the tail mark file.</summary>
    public LogPosition Marked => _mark.Durable.Position;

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

    /// <summary>The unused space in the open segment, in bytes. The host preallocates it on disk.</summary>
    public long ReservedBytes => _segmentIsOpen ? Math.Max(0, _segmentBytes - _offset) : 0;

    /// <summary>
    /// The seed for record header checksums. It is derived from the disk id, so records written by another member fail validation.
    /// </summary>
    public uint Salt { get; }

    public ulong NextSegment => _nextSegment;

    /// <summary>The segments on the disk, oldest first.</summary>
    public IReadOnlyList<SegmentSpan> Segments => _segments;

    /// <summary>The size of the entries that are not flushed yet, in bytes.</summary>
    public long PendingBytes => (long)_pending.Length + _inFlightBytes;

    /// <summary>Whether everything appended is flushed and covered by the tail mark, and no requests are outstanding.</summary>
    public bool Idle => IsAtRest && !_mark.IsBusy && IsTrimmed && Marked == Flushed;

    /// <summary>Whether all obsolete segments are deleted.</summary>
    public bool IsTrimmed => _drops.IsIdle && _obsolete.Count == 0;

    /// <summary>The time at which <see cref="Submit"/> must be called even without another input.</summary>
    /// <remarks>
    /// During a flush this is the earliest time at which the tail mark can become due. So the end of the flush only postpones the deadline,
    /// and a host need not wake a sleeping thread just to set its timer.
    /// </remarks>
    public Instant Deadline => Failure is null ? Instant.Earlier(_markAt, _earliestMarkAt) : Instant.Never;

    /// <summary>An error message for operators that describes the disk failure that stopped the journal; null if there was none.</summary>
    public string? Failure => _batch.Failure ?? _mark.Failure ?? _drops.Failure;

    private bool IsAtRest => _pending.Length == 0 && _batch.IsIdle;

    /// <summary>Appends an entry. A later <see cref="Submit"/> writes it.</summary>
    /// <param name="index">The index after the last one.</param>
    /// <param name="term">The term of the entry.</param>
    /// <param name="time">The leader's time stamp.</param>
    /// <param name="commit">The current commit index.</param>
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
        DropOldest(effects);
        if (_pending.Length > 0 && _batch.IsIdle && TryPrepareSegment(now, effects))
            WritePending(now, effects);
        if (!_batch.IsIdle && now < SubmittedAt + IdleMarkDelay)
            _earliestMarkAt = SubmittedAt + IdleMarkDelay;
        MarkWhenIdle(now, effects);
    }

    /// <summary>Processes the completion of a disk request for a journal segment or the tail mark file.</summary>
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

    /// <summary>Discards all entries after the given position, because they conflict with the current leader's log.</summary>
    /// <remarks>
    /// The next entry opens a new segment, whose header supersedes the truncated records. Until the tail mark names that segment, a crash
    /// brings back the log as it was before (docs/design/storage.md#truncation).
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
        if (_inFlight.Index > position.Index)
            _inFlight = position;
        if (Flushed.Index > position.Index)
            Flushed = position;
    }

    /// <summary>Appends no more to the segment that holds the given flushed entry. Returns the last entry of that segment.</summary>
    public LogIndex CloseSegmentOf(LogIndex index)
    {
        Invariant.Holds(TryFind(index, out _, out var ceiling));
        if (ceiling != LogIndex.Max)
            return ceiling.Previous;
        _segmentIsOpen = false;
        return _written.Index;
    }

    /// <summary>
    /// Restarts the log at the position of a snapshot installed from the leader. The snapshot supersedes all existing segments, so they are
    /// deleted.
    /// </summary>
    /// <remarks>
    /// Call this only once the superblock durably records both the snapshot and that the log begins at <see cref="NextSegment"/>
    /// (docs/design/snapshots.md#replaced-journals). No entries may have been submitted since that superblock was written.
    /// </remarks>
    public void Restart(in LogPosition position)
    {
        _pending.Clear();
        _last = _written = _inFlight = Flushed = position;
        _verifiedAfter = position.Index;
        _segmentIsOpen = false;
        foreach (var segment in _segments)
            _obsolete.Enqueue(segment.Number);
        _segments.Clear();
    }

    /// <summary>
    /// Deletes segments that hold only entries before <paramref name="index"/>, which a snapshot already covers. Entries from
    /// <paramref name="pinned"/> on are retained for a follower that is catching up, as long as the journal does not exceed
    /// <paramref name="bytes"/>. A follower that falls further behind needs a new snapshot (docs/design/snapshots.md#catching-up).
    /// </summary>
    public void DropBelow(LogIndex index, LogIndex pinned, long bytes, Effects effects)
    {
        if (Failure is not null)
            return;
        var count = Droppable(index, pinned, bytes);
        Invariant.Holds(count == 0 || count < _segments.Count);
        for (var i = 0; i < count; i++)
            _obsolete.Enqueue(_segments[i].Number);
        _segments.RemoveRange(0, count);
        DropOldest(effects);
    }

    /// <summary>
    /// Counts the segments that begin after the given log index and were closed less than half full, for example by a restart.
    /// </summary>
    public int ShortSegmentsAfter(LogIndex index)
    {
        var count = 0;
        for (var i = _segments.Count - 2; i >= 0 && _segments[i].First > index; i--)
            count += _segments[i].Bytes < _segmentBytes / 2 ? 1 : 0;
        return count;
    }

    /// <summary>
    /// Returns whether the entry with the given index can be read from disk: it is flushed, its segment still exists, and it cannot be a
    /// leftover of a truncation.
    /// </summary>
    public bool Holds(LogIndex index) => TryFind(index, out _, out _);

    /// <summary>
    /// Finds the segment that holds the given flushed entry. The segment's records are valid only below <paramref name="ceiling"/>, the
    /// index at which a later segment takes over.
    /// </summary>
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
    /// Returns how many segments can be deleted from the start of the journal. It searches backward for the newest deletable segment,
    /// because all older ones are then deletable too.
    /// </summary>
    private int Droppable(LogIndex index, LogIndex pinned, long bytes)
    {
        var (least, kept) = (LogIndex.Max, 0L);
        for (var i = _segments.Count - 1; i > 0; i--)
        {
            // Ignore segments that have no flushed records yet. Recovery may discard them after a crash, and would then need the older
            // segments.
            if (_segments[i].First <= FlushedIndex && _segments[i].First < least)
                least = _segments[i].First;
            kept += _segments[i].Bytes;
            if (least <= index && (least <= pinned || kept + _segments[i - 1].Bytes > bytes))
                return i;
        }
        return 0;
    }

    /// <summary>
    /// Returns true if the pending entries can be written to the open segment. Otherwise starts the next step of opening a new segment, and
    /// returns false.
    /// </summary>
    private bool TryPrepareSegment(Instant now, Effects effects)
    {
        var isFull = _offset > SegmentHeader.RecordsAt && _offset + _pending.Length > _segmentBytes;
        if (!_segmentIsOpen || isFull)
        {
            OpenSegment(now, effects);
            return false;
        }
        _namedSegment = _segments[^1].Number;
        if (_mark.Durable.Segment == _namedSegment)
            return true;
        if (!_mark.IsBusy)
            _mark.Write(Flushed, _namedSegment, effects);
        return false;
    }

    private void OpenSegment(Instant now, Effects effects)
    {
        Invariant.Holds(Flushed == _written && _nextSegment > _mark.Durable.Segment);
        var header = new SegmentHeader(_nextSegment++, _diskId, _written);
        header.WritePreamble(_batch, effects);
        _segments.Add(new(header.Number, header.Before, SegmentHeader.RecordsAt));
        _segmentIsOpen = true;
        _offset = SegmentHeader.RecordsAt;
        _segmentMarks = 0;
        _nextSegmentMark = now + MarkInterval;   // the new preamble already contains a flush mark
    }

    private void WritePending(Instant now, Effects effects)
    {
        var records = _pending[new(0, _pending.Length)];
        for (var rest = records; !rest.IsEmpty; rest = rest[JournalRecord.SizeOf(JournalRecord.Read(rest).BodyLength)..])
            JournalRecord.Seal(rest, _namedSegment, Flushed.Index, Salt);
        if (now >= _nextSegmentMark)
            WriteSegmentMark(now, effects);
        var file = new DiskFile(DiskFileKind.Journal, _namedSegment);
        _batch.Write(effects, file, _offset, records);
        _batch.Flush(effects, file);
        _offset += records.Length;
        _segments[^1] = _segments[^1] with { Bytes = _offset };
        _inFlight = _written = _last;
        _inFlightBytes = records.Length;
        SubmittedAt = now;
        _pending.Clear();
    }

    private void WriteSegmentMark(Instant now, Effects effects)
    {
        _nextSegmentMark = now + MarkInterval;
        if (Marked == Flushed)
            return;   // the tail mark already records this position
        var mark = new TailMarkState(++_segmentMarks, Flushed, _namedSegment);
        Span<byte> slot = stackalloc byte[TailMarkState.SlotBytes];
        mark.Write(slot);
        var at = (int)(mark.Sequence & 1) * SegmentHeader.PageBytes + SegmentHeader.MarkAt;
        _batch.Write(effects, new(DiskFileKind.Journal, mark.Segment), at, slot);
    }

    private void MarkWhenIdle(Instant now, Effects effects)
    {
        if (!IsAtRest || _mark.IsBusy || Marked == Flushed)
            _markAt = Instant.Never;
        else if (_markAt == Instant.Never)
            _markAt = now + IdleMarkDelay;
        else if (_markAt <= now)
        {
            _markAt = Instant.Never;
            _mark.Write(Flushed, _namedSegment, effects);
        }
    }

    // Delete segments one at a time, oldest first. Otherwise a crash could leave truncated records on disk without the later segment that
    // supersedes them. Never delete while a write is in flight, because the write could recreate the file.
    private void DropOldest(Effects effects)
    {
        if (_drops.IsIdle && _batch.IsIdle && _obsolete.TryDequeue(out var number))
            _drops.Drop(effects, new(DiskFileKind.Journal, number));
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
