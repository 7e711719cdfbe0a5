namespace Quorate;

/// <summary>A few threads for callbacks that must not wait in the thread pool. They exist only while there are callbacks.</summary>
/// <remarks>
/// A callback may block, so before running one, a thread starts another thread if more callbacks are queued, up to a limit.
/// </remarks>
/// <param name="startThread">Runs an action on a new thread.</param>
internal sealed class CallbackThreads(Action<Action> startThread)
{
    public const int ThreadsMax = 4;

    private readonly object _gate = new();
    private readonly Queue<Action> _queue = new();
    private TaskCompletionSource? _idle;
    private int _threads;

    /// <summary>Queues callbacks, which must not throw.</summary>
    public void Post(IEnumerable<Action> callbacks)
    {
        lock (_gate)
            foreach (var callback in callbacks)
                _queue.Enqueue(callback);
        AddThread();
    }

    /// <summary>Returns a task that completes when all callbacks have returned.</summary>
    public Task WhenIdle()
    {
        lock (_gate)
        {
            if (_threads == 0 && _queue.Count == 0)
                return Task.CompletedTask;
            _idle ??= new();
            return _idle.Task;
        }
    }

    private void AddThread()
    {
        lock (_gate)
        {
            if (_queue.Count == 0 || _threads == ThreadsMax)
                return;
            _threads++;
        }
        startThread(Run);
    }

    private void Run()
    {
        while (TakeOrEnd() is { } callback)
        {
            AddThread();
            callback();
        }
    }

    /// <summary>Takes the next callback. Returns null if there is none, and the thread must then end.</summary>
    private Action? TakeOrEnd()
    {
        TaskCompletionSource? idle = null;
        lock (_gate)
        {
            if (_queue.TryDequeue(out var next))
                return next;
            _threads--;
            if (_threads == 0)
                (idle, _idle) = (_idle, null);
        }
        idle?.SetResult();
        return null;
    }
}
