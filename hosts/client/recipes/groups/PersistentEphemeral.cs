namespace Quorate;

/// <summary>
/// An ephemeral znode that is created again in each new session until it is disposed. A <see cref="Registration"/> decides what to do in
/// each session; this class passes events to it and sends its requests.
/// </summary>
internal sealed class PersistentEphemeral : IAsyncDisposable
{
    private static readonly TimeSpan ReleaseTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan OverloadPause = TimeSpan.FromMilliseconds(100);

    /// <summary>The delay after a rejection. An operator may correct an ACL or raise a quota, and no watch reports that.</summary>
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(10);

    private readonly QuorateConnection _connection;
    private readonly bool _retriesFirstCreate;
    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _leaving = new();
    private readonly TaskCompletionSource _created = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Task _loop;
    private Task _changed = Task.CompletedTask;
    private Task? _retryPause;   // null unless a retry is pending
    private QuorateException? _refusal;   // the exception for Registration.Refusal
    private volatile string? _rejection;
    private volatile Revision _newest;

    /// <summary>A version of the znode's data. A revision that replaces an unwritten one shares its <paramref name="Written"/>.</summary>
    private sealed record Revision(byte[] Data, TaskCompletionSource Written)
    {
        public CancellationTokenSource Replaced { get; } = new();
    }

    /// <summary>
    /// Starts to create the znode. A rejection is logged and retried, except that it fails <see cref="Created"/> unless
    /// <paramref name="retriesFirstCreate"/> is set.
    /// </summary>
    public PersistentEphemeral(QuorateConnection connection, string path, byte[] data, bool retriesFirstCreate = false)
    {
        _connection = connection;
        _retriesFirstCreate = retriesFirstCreate;
        Path = ZnodePath.Checked(path);
        _newest = new(data, _created);
        _loop = RunLoop();
    }

    public string Path { get; }

    /// <summary>The state in the current session. While the connection is lost, it is the last known state.</summary>
    public RegistrationState State { get; private set; }

    /// <summary>Called when <see cref="State"/> has changed.</summary>
    public Action<RegistrationState>? StateChanged { get; set; }

    /// <summary>Describes why the servers reject the znode or its latest data; null once they have accepted it.</summary>
    public string? Rejection => _rejection;

    /// <summary>Completes when the znode is created for the first time.</summary>
    public Task Created => _created.Task;

    /// <summary>Changes the data. The task completes when the znode contains this update or a later one.</summary>
    public Task Update(byte[] data)
    {
        Revision former, next;
        lock (_gate)
        {
            former = _newest;
            _newest = next = new(
                data, former.Written.Task.IsCompleted ? new(TaskCreationOptions.RunContinuationsAsynchronously) : former.Written);
        }
        former.Replaced.Cancel();
        if (State == RegistrationState.Released)
            Fail(new ObjectDisposedException(Path));
        return next.Written.Task;
    }

