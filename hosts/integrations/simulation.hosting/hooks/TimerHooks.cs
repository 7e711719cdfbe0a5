namespace Quorate.Simulation.Hooks;

/// <summary>The hooks on TimerQueueTimer, which implements .NET's delays and timeouts, and on Kestrel's heartbeat thread.</summary>
internal sealed class TimerHooks : HookGroup
{
    private const string TimerType = "System.Threading.TimerQueueTimer";
    private const string HeartbeatType =
        "Microsoft.AspNetCore.Server.Kestrel.Core.Internal.Infrastructure.Heartbeat, Microsoft.AspNetCore.Server.Kestrel.Core";

    private const uint Never = uint.MaxValue;

    public override void Install()
    {
        // Initialize the runtime's timer queues now, so that they read the real clock and not a simulated one.
        new Timer(static _ => { }).Dispose();
        Before(Methods(PrivateType(TimerType), "Change", typeof(uint), typeof(uint)), Change);
        Before(Methods(PrivateType(TimerType), "Dispose"), DisposeSubstitute);
        Before(Methods(PrivateType(TimerType), "DisposeAsync"), DisposeSubstitute);
        Before(Methods(typeof(Thread), nameof(Thread.Start), typeof(object)), StartHeartbeat);
    }

    public override void Test(SelfTest test)
    {
        const string StartTimer = nameof(IProcess.StartTimer);
        using var timer = new Timer(_ => _ = IProcess.Current?.Id);
        test.Expect(StartTimer, () => Task.Delay(1));
        test.Expect(StartTimer, () => new CancellationTokenSource().CancelAfter(1));
        test.Expect(StartTimer, () => new PeriodicTimer(TimeSpan.FromSeconds(1)).Dispose());
        test.Expect(StartTimer, () => timer.Change(1, 0));
        test.Expect(nameof(IProcess.Id), () => test.Work?.Invoke(), "a timer callback");
        test.Expect(nameof(IProcess.Substitutes), () => timer.Dispose());
        test.Expect(nameof(IProcess.Substitutes), () => timer.DisposeAsync().AsTask());
        var heartbeat = RuntimeHelpers.GetUninitializedObject(PrivateType(HeartbeatType));
        test.Expect(StartTimer, () => new Thread(_ => { }).Start(heartbeat));
    }

    private static bool Change(object __instance, uint __0, uint __1, bool ____canceled, ref bool __result)
    {
        if (IProcess.Current is not { } process)
            return RunOriginal;
        DisposeSubstitute(__instance);
        __result = !____canceled;
        if (!____canceled && __0 != Never)
            Substitute(process, __instance, due: __0, period: __1);
        return SkipOriginal;
    }

    private static void Substitute(IProcess process, object timer, uint due, uint period)
    {
        process.Substitutes[timer] = process.StartTimer(Fire, ToTimeSpan(due), ToTimeSpan(period));

        // Do not check the timer's own _canceled flag: a finalizer also sets it, at a nondeterministic time.
        void Fire()
        {
            if (process.Substitutes.ContainsKey(timer))
                CallCallback(timer, isThreadPool: false);
        }
    }

    private static bool StartHeartbeat(object? __0)
    {
        if (IProcess.Current is not { } process || !PrivateType(HeartbeatType).IsInstanceOfType(__0))
            return RunOriginal;
        process.StartTimer(() => OnHeartbeat(__0), TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(1));
        return SkipOriginal;
    }

    private static TimeSpan ToTimeSpan(uint milliseconds) =>
        milliseconds == Never ? Timeout.InfiniteTimeSpan : TimeSpan.FromMilliseconds(milliseconds);

    [UnsafeAccessor(UnsafeAccessorKind.Method)]
    private static extern void CallCallback([UnsafeAccessorType(TimerType)] object timer, bool isThreadPool);

    [UnsafeAccessor(UnsafeAccessorKind.Method)]
    private static extern void OnHeartbeat([UnsafeAccessorType(HeartbeatType)] object heartbeat);
}
