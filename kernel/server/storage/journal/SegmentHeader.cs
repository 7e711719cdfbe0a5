namespace Quorate.Kernel.Storage;

/// <summary>
/// The header of a journal segment. A new segment with a higher number is opened after each server restart, after each log truncation, and
/// when the current segment is full.
/// </summary>
/// <remarks>
/// A segment begins with a preamble of two pages. Each holds a copy of the header and a slot for a flush mark, so either page can be lost.
/// Records of older segments from <see cref="First"/> on are superseded: they were truncated, or torn by a crash
/// (docs/design/storage.md#segments).
/// </remarks>
/// <param name="Number">The number of the segment, also in its file name.</param>
/// <param name="DiskId">The disk id of the member that wrote it.</param>
/// <param name="Before">The position before the first record. It was flushed before the header was written.</param>
internal readonly record struct SegmentHeader(ulong Number, ulong DiskId, LogPosition Before)
{
    /// <summary>
    /// The size of one copy of the header, in bytes. It fills a whole sector, so that a torn write of the nearby flush mark cannot corrupt
    /// it.
    /// </summary>
    public const int Bytes = 512;

    /// <summary>The size of each page of the preamble in bytes.</summary>
    public const int PageBytes = 4096;

    /// <summary>The offset of the flush mark in its page.</summary>
    public const int MarkAt = 1024;

    /// <summary>The size of the preamble, and so the offset of the first record.</summary>
    public const int RecordsAt = 2 * PageBytes;

    private const ulong Magic = 0x4C4E_524A_524F_5551;   // "QUORJRNL"
    private const int PayloadBytes = 36;

    public LogIndex First => Before.Index.Next;

    /// <summary>Creates the segment: writes and flushes its preamble.</summary>
    public void WritePreamble(DiskRequests disk, Effects effects)
    {
        Span<byte> preamble = stackalloc byte[RecordsAt];
        preamble.Clear();
        Write(preamble[..Bytes]);
        new TailMarkState(0, Before, Number).Write(preamble.Slice(MarkAt, TailMarkState.SlotBytes));
        preamble[..PageBytes].CopyTo(preamble[PageBytes..]);
        var file = new DiskFile(DiskFileKind.Journal, Number);
        disk.Write(effects, file, 0, preamble);
        disk.Flush(effects, file);
    }

    public void Write(Span<byte> sector)
    {
        var fields = new FieldWriter(SealedBlock.Payload(sector));
        fields.ULong(Number);
        fields.Position(Before);
        fields.ULong(DiskId);
        SealedBlock.Seal(sector, Magic, fields.Length);
    }

    /// <summary>
    /// Parses one copy of a segment header. It counts as corrupt unless its segment number equals <paramref name="number"/>, the number in
    /// the file name.
    /// </summary>
    public static BlockCondition Read(ReadOnlySpan<byte> sector, ulong number, out SegmentHeader header)
    {
        header = default;
        var condition = SealedBlock.Read(sector, Magic, out var payload, PayloadBytes);
        if (condition != BlockCondition.Valid)
            return condition;
        if (SealedBlock.VersionOf(sector) < FormatVersion.First)
            return BlockCondition.Older;
        var fields = new FieldReader(payload);
        if (fields.ULong() != number)
            return BlockCondition.Corrupt;
        header = new(number, Before: fields.Position(), DiskId: fields.ULong());
        return BlockCondition.Valid;
    }
}
