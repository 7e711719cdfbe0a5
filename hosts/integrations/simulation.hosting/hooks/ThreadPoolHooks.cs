using Microsoft.Extensions.Caching.Memory;

namespace Quorate.Simulation.Hooks;

/// <summary>
/// The hooks that redirect thread pool work to the simulated process's queue, track faulted tasks, and reject new threads.
/// </summary>
internal sealed class ThreadPoolHooks : HookGroup
{
    public override void Install()
    {
        Before(Methods(PrivateType("System.Threading.ThreadPoolWorkQueue"), "Enqueue"), Enqueue);
        Before(Methods(PrivateType("System.Threading.Tasks.ThreadPoolTaskScheduler"), "QueueTask"), QueueTask);
        Before(Methods(typeof(Thread), "StartCore"), StartThread);
        After(Methods(PrivateType("System.Threading.Tasks.TaskExceptionHolder"), "AddFaultException"), TaskFailed);
    }

    public override void Test(SelfTest test)
    {
        const string Queue = nameof(IProcess.Queue);
        test.Expect(Queue, () => ThreadPool.QueueUserWorkItem(_ => { }));
        test.Expect(Queue, () => ThreadPool.UnsafeQueueUserWorkItem(_ => { }, 0, preferLocal: true));
        test.Expect(Queue, () => Task.Run(() => IProcess.Current?.Id));
        test.Expect(nameof(IProcess.Id), () => test.Work?.Invoke(), "the Task.Run delegate");
        test.Expect(nameof(IProcess.Refuse), () => new Thread(() => { }).Start());
        test.Expect(Queue, () => new Task(() => { }, TaskCreationOptions.LongRunning).Start(TaskScheduler.Default));
        test.Expect(nameof(IProcess.TaskFailed), () => _ = Task.FromException(new IOException()).Exception);
    }

    private static bool Enqueue(object __0)
    {
        if (IProcess.Current is not { } process)
            return RunOriginal;
        process.Queue(ToAction(__0));
        return SkipOriginal;
    }

    private static bool QueueTask(Task __0)
    {
        if (IProcess.Current is null)
            return RunOriginal;
        // Run MemoryCache's expiration scan inline. For a static cache, as in EF Core, its timing depends on earlier runs, so scheduling it
        // as a step would break determinism.
        if (__0.AsyncState is MemoryCache)
        {
            ExecuteFromThreadPool(__0, null);
            return SkipOriginal;
        }
        // Queue LongRunning tasks like any other, instead of starting a dedicated thread. They would only need one if they blocked.
        return Enqueue(__0);
    }

    private static void TaskFailed(Task ___m_task) => IProcess.Current?.TaskFailed(___m_task);

    // A separate method, so that work for the real thread pool does not allocate this closure.
    private static Action ToAction(object work) =>
        work is Task task ? () => ExecuteFromThreadPool(task, null) : ((IThreadPoolWorkItem)work).Execute;

    private static bool StartThread(Thread __instance)
    {
        // Many applications create a console logger before their host. Skip its thread instead of failing the run; its few messages stay
        // queued.
        if (IProcess.Current is not null && __instance.Name == "Console logger queue processing thread")
            return SkipOriginal;
        Refuse("starts a thread. Use Task.Run, or replace the service that needs the thread");
        return RunOriginal;
    }

    [UnsafeAccessor(UnsafeAccessorKind.Method)]
    private static extern void ExecuteFromThreadPool(Task task, Thread? thread);
}
