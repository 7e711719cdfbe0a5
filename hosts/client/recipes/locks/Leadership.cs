namespace Quorate;

/// <summary>Represents leadership acquired in a <see cref="LeaderElection"/>.</summary>
public sealed class Leadership : Lease
{
    private readonly Lock _gate = new();
    private ITimer? _progress;
    private TimeSpan _progressTimeout;
    private Exception? _resignation;

    internal Leadership(ContenderHandle handle)
        : base(handle) { }

    /// <summary>Gets the reason this leader resigned, or <see langword="null"/> if it has not resigned.</summary>
    public Exception? Resignation => Volatile.Read(ref _resignation);

    /// <summary>
    /// Sets a progress deadline. The leader resigns with a <see cref="TimeoutException"/> unless you call this method again within
    /// <paramref name="timeout"/>. Call it before each unit of work. Pass <see cref="Timeout.InfiniteTimeSpan"/> to clear the deadline.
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
    /// Gives up leadership, even if the leader's work is hung. <see cref="LeaderElection.RunAsync"/> cancels the work and throws
    /// <paramref name="reason"/> once it stops. The lease is released after one tenth of the session timeout, even if the work is still
    /// running.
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
        "Find out what it is blocked on, or pass a longer timeout to ResignAfter."));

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
