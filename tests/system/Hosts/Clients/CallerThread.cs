using System.Collections.Concurrent;

namespace Quorate.Tests.Hosts.Clients;

/// <summary>A thread with its own task scheduler and synchronization context, like a UI thread or a Blazor circuit.</summary>
internal sealed class CallerThread : SynchronizationContext, IDisposable
{
    private readonly BlockingCollection<Action> _posted = [];
    private readonly Scheduler _scheduler;
    private readonly Thread _thread;
    private int _posts;

    /// <param name="hasContext">Whether the thread has a synchronization context besides the task scheduler.</param>
    public CallerThread(bool hasContext = true)
    {
        _scheduler = new(this);
        _thread = new(() => Live(hasContext)) { IsBackground = true };
        _thread.Start();
    }

    /// <summary>The number of continuations that were posted to this thread.</summary>
    public int Posts => Volatile.Read(ref _posts);

    /// <summary>Runs <paramref name="code"/> on this thread, with this thread's scheduler as the current task scheduler.</summary>
    public Task<T> Run<T>(Func<T> code)
    {
        var task = new Task<T>(code, TaskCreationOptions.DenyChildAttach);
        _posted.Add(() => task.RunSynchronously(_scheduler));
        return task;
    }

    /// <summary>Stops the thread, as when a UI thread's window is closed. Continuations that are posted afterwards never run.</summary>
    public void End()
    {
        _posted.CompleteAdding();
        _thread.Join();
    }

    public override void Post(SendOrPostCallback d, object? state) => Post(() => d(state));

    public override void Send(SendOrPostCallback d, object? state) => throw new NotSupportedException();

    public override SynchronizationContext CreateCopy() => this;

    public void Dispose()
    {
        if (!_posted.IsAddingCompleted)
            End();
        _posted.Dispose();
    }

    private void Post(Action what)
    {
        Interlocked.Increment(ref _posts);
        try
        {
            _posted.Add(what);
        }
        catch (InvalidOperationException)
        {
            // The thread has exited, so the continuation is dropped.
        }
    }

    private void Live(bool hasContext)
    {
        if (hasContext)
            SetSynchronizationContext(this);
        foreach (var what in _posted.GetConsumingEnumerable())
            what();
    }

    private sealed class Scheduler(CallerThread thread) : TaskScheduler
    {
        protected override void QueueTask(Task task) => thread.Post(() => TryExecuteTask(task));

        protected override bool TryExecuteTaskInline(Task task, bool taskWasPreviouslyQueued) =>
            !taskWasPreviouslyQueued && TryExecuteTask(task);

        protected override IEnumerable<Task> GetScheduledTasks() => [];
    }
}
