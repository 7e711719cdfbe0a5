namespace Quorate;

/// <summary>A leader election: one candidate leads at a time, in request order.</summary>
/// <remarks>
/// An election from <see cref="QuorateConnection.Election"/> continues in new sessions. An election from <see cref="ZooClient.Election"/>
/// ends with the session of its client.
/// </remarks>
public sealed partial class LeaderElection : IAsyncDisposable
{
    private readonly Lock _gate = new();
    private readonly ContenderQueue _queue;
    private readonly CancellationTokenSource _disposing = new();
    private ContenderHandle? _contender;
    private Leadership? _leadership;
    private bool _isDisposed, _isWaiting, _isRunning;

    internal LeaderElection(ContenderQueue queue) => _queue = queue;

    /// <summary>The znode below which the candidates queue.</summary>
    public string Path => _queue.Path;

    /// <summary>
    /// Waits until this candidate is the leader. While it leads, further calls return the same leadership. When the leadership has ended,
    /// call again to become a candidate again.
    /// </summary>
    /// <exception cref="InvalidOperationException">Another call waits already.</exception>
    /// <exception cref="OperationCanceledException">The caller cancelled, or the election was disposed.</exception>
    /// <exception cref="ZooException">The session of a <see cref="ZooClient"/> has ended, or the service refused a request.</exception>
    public async ValueTask<Leadership> AcquireLeadershipAsync(CancellationToken cancellationToken = default) =>
        (await Campaign(timeout: null, cancellationToken).ConfigureAwait(IsSimulated))!;

    /// <summary>Waits up to <paramref name="timeout"/> to become the leader. Returns null if another candidate still leads then.</summary>
    /// <param name="timeout">How long to wait; zero to lead only if there is no leader.</param>
    /// <param name="cancellationToken">Cancels the wait and withdraws the candidate.</param>
    /// <inheritdoc cref="AcquireLeadershipAsync"/>
    public ValueTask<Leadership?> TryAcquireLeadershipAsync(TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
        new(Campaign(timeout, cancellationToken));

    /// <summary>
    /// Runs <paramref name="lead"/> each time this candidate becomes the leader, until you cancel. The leadership is released only after
    /// the function has ended, unless the leader resigns (<see cref="Leadership.Resign"/>). The calls of the function never overlap.
    /// </summary>
    /// <param name="lead">
    /// The work of the leader. Its token is cancelled a tenth of the session timeout before the deadline of the lease, when the lease ends
    /// early, and when you cancel. If it returns before that, this candidate remains the leader. If it fails, the leadership is released,
    /// and this method throws its exception.
    /// </param>
    /// <param name="cancellationToken">Stops the work and withdraws the candidate.</param>
    /// <inheritdoc cref="AcquireLeadershipAsync"/>
    public async ValueTask RunAsync(Func<Leadership, CancellationToken, ValueTask> lead, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(lead);
        if (Interlocked.Exchange(ref _isRunning, true))
            throw new InvalidOperationException($"This LeaderElection already runs for {Path}. Create another for a second candidate.");
        try
        {
            while (true)
            {
                await LeadOnce(lead, cancellationToken).ConfigureAwait(IsSimulated);
                _disposing.Token.ThrowIfCancellationRequested();
            }
        }
        finally
        {
            Volatile.Write(ref _isRunning, false);
        }
    }

    /// <summary>
    /// Withdraws the candidate. A pending wait ends with <see cref="OperationCanceledException"/>. A leadership is released, as by
    /// <see cref="Lease.DisposeAsync"/>.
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

    private async Task<Leadership?> Campaign(TimeSpan? timeout, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            if (_isWaiting)
                throw new InvalidOperationException($"This LeaderElection already waits for {Path}. Create another one for a second wait.");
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

    private async Task LeadOnce(Func<Leadership, CancellationToken, ValueTask> lead, CancellationToken stopping)
    {
        var leadership = await AcquireLeadershipAsync(stopping).ConfigureAwait(IsSimulated);
        await using var releasing = leadership.ConfigureAwait(IsSimulated);
        var cancellation = new LeaderCancellation(leadership.Handle, stopping);
        await using var cancelling = cancellation.ConfigureAwait(IsSimulated);
        try
        {
            cancellation.Token.ThrowIfCancellationRequested();
            await lead(leadership, cancellation.Token).ConfigureAwait(IsSimulated);
            leadership.ResignAfter(Timeout.InfiniteTimeSpan);   // work that is done makes no more progress
            await Task.Delay(Timeout.InfiniteTimeSpan, leadership.Handle.Client.Time, cancellation.Token).ConfigureAwait(IsSimulated);
        }
        catch (Exception end) when (
            end is OperationCanceledException or ZooException && (cancellation.Token.IsCancellationRequested || !leadership.MayAct))
        {
            // These are the usual ways in which work learns that its leadership is over.
        }
        if (leadership.Resignation is { } reason && !stopping.IsCancellationRequested)
            throw reason;
    }
}