    /// <summary>
    /// Deletes the znode. Returns when it is deleted, or after two seconds without a server. Then it is deleted after the reconnect, or
    /// when the session ends.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        _leaving.Cancel();
        try
        {
            await _loop.WaitAsync(ReleaseTimeout, _connection.Time).ConfigureAwait(IsSimulated);
        }
        catch (TimeoutException)
        {
            // The deletion continues in the background.
        }
    }

    private async Task RunLoop()
    {
        try
        {
            await foreach (var session in _connection.GetSessionsAsync(_leaving.Token).ConfigureAwait(IsSimulated))
            {
                await Keep(session).ConfigureAwait(IsSimulated);
                if (_leaving.IsCancellationRequested)
                    return;
                Become(RegistrationState.Seeking);   // the znode ended with its session
            }
        }
        catch (Exception problem) when (problem is OperationCanceledException or ObjectDisposedException)
        {
            // Disposed, or no further session can be opened.
            Fail(problem);
        }
        finally
        {
            Become(RegistrationState.Released);
            Fail(new ObjectDisposedException(Path));
        }
    }

    /// <summary>Keeps the znode registered in one session, until the session is lost or this object is disposed.</summary>
    private async Task Keep(QuorateSession session)
    {
        var revision = _newest;
        var registration = new Registration(session.Id, revision.Data);
        var isReleased = false;
        using var watches = new WatchScope();
        try
        {
            while (registration.State is not RegistrationState.Released)
            {
                var isLeaving = _leaving.IsCancellationRequested;   // read first, so that the final update is seen before the release
                if (!ReferenceEquals(revision, _newest))
                    registration.Update((revision = _newest).Data);
                if (isLeaving && !isReleased)
                {
                    isReleased = true;
                    registration.Release();
                }
                if (registration.Request != RegistrationRequest.None)
                    await Ask(session, registration, watches).ConfigureAwait(IsSimulated);
                else if (registration.State == RegistrationState.Rejected && (isReleased || session.Ended.IsCompleted))
                    return;
                else if (registration.Refusal != ErrorCode.Ok)
                    await RetryAfterPause(session, registration, revision).ConfigureAwait(IsSimulated);
                else if (await WaitFor(_changed, revision).ConfigureAwait(IsSimulated))
                    registration.Changed();
                Publish(registration, revision);
            }
        }
        catch (Exception problem) when (problem is SessionExpiredException or AuthFailedException or ObjectDisposedException)
        {
            // The session has ended, and the znode with it.
        }
    }

    /// <summary>Retries when the pause is over. Other events end the wait early, but do not restart the pause.</summary>
    private async Task RetryAfterPause(QuorateSession session, Registration registration, Revision revision)
    {
        _retryPause ??= Task.Delay(RetryPause, session.Time, _leaving.Token);
        var changed = registration.State == RegistrationState.Rejected ? session.Ended : _changed;
        if (!await WaitFor(Task.WhenAny(changed, _retryPause).Unwrap(), revision).ConfigureAwait(IsSimulated))
            return;
        if (!_retryPause.IsCompleted)
        {
            registration.Changed();
            return;
        }
        _retryPause = null;
        registration.Retry();
    }

    /// <summary>Waits for an event. Returns false if disposal or a data update interrupts the wait.</summary>
    private async Task<bool> WaitFor(Task happening, Revision revision)
    {
        using var interrupted = CancellationTokenSource.CreateLinkedTokenSource(_leaving.Token, revision.Replaced.Token);
        try
        {
            await happening.WaitAsync(interrupted.Token).ConfigureAwait(IsSimulated);
            return true;
        }
        catch (OperationCanceledException)
        {
            return !interrupted.IsCancellationRequested;   // the watch was removed
        }
    }

    /// <summary>Sends the requests of the registration, and passes the outcomes to it.</summary>
    private async Task Ask(QuorateSession session, Registration registration, WatchScope watches)
    {
        try
        {
            var (stat, data) = await CallTime.WithoutTimeout(() => Perform(session, registration, watches)).ConfigureAwait(IsSimulated);
            registration.Answered(RequestOutcome.Answered, stat is null ? ErrorCode.NoNode : ErrorCode.Ok, stat.GetValueOrDefault(), data);
        }
        catch (QuorateException loss) when (loss.Code == ErrorCode.ConnectionLoss)
        {
            registration.Answered(
                loss is UnknownOutcomeException ? RequestOutcome.Unknown : RequestOutcome.NotExecuted, loss.Code, default, default);
        }
        catch (QuorateException refusal) when (refusal is not (SessionExpiredException or AuthFailedException))
        {
            if (refusal.Code == ErrorCode.ThrottledOp)
                await Task.Delay(OverloadPause, session.Time).ConfigureAwait(IsSimulated);
            registration.Answered(RequestOutcome.Answered, refusal.Code, default, default);
            if (registration.Refusal == refusal.Code)
                _refusal = refusal;
        }
    }

    private async Task<(Stat? Stat, byte[]? Data)> Perform(QuorateSession session, Registration registration, WatchScope watches)
    {
        switch (registration.Request)
        {
            case RegistrationRequest.Exists:
                (var stat, _changed) = await session.WatchExists(Path, watches, CancellationToken.None).ConfigureAwait(IsSimulated);
                return (stat, null);
            case RegistrationRequest.GetData:
                var read = await session.GetDataAsync(Path).ConfigureAwait(IsSimulated);
                return (read.Stat, read.Data);
            case RegistrationRequest.Create:
                return ((await session.CreateAsync(Path, registration.Data, ZnodeKind.Ephemeral).ConfigureAwait(IsSimulated)).Stat, null);
            case RegistrationRequest.CreateParents:
                await CreateParents(session).ConfigureAwait(IsSimulated);
                return (default(Stat), null);
            case RegistrationRequest.Replace:
                await session.Transaction().Delete(Path, registration.Version).Create(Path, registration.Data, ZnodeKind.Ephemeral)
                    .CommitAsync().ConfigureAwait(IsSimulated);
                return (default(Stat), null);
            case RegistrationRequest.SetData:
                return (await session.SetDataAsync(Path, registration.Data, registration.Version).ConfigureAwait(IsSimulated), null);
            default:
                await session.DeleteAsync(Path, registration.Version).ConfigureAwait(IsSimulated);
                return (default(Stat), null);
        }
    }

    private async Task CreateParents(QuorateSession session)
    {
        try
        {
            await session.EnsureContainers(ZnodePath.Parent(Path), CancellationToken.None).ConfigureAwait(IsSimulated);
        }
        catch (NoNodeException)
        {
            // Change the code, because the registration treats NoNode as a lost race and retries without a pause.
            throw ClientErrors.ChrootDeleted(ErrorCode.BadArguments, Path, session.Chroot);
        }
    }

    /// <summary>Shows the registration's progress in the state, the log, and the tasks that callers await.</summary>
    private void Publish(Registration registration, Revision revision)
    {
        var refusal = registration.Refusal == ErrorCode.Ok ? null : _refusal;
        if (refusal is not null)
            ReportRejection(refusal);
        else if (registration.IsSettled || registration.State == RegistrationState.Blocked)
            _rejection = null;
        Become(registration.State);
        var awaitsFirstCreate = _retriesFirstCreate && !Created.IsCompleted;
        if (registration.IsSettled)
            Settle(revision, refusal);
        else if (registration.State == RegistrationState.Rejected && !awaitsFirstCreate)
            Fail(refusal!);
    }

    /// <summary>Logs a rejection when it begins or changes.</summary>
    private void ReportRejection(QuorateException refusal)
    {
        var willRetry = (_retriesFirstCreate || Created.IsCompletedSuccessfully) && !_leaving.IsCancellationRequested;
        var rejection = $"The registration {Path} was rejected. {refusal.Message}";
        if (!willRetry || rejection == _rejection)
            return;
        _rejection = rejection;
        _connection.WarnOfRejection($"{rejection} Retrying every {RetryPause.TotalSeconds:0} s.");
    }

    private void Become(RegistrationState state)
    {
        var isRetrying = State == RegistrationState.Rejected && state == RegistrationState.Seeking;
        if (State == state || isRetrying)
            return;
        State = state;
        _connection.Callbacks.Call(StateChanged, state);
        if (state == RegistrationState.Registered)
            _created.TrySetResult();   // after the state change: a caller that then subscribes gets only later changes
    }

    private void Fail(Exception problem) => Settle(revision: null, problem);

    /// <summary>Completes or fails the newest revision's task. Does nothing if a revision is given and has been superseded.</summary>
    private void Settle(Revision? revision, Exception? problem)
    {
        lock (_gate)
        {
            if (revision is not null && !ReferenceEquals(revision, _newest))
                return;
            _ = problem is null ? _newest.Written.TrySetResult() : _newest.Written.TrySetException(problem);
            _ = _newest.Written.Task.Exception;   // mark the exception as observed
        }
    }
}
