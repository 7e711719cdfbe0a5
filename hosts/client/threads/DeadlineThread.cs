namespace Quorate;

/// <summary>Runs timers on a dedicated thread. .NET timers run on the thread pool, so thread pool starvation would delay them.</summary>
/// <remarks>The thread exists while a timer is set. A callback must not block, throw, or call code of the application.</remarks>
/// <param name="now">Reads a monotonic clock.</param>
/// <param name="startThread">Runs an action on a new thread.</param>
internal sealed class DeadlineThread(Func<TimeSpan> now, Action<Action> startThread)
{
    private static readonly TimeSpan LongestDelay = TimeSpan.MaxValue / 2;

    private readonly object _gate = new();
    private readonly SortedSet<Deadline> _deadlines = new(Comparer<Deadline>.Create(static (a, b) => a.Order.CompareTo(b.Order)));
    private long _lastNumber;
    private bool _isRunning;

    /// <summary>Creates an unarmed one-shot timer. Disposing it does not wait for a running callback.</summary>
    public ITimer CreateTimer(Action callback) => new Deadline(this, callback);

    private bool Set(Deadline deadline, TimeSpan delay)
    {
        lock (_gate)
        {
            if (deadline.IsDisposed)
                return false;
            _deadlines.Remove(deadline);
            if (delay == Timeout.InfiniteTimeSpan || delay > LongestDelay)
                return true;
            if (!_isRunning)
                startThread(Run);
            _isRunning = true;
            deadline.Order = (now() + delay, ++_lastNumber);
            _deadlines.Add(deadline);
            if (_deadlines.Min == deadline)
                Monitor.Pulse(_gate);
            return true;
        }
    }

    private void Remove(Deadline deadline)
    {
        lock (_gate)
        {
            deadline.IsDisposed = true;
            _deadlines.Remove(deadline);
            if (_deadlines.Count == 0)
                Monitor.Pulse(_gate);
        }
    }

    private void Run()
    {
        // Outside the lock: a callback takes the lock of its client, under which other threads set timers.
        while (WaitForNext() is { } due)
            due.Callback();
    }

    /// <summary>Waits until a timer is due, and takes it. Returns null if none is set, and the thread must then end.</summary>
    private Deadline? WaitForNext()
    {
        lock (_gate)
        {
            while (_deadlines.Min is { } first)
            {
                var left = first.Order.DueAt - now();
                if (left <= TimeSpan.Zero)
                {
                    _deadlines.Remove(first);
                    return first;
                }
                Monitor.Wait(_gate, (int)Math.Min(Math.Ceiling(left.TotalMilliseconds), int.MaxValue));
            }
            _isRunning = false;
            return null;
        }
    }

    private sealed class Deadline(DeadlineThread thread, Action callback) : ITimer
    {
        public Action Callback => callback;

        /// <summary>The sort key. The number breaks ties between timers with the same due time.</summary>
        public (TimeSpan DueAt, long Number) Order { get; set; }

        public bool IsDisposed { get; set; }

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            ArgumentOutOfRangeException.ThrowIfLessThan(dueTime, Timeout.InfiniteTimeSpan);
            ArgumentOutOfRangeException.ThrowIfNotEqual(period, Timeout.InfiniteTimeSpan);
            return thread.Set(this, dueTime);
        }

        public void Dispose() => thread.Remove(this);

        public ValueTask DisposeAsync()
        {
            Dispose();
            return default;
        }
    }
}
