namespace Quorate.Kernel.Consensus;

/// <summary>The entries that another member has acknowledged. They show whether its disk is later reset to an older copy.</summary>
internal sealed class AcknowledgedEntries
{
    private AcknowledgedEntry _oldestPending, _newestPending;   // not known to be committed

    /// <summary>The last committed entry that the member is known to have flushed, in this term or an earlier one.</summary>
    public AcknowledgedEntry LastCommitted { get; private set; }

    /// <summary>Whether the member's log ended before <see cref="LastCommitted"/> when it connected, and has not caught up since.</summary>
    public bool IsDiskOutdated { get; private set; }

    /// <summary>Records the end of the member's log at the start of a link.</summary>
    public void RecordLogEnd(LogIndex end) => IsDiskOutdated = end < LastCommitted.Index;

    /// <summary>Records how far the member's log matches this leader's. A disk that has caught up is no longer outdated.</summary>
    public void RecordMatch(LogIndex match) => IsDiskOutdated &= match < LastCommitted.Index;

    /// <summary>
    /// Adds an acknowledged entry. The oldest and the newest entry are kept until they are committed. With the newest alone, no entry would
    /// ever be known as both committed and acknowledged if the member always acknowledges before the commit.
    /// </summary>
    public void Add(in AcknowledgedEntry entry, LogIndex committed)
    {
        if (entry.Term == default)
            return;
        if (_oldestPending == default)
            _oldestPending = entry;
        _newestPending = entry;
        CommitThrough(committed);
    }

    /// <summary>Updates <see cref="LastCommitted"/> after the commit index has advanced.</summary>
    public void CommitThrough(LogIndex committed)
    {
        if (_newestPending.Index <= committed)
        {
            Remember(_newestPending);
            ForgetPending();
        }
        else if (_oldestPending.Index <= committed)
        {
            Remember(_oldestPending);
            _oldestPending = _newestPending;
        }
    }

    /// <summary>Forgets the entries that are not known to be committed. They may never be.</summary>
    public void ForgetPending() => _oldestPending = _newestPending = default;

    private void Remember(in AcknowledgedEntry entry)
    {
        if (entry.Index > LastCommitted.Index)
            LastCommitted = entry;
    }
}
