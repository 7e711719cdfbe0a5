using System.Runtime.InteropServices;

namespace Quorate.Hosts;

/// <summary>
/// A monotonic clock that includes the time for which the machine was suspended (kernel/docs/design/client.md#suspended-computers):
/// CLOCK_BOOTTIME on Linux. The timestamps of .NET stop during a suspension, so a client would rely on an expired session after it. On
/// systems without such a clock, <see cref="EmulatedBootClock"/> is used.
/// </summary>
/// <remarks>
/// The server and the client need the same clock, but neither refers to the other, and the kernel reads no clocks. So this file is compiled
/// into both hosts. No other code reads this clock.
/// </remarks>
internal static partial class BootClock
{
    public const long NanosecondsPerSecond = 1_000_000_000;

    private const int Id = 7;

    private static readonly bool IsThere = OperatingSystem.IsLinux() && ReadClock(Id, out _) == 0;

    /// <summary>Returns the nanoseconds since a fixed time before the process started. Never decreases.</summary>
    public static long Read()
    {
        if (!IsThere)
            return EmulatedBootClock.OfSystem.Read();
        _ = ReadClock(Id, out var time);   // cannot fail if the clock exists
        return (long)time.Seconds * NanosecondsPerSecond + time.Nanoseconds;
    }

    // No SuppressGCTransition: with it the JIT loads libc when it optimizes a caller, and the caller fails on Windows.
    [LibraryImport("libc", EntryPoint = "clock_gettime")]
    private static partial int ReadClock(int clock, out TimeSpec time);

    /// <summary>The C type struct timespec: two machine words.</summary>
    private struct TimeSpec
    {
        public nint Seconds;
        public nint Nanoseconds;
    }
}
