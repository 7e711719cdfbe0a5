namespace Quorate;

/// <summary>The cancellation of a leader's work. It comes before the deadline of the lease, so that the work has time to stop.</summary>
internal sealed class LeaderCancellation : IAsyncDisposable
{
    private readonly ContenderHandle _lease;
    private readonly CancellationTokenSource _source;
    private readonly ITimer _timer;
    private readonly TimeSpan _margin;

    public LeaderCancellation(ContenderHandle lease, CancellationToken stopping)
    {
        // A client leaves a silent server a third of the timeout before the deadline. It keeps most of that time to find another server.
        (_lease, _margin) = (lease, lease.Client.SessionTimeout / 10);
        _source = CancellationTokenSource.CreateLinkedTokenSource(lease.Ended, stopping);
        Token = _source.Token;
        _timer = lease.Client.Time.CreateTimer(_ => Check(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        Check();
    }

    public CancellationToken Token { get; }

    /// <summary>Cancels the token, which stops tasks that failed work has left behind.</summary>
    public async ValueTask DisposeAsync()
    {
        Cancel();
        await _timer.DisposeAsync().ConfigureAwait(IsSimulated);
        _source.Dispose();
    }

    private void Check()
    {
        if (Token.IsCancellationRequested)
            return;
        var left = _lease.Deadline - _lease.Client.Now - _margin;
        if (left >= TimeSpan.FromMilliseconds(1))
        {
            // The deadline can move back, and timers stop while the computer is suspended.
            _timer.Change(left < _margin ? left : _margin, Timeout.InfiniteTimeSpan);
            return;
        }
        _lease.IsNearDeadline = true;
        Cancel();
    }

    public void Cancel()
    {
        try
        {
            _source.Cancel();
        }
        catch (ObjectDisposedException)
        {
            // Not all timers wait for their callback when they are disposed.
        }
        catch (AggregateException problem)
        {
            _lease.Client.Callbacks.Report(problem);
        }
    }
}
