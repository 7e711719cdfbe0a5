namespace Quorate.Hosts.Memory;

/// <summary>
/// Exposes a <see cref="ManualTime"/> as a <c>TimeProvider</c> for clients and application code. Timers fire in order when the time is
/// advanced past their due times, on the thread that advances it.
/// </summary>
internal sealed class ManualClock(ManualTime time) : TimeProvider
{
    private readonly Lock _gate = new();
    private readonly PriorityQueue<ManualTimer, (long Due, long Number)> _due = new();
    private long _numbers;

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override TimeZoneInfo LocalTimeZone => TimeZoneInfo.Utc;

    /// <summary>When the next timer fires.</summary>
    public Instant NextDue
    {
        get
        {
            lock (_gate)
                return FirstDue() is { } due ? new(due) : Instant.Never;
        }
    }

    public override long GetTimestamp() => time.Now.Instant.Ticks;

    public override DateTimeOffset GetUtcNow() => DateTimeOffset.FromUnixTimeMilliseconds(time.Now.Wall.Milliseconds);

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new ManualTimer(this, callback, state);
        timer.Change(dueTime, period);
        return timer;
    }

    /// <summary>Fires the timers that are due. Do not hold a lock when calling this, because timer callbacks run arbitrary code.</summary>
    public void Fire()
    {
        while (Take() is { } timer)
            timer.Fire();
    }

    private ManualTimer? Take()
    {
        lock (_gate)
            return FirstDue() <= GetTimestamp() ? _due.Dequeue() : null;
    }

    /// <summary>Returns when the next timer is due, after discarding the stale queue entries of rescheduled or disposed timers.</summary>
    private long? FirstDue()
    {
        for (; _due.TryPeek(out var timer, out var key); _due.Dequeue())
            if (timer.Number == key.Number)
                return key.Due;
        return null;
    }

    private sealed class ManualTimer(ManualClock clock, TimerCallback callback, object? state) : ITimer
    {
        private TimeSpan _period;

        /// <summary>Identifies the timer's current queue entry, so that stale entries are skipped; 0 if the timer is not armed.</summary>
        public long Number { get; private set; }

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            lock (clock._gate)
            {
                _period = period;
                Number = 0;
                if (dueTime == Timeout.InfiniteTimeSpan)
                    return true;
                Number = ++clock._numbers;
                clock._due.Enqueue(this, (clock.GetTimestamp() + dueTime.Ticks, Number));
                return true;
            }
        }

        public void Fire()
        {
            Change(_period > TimeSpan.Zero ? _period : Timeout.InfiniteTimeSpan, _period);
            callback(state);
        }

        public void Dispose() => Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);

        public ValueTask DisposeAsync()
        {
            Dispose();
            return default;
        }
    }
}
