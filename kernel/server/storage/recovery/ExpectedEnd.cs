namespace Quorate.Kernel.Storage;

/// <summary>
/// Determines during recovery where the log would end if nothing were corrupt. The result is at or after the last entry that the member may
/// have acknowledged.
/// </summary>
/// <remarks>
/// The position starts at the newest flush mark and advances over the intact records of the newest segment. It moves past missing records
/// only if a later record proves that they had been flushed. Otherwise they belong to the last, unflushed batch, any sector of which may be
/// lost in a crash.
/// </remarks>
/// <param name="snapshot">The last entry of the newest snapshot.</param>
internal sealed class ExpectedEnd(LogPosition snapshot)
{
    public LogPosition Position { get; private set; } = snapshot;

    /// <summary>The highest log index that is known to have been flushed.</summary>
    public LogIndex Flushed { get; private set; } = snapshot.Index;

    /// <summary>The first entry whose term or chain value conflicts with the snapshot or a flush mark; null if there is none.</summary>
    public LogIndex? ContradictedAt { get; private set; }

    /// <summary>Records that the log had been flushed up to the given position. Call this before adding any records.</summary>
    public void AddFlushMark(in LogPosition mark)
    {
        if (!mark.IsNewerThan(Position))
            return;
        Position = mark;
        Flushed = mark.Index;
    }

    /// <summary>
    /// Processes the next record that has an intact header. <paramref name="isWhole"/> tells whether its body is intact too.
    /// </summary>
    public void AddRecord(in JournalEntry entry, bool isWhole)
    {
        if (entry.Index == Position.Index && entry.Position != Position)
            ContradictedAt ??= entry.Index;
        if (entry.Flushed > Flushed)
            Flushed = entry.Flushed;
        var followsFlushedGap = entry.Flushed > Position.Index;
        if (followsFlushedGap || (isWhole && JournalRecord.Continues(entry, Position)))
            Position = entry.Position;
    }
}
