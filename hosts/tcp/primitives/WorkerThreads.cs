namespace Quorate.Hosts.Tcp;

/// <summary>
/// A private thread pool, for work that must neither queue behind the .NET thread pool's work nor starve it. Threads start on demand, and
/// exit when idle.
/// </summary>
/// <remarks>Await an instance to continue on one of its threads.</remarks>
internal sealed class WorkerThreads(string name, int max) : INotifyCompletion
{
    private static readonly TimeSpan IdleMax = TimeSpan.FromSeconds(20);

    private readonly object _gate = new();
    private readonly Queue<Action> _work = new();
    private int _threads, _idle;

    public bool IsCompleted => false;

    /// <summary>Queues an action, which must not throw.</summary>
    public void Post(Action action)
    {
        lock (_gate)
        {
            _work.Enqueue(action);
            if (_idle >= _work.Count)
                Monitor.Pulse(_gate);
            else if (_threads < max)
            {
                new Thread(Run) { IsBackground = true, Name = name }.UnsafeStart();
                _threads++;
            }
        }
    }

    public WorkerThreads GetAwaiter() => this;

    public void OnCompleted(Action continuation) => Post(continuation);

    public void GetResult() { }

    private void Run()
    {
        while (Take() is { } action)
            action();
    }

    private Action? Take()
    {
        lock (_gate)
        {
            _idle++;
            for (var isNeeded = true; isNeeded && _work.Count == 0;)
                isNeeded = Monitor.Wait(_gate, IdleMax);
            _idle--;
            if (_work.TryDequeue(out var action))
                return action;
            _threads--;
            return null;
        }
    }
}
