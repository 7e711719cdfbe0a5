namespace Quorate.Simulation.Times;

/// <summary>
/// A clock that is at all times at least as fast as every member's. Sessions are timed by members, so no timeout can elapse sooner than on
/// this clock. The clocks of clients do not affect it.
/// </summary>
/// <param name="bound">The maximum drift of a clock without a rate fault, in parts per million.</param>
internal sealed class FastestClock(int bound)
{
    private const long Million = 1_000_000;

    private readonly List<(TrueTime From, int Drift)> _rates = [(TrueTime.Start, bound)];

    /// <summary>Records the drift of the member whose clock is the fastest from now on.</summary>
    public void SetDrift(TrueTime now, int drift)
    {
        drift = Math.Max(drift, bound);
        if (drift != _rates[^1].Drift)
            _rates.Add((now, drift));
    }

    /// <summary>
    /// Returns when the clock has advanced by <paramref name="span"/> since <paramref name="start"/>. A result in the future assumes the
    /// current rate, so it must not be stored.
    /// </summary>
    public TrueTime After(TrueTime start, TimeSpan span)
    {
        // In millionths of a tick, so that a change of rate causes no rounding error.
        var remaining = (Int128)span.Ticks * Million;
        var period = _rates.Count - 1;
        while (period > 0 && _rates[period].From > start)
            period--;
        for (; period + 1 < _rates.Count; period++)
        {
            var end = _rates[period + 1].From;
            var advance = (Int128)(end - start).Ticks * (Million + _rates[period].Drift);
            if (advance >= remaining)
                break;
            remaining -= advance;
            start = end;
        }
        return start + new TimeSpan((long)(remaining / (Million + _rates[period].Drift)));
    }
}
