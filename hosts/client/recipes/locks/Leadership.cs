namespace Quorate;

/// <summary>A leadership won in a <see cref="LeaderElection"/>.</summary>
public sealed class Leadership : Lease
{
    private readonly Lock _gate = new();
    private ITimer? _progress;
    private TimeSpan _progressTimeout;
    private Exception? _resignation;

    internal Leadership(ContenderHandle handle)
        : base(handle) { }

    /// <summary>Why this leader has resigned; null if it has not.</summary>
    public Exception? Resignation => Volatile.Read(ref _resignation);

    /// <summary>
    /// Sets a deadline for progress: the leader resigns with a <see cref="TimeoutException"/> unless you call this again within
    /// <paramref name="timeout"/>. Call it before each step of the work. <see cref="Timeout.InfiniteTimeSpan"/> removes the deadline.
    /// </summary>
    public void ResignAfter(TimeSpan timeout)
    {
        lock (_gate)
        {
            if (CancellationToken.IsCancellationRequested)
                return;
            _progress ??= CreateDeadline(Overdue);
            _progressTimeout = timeout;
            _progress.Change(timeout, Timeout.InfiniteTimeSpan);
        }
    }

    /// <summary>
    /// Gives up the leadership although its work may hang. <see cref="LeaderElection.RunAsync"/> cancels the work, and throws
    /// <paramref name="reason"/> when it has ended. After a tenth of the session timeout the lease is released, even if the work goes on.
    /// </summary>
    public void Resign(Exception reason)
    {
        ArgumentNullException.ThrowIfNull(reason);
        if (CancellationToken.IsCancellationRequested || Interlocked.CompareExchange(ref _resignation, reason, null) is not null)
            return;
        CreateDeadline(ReleaseIfHeld).Change(Handle.Client.SessionTimeout / 10, Timeout.InfiniteTimeSpan);
        Handle.Client.CancelFromDeadline(Handle.Work);
    }

    private void Overdue() => Resign(new TimeoutException(
        $"The leader of {ZnodePath.Parent(Path)} made no progress for {_progressTimeout.TotalSeconds:0.###} s. " +
        "Find out what its work waits for, or pass a longer time to ResignAfter."));

    private void ReleaseIfHeld()
    {
        if (!CancellationToken.IsCancellationRequested)
            Handle.ReleaseFromDeadline();
    }

    /// <summary>Creates a timer that ends with the lease.</summary>
    private ITimer CreateDeadline(Action callback)
    {
        var timer = Handle.Client.CreateDeadline(callback);
        CancellationToken.UnsafeRegister(static timer => ((ITimer)timer!).Dispose(), timer);
        return timer;
    }
}
