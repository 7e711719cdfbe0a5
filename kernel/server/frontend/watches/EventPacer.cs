namespace Quorate.Kernel.Frontend;

/// <summary>
/// Rate-limits the events of one-shot child watches (docs/design/watches.md#delayed-events). Many clients read the whole list after each
/// event. So while a large, heavily watched directory keeps changing, its events are sent together, once in each interval.
/// </summary>
internal sealed class EventPacer(Limits limits)
{
    /// <summary>The longest interval. Events are promised within one second, and the rest is a margin for late timers.</summary>
    private const int MillisecondsMax = 900;

    /// <summary>The current interval of a directory, and the watchers whose events were delayed in it.</summary>
    private record struct Pace(Instant ChangedAt, Instant EndsAt, TimeSpan Interval, int Watchers);

    // Keyed by slot. Swapping the two generations drops quiet directories without a scan.
    private Dictionary<int, Pace> _recent = [], _older = [];
    private Instant _swapAt;

    /// <summary>Until this time <see cref="RecordChange"/> must be called even for a change that nobody watches.</summary>
    public Instant BusyUntil { get; private set; }

    /// <summary>Whether events of the directory in this slot may be delayed now.</summary>
    public bool IsDelaying(int directory, Instant now) =>
        (_recent.TryGetValue(directory, out var pace) || _older.TryGetValue(directory, out pace)) && now < pace.EndsAt;

    /// <summary>Records a change of the children of a large directory.</summary>
    /// <param name="directory">The slot of the directory.</param>
    /// <param name="listBytes">The size of its list after the change.</param>
    /// <param name="watchers">The number of one-shot watches that the change fires.</param>
    /// <param name="now">The time of the change.</param>
    /// <returns>When their events are due.</returns>
    public Instant RecordChange(int directory, long listBytes, int watchers, Instant now)
    {
        if (now >= _swapAt)
        {
            (_recent, _older) = (_older, _recent);
            _swapAt = now + TimeSpan.FromMilliseconds(MillisecondsMax);
            _recent.Clear();
        }
        var isKnown = _recent.TryGetValue(directory, out var pace) || _older.TryGetValue(directory, out pace);
        var isFirst = !isKnown || now - pace.ChangedAt >= pace.Interval;
        if (isFirst)
            pace = Begin(now, listBytes, watchers);
        else if (now >= pace.EndsAt)   // some watchers of the last interval may still be reading, and have no watch yet
            pace = Begin(pace.EndsAt, listBytes, Math.Max(watchers, pace.Watchers));
        if (pace.Interval == TimeSpan.Zero)
            return now;
        _recent[directory] = pace with { ChangedAt = now, Watchers = isFirst ? 0 : pace.Watchers + watchers };
        BusyUntil = Instant.Later(BusyUntil, now + pace.Interval);
        return isFirst ? now : pace.EndsAt;
    }

    private Pace Begin(Instant at, long listBytes, int watchers)
    {
        var milliseconds = watchers < limits.PacedWatchers ? 0 : listBytes * watchers * 1000 / limits.PacedBytesPerSecond;
        var interval = TimeSpan.FromMilliseconds(Math.Min(milliseconds, MillisecondsMax));
        return new(at, at + interval, interval, Watchers: 0);
    }
}
