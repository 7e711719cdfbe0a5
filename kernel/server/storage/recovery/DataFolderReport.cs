namespace Quorate.Kernel.Storage;

/// <summary>One slot of the superblock.</summary>
/// <param name="Slot">0 or 1.</param>
/// <param name="Condition">The condition of the slot. The other values are meaningful only if it is valid.</param>
/// <param name="Generation">A counter that increases with each write. The slot with the higher value is the current one.</param>
/// <param name="State">The content of the slot.</param>
internal sealed record SuperblockSlotReport(int Slot, BlockCondition Condition, ulong Generation, SuperblockState State)
{
    /// <summary>The snapshots that are kept, newest first.</summary>
    public SnapshotPointer[] Snapshots => State.Snapshot.Number == 0 ? [] : [State.Snapshot, .. State.OlderSnapshots];
}

/// <summary>One slot of the tail mark.</summary>
/// <param name="Slot">0 or 1.</param>
/// <param name="Condition">The condition of the slot. The other values are meaningful only if it is valid.</param>
/// <param name="Sequence">A counter that increases with each write. The slot with the higher value is the current one.</param>
/// <param name="Position">The position up to which the log had been flushed.</param>
/// <param name="Segment">The newest segment that may have records.</param>
internal sealed record TailMarkSlotReport(int Slot, BlockCondition Condition, ulong Sequence, LogPosition Position, ulong Segment);

/// <summary>A record in a journal segment, or a byte range that does not parse as a record.</summary>
/// <param name="Offset">The offset in the file.</param>
/// <param name="Bytes">The length in bytes, including header and padding.</param>
/// <param name="Condition">Valid if the record is intact and directly follows the previous record; otherwise corrupt.</param>
/// <param name="Position">Index, term and chain value.</param>
/// <param name="Time">The leader's time stamp.</param>
/// <param name="BodyBytes">The length of the body.</param>
/// <param name="Commit">The commit index that was known when the record was written.</param>
/// <param name="Flushed">The last entry that had been flushed when the record was written.</param>
internal readonly record struct JournalRecordReport(
    long Offset, long Bytes, BlockCondition Condition, LogPosition Position, WallTime Time, int BodyBytes, LogIndex Commit,
    LogIndex Flushed);

/// <summary>A journal segment.</summary>
/// <param name="Number">The number of the segment.</param>
/// <param name="Bytes">The length of the file.</param>
/// <param name="Preamble">The header and the flush marks.</param>
/// <param name="Records">The records in file order, without the zeros at the end.</param>
internal sealed record JournalSegmentReport(
    ulong Number, long Bytes, SegmentPreamble Preamble, IReadOnlyList<JournalRecordReport> Records)
{
    /// <summary>The condition of the header.</summary>
    public BlockCondition Condition => Preamble.Condition;

    /// <summary>The index of the first record; meaningful only if the header is valid.</summary>
    public LogIndex First => Preamble.Header.First;
}

/// <summary>One chunk of a snapshot.</summary>
/// <param name="Offset">The offset in the file.</param>
/// <param name="Bytes">The length in bytes, including the header. If the chunk is corrupt, it includes everything after it.</param>
/// <param name="Condition">The condition of the chunk.</param>
/// <param name="Kind">The kind of its contents.</param>
/// <param name="Number">The number of the chunk in the file.</param>
/// <param name="Position">In the header chunk, the last entry that the snapshot contains.</param>
internal readonly record struct SnapshotChunkReport(
    long Offset, long Bytes, BlockCondition Condition, SnapshotChunkKind Kind, uint Number, LogPosition Position);

/// <summary>
/// Parses the files of a stopped member for inspection. These pure functions only describe the contents, and make no recovery decisions.
/// </summary>
internal static class DataFolderReport
{
    public static IReadOnlyList<SuperblockSlotReport> Superblock(ReadOnlySpan<byte> file, uint newestFormat = FormatVersion.Newest)
    {
        var slots = new SuperblockSlotReport[2];
        for (var slot = 0; slot < slots.Length; slot++)
        {
            var condition = SuperblockImage.Read(file, slot, out var image, newestFormat);
            slots[slot] = new(slot, condition, image?.Generation ?? 0, image?.State ?? new());
        }
        return slots;
    }

    public static IReadOnlyList<TailMarkSlotReport> TailMark(ReadOnlySpan<byte> file)
    {
        var slots = new TailMarkSlotReport[2];
        for (var slot = 0; slot < slots.Length; slot++)
        {
            var condition = TailMarkState.Read(TailMarkState.Slot(file, slot), out var state);
            slots[slot] = new(slot, condition, state.Sequence, state.Position, state.Segment);
        }
        return slots;
    }

