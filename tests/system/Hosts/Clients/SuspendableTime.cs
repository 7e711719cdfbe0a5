namespace Quorate.Tests.Hosts.Clients;

/// <summary>A manual clock that can simulate a machine suspend, during which timestamps advance but timers do not count down.</summary>
internal sealed class SuspendableTime : TimeProvider
{
    private readonly Lock _gate = new();
    private readonly List<Timer> _timers = [];
    private long _awakeTime = TimeSpan.TicksPerHour, _asleep;

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    /// <summary>The time until the next timer is due.</summary>
    public TimeSpan Next
    {
        get
        {
            lock (_gate)
                return _timers.Count == 0 ? TimeSpan.MaxValue : new(_timers.Min(static timer => timer.Due) - _awakeTime);
        }
    }

    public override long GetTimestamp()
    {
        lock (_gate)
            return _awakeTime + _asleep;
    }

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        Assert.Equal(Timeout.InfiniteTimeSpan, period);
        var timer = new Timer(this, () => callback(state));
        timer.Change(dueTime, period);
        return timer;
    }

    /// <summary>Simulates a suspend of the given duration: advances the clock, but not the timers.</summary>
    public void Sleep(TimeSpan time)
    {
        lock (_gate)
            _asleep += time.Ticks;
    }

    /// <summary>Advances the time and runs the timers that are due.</summary>
    public void Pass(TimeSpan time)
    {
        Timer[] due;
        lock (_gate)
        {
            _awakeTime += time.Ticks;
            due = [.. _timers.Where(timer => timer.Due <= _awakeTime)];
            foreach (var timer in due)
                _timers.Remove(timer);
        }
        foreach (var timer in due)
            timer.Fire();
    }

    private sealed class Timer(SuspendableTime time, Action fire) : ITimer
    {
        public long Due { get; private set; }

        public void Fire() => fire();

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            lock (time._gate)
            {
                time._timers.Remove(this);
                if (dueTime == Timeout.InfiniteTimeSpan)
                    return true;
                Due = time._awakeTime + dueTime.Ticks;
                time._timers.Add(this);
                return true;
            }
        }

        public void Dispose()
        {
            lock (time._gate)
                time._timers.Remove(this);
        }

        public ValueTask DisposeAsync()
        {
            Dispose();
            return default;
        }
    }
}
