namespace Quorate;

/// <summary>Represents a leader election in which candidates lead one at a time, in request order.</summary>
/// <remarks>Create one with <see cref="QuorateConnection.Election"/>. A candidate keeps waiting across sessions.</remarks>
public sealed partial class LeaderElection : IAsyncDisposable
{
    private readonly Lock _gate = new();
    private readonly ContenderQueue _queue;
    private readonly CancellationTokenSource _disposing = new();
    private ContenderHandle? _contender;
    private Leadership? _leadership;
    private bool _isDisposed, _isWaiting, _isRunning;

    internal LeaderElection(ContenderQueue queue) => _queue = queue;

    /// <summary>Gets the path of the znode under which candidates queue.</summary>
    public string Path => _queue.Path;

    /// <summary>
    /// Waits until this candidate becomes the leader. While it may act, subsequent calls return the same leadership. Once the leadership's
    /// token is cancelled, you have one tenth of the session timeout to stop. Then call this method again to rejoin the election.
    /// </summary>
    /// <exception cref="InvalidOperationException">Another call is already waiting.</exception>
    /// <exception cref="OperationCanceledException">The operation was cancelled, or the election was disposed.</exception>
    /// <exception cref="QuorateException">A server rejected a request.</exception>
    public async ValueTask<Leadership> AcquireLeadershipAsync(CancellationToken cancellationToken = default) =>
        (await Campaign(timeout: null, cancellationToken).ConfigureAwait(IsSimulated))!;

    /// <summary>
    /// Waits up to <paramref name="timeout"/> to become the leader. Returns <see langword="null"/> if another candidate is still the leader
    /// when the timeout elapses.
    /// </summary>
    /// <param name="timeout">How long to wait. Specify zero to acquire leadership only if there is no leader.</param>
    /// <param name="cancellationToken">A token to cancel the wait and withdraw the candidate.</param>
    /// <inheritdoc cref="AcquireLeadershipAsync"/>
    public ValueTask<Leadership?> TryAcquireLeadershipAsync(TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
        new(Campaign(timeout, cancellationToken));

    /// <summary>
    /// Runs <paramref name="lead"/> each time this candidate becomes the leader, until cancelled. Leadership is released when the callback
    /// completes, or earlier if the leader resigns (<see cref="Leadership.Resign"/>). Invocations never overlap.
    /// </summary>
    /// <param name="lead">
    /// The callback to run as leader. It should run until the leadership's <see cref="Lease.CancellationToken"/> is cancelled. If it
    /// returns before then, the next candidate takes over, and this one rejoins after a backoff of 1 to 32 seconds. That logs a warning,
    /// with the host's logger or else with <see cref="Trace"/>. If it throws, this method rethrows the exception. To hand over
    /// without a warning, dispose the leadership and return. This candidate then rejoins after one second.
    /// </param>
    /// <param name="cancellationToken">A token to stop the work and withdraw the candidate.</param>
    /// <inheritdoc cref="AcquireLeadershipAsync"/>
    public async ValueTask RunAsync(Func<Leadership, ValueTask> lead, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(lead);
        if (Interlocked.Exchange(ref _isRunning, true))
            throw new InvalidOperationException($"This LeaderElection is already running for {Path}. Create one per candidate.");
        try
        {
            LeaderBackoff? backoff = null;
            while (true)
            {
                // The work's callbacks finish inside the caller's Cancel, so the caller can safely dispose the election right after it.
                var hasReturnedEarly = await LeadOnce(lead, static it => it.StopWork(), LeaderBackoff.FirstPause, cancellationToken)
                    .ConfigureAwait(IsSimulated);
                if (hasReturnedEarly)
                {
                    backoff = LeaderBackoff.After(backoff, _queue.Sessions.Time);
                    WarnOfEarlyReturn(backoff.Pause);
                    await Pause(backoff.Pause, cancellationToken).ConfigureAwait(IsSimulated);
                }
                _disposing.Token.ThrowIfCancellationRequested();
            }
        }
        finally
        {
            Volatile.Write(ref _isRunning, false);
        }
    }

    /// <summary>
    /// Withdraws the candidate. A pending wait throws <see cref="OperationCanceledException"/>. If the candidate is the leader, leadership
    /// is released as if by <see cref="Lease.DisposeAsync"/>.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        ContenderHandle? candidacy;
        Leadership? leadership;
        lock (_gate)
        {
            _isDisposed = true;
            candidacy = _contender;
            leadership = _leadership;
        }
        _disposing.Cancel();
        if (candidacy is not null)
            await candidacy.Release().ConfigureAwait(IsSimulated);
        if (leadership is not null)
            await leadership.DisposeAsync().ConfigureAwait(IsSimulated);
    }

