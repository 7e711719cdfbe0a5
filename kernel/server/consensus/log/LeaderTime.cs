namespace Quorate.Kernel.Consensus;

/// <summary>
/// Chooses the timestamps of a leader's entries, and detects wall-clock jumps so that they do not expire znodes early
/// (docs/design/statemachine.md#leader-time).
/// </summary>
/// <remarks>
/// A leader whose clock is far behind the log's timestamps cannot tell which of the two is wrong. It uses its clock, so that a wrong
/// timestamp does not persist. But if the clock was wrong and is later corrected, znodes written in the meantime suddenly look old. Every
/// member therefore compares entry timestamps with its monotonic clock, and excludes forward jumps (leaps) from a znode's age.
/// </remarks>
internal sealed class LeaderTime
{
    /// <summary>
    /// If the wall clock is behind the last entry's timestamp by at most this many milliseconds, new entries reuse that timestamp until the
    /// clock catches up. If it is further behind, timestamps jump back to the clock.
    /// </summary>
    public const long WaitMax = 20 * 60_000;

    /// <summary>
    /// The smallest forward jump of the timestamps, in milliseconds, that is treated as a clock jump. Any backward jump exceeds
    /// <see cref="WaitMax"/>, so the forward jump that later corrects it is always above this threshold.
    /// </summary>
    private const long LeapMin = WaitMax / 2;

    /// <summary>
    /// For how long after a restart or snapshot installation a member delays the expiry of old znodes, because it may have missed a forward
    /// clock jump. Without this limit, frequent restarts would keep znodes with long TTLs from ever expiring.
    /// </summary>
    private static readonly TimeSpan SuspicionMax = TimeSpan.FromHours(1);

    // The baseline for detecting forward clock jumps: the arrival time and timestamp of one entry. Of the entries since the last jump, it
    // is the one whose timestamp lagged furthest behind the monotonic clock.
    private ClockReading? _reference;
    private Instant _observedSince, _steadySince;
    private double _leapMilliseconds;

    /// <summary>Returns the timestamp for a new entry. <paramref name="last"/> is the timestamp of the previous entry.</summary>
    public WallTime Next(WallTime last, ClockReading now)
    {
        var behind = last.Milliseconds - now.Wall.Milliseconds;
        var time = behind is > 0 and <= WaitMax ? last : now.Wall;
        Observe(last, time, now.Instant);
        return time;
    }

    /// <summary>
    /// Detects a forward clock jump by comparing a new entry's timestamp with the monotonic clock. <paramref name="previous"/> is the
    /// timestamp of the previous entry.
    /// </summary>
    public void Observe(WallTime previous, WallTime time, Instant now)
    {
        if (_reference is not { } reference)
        {
            // Use the previous entry's timestamp as the baseline, to detect a clock jump that happened while this member was down. A new
            // log has no previous timestamp.
            reference = new(now, previous == default ? time : previous);
            _observedSince = _steadySince = now;
        }
        var leap = (double)time.Milliseconds - reference.Wall.Milliseconds - (now - reference.Instant).TotalMilliseconds;
        // Keep the baseline after a small forward step, so that many small steps add up to a detectable jump. That happens when a member
        // receives many entries at once after a partition.
        _reference = leap is > 0 and < LeapMin ? reference : new(now, time);
        if (leap < LeapMin)
            return;
        _steadySince = now;
        _leapMilliseconds += leap + LeapMin;   // add a margin, because a delayed entry makes the jump look smaller than it was
    }

    /// <summary>
    /// Resets clock jump detection after a snapshot is installed, because this member never sees the timestamps of the skipped entries.
    /// </summary>
    public void SkipEntries() => _reference = null;

    /// <summary>
    /// Returns whether a znode that has expired by the wall clock has also expired when forward clock jumps are excluded.
    /// </summary>
    /// <param name="modified">The mtime of the znode.</param>
    /// <param name="lifetime">How long the znode must stay after it was modified.</param>
    /// <param name="last">The time of the last entry.</param>
    /// <param name="now">The clocks of this leader.</param>
    public bool ConfirmsAge(WallTime modified, TimeSpan lifetime, WallTime last, ClockReading now)
    {
        Next(last, now);   // called for its side effect: detects a clock jump since the last entry
        if (now.Instant - _steadySince >= lifetime)
            return true;
        var age = (double)now.Wall.Milliseconds - modified.Milliseconds;
        var mayIncludeMissedLeap = age >= LeapMin && now.Instant - _observedSince < SuspicionMax;
        return !mayIncludeMissedLeap && age - _leapMilliseconds > lifetime.TotalMilliseconds;
    }
}
