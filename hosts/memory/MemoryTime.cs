using System.Diagnostics;

namespace Quorate.Hosts.Memory;

/// <summary>Represents an in-memory server's clock: either the system clock or one that is advanced manually.</summary>
public abstract class MemoryTime
{
    private protected MemoryTime() { }

    /// <summary>Gets the system clock.</summary>
    public static MemoryTime Real { get; } = new RealTime();

    internal abstract ClockReading Now { get; }

    /// <summary>Gets a time provider backed by this clock, for use by clients and other code.</summary>
    public abstract TimeProvider Provider { get; }

    private sealed class RealTime : MemoryTime
    {
        internal override ClockReading Now => new(
            new(Stopwatch.GetElapsedTime(0).Ticks),
            new(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds()));

        public override TimeProvider Provider => TimeProvider.System;
    }
}

/// <summary>Represents a clock that advances only when <see cref="MemoryEnsemble.Advance"/> is called.</summary>
public sealed class ManualTime : MemoryTime
{
    private ClockReading _now;

    /// <summary>Initializes a new instance of the <see cref="ManualTime"/> class that starts at <paramref name="start"/>.</summary>
    public ManualTime(DateTimeOffset start) => (_now, Clock) = (new(Instant.Origin, new(start.ToUnixTimeMilliseconds())), new(this));

    /// <inheritdoc/>
    internal override ClockReading Now => _now;

    /// <inheritdoc/>
    public override TimeProvider Provider => Clock;

    internal ManualClock Clock { get; }

    internal void MoveTo(Instant instant)
    {
        var milliseconds = instant.Ticks / TimeSpan.TicksPerMillisecond - _now.Instant.Ticks / TimeSpan.TicksPerMillisecond;
        _now = new(instant, new(_now.Wall.Milliseconds + milliseconds));
    }
}
