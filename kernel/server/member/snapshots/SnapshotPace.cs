namespace Quorate.Kernel.Members;

/// <summary>
/// Paces an incremental snapshot: decides when to write the next part, and how many znodes to include
/// (docs/design/snapshots.md#moving-cursor).
/// </summary>
/// <remarks>
/// Requests wait while a part is written, so parts are small and most batches write none. The next part grows with elapsed time, so that
/// the snapshot completes on an idle server. It also grows with each applied entry, so that the snapshot completes before the log has grown
/// much, at any write rate.
/// </remarks>
internal sealed class SnapshotPace
{
    private const int ZnodesPerInterval = 128, ZnodesPerEntry = 16, LogBytesPerZnode = 64;

    /// <summary>
    /// The size of a large snapshot part, in znodes. It caps the budget that accrues with elapsed time. When the budget from applied
    /// entries reaches it, the next part is written immediately.
    /// </summary>
    private const int LargePart = 1024;

    private const int PartMax = 4 * LargePart;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(1);

    private Instant? _lastPartAt;
    private long _znodesForEntries;

    /// <summary>The time at which the next part is due at the latest.</summary>
    public Instant NextPartAt => _lastPartAt + Interval ?? Instant.Origin;

    /// <summary>
    /// Resets the pacing for a new snapshot. The first part is large and due immediately, so a small tree is written in one go.
    /// </summary>
    public void Begin()
    {
        _lastPartAt = null;
        _znodesForEntries = 0;
    }

    /// <summary>Enlarges the next snapshot part for each applied entry, so that the snapshot keeps pace with the write rate.</summary>
    public void Applied(int bodyLength) => _znodesForEntries += ZnodesPerEntry + bodyLength / LogBytesPerZnode;

    public bool IsPartDue(Instant now) => now >= NextPartAt || _znodesForEntries >= LargePart;

    /// <summary>
    /// Returns how many znodes to write now, and resets the accrued budget. An urgent part gets at least <c>LargePart</c>.
    /// </summary>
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
