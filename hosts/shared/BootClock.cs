using System.Runtime.InteropServices;

namespace Quorate.Hosts;

/// <summary>
/// A monotonic clock that keeps counting while the machine is suspended (kernel/docs/design/client.md#suspended-computers). .NET's
/// timestamps stop during suspend, so a client that used them could rely on an expired session after resuming. This class reads
/// CLOCK_BOOTTIME on Linux, and uses <see cref="EmulatedBootClock"/> elsewhere.
/// </summary>
/// <remarks>
/// This file is compiled into both the server and the client. They need the same clock, but neither references the other, and the kernel
/// that they share must not read clocks.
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

    // Do not add SuppressGCTransition. It makes the JIT load libc when it optimizes a calling method, so that method would fail on Windows
    // even though it never makes the call there.
    [LibraryImport("libc", EntryPoint = "clock_gettime")]
    private static partial int ReadClock(int clock, out TimeSpec time);

    /// <summary>The C type struct timespec: two machine words.</summary>
    private struct TimeSpec
    {
        public nint Seconds;
        public nint Nanoseconds;
    }
}
