namespace Quorate;

/// <summary>The sessions in which a recipe works: the single session that it was given, or all sessions of a connection.</summary>
internal sealed class SessionSource
{
    private readonly QuorateSession? _session;

    public SessionSource(QuorateSession session) => _session = session ?? throw new ArgumentNullException(nameof(session));

    public SessionSource(QuorateConnection connection) => Connection = connection ?? throw new ArgumentNullException(nameof(connection));

    /// <summary>The connection; null for a single session.</summary>
    public QuorateConnection? Connection { get; }

    public TimeProvider Time => _session?.Time ?? Connection!.Time;

    public TimeSpan SessionTimeout => _session?.SessionTimeout ?? Connection!.Options.SessionTimeout;

    /// <summary>Runs an operation of a recipe. On a connection, it starts again in the next session if its session ends.</summary>
    /// <param name="operation">The operation. If it fails because its session has ended, it must have left no lasting change.</param>
    /// <param name="cancellationToken">Cancels the wait for a session.</param>
    public Task<T> Run<T>(Func<QuorateSession, Task<T>> operation, CancellationToken cancellationToken) =>
        _session is null ? RunAcrossSessions(operation, cancellationToken) : operation(_session);

    /// <summary>Like <see cref="Run"/>, but applies the request timeout. For operations that do not wait for a lock or an event.</summary>
    /// <param name="op">The operation code, for error messages.</param>
    /// <param name="path">The znode path, for error messages.</param>
    /// <param name="operation">
    /// The operation. Its token is also cancelled at the timeout. Use the token only for reads: a write must rely on its own timeout, which
    /// reports whether it may have been applied.
    /// </param>
    /// <param name="cancellationToken">Cancels the call.</param>
    public async Task<T> Call<T>(
        OpCode op, string path, Func<QuorateSession, CancellationToken, Task<T>> operation, CancellationToken cancellationToken)
    {
        var timeout = _session?.RequestTimeout ?? Connection!.RequestTimeout;
        using var late = new CancellationTokenSource(timeout, Time);
        using var givenUp = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancellationToken);
        try
        {
            return await Run(session => operation(session, givenUp.Token), givenUp.Token).ConfigureAwait(IsSimulated);
        }
        catch (OperationCanceledException ended) when (ended.CancellationToken == givenUp.Token)
        {
            cancellationToken.ThrowIfCancellationRequested();
            throw ClientErrors.TimedOut(RequestOutcome.NotExecuted, op, path, timeout, " Check that the servers are running.");
        }
    }

    /// <summary>Sends an application request. Unlike <see cref="Run"/>, it fails if an attempt to open a session fails.</summary>
    public ValueTask<T> Request<T>(OpCode op, string path, Func<QuorateSession, ValueTask<T>> send, CancellationToken cancellationToken) =>
        _session is null ? Connection!.Request(op, path, send, cancellationToken) : send(_session);

    private async Task<T> RunAcrossSessions<T>(Func<QuorateSession, Task<T>> operation, CancellationToken cancellationToken)
    {
        await foreach (var session in Connection!.GetSessionsAsync(cancellationToken).ConfigureAwait(IsSimulated))
            try
            {
                return await operation(session).ConfigureAwait(IsSimulated);
            }
            catch (Exception ended) when (ended is SessionExpiredException or ObjectDisposedException)
            {
                // Retrying is safe: a write that may have been applied throws UnknownOutcomeException, which is not caught here.
            }
        throw new ObjectDisposedException(nameof(QuorateConnection));
    }
}
