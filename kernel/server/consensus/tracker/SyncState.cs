namespace Quorate.Kernel.Consensus;

/// <summary>How recently a follower has had all committed entries, on its present link and in the present term.</summary>
internal sealed class SyncState
{
    private (LogIndex Committed, Instant At) _target = (LogIndex.Max, default);

    /// <summary>The follower is known to hold every entry committed up to this time; never until it has caught up.</summary>
    private Instant _syncedAt = Instant.Never;

    /// <summary>Whether the follower has needed a snapshot.</summary>
    public bool NeededSnapshot { get; set; }

    /// <summary>Returns whether the follower has all entries that were committed less than <paramref name="lag"/> ago.</summary>
    public bool IsWithin(TimeSpan lag, Instant now) => _syncedAt != Instant.Never && now - _syncedAt < lag;

    /// <summary>
    /// Records a response. Under writes, a follower outside of the fastest majority may never have the newest commit, so it is measured
    /// against an earlier commit. Returns whether the follower has caught up for the first time.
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
