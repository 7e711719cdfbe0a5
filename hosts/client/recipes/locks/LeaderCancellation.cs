namespace Quorate;

/// <summary>The cancellation of a leader's work. It comes before the deadline of the lease, so that the work has time to stop.</summary>
internal sealed class LeaderCancellation : IAsyncDisposable
{
    private readonly ContenderHandle _lease;
    private readonly CancellationTokenRegistration _stopping;
    private readonly ITimer _timer;
    private readonly TimeSpan _margin;

    public LeaderCancellation(ContenderHandle lease, CancellationToken stopping)
    {
        // A client leaves a silent server a third of the timeout before the deadline. It keeps most of that time to find another server.
        _lease = lease;
        _margin = lease.Client.SessionTimeout / 10;
        _stopping = stopping.UnsafeRegister(_ => lease.Client.CancelHere(lease.Work), null);
        _timer = lease.Client.CreateDeadline(Check);
        Check();
    }

    public CancellationToken Token => _lease.Work.Token;

    /// <summary>Cancels the token, which stops tasks that failed work has left behind.</summary>
    public ValueTask DisposeAsync()
    {
        _stopping.Unregister();
        _lease.Client.CancelHere(_lease.Work);
        return _timer.DisposeAsync();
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
        _lease.Client.CancelFromDeadline(_lease.Work);
    }
}
