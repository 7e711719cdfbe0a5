namespace Quorate.Simulation.Hooks;

/// <summary>
/// The hooks on blocking calls. A simulated process may wait for a task or sleep. Other blocking waits fail the run, because no other
/// thread could signal them.
/// </summary>
internal sealed class BlockingHooks : HookGroup
{
    public override void Install()
    {
        Before(Methods(typeof(Task), "SpinThenBlockingWait"), WaitForTask);
        Before(Methods(typeof(Thread), nameof(Thread.Sleep), typeof(int)), Sleep);
        Before(Methods(typeof(Thread), nameof(Thread.Sleep), typeof(TimeSpan)), SleepFor);
        Before(Methods(typeof(Monitor), nameof(Monitor.Wait), typeof(object), typeof(int)), RefuseToBlock);
        Before(Methods(typeof(SemaphoreSlim), "WaitUntilCountOrTimeout"), RefuseToBlock);
        Before(Methods(typeof(ManualResetEventSlim), "Wait", typeof(int), typeof(CancellationToken)), WaitForEvent);
        Before(Methods(typeof(WaitHandle), nameof(WaitHandle.WaitOne)), WaitForHandle);
        Before(PublicWaits(nameof(WaitHandle.WaitAny)), WaitForAnyHandle);
        Before(PublicWaits(nameof(WaitHandle.WaitAll)), WaitForAllHandles);

        static MethodBase[] PublicWaits(string name) => Array.FindAll(Methods(typeof(WaitHandle), name), static wait => wait.IsPublic);
    }

    public override void Test(SelfTest test)
    {
        const string Block = nameof(IProcess.Block), Refusal = nameof(IProcess.Refuse);
        // Bound the waits in real time: if a hook is missing, they would hang, because the simulated clock does not advance.
        using var giveUp = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        using var semaphore = new SemaphoreSlim(0);
        using var signal = new ManualResetEventSlim();
        test.Expect(Block, () => new TaskCompletionSource().Task.Wait(giveUp.Token));
        test.Expect(Block, () => Thread.Sleep(2));
        test.Expect(Block, () => Thread.Sleep(TimeSpan.FromMilliseconds(2)));
        test.Expect(Refusal, () => semaphore.Wait(giveUp.Token));
        test.Expect(Refusal, () => signal.Wait(giveUp.Token));
        test.Expect(Refusal, () => signal.WaitHandle.WaitOne(2));
        test.Expect(Refusal, () => WaitHandle.WaitAny([signal.WaitHandle], 2));
        test.Expect(Refusal, () => WaitHandle.WaitAll([signal.WaitHandle], 2));
    }

    private static bool WaitForTask(Task __instance, int __0, CancellationToken __1, ref bool __result)
    {
        if (IProcess.Current is not { } process || __0 == 0)
            return RunOriginal;
        process.Block(Task.WhenAny(__instance, Task.Delay(__0, __1)));
        __result = __instance.IsCompleted;
        if (!__result)
            __1.ThrowIfCancellationRequested();
        return SkipOriginal;
    }

    private static bool Sleep(int __0)
    {
        // Let sleeps of 0 or 1 ms run for real: spin locks use them when contending with another test's thread.
        if (IProcess.Current is not { } process || __0 is 0 or 1)
            return RunOriginal;
        process.Block(Task.Delay(__0));
        return SkipOriginal;
    }

    private static bool SleepFor(TimeSpan __0) => Sleep((int)__0.TotalMilliseconds);

    private static void WaitForEvent(ManualResetEventSlim __instance, int __0)
    {
        if (!__instance.IsSet && __0 != 0)
            RefuseToBlock();
    }

    private static bool WaitForHandle(WaitHandle __instance, object[] __args, ref bool __result) =>
        WaitForAllHandles([__instance], __args, ref __result);

    private static bool WaitForAllHandles(WaitHandle[] __0, object[] __args, ref bool __result)
    {
        if (IProcess.Current is null || HasZeroTimeout(__args))
            return RunOriginal;
        __result = WaitHandle.WaitAll(__0, millisecondsTimeout: 0);
        return RefuseUnless(isSignaled: __result);
    }

    private static bool WaitForAnyHandle(WaitHandle[] __0, object[] __args, ref int __result)
    {
        if (IProcess.Current is null || HasZeroTimeout(__args))
            return RunOriginal;
        __result = WaitHandle.WaitAny(__0, millisecondsTimeout: 0);
        return RefuseUnless(isSignaled: __result != WaitHandle.WaitTimeout);
    }

    private static bool HasZeroTimeout(object[] arguments) => arguments.Any(static argument => argument is 0 or TimeSpan { Ticks: 0 });

    private static bool RefuseUnless(bool isSignaled)
    {
        if (isSignaled)
            return SkipOriginal;
        RefuseToBlock();
        return RunOriginal;
    }

    private static void RefuseToBlock() =>
        Refuse("blocks a thread until another one signals it. Await a task, or replace the service that blocks");
}
