namespace Quorate;

/// <summary>The threads that the clients of a process have outside the thread pool.</summary>
internal static class OwnThreads
{
    public static DeadlineThread Deadlines { get; } =
        new(static () => BootTime.Instance.GetElapsedTime(0), static run => Start("Quorate timers", run));

    /// <summary>Whether a thread can wait for this clock. A simulated or manual clock runs its timers itself.</summary>
    public static bool IsRealTime(TimeProvider time) => time is BootTime || time == TimeProvider.System;

    /// <summary>Runs an action on a new background thread, without the execution context of the caller.</summary>
    /// <param name="name">The name of the thread. Linux shows 15 characters.</param>
    /// <param name="run">The action.</param>
    public static void Start(string name, Action run)
    {
        try
        {
            new Thread(run.Invoke) { Name = name, IsBackground = true }.UnsafeStart();
        }
        catch (OutOfMemoryException)
        {
            // A starved pool grows until the process has reached its limit of threads. Late is then better than never.
            ThreadPool.UnsafeQueueUserWorkItem(static run => run(), run, preferLocal: false);
        }
    }

    /// <summary>Starts a thread for the callbacks of tokens. Code after an await that a callback ends runs in the pool.</summary>
    /// <remarks>Otherwise that code would run inside the callback, and linked tokens would stay uncancelled until it returns.</remarks>
    public static void StartForCallbacks(Action run) => Start("Quorate tokens", () =>
    {
        SynchronizationContext.SetSynchronizationContext(new NoInlining());
        run();
    });

    /// <summary>A task inlines no await on a thread whose context has a derived type.</summary>
    private sealed class NoInlining : SynchronizationContext;
}
