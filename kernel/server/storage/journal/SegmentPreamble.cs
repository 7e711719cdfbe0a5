namespace Quorate.Kernel.Storage;

/// <summary>A segment's header and flush mark, merged from the two preamble pages.</summary>
/// <param name="Condition">The condition of the header: valid if either copy is.</param>
/// <param name="Version">The format version of the header.</param>
/// <param name="Header">The header; meaningful only if it is valid.</param>
/// <param name="CorruptCopyAt">The offset of a corrupt copy of a valid header; null if there is none.</param>
/// <param name="Marked">The position in the newer flush mark; null if both are corrupt, or if the file ends within the preamble.</param>
internal readonly record struct SegmentPreamble(
    BlockCondition Condition, uint Version, SegmentHeader Header, int? CorruptCopyAt, LogPosition? Marked)
{
    /// <summary>Parses the preamble at the start of the segment file with the given number. Tolerates a truncated file.</summary>
    public static SegmentPreamble Read(ReadOnlySpan<byte> file, ulong number)
    {
        var first = ReadPage(file, 0, number);
        var second = ReadPage(file, SegmentHeader.PageBytes, number);
        var marked = file.Length < SegmentHeader.RecordsAt ? null : Newer(first.Marked, second.Marked);
        if (!first.IsReadable && second.IsReadable)
            return second with { CorruptCopyAt = 0, Marked = marked };
        if (first.Condition == BlockCondition.Valid && second.Header != first.Header)
            return first with { CorruptCopyAt = SegmentHeader.PageBytes, Marked = marked };
        return first with { Marked = marked };
    }

    private bool IsReadable => Condition is not (BlockCondition.Blank or BlockCondition.Corrupt);

    private static SegmentPreamble ReadPage(ReadOnlySpan<byte> file, int offset, ulong number)
    {
        var sector = SealedBlock.At(file, offset, SegmentHeader.Bytes);
        var condition = SegmentHeader.Read(sector, number, out var header);
        var slot = SealedBlock.At(file, offset + SegmentHeader.MarkAt, TailMarkState.SlotBytes);
        var hasMark = TailMarkState.Read(slot, out var mark) == BlockCondition.Valid && mark.Segment == number;
        LogPosition? marked = hasMark ? mark.Position : null;
        return new(condition, SealedBlock.VersionOf(sector), header, CorruptCopyAt: null, marked);
    }

    private static LogPosition? Newer(LogPosition? a, LogPosition? b) => a is null || b?.Index > a.Value.Index ? b : a;
}
