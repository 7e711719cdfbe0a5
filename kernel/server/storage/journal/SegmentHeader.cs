namespace Quorate.Kernel.Storage;

/// <summary>
/// The header of a journal segment, in its first sector. Segment numbers only grow: each start, truncation and rotation opens a new
/// segment, and no number is reused.
/// </summary>
/// <remarks>
/// Records of older segments from <see cref="First"/> on are evidence of nothing, neither of entries nor of damage. They were truncated, or
/// torn by a crash (docs/design/storage.md#truncation).
/// </remarks>
/// <param name="Number">The number of the segment, also in its file name.</param>
/// <param name="DiskId">The disk id of the member that wrote it.</param>
/// <param name="Before">The position before the first record.</param>
/// <param name="Flushed">The last entry that had been flushed when the segment was opened.</param>
internal readonly record struct SegmentHeader(ulong Number, ulong DiskId, LogPosition Before, LogIndex Flushed)
{
    /// <summary>The size of the header: a whole sector, so that a torn record cannot damage it.</summary>
    public const int Bytes = 512;

    /// <summary>
    /// The offset of the two slots for segment marks. Each is a <see cref="TailMarkState"/> in its own sector, written with a batch.
    /// </summary>
    public const int MarksAt = 1024;

    /// <summary>The number of bytes from which header and marks can be read.</summary>
    public const int PreambleBytes = MarksAt + 2 * TailMarkState.SlotBytes;

    /// <summary>The offset of the first record. No page holds both records and the segment marks that cover them.</summary>
    public const int RecordsAt = 4096;

    private const ulong Magic = 0x4C4E_524A_524F_5551;   // "QUORJRNL"
    private const int PayloadBytes = 44;

    public LogIndex First => Before.Index.Next;

    public void Write(Span<byte> sector)
    {
        var fields = new FieldWriter(SealedBlock.Payload(sector));
        fields.ULong(Number);
        fields.ULong(DiskId);
        fields.Position(Before);
        fields.ULong(Flushed.Value);
        SealedBlock.Seal(sector, Magic, fields.Length);
    }

    /// <summary>Returns the newer of the two segment marks; its sequence is 0 if there is none.</summary>
    public static TailMarkState ReadMark(ReadOnlySpan<byte> preamble, ulong number)
    {
        TailMarkState newest = default;
        for (var slot = 0; slot < 2; slot++)
        {
            var bytes = SealedBlock.At(preamble, MarksAt + slot * TailMarkState.SlotBytes, TailMarkState.SlotBytes);
            if (TailMarkState.Read(bytes, out var mark) == BlockCondition.Valid
                && mark.Segment == number && mark.Sequence > newest.Sequence)
                newest = mark;
        }
        return newest;
    }

    /// <summary>Reads the header of the segment in file <paramref name="number"/>.</summary>
    public static BlockCondition Read(ReadOnlySpan<byte> preamble, ulong number, out SegmentHeader header)
    {
        header = default;
        var condition = SealedBlock.Read(SealedBlock.At(preamble, 0, Bytes), Magic, out var payload, PayloadBytes);
        if (condition != BlockCondition.Valid)
            return condition;
        var fields = new FieldReader(payload);
        header = new(fields.ULong(), fields.ULong(), fields.Position(), new(fields.ULong()));
        return header.Number == number ? BlockCondition.Valid : BlockCondition.Damaged;
    }
}
