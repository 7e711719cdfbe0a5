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

    /// <summary>Runs an operation as <see cref="Run"/> does, but one that waits for no lock or event, and so can time out.</summary>
    /// <param name="op">What the operation does, for the error.</param>
    /// <param name="path">Its znode, for the error.</param>
    /// <param name="operation">
    /// The operation. Its token also fires at the timeout, and is for reads only: a write must time out by itself to tell its outcome.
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

    /// <summary>Sends a request of the application. Unlike <see cref="Run"/>, it fails if an attempt to open a session does.</summary>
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
                // A write that may have been carried out ends with UnknownOutcomeException, so no write is repeated.
            }
        throw new ObjectDisposedException(nameof(QuorateConnection));
    }
}
