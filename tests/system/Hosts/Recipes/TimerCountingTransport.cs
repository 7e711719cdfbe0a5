using System.Collections.Concurrent;

namespace Quorate.Tests.Hosts.Recipes;

/// <summary>
/// Wraps a transport to count the client's armed timers. Like a real clock, it keeps their callbacks reachable, so that leak tests also see
/// the objects that a forgotten timer retains.
/// </summary>
internal sealed class TimerCountingTransport(ClientTransport inner) : ClientTransport
{
    private readonly Clock _clock = new(inner.Time);

    internal override TimeProvider Time => _clock;

    public int Timers => _clock.Armed.Count;

    internal override IClientLink Connect(ServerAddress server, ILinkOwner owner) => inner.Connect(server, owner);

    private sealed class Clock(TimeProvider inner) : TimeProvider
    {
        /// <summary>The timers that are set, and whether each is periodic.</summary>
        public ConcurrentDictionary<CountedTimer, bool> Armed { get; } = new();

        public override long TimestampFrequency => inner.TimestampFrequency;

        public override long GetTimestamp() => inner.GetTimestamp();

        public override DateTimeOffset GetUtcNow() => inner.GetUtcNow();

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            var timer = new CountedTimer(this, inner, () => callback(state));
            timer.Change(dueTime, period);
            return timer;
        }
    }

    private sealed class CountedTimer : ITimer
    {
        private readonly Clock _clock;
        private readonly Action _callback;
        private readonly ITimer _inner;

        public CountedTimer(Clock clock, TimeProvider inner, Action callback)
        {
            _clock = clock;
            _callback = callback;
            _inner = inner.CreateTimer(_ => Fire(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        }

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            if (dueTime == Timeout.InfiniteTimeSpan)
                _clock.Armed.TryRemove(this, out _);
            else
                _clock.Armed[this] = period > TimeSpan.Zero;
            return _inner.Change(dueTime, period);
        }

        public void Dispose()
        {
            _clock.Armed.TryRemove(this, out _);
            _inner.Dispose();
        }

        public ValueTask DisposeAsync()
        {
            Dispose();
            return default;
        }

        private void Fire()
        {
            _clock.Armed.TryRemove(new(this, false));
            _callback();
        }
    }
}
