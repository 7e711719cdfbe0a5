namespace Quorate.Kernel.Storage;

/// <summary>
/// Describes a journal segment on disk: its number, the log position of the entry that precedes its first record, and its used size in
/// bytes.
/// </summary>
internal readonly record struct SegmentSpan(ulong Number, LogPosition Before, long Bytes)
{
    public LogIndex First => Before.Index.Next;
}

/// <summary>The state with which a journal starts: the result of recovery, or an empty journal.</summary>
/// <param name="Last">The position of the last entry, which has been flushed.</param>
/// <param name="VerifiedAfter">Recovery has verified that all records after this index belong to the log.</param>
/// <param name="NewestSegment">The number of the newest segment that may have had records; 0 if there is none.</param>
/// <param name="NextSegment">The number of the next segment. No record has ever been written under this number.</param>
/// <param name="Segments">The existing segments, sorted by number.</param>
/// <param name="Mark">The tail mark.</param>
internal sealed record JournalStart(
    LogPosition Last, LogIndex VerifiedAfter, ulong NewestSegment, ulong NextSegment, IReadOnlyList<SegmentSpan> Segments,
    TailMarkState Mark)
{
    /// <summary>The initial journal state for an empty data directory.</summary>
    public static JournalStart Empty { get; } = new(LogPosition.Start, LogIndex.Zero, 0, 1, [], TailMarkState.First);
}
