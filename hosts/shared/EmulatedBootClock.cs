using System.Diagnostics;

namespace Quorate.Hosts;

/// <summary>
/// Emulates a clock that keeps counting while the machine is suspended (kernel/docs/design/client.md#suspended-computers). It follows the
/// monotonic clock. When the wall clock has jumped ahead between two readings, the jump is added as time spent suspended.
/// </summary>
/// <remarks>
/// Setting the wall clock forward looks like a suspend. A client may then stop relying on its session too early, which is safe. Setting it
/// back is ignored, so this clock never decreases. If the wall clock is set back during a suspend, that much of the suspended time is
/// missed, and these two clocks cannot detect it.
/// </remarks>
/// <param name="monotonic">Returns nanoseconds; may stop during a suspension.</param>
/// <param name="wall">Returns nanoseconds; continues during a suspension, and may be set.</param>
internal sealed class EmulatedBootClock(Func<long> monotonic, Func<long> wall)
{
    /// <summary>
    /// The smallest wall clock jump that is treated as a suspend (100 ms). Clock slewing and jitter between readings cause smaller
    /// differences, and real suspends last longer.
    /// </summary>
    public const long LeastNanoseconds = 100_000_000;

    private const long NanosecondsPerTick = 100;

    private readonly Lock _gate = new();
    private long _monotonic = monotonic();
    private long _wall = wall();
    private long _stepped;

    /// <summary>The instance that uses the clocks of .NET.</summary>
    public static EmulatedBootClock OfSystem { get; } =
        new(() => Stopwatch.GetElapsedTime(0).Ticks * NanosecondsPerTick, () => DateTime.UtcNow.Ticks * NanosecondsPerTick);

    public long Read()
    {
        lock (_gate)
        {
            var monotonicNow = monotonic();
            var wallNow = wall();
            var step = (wallNow - _wall) - (monotonicNow - _monotonic);
            if (step >= LeastNanoseconds)
                _stepped += step;
            _monotonic = monotonicNow;
            _wall = wallNow;
            return monotonicNow + _stepped;
        }
    }
}
