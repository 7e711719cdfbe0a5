namespace Quorate;

/// <summary>A few threads for callbacks that must not wait in the thread pool. They end soon after the last callback.</summary>
/// <remarks>
/// A callback may block, so before running one, a thread starts another thread if more callbacks are queued, up to a limit.
/// </remarks>
/// <param name="startThread">Runs an action on a new thread.</param>
/// <param name="idleTime">
/// How long a thread waits for another callback. Starting a thread blocks the caller, which may have a thousand more tokens to cancel.
/// </param>
internal sealed class CallbackThreads(Action<Action> startThread, TimeSpan idleTime)
{
    public const int ThreadsMax = 4;

    private readonly object _gate = new();
    private readonly Queue<Action> _queue = new();
    private TaskCompletionSource? _idle;
    private int _threads, _busyThreads;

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
            if (_busyThreads == 0 && _queue.Count == 0)
                return Task.CompletedTask;
            _idle ??= new();
            return _idle.Task;
        }
    }

    private void AddThread()
    {
        lock (_gate)
        {
            if (_queue.Count == 0 || _busyThreads == ThreadsMax)
                return;
            if (_busyThreads < _threads)
            {
                Monitor.Pulse(_gate);
                return;
            }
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
            Finish();
        }
    }

    /// <summary>Takes the next callback. Returns null if there is none, and the thread must then end.</summary>
    private Action? TakeOrEnd()
    {
        lock (_gate)
        {
            if (_queue.Count == 0 && idleTime > TimeSpan.Zero)
                Monitor.Wait(_gate, idleTime);
            if (_queue.TryDequeue(out var next))
                _busyThreads++;
            else
                _threads--;
            return next;
        }
    }

    private void Finish()
    {
        TaskCompletionSource? idle = null;
        lock (_gate)
        {
            _busyThreads--;
            if (_busyThreads == 0 && _queue.Count == 0)
                (idle, _idle) = (_idle, null);
        }
        idle?.SetResult();
    }
}
