namespace Quorate.Kernel.Storage;

/// <summary>A journal segment as recovery found it.</summary>
internal sealed class RecoveredSegment(ulong number, long length, SegmentPreamble preamble)
{
    public ulong Number => number;
    public long Length => length;
    public SegmentPreamble Preamble => preamble;
    public bool HasHeader => !IsUnreadable && preamble.Condition == BlockCondition.Valid;

    /// <summary>Whether reading the preamble has failed. The file may be intact, so it is kept.</summary>
    public bool IsUnreadable { get; init; }

    /// <summary>The index of the first record.</summary>
    public LogIndex First => preamble.Header.First;

    /// <summary>The log position of the entry that precedes the segment's first record.</summary>
    public LogPosition Before => preamble.Header.Before;

    /// <summary>
    /// The log index at which a later segment takes over. This segment's records at or above that index are no longer part of the log.
    /// </summary>
    public LogIndex Ceiling { get; set; } = LogIndex.Max;
}

/// <summary>The position of a write that a crash interrupted.</summary>
/// <param name="Segment">The number of the segment.</param>
/// <param name="Offset">The offset in its file.</param>
internal readonly record struct TornTail(ulong Segment, long Offset);

/// <summary>The point at which corruption cuts the log short.</summary>
/// <param name="Segment">The segment in which the missing entry should be.</param>
/// <param name="Offset">The offset in its file.</param>
/// <param name="LastGood">The last entry before the corruption.</param>
/// <param name="Flushed">The index up to which the log had been flushed.</param>
/// <param name="ExpectedEnd">The end of the log without the corruption; null if it is unknown.</param>
/// <param name="Text">A description for operators.</param>
internal sealed record JournalCorruption(
    ulong Segment, long Offset, LogPosition LastGood, LogIndex Flushed, LogPosition? ExpectedEnd, string Text);
