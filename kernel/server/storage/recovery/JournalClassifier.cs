namespace Quorate.Kernel.Storage;

/// <summary>The status of a journal record or an unparsable byte range, in the context of the whole journal.</summary>
internal enum RecordStatus : byte
{
    /// <summary>Part of the log.</summary>
    Valid,
    /// <summary>Replaced by a later segment or an installed snapshot. Recovery ignores it.</summary>
    Superseded,
    /// <summary>Part of a write that a crash interrupted, and not known to have been flushed. The next startup discards it.</summary>
    Torn,
    /// <summary>Should be part of the log, but is corrupt.</summary>
    Corrupt,
}

/// <summary>
/// Classifies journal records as valid, superseded, torn or corrupt, based on the result of a recovery. It does not modify the journal.
/// </summary>
/// <param name="segments">All segments, sorted by number. Their records are not used.</param>
/// <param name="firstSegment">The first segment of the log, from the superblock.</param>
/// <param name="namedSegment">The segment that the tail mark names.</param>
/// <param name="last">The last entry that recovery delivered.</param>
/// <param name="tornTail">The position of the torn tail, if there is one.</param>
internal sealed class JournalClassifier(
    IReadOnlyList<JournalSegmentReport> segments, ulong firstSegment, ulong namedSegment, LogIndex last, TornTail? tornTail)
{
    private readonly ulong _newest = NewestOf(segments, namedSegment);

    /// <summary>Returns the status of a segment's header. It is torn if a crash interrupted the opening of the segment.</summary>
    public RecordStatus ClassifyHeader(JournalSegmentReport segment)
    {
        if (segment.Number < firstSegment)
            return RecordStatus.Superseded;
        if (segment.Number > _newest)
            return RecordStatus.Torn;
        if (segment.Preamble is not { Condition: BlockCondition.Valid, CorruptCopyAt: null, Marked: not null })
            return RecordStatus.Corrupt;
        return segment.First >= CeilingOf(segment.Number) ? RecordStatus.Superseded : RecordStatus.Valid;
    }

    public RecordStatus[] ClassifyRecords(JournalSegmentReport segment)
    {
        var ceiling = segment.Number < firstSegment ? LogIndex.Zero : CeilingOf(segment.Number);
        var statuses = new RecordStatus[segment.Records.Count];
        var expected = segment.Condition == BlockCondition.Valid ? segment.First : LogIndex.Zero;
        for (var i = 0; i < statuses.Length; i++)
        {
            var record = segment.Records[i];
            var index = record.Position.Index > LogIndex.Zero ? record.Position.Index : expected;
            statuses[i] = index >= ceiling ? RecordStatus.Superseded
                : IsBehindTear(segment.Number, record.Offset, index) ? RecordStatus.Torn
                : record.Condition == BlockCondition.Valid ? RecordStatus.Valid
                : RecordStatus.Corrupt;
            expected = record.Condition == BlockCondition.Valid ? index.Next : index;
        }
        return statuses;
    }

    private bool IsBehindTear(ulong segment, long offset, LogIndex index)
    {
        var isInLog = index != LogIndex.Zero && index <= last;
        if (isInLog || tornTail is not { } tear)
            return false;
        return segment == tear.Segment && offset >= tear.Offset;
    }

    private LogIndex CeilingOf(ulong segment)
    {
        var ceiling = LogIndex.Max;
        foreach (var later in segments)
        {
            var counts = later.Condition == BlockCondition.Valid && later.Number <= _newest;
            if (counts && later.Number > segment && later.First < ceiling)
                ceiling = later.First;
        }
        return ceiling;
    }

    private static ulong NewestOf(IReadOnlyList<JournalSegmentReport> segments, ulong named)
    {
        var newest = named;
        foreach (var segment in segments)
            if (segment.Bytes > SegmentHeader.RecordsAt)
                newest = Math.Max(newest, segment.Number);
        return newest;
    }
}
