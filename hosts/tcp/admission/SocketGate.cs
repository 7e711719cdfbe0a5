namespace Quorate.Hosts.Tcp;

/// <summary>
/// A thread-safe wrapper around an <see cref="AdmissionGate"/>, which paces the setup of new connections. It adds a lock, a clock, and the
/// worker threads that run the setup steps.
/// </summary>
/// <remarks>
/// The client ports share one gate. The peer port has its own, so that members and clients never queue behind each other.
/// </remarks>
internal sealed class SocketGate(string name, AdmissionLimits limits)
{
    private readonly object _lock = new();
    private readonly AdmissionGate _gate = new(limits);
    private volatile StrongBox<AdmissionReport> _report = new();
    private volatile bool _isOverloaded;
    private TaskCompletionSource? _mayAccept;
    private bool _isTicking;

    public AdmissionLimits Limits => limits;

    public WorkerThreads Workers { get; } = new(name, limits.TlsWorkers + 1);

    /// <inheritdoc cref="AdmissionGate.IsOverloaded"/>
    public bool IsOverloaded => _isOverloaded;

    /// <inheritdoc cref="AdmissionReport"/>
    public AdmissionReport Report => _report.Value;

    /// <summary>Called under the lock when <see cref="Report"/> or <see cref="IsOverloaded"/> has changed.</summary>
    public Action? Reported { get; init; }

    /// <summary>
    /// Raised under the lock when the ports' listen backlog should change. The argument is the new length, or null to restore the
    /// configured length.
    /// </summary>
    public event Action<int?>? BacklogChanged;

    /// <summary>
    /// Locks the admission gate until the result is disposed. Disposing it also lets the gate start any connection setup steps that can now
    /// run.
    /// </summary>
    public Access Lock()
    {
        Monitor.Enter(_lock);
        return new(this, SystemClock.Instant());
    }

    /// <summary>
    /// Records how long accepting a connection took. The returned task completes when the listener may accept the next one.
    /// </summary>
    public Task Accepted(TimeSpan time, bool wasBacklogEmpty)
    {
        using var access = Lock();
        _gate.CountAccept(time, wasBacklogEmpty);
        if (_gate.MayAccept)
            return Task.CompletedTask;
        _mayAccept ??= new(TaskCreationOptions.RunContinuationsAsynchronously);
        return _mayAccept.Task;
    }

    /// <inheritdoc cref="AdmissionGate.Stop"/>
    public void Stop()
    {
        using var access = Lock();
        _gate.Stop();
    }

    private void Unlock(Instant now)
    {
        try
        {
            _gate.Advance(now);
            Publish();
            if (_gate.MayAccept)
                Interlocked.Exchange(ref _mayAccept, null)?.SetResult();
            if (_isTicking || !_gate.NeedsTicks)
                return;
            _isTicking = true;
            _ = TickLater();
        }
        finally
        {
            Monitor.Exit(_lock);
        }
    }

    private async Task TickLater()
    {
        await Task.Delay(AdmissionGate.TickInterval).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        using var access = Lock();
        _isTicking = false;
        var backlog = _gate.Backlog;
        _gate.Tick(access.Now);
        if (_gate.Backlog != backlog)
            BacklogChanged?.Invoke(_gate.Backlog);
    }

    private void Publish()
    {
        if (_gate.Report == Report && _gate.IsOverloaded == IsOverloaded)
            return;
        _report = new(_gate.Report);
        _isOverloaded = _gate.IsOverloaded;
        Reported?.Invoke();
    }

    /// <summary>
    /// Gives access to the admission gate while its lock is held, along with the time at which it was locked. Disposing it releases the
    /// lock.
    /// </summary>
    public readonly struct Access(SocketGate owner, Instant now) : IDisposable
    {
        public AdmissionGate Gate => owner._gate;

        public Instant Now => now;

        public void Dispose() => owner.Unlock(now);
    }
}
