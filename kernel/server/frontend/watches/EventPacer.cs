namespace Quorate.Kernel.Frontend;

/// <summary>
/// Rate-limits the events of one-shot child watches (docs/design/watches.md#delayed-events). Many clients re-read all children after each
/// event. So while a large, heavily watched parent znode (a directory) keeps changing, its events are batched and sent once per interval.
/// </summary>
internal sealed class EventPacer(Limits limits)
{
    /// <summary>
    /// The longest pacing interval. Events must be delivered within one second; the remaining 100 ms allow for late timers.
    /// </summary>
    private const int MillisecondsMax = 900;

    /// <summary>
    /// The pacing state of one parent znode: its current interval, and how many watchers' events that interval has delayed.
    /// </summary>
    private record struct Pace(Instant ChangedAt, Instant EndsAt, TimeSpan Interval, int Watchers);

    // Keyed by the parent znode's slot in the tree. The older dictionary is periodically cleared and swapped with the recent one, which
    // evicts idle znodes without a scan.
    private Dictionary<int, Pace> _recent = [], _older = [];
    private Instant _swapAt;

    /// <summary>Until this time <see cref="RecordChange"/> must be called even for a change that nobody watches.</summary>
    public Instant BusyUntil { get; private set; }

    /// <summary>Whether the parent znode in the given slot is within a pacing interval, and so may have delayed child events.</summary>
    public bool IsDelaying(int directory, Instant now) =>
        (_recent.TryGetValue(directory, out var pace) || _older.TryGetValue(directory, out pace)) && now < pace.EndsAt;

    /// <summary>Records a change of the children of a large directory.</summary>
    /// <param name="directory">The slot of the directory.</param>
    /// <param name="listBytes">The size of the directory's child list after the change.</param>
    /// <param name="watchers">The number of one-shot watches that the change fires.</param>
    /// <param name="now">The time of the change.</param>
    /// <returns>The time at which to send the events of the fired watches.</returns>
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
        // Clients notified in the last interval may not have set their watches again yet, so use the larger watcher count.
        else if (now >= pace.EndsAt)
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