    /// <summary>
    /// Parses a journal segment and all its records. After a corrupt range, parsing resumes at the next valid record header.
    /// </summary>
    /// <param name="number">The number of the segment.</param>
    /// <param name="diskId">The disk id from the member's superblock. Without it no record can be verified.</param>
    /// <param name="file">The whole file.</param>
    public static JournalSegmentReport Segment(ulong number, ulong diskId, ReadOnlySpan<byte> file)
    {
        var preamble = SegmentPreamble.Read(file, number);
        var salt = JournalRecord.SaltOf(diskId);
        var records = new List<JournalRecordReport>();
        LogPosition? previous = preamble.Condition == BlockCondition.Valid ? preamble.Header.Before : null;
        var end = file.LastIndexOfAnyExcept((byte)0) + 1;
        var at = SegmentHeader.RecordsAt;
        while (at < end)
        {
            if (JournalRecord.TryRead(file[at..], number, salt, out var entry))
            {
                var whole = Math.Min(JournalRecord.SizeOf(entry.BodyLength), file.Length - at);
                var position = new LogPosition(entry.Index, entry.Term, entry.Chain);
                var isValid = JournalRecord.IsWhole(file[at..], entry)
                    && (previous is not { } last || JournalRecord.Continues(entry, last));
                records.Add(new(at, whole, isValid ? BlockCondition.Valid : BlockCondition.Corrupt, position, entry.Time,
                    entry.BodyLength, entry.Commit, entry.Flushed));
                previous = position;
                at += whole;
                continue;
            }
            var start = at;
            do
                at += JournalRecord.Alignment;
            while (at < end && !JournalRecord.TryRead(file[at..], number, salt, out _));
            at = Math.Min(at, end);
            records.Add(new(start, at - start, BlockCondition.Corrupt, default, default, 0, default, default));
            previous = null;
        }
        return new(number, file.Length, preamble, records);
    }

    public static ReadOnlySpan<byte> Body(ReadOnlySpan<byte> file, in JournalRecordReport record) =>
        file.Slice((int)record.Offset + JournalRecord.HeaderBytes, record.BodyBytes);

    /// <summary>Reads one chunk of a snapshot. The next one begins <see cref="SnapshotChunkReport.Bytes"/> after it.</summary>
    /// <param name="number">The number of the snapshot.</param>
    /// <param name="offset">The offset of the chunk in the file.</param>
    /// <param name="bytes">The bytes of the file from this offset on, at least the whole chunk.</param>
    public static SnapshotChunkReport Chunk(ulong number, long offset, ReadOnlySpan<byte> bytes)
    {
        var condition = SnapshotChunk.Read(bytes, out var chunk);
        if (condition != BlockCondition.Valid)
            return new(offset, bytes.Length, condition, default, 0, default);
        if (chunk.Snapshot != number || bytes.Length < SnapshotChunk.HeaderBytes + (long)chunk.PayloadBytes)
            return new(offset, bytes.Length, BlockCondition.Corrupt, chunk.Kind, chunk.Number, default);
        var payload = bytes.Slice(SnapshotChunk.HeaderBytes, chunk.PayloadBytes);
        var lacksPosition = chunk.Kind == SnapshotChunkKind.Header && payload.Length < SnapshotChecks.PositionBytes;
        var isValid = Crc32C.Of(payload) == chunk.PayloadChecksum && !lacksPosition;
        var position = isValid && chunk.Kind == SnapshotChunkKind.Header ? new FieldReader(payload).Position() : default;
        return new(offset, SnapshotChunk.HeaderBytes + payload.Length, isValid ? BlockCondition.Valid : BlockCondition.Corrupt,
            chunk.Kind, chunk.Number, position);
    }

    /// <summary>Extracts a valid chunk's payload from the given buffer, which must start at the chunk's header.</summary>
    public static ReadOnlySpan<byte> Payload(ReadOnlySpan<byte> bytes, in SnapshotChunkReport chunk) =>
        bytes[SnapshotChunk.HeaderBytes..(int)chunk.Bytes];

    /// <summary>Returns the number of records in the payload of a content chunk.</summary>
    public static int Records(ReadOnlySpan<byte> payload)
    {
        var records = 0;
        for (; payload.Length >= sizeof(int); records++)
            payload = payload[(int)Math.Min(sizeof(int) + (long)BinaryPrimitives.ReadUInt32LittleEndian(payload), payload.Length)..];
        return records;
    }

    /// <summary>
    /// Returns the length of the chunk that begins with <paramref name="bytes"/>, including its header; 0 if there is no valid header.
    /// </summary>
    public static long ChunkBytes(ReadOnlySpan<byte> bytes) =>
        SnapshotChunk.Read(bytes, out var chunk) == BlockCondition.Valid ? SnapshotChunk.HeaderBytes + (long)chunk.PayloadBytes : 0;
}