    /// <summary>
    /// Acquires leadership, runs the work, and releases leadership. Returns whether the work returned early, that is, without being
    /// cancelled and without releasing the lease itself. If the work released the lease itself, first waits for the handover pause.
    /// </summary>
    internal async Task<bool> LeadOnce(
        Func<Leadership, ValueTask> lead, Action<Leadership> stopWork, TimeSpan handoverPause, CancellationToken stopping)
    {
        var leadership = await AcquireLeadershipAsync(stopping).ConfigureAwait(IsSimulated);
        await using var releasing = leadership.ConfigureAwait(IsSimulated);
        leadership.HoldForWork();
        var stop = stopping.UnsafeRegister(_ => stopWork(leadership), null);
        try
        {
            leadership.CancellationToken.ThrowIfCancellationRequested();
            await lead(leadership).ConfigureAwait(IsSimulated);
        }
        catch (OperationCanceledException) when (!leadership.MayAct)
        {
            // This is the usual way in which work learns that its leadership is over.
        }
        catch (QuorateException) when (!leadership.MayAct && !HasReleasedItself())
        {
            // A failed request is also expected after leadership is lost. But if the work released the lease itself while unwinding, the
            // failure has another cause and must propagate.
        }
        finally
        {
            stop.Unregister();   // Dispose would wait for the token's callbacks, and the work may have returned in one of them
            await leadership.WaitForStopCallbacks().ConfigureAwait(IsSimulated);
        }
        if (leadership.Resignation is { } reason && !stopping.IsCancellationRequested)
            throw reason;
        // Without a pause, candidates that all hand over immediately would flood the cluster with elections.
        if (HasReleasedItself())
            await Pause(handoverPause, stopping).ConfigureAwait(IsSimulated);
        return leadership.MayAct;

        bool HasReleasedItself()
        {
            var wasToldToStop = stopping.IsCancellationRequested || _disposing.IsCancellationRequested;
            return leadership is { Handle.StopReason: LeaseEndReason.Released, Resignation: null } && !wasToldToStop;
        }
    }

    /// <summary>Acquires the leadership as a plain lease, for a holder that has its own margin before the deadline.</summary>
    internal ValueTask<LockLease?> TryAcquireLeaseAsync(TimeSpan timeout, CancellationToken cancellationToken) =>
        LockLease.TryAcquireAsync(_queue, LeaseKind.Leadership(_queue.Layout), timeout, cancellationToken);

    private async Task<Leadership?> Campaign(TimeSpan? timeout, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            if (_isWaiting)
                throw new InvalidOperationException($"This LeaderElection is already waiting for {Path}. Create one per wait.");
            if (_leadership is { MayAct: true } current)
                return current;
            _isWaiting = true;
        }
        try
        {
            if (await _queue.Acquire(LeaseKind.Leadership(_queue.Layout), timeout, Joining, _disposing.Token, cancellationToken)
                .ConfigureAwait(IsSimulated) is not { } won)
                return null;
            var leadership = new Leadership(won);
            lock (_gate)
                _leadership = leadership;
            return leadership;
        }
        finally
        {
            lock (_gate)
                (_contender, _isWaiting) = (null, false);
        }
    }

    private void Joining(ContenderHandle contender)
    {
        lock (_gate)
            _contender = _isDisposed ? throw new OperationCanceledException($"The election for {Path} was disposed.") : contender;
    }

    private void WarnOfEarlyReturn(TimeSpan pause)
    {
        var warning = $"The leader of {Path} returned before it was cancelled, so it gave up the leadership. Rejoining the election in "
            + $"{pause.TotalSeconds:0} s. To remain the leader, keep running until leadership.CancellationToken is cancelled.";
        if (_queue.Sessions.Connection?.WarningLog is { } log)
            log(warning);
        else
            Trace.TraceWarning(warning);
    }

    /// <summary>Waits before the candidate rejoins. A cancellation or the disposal ends the wait without an exception.</summary>
    private async Task Pause(TimeSpan pause, CancellationToken stopping)
    {
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(stopping, _disposing.Token);
        try
        {
            await Task.Delay(pause, _queue.Sessions.Time, ending.Token).ConfigureAwait(IsSimulated);
        }
        catch (OperationCanceledException)
        {
            // The caller throws with the token that was cancelled.
        }
    }
}
