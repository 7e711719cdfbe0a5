namespace Quorate.Kernel.Storage;

/// <summary>The result of a disk request of a <see cref="JournalReader"/>.</summary>
internal enum JournalReadResult : byte
{
    /// <summary>The completion is not for this reader's outstanding read.</summary>
    NotMine,
    /// <summary>The bytes read held no complete requested entry, so the reader has started another read.</summary>
    NeedsMore,
    /// <summary>The read returned at least one requested entry.</summary>
    Ready,
    /// <summary>
    /// The requested entry was deleted or truncated while the read was in flight. Call <see cref="Journal.Holds"/> before retrying.
    /// </summary>
    Gone,
    /// <summary>A record is corrupt or cannot be read. <see cref="JournalReader.Problem"/> has the details.</summary>
    Corrupt,
}

/// <summary>
/// Reads flushed entries from the segments of an active journal, for members that need entries which are not in memory any more
/// (docs/design/snapshots.md#catching-up).
/// </summary>
/// <remarks>
/// One portion is read at a time, independently of writes. Only the position of the next portion is kept in memory. Several readers may
/// read at once. While a read is outstanding, its segment may be deleted after a snapshot, or superseded by a segment after a truncation.
/// Both are therefore checked again when the bytes arrive. Only flushed entries are delivered; later ones may be half written.
/// <para>
/// Segments have no index. A reader that does not continue where it ended begins at the start of the segment and skips records by their
/// headers. That takes a few dozen reads at most, once for each member that has fallen behind.
/// </para>
/// </remarks>
internal sealed class JournalReader(Journal journal, DiskTickets tickets)
{
    /// <summary>The size of a read in bytes, unless a single record is larger.</summary>
    public const int PortionBytes = 1 << 20;

    private DiskTicket _ticket;      // the ticket of the outstanding read; default if there is none
    private ulong _segment;          // segment of the next record; 0 if there is none
    private long _offset;
    private LogPosition _at;         // the log position of the entry that precedes the next record
    private LogIndex _through;       // the last entry that may be delivered
    private int _asked;

    public bool IsReading => _ticket != default;

    /// <summary>The first entry that the last read requested.</summary>
    public LogIndex From { get; private set; }

    /// <summary>
    /// The log position of the entry that precedes the next one to be returned. Valid once a read has completed with
    /// <see cref="JournalReadResult.Ready"/>.
    /// </summary>
    public LogPosition Previous => _at;

    /// <summary>The corruption that was found, with file and offset; null if there was none.</summary>
    public string? Problem { get; private set; }

    /// <summary>Starts a disk read for the entries beginning at <paramref name="from"/>. Only one read may be outstanding.</summary>
    /// <param name="from">The first requested entry.</param>
    /// <param name="effects">Receives the disk request.</param>
    /// <returns>False if the journal does not hold that entry, or has not flushed it yet. Nothing is read then.</returns>
    public bool Read(LogIndex from, Effects effects)
    {
        Invariant.Holds(!IsReading);
        if (!journal.TryFind(from, out var segment, out _))
            return false;
        From = from;
        if (segment.Number != _segment || _at.Index.Next != from)
            (_segment, _offset, _at) = (segment.Number, SegmentHeader.RecordsAt, segment.Before);
        Ask(segment, PortionBytes, effects);
        return true;
    }

    /// <summary>
    /// Processes the completion of a read. <paramref name="portion"/> is a view over <paramref name="bytes"/>, so it is valid only as long
    /// as that buffer is.
    /// </summary>
    public JournalReadResult Completed(
        DiskTicket ticket, DiskOutcome outcome, ReadOnlySpan<byte> bytes, Effects effects, out JournalPortion portion)
    {
        portion = default;
        if (!IsReading || ticket != _ticket)
            return JournalReadResult.NotMine;
        _ticket = default;
        // The segment may have been deleted or superseded during the read. Checking the first requested entry is enough, because the
        // records skipped on the way to it are in the same segment.
        if (!journal.TryFind(From, out var segment, out var ceiling) || segment.Number != _segment)
            return Lose(JournalReadResult.Gone);
        if (outcome != DiskOutcome.Done)
            return Unusable("could not be read. Check the file permissions, the device and the system log");
        _through = journal.FlushedIndex < ceiling ? journal.FlushedIndex : ceiling.Previous;
        var read = bytes.Length;
        var look = CheckRecord(bytes, out var entry);
        while (look == RecordCheck.Whole && entry.Index < From)
        {
            bytes = bytes[Pass(entry, bytes.Length)..];
            look = CheckRecord(bytes, out entry);
        }
        if (look == RecordCheck.Whole)
        {
            portion = new(this, bytes);
            return JournalReadResult.Ready;
        }
        Invariant.Holds(look != RecordCheck.Nothing);
        if (look == RecordCheck.Corrupt)
            return Corrupt("it differs from what was written");
        var needed = JournalRecord.HeaderBytes + entry.BodyLength;
        if (read < _asked || segment.Bytes - _offset < needed)
            return Corrupt("the file ends before it");
        Ask(segment, Math.Max(PortionBytes, needed), effects);
        return JournalReadResult.NeedsMore;
    }

    /// <summary>Validates the first record in the buffer, which must start at the reader's current position.</summary>
    public RecordCheck CheckRecord(ReadOnlySpan<byte> bytes, out JournalEntry entry)
    {
        entry = default;
        if (_at.Index >= _through)
            return RecordCheck.Nothing;
        if (bytes.Length < JournalRecord.HeaderBytes)
            return RecordCheck.Short;
        if (!JournalRecord.TryRead(bytes, _segment, journal.Salt, out entry) || !JournalRecord.Continues(entry, _at))
            return RecordCheck.Corrupt;
        if (bytes.Length < JournalRecord.HeaderBytes + entry.BodyLength)
            return RecordCheck.Short;
        return entry.Index < From || JournalRecord.IsWhole(bytes, entry) ? RecordCheck.Whole : RecordCheck.Corrupt;
    }

    /// <summary>
    /// Advances the reader past the given entry's record. Returns the number of bytes consumed, at most <paramref name="bytes"/>.
    /// </summary>
    public int Pass(in JournalEntry entry, int bytes)
    {
        _at = new(entry.Index, entry.Term, entry.Chain);
        var size = Math.Min(JournalRecord.SizeOf(entry.BodyLength), bytes);
        _offset += size;
        return size;
    }

    private void Ask(in SegmentSpan segment, int bytes, Effects effects)
    {
        _asked = (int)Math.Min(bytes, Math.Max(segment.Bytes - _offset, 0));
        _ticket = tickets.Next(DiskTickets.CatchUp);
        effects.DiskRead(_ticket, new(DiskFileKind.Journal, _segment), _offset, _asked);
    }

    private JournalReadResult Corrupt(string what) => Unusable($"is corrupt: {what}");

    private JournalReadResult Unusable(string why)
    {
        Problem = string.Create(
            CultureInfo.InvariantCulture,
            $"journal segment {_segment}, offset {_offset}: the record for entry {_at.Index.Next} {why}.");
        return Lose(JournalReadResult.Corrupt);
    }

    private JournalReadResult Lose(JournalReadResult how)
    {
        _segment = 0;
        return how;
    }
}
