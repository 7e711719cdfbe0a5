namespace Quorate.Hosts.Tcp;

/// <summary>
/// The clocks of the host; no other class reads them. The monotonic clock includes the time for which the machine was suspended
/// (kernel/docs/design/client.md#suspended-computers).
/// </summary>
internal static class SystemClock
{
    private const long NanosecondsPerTick = 100;

    /// <summary>Reads the monotonic clock and the wall clock.</summary>
    public static ClockReading Now() => new(Instant(), new WallTime(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds()));

    /// <summary>Reads the monotonic clock.</summary>
    public static Instant Instant() => new(BootClock.Read() / NanosecondsPerTick);
}
