namespace Quorate.Simulation.Times;

/// <summary>The clocks of a computer: a monotonic one with an arbitrary start, and a wall clock that can be set. Both drift.</summary>
/// <param name="begin">The monotonic time at the beginning of the simulation.</param>
/// <param name="wall">The wall time at the beginning of the simulation.</param>
/// <param name="drift">The drift in parts per million. A positive drift makes the clock fast.</param>
internal sealed class DriftingClock(Instant begin, WallTime wall, int drift)
{
    /// <summary>
    /// Deadlines further away than this are treated as never. No run lasts that long, and the cap keeps the drift arithmetic from
    /// overflowing.
    /// </summary>
    private const long Horizon = 100 * TimeSpan.TicksPerDay;

    private const long Million = 1_000_000;

    private long _trueBase;
    private long _latestWallBeforeJump = long.MinValue;
    private int _lowestDrift = drift;
    private long _localBase = begin.Ticks;
    private long _wall = wall.Milliseconds - begin.Ticks / TimeSpan.TicksPerMillisecond;

    /// <summary>The drift in parts per million. A positive drift makes the clock fast.</summary>
    public int Drift { get; private set; } = drift;

    /// <summary>The largest drift so far in either direction, in parts per million.</summary>
    public int LargestDrift { get; private set; } = Math.Abs(drift);

    /// <summary>Reads the monotonic clock and the wall clock at the given simulation time.</summary>
    public ClockReading Read(TrueTime now)
    {
        var local = _localBase + Elapsed(now.Ticks - _trueBase);
        return new(new(local), new(_wall + local / TimeSpan.TicksPerMillisecond));
    }

    /// <summary>
    /// Returns the simulation time at which this monotonic clock reaches <paramref name="instant"/>, or <see cref="TrueTime.Never"/> if
    /// that is more than 100 days away.
    /// </summary>
    public TrueTime When(Instant instant)
    {
        if (instant == Instant.Never)
            return TrueTime.Never;
        var wanted = instant.Ticks - _localBase;
        if (wanted <= 0)
            return new(_trueBase);
        if (wanted > Horizon)
            return TrueTime.Never;
        var span = wanted - wanted * Drift / (Million + Drift);
        while (Elapsed(span) < wanted)
            span++;
        while (span > 0 && Elapsed(span - 1) >= wanted)
            span--;
        return new(_trueBase + span);
    }

    /// <summary>Returns a lower bound on how far the clock advanced in a span of true time, using its slowest rate so far.</summary>
    public TimeSpan AdvanceAtLeast(TimeSpan span) => new(span.Ticks + span.Ticks * _lowestDrift / Million);

    public void SetDrift(TrueTime now, int drift)
    {
        _localBase = Read(now).Instant.Ticks;
        _trueBase = now.Ticks;
        (Drift, _lowestDrift, LargestDrift) = (drift, Math.Min(drift, _lowestDrift), Math.Max(Math.Abs(drift), LargestDrift));
    }

    /// <summary>Moves the wall clock forward or back. The monotonic clock is not affected.</summary>
    public void Jump(TrueTime now, TimeSpan by)
    {
        _latestWallBeforeJump = LatestWall(now).Milliseconds;
        _wall += (long)by.TotalMilliseconds;
    }

    /// <summary>
    /// Returns the highest time that the wall clock has ever shown. After a backward jump, this is later than its current reading.
    /// </summary>
    public WallTime LatestWall(TrueTime now) => new(Math.Max(_latestWallBeforeJump, Read(now).Wall.Milliseconds));

    private long Elapsed(long span) => span + span * Drift / Million;
}
