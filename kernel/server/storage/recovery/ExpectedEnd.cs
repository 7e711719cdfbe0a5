namespace Quorate.Kernel.Storage;

/// <summary>Where the log would end without corruption: at or after the last entry that the member may have acknowledged.</summary>
/// <remarks>
/// It begins at the newest flush mark, and follows the intact records of the newest segment from there. It crosses a gap only if a later
/// record proves that the gap had been flushed. Any other gap is in the last batch, of which a crash may keep or lose any sectors.
/// </remarks>
/// <param name="snapshot">The last entry of the newest snapshot.</param>
internal sealed class ExpectedEnd(LogPosition snapshot)
{
    public LogPosition Position { get; private set; } = snapshot;

    /// <summary>The highest index that any flush mark covers.</summary>
    public LogIndex Flushed { get; private set; } = snapshot.Index;

    /// <summary>The first entry whose term or chain value conflicts with the snapshot or a flush mark; null if there is none.</summary>
    public LogIndex? ContradictedAt { get; private set; }

    /// <summary>Adds a position that had been flushed. Call this before the first record.</summary>
    public void AddFlushMark(in LogPosition mark)
    {
        if (!mark.IsNewerThan(Position))
            return;
        Position = mark;
        Flushed = mark.Index;
    }

    /// <summary>Adds the next record with an intact header. It is whole if its body is intact too.</summary>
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
