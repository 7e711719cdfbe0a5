using System.Diagnostics;

namespace Quorate.Hosts;

/// <summary>
/// Emulates a clock that includes suspensions: the monotonic clock, advanced by each jump of the wall clock beyond it since the last
/// reading (kernel/docs/design/client.md#suspended-computers).
/// </summary>
/// <remarks>
/// If the wall clock is set forward, that counts as a suspension. A fence may then end too early, which is safe. If it is set back, that is
/// ignored, so this clock never decreases. If it is set back during a suspension, that part of the suspension is missed, which cannot be
/// detected with these two clocks.
/// </remarks>
/// <param name="monotonic">Returns nanoseconds; may stop during a suspension.</param>
/// <param name="wall">Returns nanoseconds; continues during a suspension, and may be set.</param>
internal sealed class EmulatedBootClock(Func<long> monotonic, Func<long> wall)
{
    /// <summary>The shortest difference that counts as a jump. Slewing and uneven readings are smaller, and suspensions longer.</summary>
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
