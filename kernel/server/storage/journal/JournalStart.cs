namespace Quorate.Kernel.Storage;

/// <summary>An existing segment: its number, the position before its first record, and its used size in bytes.</summary>
internal readonly record struct SegmentSpan(ulong Number, LogPosition Before, long Bytes)
{
    public LogIndex First => Before.Index.Next;
}

/// <summary>The state with which a journal starts: the result of recovery, or an empty journal.</summary>
/// <param name="Last">The position of the last entry, which has been flushed.</param>
/// <param name="VerifiedAfter">The entry after which recovery has verified that the records belong to the log.</param>
/// <param name="NewestSegment">The number of the newest segment that may have had records; 0 if there is none.</param>
/// <param name="NextSegment">The number of the next segment. No record has ever been written under this number.</param>
/// <param name="Segments">The existing segments, sorted by number.</param>
/// <param name="Mark">The tail mark.</param>
internal sealed record JournalStart(
    LogPosition Last, LogIndex VerifiedAfter, ulong NewestSegment, ulong NextSegment, IReadOnlyList<SegmentSpan> Segments,
    TailMarkState Mark)
{
    /// <summary>The state of a journal in an empty folder.</summary>
    public static JournalStart Empty { get; } = new(LogPosition.Start, LogIndex.Zero, 0, 1, [], TailMarkState.First);
}
