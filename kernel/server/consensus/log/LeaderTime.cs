namespace Quorate.Kernel.Consensus;

/// <summary>
/// The time that a leader records in its entries, and how far a member can trust it (docs/design/statemachine.md#leader-time).
/// </summary>
/// <remarks>
/// A leader whose clock is far behind the log's timestamps cannot tell which is wrong. It follows its clock, so that a wrong timestamp does
/// not persist. If the clock was wrong, correcting it makes new znodes look old. Every member therefore compares entry timestamps with its
/// monotonic clock, and excludes forward jumps (leaps) from a znode's age.
/// </remarks>
internal sealed class LeaderTime
{
    /// <summary>If the clock is behind the log by at most this many milliseconds, timestamps stand still until it catches up.</summary>
    public const long WaitMax = 20 * 60_000;

    /// <summary>
    /// The smallest forward jump that counts as a leap, in milliseconds. Timestamps only step back by more than <see cref="WaitMax"/>, so
    /// the later correction is always large enough to detect.
    /// </summary>
    private const long LeapMin = WaitMax / 2;

    /// <summary>
    /// How long a member assumes that it may have missed a leap. Without a limit, frequent restarts would keep znodes with long TTLs from
    /// ever expiring.
    /// </summary>
    private static readonly TimeSpan SuspicionMax = TimeSpan.FromHours(1);

    private ClockReading? _reference;   // the entry since the last leap whose time was furthest behind the monotonic clock
    private Instant _observedSince, _steadySince;
    private double _leapMilliseconds;

    /// <summary>Returns the time of the entry that follows one with the time <paramref name="last"/>.</summary>
    public WallTime Next(WallTime last, ClockReading now)
    {
        var behind = last.Milliseconds - now.Wall.Milliseconds;
        var time = behind is > 0 and <= WaitMax ? last : now.Wall;
        Observe(last, time, now.Instant);
        return time;
    }

    /// <summary>Compares the time of a new entry, which follows one at <paramref name="previous"/>, with the monotonic clock.</summary>
    public void Observe(WallTime previous, WallTime time, Instant now)
    {
        if (_reference is not { } reference)
        {
            // The clock may have been corrected while this member was down. An initial state has no time.
            reference = new(now, previous == default ? time : previous);
            _observedSince = _steadySince = now;
        }
        var leap = (double)time.Milliseconds - reference.Wall.Milliseconds - (now - reference.Instant).TotalMilliseconds;
        // Small steps forward add up, as when a member that was cut off gets many entries at once.
        _reference = leap is > 0 and < LeapMin ? reference : new(now, time);
        if (leap < LeapMin)
            return;
        _steadySince = now;
        _leapMilliseconds += leap + LeapMin;   // an entry that arrives late makes its leap look smaller
    }

    /// <summary>Records that a snapshot has taken the place of entries, whose times this member never sees.</summary>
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
        Next(last, now);   // the clock may have leapt since the last entry
        if (now.Instant - _steadySince >= lifetime)
            return true;
        var age = (double)now.Wall.Milliseconds - modified.Milliseconds;
        var mayIncludeMissedLeap = age >= LeapMin && now.Instant - _observedSince < SuspicionMax;
        return !mayIncludeMissedLeap && age - _leapMilliseconds > lifetime.TotalMilliseconds;
    }
}
