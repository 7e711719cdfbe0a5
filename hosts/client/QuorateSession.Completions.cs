namespace Quorate;

// Completions for callers: delivered by the completion pump, on the transport's threads, outside the client's lock.
public sealed partial class QuorateSession : ICompletionOwner
{
    private const int CompletionsPerRun = 1000;

    private readonly ConcurrentQueue<ICompletion> _completions = new();
    private readonly ConcurrentQueue<SessionState> _stateChanges = new();
    private int _isReportingStates;
    private SessionState _countedState;

    internal Callbacks Callbacks { get; }

    /// <summary>The pending deletions of ephemeral znodes that recipes have abandoned, by path.</summary>
    internal ConcurrentDictionary<string, Task> CleanUps => LazyInitializer.EnsureInitialized(ref field, static () => new());

    bool ICompletionOwner.HasCompletions => !_completions.IsEmpty || !_stateChanges.IsEmpty;

    void ICompletionOwner.Run(IThreadPoolWorkItem work) => _transport.Run(work);

    void ICompletionOwner.ProcessSubmitted()
    {
        if (!_submitted.IsEmpty)
            Process(static () => { });
    }

    void ICompletionOwner.RunCompletions()
    {
        ReportStates();
        for (var left = CompletionsPerRun; left > 0 && _completions.TryDequeue(out var next); left--)
            Callbacks.Call(static completion => completion.Complete(), next);
    }

    internal void Deliver(ICompletion what)
    {
        _completions.Enqueue(what);
        _pump.Schedule();
    }

    private void Count(SessionState state)
    {
        ClientTelemetry.Became(state, before: _countedState);
        _countedState = state;
    }

    /// <summary>
    /// Reports state changes in order, one at a time. A thread that is already reporting also drains the changes that other threads queue.
    /// </summary>
    private void ReportStates()
    {
        while (!_stateChanges.IsEmpty && Interlocked.Exchange(ref _isReportingStates, 1) == 0)
        {
            while (_stateChanges.TryDequeue(out var state))
                Callbacks.Call(StateChanged, state);
            Interlocked.Exchange(ref _isReportingStates, 0);
        }
    }
}
