namespace Quorate;

/// <summary>Dedicated threads that keep clients working during thread pool starvation.</summary>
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
            // The process has hit its thread limit, which a starved pool can cause. Fall back to the pool, even though the action may run
            // late.
            ThreadPool.UnsafeQueueUserWorkItem(static run => run(), run, preferLocal: false);
        }
    }

    /// <summary>Starts a thread for cancellation callbacks. Await continuations that a callback triggers run on the thread pool.</summary>
    /// <remarks>
    /// Otherwise a continuation would run inline in the callback, and delay the cancellation of linked tokens until it returns.
    /// </remarks>
    public static void StartForCallbacks(Action run) => Start("Quorate tokens", () =>
    {
        SynchronizationContext.SetSynchronizationContext(new NoInlining());
        run();
    });

    /// <summary>Prevents inlining: tasks do not run await continuations inline under a derived SynchronizationContext.</summary>
    private sealed class NoInlining : SynchronizationContext;
}
