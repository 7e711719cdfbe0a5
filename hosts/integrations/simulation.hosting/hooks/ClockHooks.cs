using System.Runtime.InteropServices;

namespace Quorate.Simulation.Hooks;

/// <summary>The hooks that make .NET's time APIs read the simulated machine's clocks when a simulated process calls them.</summary>
internal sealed partial class ClockHooks : HookGroup
{
    public override void Install()
    {
        Before(Methods(typeof(Stopwatch), nameof(Stopwatch.GetTimestamp)), GetTimestamp);
        Before(Methods(typeof(Environment), "get_TickCount64"), GetTickCount);
        var utcNow = Methods(typeof(DateTime), "get_UtcNow");
        if (OperatingSystem.IsWindows())
            // Harmony cannot copy the Windows implementation, which calls through a function pointer, so replace it entirely.
            Replace(utcNow.Single(), GetUtcNowOnWindows);
        else
            Before(utcNow, GetUtcNow);
        Recompile(
            typeof(Stopwatch),
            "Start", "Stop", "Restart", "StartNew", "get_ElapsedTicks", "get_Elapsed", "get_ElapsedMilliseconds", "GetElapsedTime");
        Recompile(typeof(Environment), "get_TickCount");
        Recompile(typeof(DateTimeOffset), "get_UtcNow");
        Recompile(typeof(TimeProvider), "GetTimestamp", "GetElapsedTime", "GetUtcNow");
    }

    public override void Test(SelfTest test)
    {
        const string Clock = nameof(IProcess.Clock);
        var watch = new Stopwatch();
        test.Expect(Clock, () => Stopwatch.GetTimestamp());
        test.Expect(Clock, () => Stopwatch.GetElapsedTime(0));
        test.Expect(Clock, () => Stopwatch.StartNew());
        test.Expect(Clock, () => watch.Start());
        test.Expect(Clock, () => watch.Restart());
        test.Expect(Clock, () => _ = watch.Elapsed);
        test.Expect(Clock, () => _ = watch.ElapsedTicks);
        test.Expect(Clock, () => _ = watch.ElapsedMilliseconds);
        test.Expect(Clock, () => watch.Stop());
        test.Expect(Clock, () => _ = Environment.TickCount);
        test.Expect(Clock, () => _ = Environment.TickCount64);
        test.Expect(Clock, () => _ = DateTime.UtcNow);
        test.Expect(Clock, () => _ = DateTime.Now);
        test.Expect(Clock, () => _ = DateTimeOffset.UtcNow);
        test.Expect(Clock, () => _ = DateTimeOffset.Now);
        test.Expect(Clock, () => TimeProvider.System.GetUtcNow());
        test.Expect(Clock, () => TimeProvider.System.GetTimestamp());
        test.Expect(Clock, () => TimeProvider.System.GetElapsedTime(0));
        test.Expect(Clock, () => Guid.CreateVersion7());
    }

    private static bool GetTimestamp(ref long __result) => Answer(
        ref __result, static process => (long)((Int128)process.Clock.GetTimestamp() * Stopwatch.Frequency / TimeSpan.TicksPerSecond));

    private static bool GetTickCount(ref long __result) =>
        Answer(ref __result, static process => process.Clock.GetTimestamp() / TimeSpan.TicksPerMillisecond);

    private static bool GetUtcNow(ref DateTime __result) => Answer(ref __result, static process => process.Clock.GetUtcNow().UtcDateTime);

    private static DateTime GetUtcNowOnWindows()
    {
        if (IProcess.Current is { } process)
            return process.Clock.GetUtcNow().UtcDateTime;
        GetSystemTimePreciseAsFileTime(out var fileTime);
        return DateTime.FromFileTimeUtc(fileTime);
    }

    [LibraryImport("kernel32")]
    private static partial void GetSystemTimePreciseAsFileTime(out long fileTime);
}
