namespace Quorate;

/// <summary>Waits for tasks, with cancellation.</summary>
internal static class TaskWaits
{
    /// <summary>
    /// Waits for a task until the caller cancels. The continuation does not run inside the code that completes the task. Unlike WaitAsync
    /// alone, this does not need the thread pool, so that a simulated caller stays in its simulation.
    /// </summary>
    public static async Task<T> WaitFor<T>(this Task<T> task, CancellationToken cancellationToken)
    {
        await Completion(task, cancellationToken).ConfigureAwait(IsSimulated);
        return await task.ConfigureAwait(IsSimulated);
    }

    /// <inheritdoc cref="WaitFor{T}(Task{T}, CancellationToken)"/>
    public static async Task WaitFor(this Task task, CancellationToken cancellationToken)
    {
        await Completion(task, cancellationToken).ConfigureAwait(IsSimulated);
        await task.ConfigureAwait(IsSimulated);
    }

    /// <summary>
    /// Waits for the first change of a watched znode until the caller cancels. If the watch is removed
    /// (<see cref="QuorateSession.RemoveWatchesAsync"/>), the wait ends as well, so that the caller reads again and sets a new watch.
    /// </summary>
    public static async Task WaitForChange(this Task changed, CancellationToken cancellationToken)
    {
        try
        {
            await changed.WaitAsync(cancellationToken).ConfigureAwait(IsSimulated);
        }
        catch (OperationCanceledException) when (changed.IsCanceled && !cancellationToken.IsCancellationRequested)
        {
            // The caller did not cancel: the watch was removed.
        }
    }

    /// <summary>Waits for the first change of either of two watched znodes, as <see cref="WaitForChange"/> does for one.</summary>
    public static async Task WaitForEitherChange(Task one, Task other, CancellationToken cancellationToken)
    {
        // WhenAny detaches from its tasks only when it completes, so the cancellation must be one of them.
        var cancelled = new TaskCompletionSource();
        using var registration = cancellationToken.Register(() => cancelled.SetCanceled(cancellationToken));
        var first = await Task.WhenAny(one, other, cancelled.Task).ConfigureAwait(IsSimulated);
        await first.WaitForChange(cancellationToken).ConfigureAwait(IsSimulated);
    }

    /// <summary>Fails a task that its caller may have abandoned, and marks its exception as observed.</summary>
    public static void FailObserved<T>(this TaskCompletionSource<T> waiting, Exception problem)
    {
        waiting.TrySetException(problem);
        _ = waiting.Task.Exception;
    }

    /// <summary>Completes when a task has ended in any way. Unlike an await, it detaches from the task when it is cancelled.</summary>
    private static Task Completion(Task task, CancellationToken cancellationToken)
    {
        if (task.IsCompleted)
            return Task.CompletedTask;
        var scheduler = IsSimulated ? TaskScheduler.FromCurrentSynchronizationContext() : TaskScheduler.Default;
        return task.ContinueWith(static _ => { }, cancellationToken, TaskContinuationOptions.ExecuteSynchronously, scheduler);
    }
}
