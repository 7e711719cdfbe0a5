namespace Quorate;

/// <summary>The queue of a lock or an election. A wait in it can span sessions; a lease never does.</summary>
internal sealed class ContenderQueue(SessionSource sessions, string path, LeaseOptions? options)
{
    private readonly LeaseOptions _options = options ?? new();

    public string Path { get; } = ZnodePath.Checked(path) != "/" ? path : throw new ArgumentException(
        "'/' cannot be a lock or election path: the root contains other znodes. Use a path such as '/printer'.", nameof(path));

    public SessionSource Sessions => sessions;

    public LeaseLayout Layout => _options.Layout;

    /// <summary>Joins the queue and waits for the lease. Returns null if others held it until the timeout.</summary>
    /// <param name="kind">The kind of lease to acquire.</param>
    /// <param name="timeout">The total time to wait, across sessions; null or infinite for no limit.</param>
    /// <param name="joining">Receives the contender of each session before it starts.</param>
    /// <param name="withdrawn">
    /// Cancels the wait for a session. During that wait, no contender exists yet that the caller could release.
    /// </param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    public async Task<ContenderHandle?> Acquire(
        LeaseKind kind, TimeSpan? timeout, Action<ContenderHandle>? joining, CancellationToken withdrawn,
        CancellationToken cancellationToken)
    {
        if (timeout == Timeout.InfiniteTimeSpan)
            timeout = null;
        if (timeout is { } waitMax)
            ArgumentOutOfRangeException.ThrowIfLessThan(waitMax, TimeSpan.Zero, nameof(timeout));
        var begun = sessions.Time.GetTimestamp();
        using var late = new CancellationTokenSource(SessionWait(timeout), sessions.Time);
        using var givenUp = CancellationTokenSource.CreateLinkedTokenSource(late.Token, withdrawn, cancellationToken);
        var handle = await LeaseTelemetry.ObserveWait(kind, Path, sessions.Time, Wait).ConfigureAwait(IsSimulated);
        if (handle is not null)
        {
            LeaseTelemetry.ObserveLease(kind, Path, handle);
            handle.Client.Transport.Acquired(kind, Path, handle);
        }
        return handle;

        async Task<ContenderHandle?> Wait()
        {
            try
            {
                return await sessions.Run(Join, givenUp.Token).ConfigureAwait(IsSimulated);
            }
            catch (OperationCanceledException ended) when (ended.CancellationToken == givenUp.Token && !withdrawn.IsCancellationRequested)
            {
                cancellationToken.ThrowIfCancellationRequested();
                throw ClientErrors.NoSession(Path, sessions.Connection!);
            }
        }

        Task<ContenderHandle?> Join(QuorateSession client)
        {
            var left = timeout - sessions.Time.GetElapsedTime(begun);
            var contender = new ContenderHandle(client, Path, kind.Mode, _options, left < TimeSpan.Zero ? TimeSpan.Zero : left);
            joining?.Invoke(contender);
            return contender.WaitForTurn(cancellationToken);
        }
    }

    /// <summary>
    /// Returns how long to wait for a session. A timeout of zero must still get a free lock from a connection that has just been created,
    /// so the wait is at least a third of the session timeout, which is also how long a contender waits for a server's response.
    /// </summary>
    private TimeSpan SessionWait(TimeSpan? timeout) => timeout is { } waitMax && sessions.Connection is { } connection
        ? QuorateOptions.Counted(new(Math.Max(waitMax.Ticks, connection.Options.SessionTimeout.Ticks / 3)))
        : Timeout.InfiniteTimeSpan;
}
