namespace Quorate;

// Observing the current leader. These methods do not make the caller a candidate.
public sealed partial class LeaderElection
{
    private static readonly TimeSpan RefusalPause = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Returns the leader, or <see langword="null"/> if there is none. The result is confirmed by a majority, so it was correct at some
    /// point during the call. A crashed leader is still reported until its session expires or is closed.
    /// </summary>
    /// <exception cref="ConnectionLossException">No majority responded within one third of the session timeout.</exception>
    /// <exception cref="QuorateException">A server rejected a request.</exception>
    public async ValueTask<ElectedLeader?> GetLeaderAsync(CancellationToken cancellationToken = default)
    {
        using var late = new CancellationTokenSource(_queue.Sessions.SessionTimeout / 3, _queue.Sessions.Time);
        using var givenUp = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancellationToken);
        try
        {
            return await _queue.Sessions.Run(client => RecipeRetries.Retry(() => ReadLeader(client, givenUp.Token)), givenUp.Token)
                .ConfigureAwait(IsSimulated);
        }
        catch (OperationCanceledException) when (late.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
        {
            throw new ConnectionLossException(OpCode.Sync, Path,
                $"Cannot determine the leader of {Path}: no majority responded in time. Check that the servers are running, then retry.");
        }
    }

    /// <summary>
    /// Yields the leader as soon as a majority confirms it, followed by each change. A slow consumer may skip intermediate leaders. The
    /// status becomes unconfirmed when the client detects connection loss, which can take two thirds of the session timeout.
    /// </summary>
    /// <exception cref="QuorateException">A server rejected a request.</exception>
    public async IAsyncEnumerable<LeaderStatus> WatchLeaderAsync([EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        while (true)
        {
            using var watches = new WatchScope();
            var (client, leader, changed) = await _queue.Sessions.Run(session => Confirm(session, watches), cancellationToken)
                .ConfigureAwait(IsSimulated);
            yield return new(leader, IsConfirmed: true);
            while (await NextWhileConnected(client, changed, watches, cancellationToken).ConfigureAwait(IsSimulated) is { } next)
            {
                changed = next.Changed;
                if (next.Value?.FencingToken != leader?.FencingToken)
                    yield return new(leader = next.Value, IsConfirmed: true);
            }
            yield return new(leader, IsConfirmed: false);
        }

        async Task<(QuorateSession, ElectedLeader?, Task)> Confirm(QuorateSession client, WatchScope watches)
        {
            while (true)
                try
                {
                    var (leader, changed) = await WatchLeader(client, watches, cancellationToken).ConfigureAwait(IsSimulated);
                    return (client, leader, changed);
                }
                catch (QuorateException passing) when (IsPassing(passing))
                {
                    await Task.Delay(RefusalPause, client.Time, cancellationToken).ConfigureAwait(IsSimulated);
                }
        }
    }

    private static bool IsPassing(QuorateException problem) =>
        problem.Code is ErrorCode.ConnectionLoss or ErrorCode.NotReadOnly or ErrorCode.ThrottledOp;

    /// <summary>Waits for a change of the queue, and reads the leader again. Returns null if the connection is lost first.</summary>
    private async Task<Watched<ElectedLeader?>?> NextWhileConnected(
        QuorateSession client, Task changed, WatchScope watches, CancellationToken cancellationToken)
    {
        var lost = new TaskCompletionSource();
        void Lose(SessionState state)
        {
            if (state != SessionState.Connected)
                lost.TrySetResult();
        }
        using var leaving = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        client.StateChanged += Lose;
        try
        {
            Lose(client.State);
            var reading = Read();
            if (await Task.WhenAny(lost.Task, reading).ConfigureAwait(IsSimulated) != reading)
                leaving.Cancel();
            return await reading.ConfigureAwait(IsSimulated);
        }
        catch (Exception end) when (!cancellationToken.IsCancellationRequested && (
            end is OperationCanceledException or SessionExpiredException || (end is QuorateException problem && IsPassing(problem))))
        {
            return null;
        }
        finally
        {
            client.StateChanged -= Lose;
        }

        async Task<Watched<ElectedLeader?>> Read()
        {
            await changed.WaitForChange(leaving.Token).ConfigureAwait(IsSimulated);
            return await WatchLeader(client, watches, leaving.Token).ConfigureAwait(IsSimulated);
        }
    }

    private async Task<Watched<ElectedLeader?>> WatchLeader(QuorateSession client, WatchScope watches, CancellationToken cancellationToken)
    {
        var (_, changed) = await client.WatchChildrenOrCreation(Path, watches, cancellationToken).ConfigureAwait(IsSimulated);
        return new(await ReadLeader(client, cancellationToken).ConfigureAwait(IsSimulated), changed);
    }

    private async ValueTask<ElectedLeader?> ReadLeader(QuorateSession client, CancellationToken cancellationToken)
    {
        await client.SyncAsync(cancellationToken).ConfigureAwait(IsSimulated);
        while (true)
        {
            IReadOnlyList<string>? names = null;
            try
            {
                names = (await client.GetChildrenAsync(Path, cancellationToken).ConfigureAwait(IsSimulated)).Names;
                ElectedLeader? first = null;
                foreach (var name in FirstInQueue(names))
                {
                    var path = ZnodePath.Child(Path, name);
                    var (data, stat) = await client.GetDataAsync(path, cancellationToken).ConfigureAwait(IsSimulated);
                    if (first is null || stat.Czxid.Value < first.FencingToken)
                        first = new(path, stat.Czxid.Value, data);
                }
                if (first is null)
                    return null;
                return LockMode.IsLockOrElection(Encoding.UTF8.GetBytes(ZnodePath.Name(first.HolderPath))) ? first : null;
            }
            catch (NoNodeException)
            {
                if (names is null)
                    return null;
            }
        }
    }

    /// <summary>
    /// Returns the contender with the lowest sequence number. If the sequence counter is exhausted, returns all contenders that could be
    /// first, for the caller to compare by czxid.
    /// </summary>
    private static IEnumerable<string> FirstInQueue(IReadOnlyList<string> names) => names
        .GroupBy(static name => !LockMode.TryParseNumber(Encoding.UTF8.GetBytes(name), out var number) ? (int?)null
            : SequenceNumbers.TellsOrder(number) ? number : int.MaxValue)
        .Where(static same => same.Key is not null).MinBy(static same => same.Key) ?? Enumerable.Empty<string>();
}
