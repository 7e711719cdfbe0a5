namespace Quorate.Kernel.Members;

/// <summary>When the next part of a snapshot is due, and how many znodes it has (docs/design/snapshots.md#moving-cursor).</summary>
/// <remarks>
/// Requests wait while a part is written, so parts are small and most batches write none. The next part grows with elapsed time, so that
/// the snapshot completes on an idle server. It also grows with each applied entry, so that the snapshot completes before the log has grown
/// much, at any write rate.
/// </remarks>
internal sealed class SnapshotPace
{
    private const int ZnodesPerInterval = 128, ZnodesPerEntry = 16, LogBytesPerZnode = 64;

    /// <summary>
    /// The most znodes that elapsed time adds to a part. Once applied entries have added this many, the part is due immediately.
    /// </summary>
    private const int LargePart = 1024;

    private const int PartMax = 4 * LargePart;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(1);

    private Instant? _lastPartAt;
    private long _znodesForEntries;

    /// <summary>The time at which the next part is due at the latest.</summary>
    public Instant NextPartAt => _lastPartAt + Interval ?? Instant.Origin;

    /// <summary>Begins a snapshot. Its first part is large and due at once, so a small tree needs no second one.</summary>
    public void Begin()
    {
        _lastPartAt = null;
        _znodesForEntries = 0;
    }

    /// <summary>Counts an applied entry.</summary>
    public void Applied(int bodyLength) => _znodesForEntries += ZnodesPerEntry + bodyLength / LogBytesPerZnode;

    public bool IsPartDue(Instant now) => now >= NextPartAt || _znodesForEntries >= LargePart;

    /// <summary>Records that a part is written now, and returns its number of znodes. An urgent part is large.</summary>
    public int TakePart(Instant now, bool isUrgent)
    {
        var znodes = _znodesForEntries + (isUrgent ? LargePart : ZnodesForTime(now));
        _lastPartAt = now;
        _znodesForEntries = 0;
        return (int)Math.Min(znodes, PartMax);
    }

    private long ZnodesForTime(Instant now) =>
        _lastPartAt is { } last ? Math.Min((now - last).Ticks * ZnodesPerInterval / Interval.Ticks, LargePart) : LargePart;
}
