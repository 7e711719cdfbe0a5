namespace Quorate.Kernel.Consensus;

/// <summary>
/// Tracks how far in time a follower lags behind the leader's commit index. It is reset when the connection or the term changes.
/// </summary>
internal sealed class SyncState
{
    private (LogIndex Committed, Instant At) _target = (LogIndex.Max, default);

    /// <summary>
    /// The follower is known to hold every entry that was committed up to this time. It is <c>Instant.Never</c> until the follower first
    /// catches up.
    /// </summary>
    private Instant _syncedAt = Instant.Never;

    /// <summary>Whether the follower needed a snapshot to catch up.</summary>
    public bool NeededSnapshot { get; set; }

    /// <summary>
    /// Returns whether the follower is less than <paramref name="lag"/> behind the leader. If so, it holds every entry that was committed
    /// at least that long ago, but may lack newer ones.
    /// </summary>
    public bool IsWithin(TimeSpan lag, Instant now) => _syncedAt != Instant.Never && now - _syncedAt < lag;

    /// <summary>
    /// Updates the follower's lag from its match index, and returns true if it has just caught up for the first time. Under constant
    /// writes, a follower outside the fastest majority may never reach the current commit index, so it is also compared with a commit index
    /// sampled earlier.
    /// </summary>
    public bool Update(LogIndex match, LogIndex committed, Instant now)
    {
        var wasBehind = _syncedAt == Instant.Never;
        if (match >= committed)
            _syncedAt = now;
        else if (match >= _target.Committed)
            _syncedAt = _target.At;
        else if (_target.Committed != LogIndex.Max)
            return false;
        _target = (committed, now);
        return wasBehind && _syncedAt != Instant.Never;
    }

    public void Reset()
    {
        _target = (LogIndex.Max, default);
        _syncedAt = Instant.Never;
        NeededSnapshot = false;
    }
}
