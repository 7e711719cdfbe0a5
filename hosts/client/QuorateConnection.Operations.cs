namespace Quorate;

public sealed partial class QuorateConnection
{
    // Cancelled and replaced when a write times out while waiting for a session. This fails all other waiting writes, so that none is
    // executed without the write that preceded it.
    private CancellationTokenSource _gap = new();
    private volatile string _lastFault = "";
    private volatile bool _wasRejected;

    internal TimeSpan RequestTimeout => Options.RequestTimeout;

    /// <inheritdoc cref="QuorateSession.CreateAsync"/>
    public ValueTask<CreatedZnode> CreateAsync(
        string path, ReadOnlyMemory<byte> data = default, ZnodeKind kind = ZnodeKind.Persistent, IReadOnlyList<AclRule>? acl = null,
        TimeSpan? timeToLive = null, CancellationToken cancellationToken = default) =>
        Request(
            OpCode.Create, path, session => session.CreateAsync(path, data, kind, acl, timeToLive, cancellationToken), cancellationToken);

    /// <inheritdoc cref="QuorateSession.EnsureExistsAsync"/>
    public ValueTask EnsureExistsAsync(string path, CancellationToken cancellationToken = default) =>
        RequestPlain(OpCode.Create, path, session => session.EnsureExistsAsync(path, cancellationToken), cancellationToken);

    /// <inheritdoc cref="QuorateSession.DeleteAsync"/>
    public ValueTask DeleteAsync(string path, int version = QuorateSession.AnyVersion, CancellationToken cancellationToken = default) =>
        RequestPlain(OpCode.Delete, path, session => session.DeleteAsync(path, version, cancellationToken), cancellationToken);

    /// <inheritdoc cref="QuorateSession.ExistsAsync"/>
    public ValueTask<Stat?> ExistsAsync(string path, CancellationToken cancellationToken = default) =>
        Request(OpCode.Exists, path, session => session.ExistsAsync(path, cancellationToken), cancellationToken);

    /// <inheritdoc cref="QuorateSession.GetDataAsync"/>
    public ValueTask<ZnodeData> GetDataAsync(string path, CancellationToken cancellationToken = default) =>
        Request(OpCode.GetData, path, session => session.GetDataAsync(path, cancellationToken), cancellationToken);

    /// <inheritdoc cref="QuorateSession.SetDataAsync"/>
    public ValueTask<Stat> SetDataAsync(
        string path, ReadOnlyMemory<byte> data, int version = QuorateSession.AnyVersion, CancellationToken cancellationToken = default) =>
        Request(OpCode.SetData, path, session => session.SetDataAsync(path, data, version, cancellationToken), cancellationToken);

    /// <inheritdoc cref="QuorateSession.GetChildrenAsync"/>
    public ValueTask<ZnodeChildren> GetChildrenAsync(string path, CancellationToken cancellationToken = default) =>
        Request(OpCode.GetChildren, path, session => session.GetChildrenAsync(path, cancellationToken), cancellationToken);

    /// <inheritdoc cref="QuorateSession.SyncAsync"/>
    public ValueTask SyncAsync(CancellationToken cancellationToken = default) =>
        RequestPlain(OpCode.Sync, null, session => session.SyncAsync(cancellationToken), cancellationToken);

    /// <inheritdoc cref="QuorateSession.WatchAsync"/>
    /// <remarks>The watch lasts only as long as its session. Use a <see cref="TreeCache"/> to track changes across sessions.</remarks>
    public ValueTask<ZnodeWatch> WatchAsync(string path, bool isRecursive = false, CancellationToken cancellationToken = default) =>
        Request(OpCode.AddWatch, path, session => session.WatchAsync(path, isRecursive, cancellationToken), cancellationToken);

    /// <inheritdoc cref="QuorateSession.Transaction"/>
    public QuorateTransaction Transaction() => new(new(this), _chroot);

    internal async ValueTask<T> Request<T>(
        OpCode op, string? path, Func<QuorateSession, ValueTask<T>> send, CancellationToken cancellationToken)
    {
        var calledAt = QuorateSession.NowOf(Time);
        while (true)
        {
            var session = LiveSession() ?? await WaitForSession(op, path, calledAt, cancellationToken).ConfigureAwait(IsSimulated);
            try
            {
                return await CallTime.Since(calledAt, send, session).ConfigureAwait(IsSimulated);
            }
            catch (Exception ended) when (ended is SessionExpiredException or ObjectDisposedException)
            {
                // Retrying is safe: a write that may have been applied throws UnknownOutcomeException, which is not caught here.
                await session.Ended.WaitFor(cancellationToken).ConfigureAwait(IsSimulated);
            }
        }
    }

    /// <summary>Waits for a session until the request times out. If a write times out, all other waiting writes fail too.</summary>
    private async Task<QuorateSession> WaitForSession(OpCode op, string? path, Instant calledAt, CancellationToken cancellationToken)
    {
        var isWrite = Operations.Changes(op);
        var gap = isWrite ? Volatile.Read(ref _gap).Token : CancellationToken.None;
        using var late = new CancellationTokenSource(TimeLeft(calledAt), Time);
        using var givenUp = CancellationTokenSource.CreateLinkedTokenSource(late.Token, gap, cancellationToken);
        try
        {
            return await GetSessionAsync(givenUp.Token).ConfigureAwait(IsSimulated);
        }
        catch (OperationCanceledException) when (givenUp.IsCancellationRequested)
        {
            cancellationToken.ThrowIfCancellationRequested();
            var cause = $" There is no session with '{Options.ConnectionString}'.{_lastFault} {ClientErrors.ConnectAdvice(_wasRejected)}";
            if (gap.IsCancellationRequested)
                throw ClientErrors.BehindGap(op, path, cause);
            if (isWrite)
                Interlocked.Exchange(ref _gap, new()).Cancel();
            throw ClientErrors.TimedOut(RequestOutcome.NotExecuted, op, path, RequestTimeout, cause);
        }
    }

    private void RecordFault(string fault, bool wasRejected)
    {
        _lastFault = fault;
        _wasRejected = wasRejected;
    }

    private TimeSpan TimeLeft(Instant calledAt)
    {
        if (RequestTimeout == Timeout.InfiniteTimeSpan)
            return RequestTimeout;
        var now = QuorateSession.NowOf(Time);
        return Instant.Later(calledAt + RequestTimeout, now) - now;
    }

    private async ValueTask RequestPlain(
        OpCode op, string? path, Func<QuorateSession, ValueTask> send, CancellationToken cancellationToken) =>
        await Request(op, path, async session =>
        {
            await send(session).ConfigureAwait(IsSimulated);
            return true;
        }, cancellationToken).ConfigureAwait(IsSimulated);
}
