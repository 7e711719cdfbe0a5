namespace Quorate;

// Deadlines, and the tokens that they cancel. In real time, neither needs the thread pool. With any other clock, no thread is started.
public sealed partial class QuorateSession
{
    /// <summary>How long a lease is kept for the callbacks of its cancelled token.</summary>
    internal static readonly TimeSpan CallbacksTimeout = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan FenceLeadMax = TimeSpan.FromMilliseconds(100);

    private readonly CallbackThreads? _callbackThreads;   // null unless the clock is the real one
    private readonly List<Action> _dueCallbacks = [];

    /// <summary>
    /// How long before its deadline a lease ends. This compensates for timer latency, so that the token is cancelled by the deadline.
    /// </summary>
    private TimeSpan FenceLead =>
        _callbackThreads is null ? TimeSpan.Zero : new(Math.Min(_options.SessionTimeout.Ticks / 100, FenceLeadMax.Ticks));

    /// <summary>Creates an unarmed one-shot timer. Its callback must not block, or call the application.</summary>
    internal ITimer CreateDeadline(Action callback) => _callbackThreads is null
        ? Time.CreateTimer(_ => callback(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan)
        : OwnThreads.Deadlines.CreateTimer(callback);

    /// <summary>Cancels a token, and runs its callbacks on this thread.</summary>
    internal void CancelHere(LeaseTokenSource source)
    {
        if (source.TrySignal())
            RunCallbacks(source);
    }

    /// <summary>Cancels a token from a timer of <see cref="CreateDeadline"/>, outside the client's lock.</summary>
    internal void CancelFromDeadline(LeaseTokenSource source)
    {
        if (_callbackThreads is null)
            CancelHere(source);
        else if (source.TrySignal())
            _callbackThreads.Post([() => RunCallbacks(source)]);
    }

    /// <summary>Cancels a token inside the client's lock. Its callbacks run after the current event.</summary>
    internal void CancelInEvent(LeaseTokenSource source)
    {
        if (source.IsCancellationRequested)
            return;
        if (_callbackThreads is null)
            Deliver(new Cancellation(this, source));
        else if (source.TrySignal())
            _dueCallbacks.Add(() => RunCallbacks(source));
    }

    internal void RunCallbacks(LeaseTokenSource source) => Callbacks.Call(static source => source.RunCallbacks(), source);

    /// <summary>
    /// Posts an event's cancellation callbacks as one batch, so that starting a thread does not delay cancelling other tokens.
    /// </summary>
    private void PostDueCallbacks()
    {
        if (_dueCallbacks.Count == 0)
            return;
        _callbackThreads!.Post(_dueCallbacks);
        _dueCallbacks.Clear();
    }

    /// <summary>
    /// Waits for the callbacks of cancelled tokens. The timeout prevents a deadlock if the caller is one of those callbacks.
    /// </summary>
    internal async Task WaitForCallbacks()
    {
        if (_callbackThreads is not null)
            await _callbackThreads.WhenIdle().WaitAsync(CallbacksTimeout, Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private sealed class Cancellation(QuorateSession client, LeaseTokenSource source) : ICompletion
    {
        public void Complete() => client.CancelHere(source);
    }
}
