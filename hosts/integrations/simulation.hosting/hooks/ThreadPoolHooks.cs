namespace Quorate.Simulation.Hooks;

/// <summary>The hooks that put work for the thread pool into the queue of the process, and refuse threads.</summary>
internal sealed class ThreadPoolHooks : HookGroup
{
    public override void Install()
    {
        Before(Methods(PrivateType("System.Threading.ThreadPoolWorkQueue"), "Enqueue"), Enqueue);
        Before(Methods(typeof(Thread), "StartCore"), StartThread);
    }

    public override void Test(SelfTest test)
    {
        const string Queue = nameof(IProcess.Queue);
        test.Expect(Queue, () => ThreadPool.QueueUserWorkItem(_ => { }));
        test.Expect(Queue, () => ThreadPool.UnsafeQueueUserWorkItem(_ => { }, 0, preferLocal: true));
        test.Expect(Queue, () => Task.Run(() => IProcess.Current?.Id));
        test.Expect(nameof(IProcess.Id), () => test.Work?.Invoke(), "the function of Task.Run");
        test.Expect(nameof(IProcess.Refuse), () => new Thread(() => { }).Start());
        test.Expect(nameof(IProcess.Refuse), () => new Task(() => { }, TaskCreationOptions.LongRunning).Start(TaskScheduler.Default));
    }

    private static bool Enqueue(object __0)
    {
        if (IProcess.Current is not { } process)
            return RunOriginal;
        process.Queue(ToAction(__0));
        return SkipOriginal;
    }

    // The closure is in a method of its own, so that the real thread pool allocates nothing more.
    private static Action ToAction(object work) =>
        work is Task task ? () => ExecuteFromThreadPool(task, null) : ((IThreadPoolWorkItem)work).Execute;

    private static bool StartThread(Thread __instance)
    {
        // Many a Main has a logger for the time before its host exists. Those few lines stay in their queue.
        if (IProcess.Current is not null && __instance.Name == "Console logger queue processing thread")
            return SkipOriginal;
        Refuse("starts a thread. Use Task.Run, or replace the service that needs the thread");
        return RunOriginal;
    }

    [UnsafeAccessor(UnsafeAccessorKind.Method)]
    private static extern void ExecuteFromThreadPool(Task task, Thread? thread);
}
