namespace Quorate.Simulation.Programs;

/// <summary>The clocks and timers of a computer as a .NET time provider. Timestamps advance while the computer is paused.</summary>
internal sealed class ProgramTime(ProgramComputer computer) : TimeProvider
{
    public override TimeZoneInfo LocalTimeZone => TimeZoneInfo.Utc;

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override long GetTimestamp()
    {
        computer.WorldThread.RequireWorldThread(computer.Name);
        return computer.Now.Instant.Ticks;
    }

    public override DateTimeOffset GetUtcNow()
    {
        computer.WorldThread.RequireWorldThread(computer.Name);
        return DateTimeOffset.FromUnixTimeMilliseconds(computer.Now.Wall.Milliseconds);
    }

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        ArgumentNullException.ThrowIfNull(callback);
        computer.WorldThread.RequireWorldThread(computer.Name);
        return (computer.Running ?? throw new InvalidOperationException(
            $"{computer.Name} is off: only its own programs can set its timers."))
            .NewTimer(callback, state, dueTime, period);
    }
}
