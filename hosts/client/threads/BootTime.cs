using Quorate.Hosts;

namespace Quorate;

/// <summary>
/// The system's clock and timers. The timestamps include the time for which the machine was suspended
/// (kernel/docs/design/client.md#suspended-computers).
/// </summary>
internal sealed class BootTime : TimeProvider
{
    public static BootTime Instance { get; } = new();

    public override long TimestampFrequency => BootClock.NanosecondsPerSecond;

    public override long GetTimestamp() => BootClock.Read();
}
