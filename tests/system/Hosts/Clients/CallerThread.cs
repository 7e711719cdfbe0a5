using System.Collections.Concurrent;

namespace Quorate.Tests.Hosts.Clients;

/// <summary>A thread with its own task scheduler and a synchronization context, like the thread of a window or a Blazor circuit.</summary>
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

    /// <summary>Runs code on the thread, in a task of its scheduler.</summary>
    public Task<T> Run<T>(Func<T> code)
    {
        var task = new Task<T>(code, TaskCreationOptions.DenyChildAttach);
        _posted.Add(() => task.RunSynchronously(_scheduler));
        return task;
    }

    /// <summary>Ends the thread, like that of a closed window. Continuations that are posted later never run.</summary>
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
            // The thread has ended.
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
