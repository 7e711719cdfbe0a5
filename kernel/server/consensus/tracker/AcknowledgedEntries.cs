namespace Quorate.Kernel.Consensus;

/// <summary>
/// Remembers the entries that another member has acknowledged, in order to detect if its disk is later rolled back to an older copy.
/// </summary>
internal sealed class AcknowledgedEntries
{
    private AcknowledgedEntry _oldestPending, _newestPending;   // acknowledged, but not yet known to be committed

    /// <summary>The last committed entry that the member is known to have flushed, in this term or an earlier one.</summary>
    public AcknowledgedEntry LastCommitted { get; private set; }

    /// <summary>
    /// Whether the member's disk was rolled back: its log ended before <see cref="LastCommitted"/> when it connected, and has not caught up
    /// since.
    /// </summary>
    public bool IsDiskOutdated { get; private set; }

    /// <summary>
    /// Checks the last log index that the member announced on connecting, and marks its disk as outdated if acknowledged entries are
    /// missing.
    /// </summary>
    public void RecordLogEnd(LogIndex end) => IsDiskOutdated = end < LastCommitted.Index;

    /// <summary>Records how far the member's log matches this leader's. A disk that has caught up is no longer outdated.</summary>
    public void RecordMatch(LogIndex match) => IsDiskOutdated &= match < LastCommitted.Index;

    /// <summary>
    /// Records an entry that the member has acknowledged. Both the oldest and the newest uncommitted acknowledgement are kept. If only the
    /// newest were kept, a member that always runs ahead of the commit index would overwrite it before it commits, and <c>LastCommitted</c>
    /// would never advance.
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

    /// <summary>Forgets the acknowledged entries that are not known to be committed, because a new leader may replace them.</summary>
    public void ForgetPending() => _oldestPending = _newestPending = default;

    private void Remember(in AcknowledgedEntry entry)
    {
        if (entry.Index > LastCommitted.Index)
            LastCommitted = entry;
    }
}
