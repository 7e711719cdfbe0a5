namespace Quorate;

/// <summary>The owner of a completion pump.</summary>
internal interface ICompletionOwner
{
    /// <summary>Queues work to another thread, or to this thread for later.</summary>
    void Run(IThreadPoolWorkItem work);

    /// <summary>Processes the submitted requests.</summary>
    void ProcessSubmitted();

    bool HasCompletions { get; }

    /// <summary>Runs some of the completions. Continuations may run within the call, send requests, and block.</summary>
    void RunCompletions();
}

/// <summary>
/// Processes submitted requests, runs completions, and processes the requests that those submit. So replies that arrive together are
/// followed by requests that are sent together.
/// </summary>
/// <remarks>
/// A continuation runs within the pump, and may block until a later completion has run. So the next run is scheduled before the completions
/// run: another thread then does the remaining work. Usually that run finds nothing to do. A run that is scheduled but has not begun sees
/// everything submitted before, so one scheduled run is enough. Once it has begun, another must be scheduled.
/// </remarks>
internal sealed class CompletionPump(ICompletionOwner owner) : IThreadPoolWorkItem
{
    private int _isScheduled;

    /// <summary>Ensures that a run begins after this call.</summary>
    public void Schedule()
    {
        if (Interlocked.Exchange(ref _isScheduled, 1) == 0)
            owner.Run(this);
    }

    void IThreadPoolWorkItem.Execute()
    {
        Interlocked.Exchange(ref _isScheduled, 0);
        owner.ProcessSubmitted();
        if (!owner.HasCompletions)
            return;
        Schedule();
        owner.RunCompletions();
        owner.ProcessSubmitted();
    }
}
