namespace Quorate;

/// <summary>A contender for a lock or a leadership, with the caller that waits for it to be acquired, lost or released.</summary>
internal sealed class ContenderHandle : ICompletion, IDisposable
{
    private readonly string _queue;
    private readonly TaskCompletionSource<ContenderHandle?> _acquired = new();
    private readonly TaskCompletionSource<ContenderHandle> _left = new();
    private readonly CancellationTokenSource _ended = new();
    private CancellationToken _cancellation;
    private bool _isAcquired;   // set under the lock of ZooClient
    private bool _isClosedByOwner;
    private LeaseEndReason _ending;
    private int _isReleased, _isEndReported;

    /// <summary>Creates a contender. <see cref="WaitForTurn"/> waits until it has acquired the lock.</summary>
    /// <param name="client">The session of the contender.</param>
    /// <param name="queue">The znode below which the contenders queue.</param>
    /// <param name="mode">The lock mode.</param>
    /// <param name="options">The options of the queue.</param>
    /// <param name="timeout">How long to wait; null for no limit.</param>
    public ContenderHandle(ZooClient client, string queue, LockMode mode, LeaseOptions options, TimeSpan? timeout)
    {
        (Client, _queue, Ended) = (client, queue, _ended.Token);
        Contender = new(options.Settings(client, queue, mode, timeout), client.NewSeed());
    }

    public Contender Contender { get; }

    public ZooClient Client { get; }

    public Zxid Token { get; private set; }

    /// <summary>The contender's znode; empty until the lock is acquired.</summary>
    public string Path { get; private set; } = "";

    /// <summary>Creates a transaction that fails if the contender's znode no longer exists. Only valid once the lock is acquired.</summary>
    public ZooTransaction Transaction() => Client.Transaction().BeginGuarded(Contender.Guard!, this);

    /// <summary>Why the lock has ended. A caller that sees the fence reached before the client has processed it gets that reason.</summary>
    public LeaseEndReason EndReason
    {
        get
        {
            var mayAct = MayAct;   // read first: if the lock ends now for another reason, the reason is known below
            if (_ending != LeaseEndReason.None)
                return _ending;
            return Volatile.Read(ref _isReleased) != 0 ? LeaseEndReason.Released
                : !_isAcquired || mayAct ? LeaseEndReason.None : LeaseEndReason.Fenced;
        }
    }

    /// <summary>Whether the holder was told to stop because the deadline is near.</summary>
    public bool IsNearDeadline { get; set; }

    /// <summary>Why the holder lost the lock; <see cref="LeaseEndReason.None"/> if it released it or closed the session.</summary>
    public LeaseEndReason Loss => _isClosedByOwner ? LeaseEndReason.None : EndReason switch
    {
        LeaseEndReason.Released => IsNearDeadline ? LeaseEndReason.Fenced : LeaseEndReason.None,
        var other => other,
    };

    private Instant EndedAt { get; set; } = Instant.Never;

    public CancellationToken Ended { get; }

    public bool MayAct => Volatile.Read(ref _isReleased) == 0 && Client.MayAct(Contender);

    /// <summary>Whether it is too late to cancel.</summary>
    public bool IgnoresLeave => _isAcquired && Volatile.Read(ref _isReleased) == 0;

    /// <summary>Whether the last refused request was refused by this client, not by a server.</summary>
    public bool IsRefusedHere { get; set; }

    /// <summary>When the lock has ended, or will end unless the session is confirmed.</summary>
    public Instant Deadline => EndedAt == Instant.Never ? Client.FenceAt : EndedAt;

    /// <summary>Waits for the lock. Returns null if the timeout has passed.</summary>
    public async Task<ContenderHandle?> WaitForTurn(CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        _cancellation = cancellationToken;
        Client.Start(this);
        var registration = cancellationToken.UnsafeRegister(static handle => ((ContenderHandle)handle!).Cancel(), this);
        await using var unregistering = registration.ConfigureAwait(IsSimulated);
        return await _acquired.Task.ConfigureAwait(IsSimulated);
    }

    /// <summary>Cancels the wait. If the lock has been acquired already, the caller still gets it.</summary>
    public void Cancel() => Client.Stop(this);

    /// <summary>
    /// Releases the lock. Before the delete request is sent, the caller may no longer act on the lock, and <see cref="Ended"/> has fired.
    /// Waits for the service to confirm, for a limited time; the client retries until the session has ended.
    /// </summary>
    public async ValueTask Release()
    {
        if (Interlocked.Exchange(ref _isReleased, 1) == 0)
        {
            ReportEnd();
            Client.Stop(this);
        }
        try
        {
            await _left.Task.WaitAsync(Client.CloseTimeout, Client.Time).ConfigureAwait(IsSimulated);
        }
        catch (TimeoutException)
        {
            // The release continues in the background.
        }
        Client.Withdraw(this);
    }

    public void Dispose() => _ended.Dispose();

    /// <summary>Handles an effect other than a request. Runs inside the client's lock; the completion pump notifies the caller.</summary>
    public void Handle(in RecipeEffect effect)
    {
        switch (effect.Kind)
        {
            case RecipeEffectKind.Acquired:
                (Token, Path) = (effect.Token, $"{_queue}/{Encoding.UTF8.GetString(Contender.Name)}");
                _isAcquired = true;
                Client.Deliver(new TaskResult<ContenderHandle?>(_acquired, this));
                break;
            case RecipeEffectKind.Ended:
                End(effect.Reason, ReasonOf(effect));
                break;
            case RecipeEffectKind.Finished:
                Client.Deliver(new TaskResult<ContenderHandle>(_left, this));
                break;
        }
    }

    /// <summary>Ends the contender after an internal error of the client. The recipe is not stepped any more.</summary>
    public void Fail(Exception problem)
    {
        End(LeaseEndReason.SessionOver, ClientErrors.ClientFailed(OpCode.Create, _queue, problem));
        Client.Deliver(new TaskResult<ContenderHandle>(_left, this));
    }

    private void End(LeaseEndReason reason, Exception? why)
    {
        EndedAt = reason == LeaseEndReason.Fenced ? Instant.Earlier(Client.Now, Client.FenceAt) : Client.Now;
        _isClosedByOwner = reason == LeaseEndReason.SessionOver && Client.IsClosing;
        _ending = reason;
        if (!_isAcquired)
            Client.Deliver(
                why is null ? new TaskResult<ContenderHandle?>(_acquired, null) : new TaskFailure<ContenderHandle?>(_acquired, why));
        Client.Deliver(this);
    }

    /// <summary>Returns the exception for a caller that waits; null if others held the lock until its timeout.</summary>
    private Exception? ReasonOf(in RecipeEffect effect) => effect.Reason switch
    {
        LeaseEndReason.TimedOut => Contender.HasSeenQueue ? null : ClientErrors.NotAnswered(_queue),
        LeaseEndReason.Released =>
            new OperationCanceledException($"The wait for {_queue} ended: it was canceled, or its election was disposed.", _cancellation),
        LeaseEndReason.Refused when IsRefusedHere => ClientErrors.OfThisClient(effect.Error, OpCode.Create, _queue),
        LeaseEndReason.Refused => ClientErrors.Of(effect.Error, OpCode.Create, _queue),
        _ => Client.ContenderGone(_queue),
    };

    /// <summary>Fires <see cref="Ended"/> once, and disposes its source.</summary>
    private void ReportEnd()
    {
        if (Interlocked.Exchange(ref _isEndReported, 1) != 0)
            return;
        Client.Callbacks.Call(static ended => ended.Cancel(), _ended);
        Dispose();
    }

    void ICompletion.Complete() => ReportEnd();
}
