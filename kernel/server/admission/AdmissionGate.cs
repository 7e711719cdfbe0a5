namespace Quorate.Kernel.Admission;

/// <summary>
/// Chooses which new connection a host works on next (docs/design/admission.md#the-admission-gate). The TCP host and the simulator share
/// it.
/// </summary>
/// <remarks>
/// The work for a connection consists of steps: one opens a plain connection, and TLS needs one for each message of the client. A host
/// requests a turn when the bytes for a step have arrived, so a client that sends nothing keeps nobody waiting. Call
/// <see cref="Advance"/> after each group of calls. Calls about a connection that has been dismissed do nothing. The limit
/// <c>maxCnxns</c> is enforced later, when the server opens the connection.
/// </remarks>
internal sealed partial class AdmissionGate
{
    /// <summary>The queue delay that a burst may cause. A queue that lasts longer is overload.</summary>
    public static readonly TimeSpan TargetDelay = TimeSpan.FromMilliseconds(100);

    public static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>Only this many steps of a handshake have priority, so that a client cannot keep it by sending single bytes.</summary>
    private const int PreferredSteps = 8;

    /// <summary>How often the gate asks whether a waiting client has left. Until then its connection counts for the limits.</summary>
    private static readonly TimeSpan LeftCheckInterval = TimeSpan.FromSeconds(2);

    /// <summary>
    /// A full window still admits one connection per interval, because a TLS connection may carry an operator's four-letter word.
    /// </summary>
    private static readonly TimeSpan TrickleInterval = TimeSpan.FromSeconds(1);

    private readonly AdmissionLimits _limits;
    private readonly AdmissionWindow _window = new();
    private readonly AcceptPacer _pacer = new();
    private readonly ConnectionsWaitingForAdmission _preferredLine = new(), _ordinaryLine = new(), _needingSlots = new();
    private readonly AddressShares<PendingConnection> _unopened = new(), _room = new(), _handshakes = new();
    private readonly List<PendingConnection> _inTlsStep = [], _inPlainStep = [];
    private readonly Queue<PendingConnection> _toCheck = new();
    private readonly Predicate<PendingConnection> _mayBegin;
    private Instant _emptyAt, _admittedAt;
    private bool _hasStandingQueue, _isTurnOfPlain, _isStopped;
    private long _abandoned, _timedOut;

    public AdmissionGate(AdmissionLimits limits)
    {
        _limits = limits;
        _mayBegin = MayBegin;
    }

    /// <summary>
    /// Whether clients have been queued continuously for longer than <see cref="TargetDelay"/>, or accepts are being paced.
    /// </summary>
    public bool IsOverloaded => _hasStandingQueue || Backlog is not null;

    /// <inheritdoc cref="AcceptPacer.Backlog"/>
    public int? Backlog => _pacer.Backlog;

    /// <summary>Whether the host may accept a further connection.</summary>
    public bool MayAccept => _pacer.MayAccept(_unopened.Count);

    public AdmissionReport Report { get; private set; }

    /// <summary>Whether the host must call <see cref="Tick"/>, once in each <see cref="TickInterval"/>.</summary>
    public bool NeedsTicks => _toCheck.Count > 0 || IsOverloaded || Report != new AdmissionReport(0, TimeSpan.Zero, _abandoned, _timedOut);

    private int Waiting => _ordinaryLine.Count + _needingSlots.Count;

    /// <summary>Counts the time that the host has taken to accept a connection, and whether it had to wait for one.</summary>
    public void CountAccept(TimeSpan time, bool wasBacklogEmpty) => _pacer.CountAccept(time, wasBacklogEmpty);

    /// <summary>Adds a connection that waits for its first bytes, or dismisses it immediately.</summary>
    /// <param name="connection">The connection.</param>
    /// <param name="room">The limit on unopened connections; null to exempt this connection from the limit and from its count.</param>
    /// <param name="now">The time.</param>
    public void Enter(PendingConnection connection, int? room, Instant now)
    {
        // A reconnecting client may have abandoned its previous attempt, which must not count against its address.
        if (_unopened.OldestOf(connection.Address) is { } former)
            DismissIfLeft(former, now);
        if (_isStopped)
        {
            Dismiss(connection, Dismissal.Stop);
            return;
        }
        if (_room.Count >= room && !TryMakeRoom(connection, now))
        {
            Dismiss(connection, Dismissal.NoRoom);
            return;
        }
        connection.State = PendingState.AwaitsClient;
        connection.EnteredAt = now;
        _pacer.CountArrival();
        _unopened.Add(connection, connection.Address);
        _toCheck.Enqueue(connection);
        if (room is not null)
            _room.Add(connection, connection.Address);
    }

    /// <summary>Queues a connection whose client has sent the bytes for its next step. Its previous step may still be running.</summary>
    public void RequestTurn(PendingConnection connection, Instant now)
    {
        if (connection.State != PendingState.AwaitsClient)
            return;
        if (Waiting == 0)
            _emptyAt = now;
        connection.State = PendingState.AwaitsTurn;
        connection.WaitsSince = now;
        connection.SeenAt = now;
        LineOf(connection).Add(connection, isAlone: connection.Steps == 0 && _unopened.CountOf(connection.Address) == 1);
        if (Backlog is not null && DismissIfLeft(connection, now))
            _pacer.CountAbandonedArrival();
    }

    /// <summary>Frees the worker that ran a step, even if the connection has been dismissed or closed since.</summary>
    public void EndStep(PendingConnection connection, Instant now)
    {
        RunningStepsOf(connection).Remove(connection);
        connection.Cost += now - connection.StepBeganAt;
    }

    /// <summary>Records that the host passes a connection to the server. Returns false if it was dismissed before.</summary>
    public bool TryOpen(PendingConnection connection)
    {
        if (connection.State != PendingState.AwaitsClient)
            return false;
        Remove(connection);
        connection.State = PendingState.Open;
        return true;
    }

    /// <summary>Records that the whole ConnectRequest of an open connection has arrived.</summary>
    public void RecordRequest(PendingConnection connection, Instant now)
    {
        if (connection.State != PendingState.Open)
            return;
        connection.State = PendingState.AwaitsAnswer;
        connection.WaitsSince = now;
        _window.RecordRequest();
    }

    /// <summary>Records the server's first reply to an open connection, which ends its admission.</summary>
    public void RecordAnswer(PendingConnection connection, Instant now)
    {
        if (connection.State == PendingState.AwaitsAnswer)
        {
            _pacer.CountAnswer();
            _window.CountCost(connection.Cost);
            _window.RecordAnswer(now - connection.WaitsSince, othersWait: Waiting > 0);
        }
        connection.State = PendingState.Outside;
    }

    /// <summary>Forgets a connection that has ended, in any state.</summary>
    /// <param name="connection">The connection.</param>
    /// <param name="byClient">Whether the client closed it.</param>
    public void Leave(PendingConnection connection, bool byClient)
    {
        if (connection.State == PendingState.AwaitsAnswer)
            _window.RecordEndWithoutAnswer(byClient);
        if (byClient && connection.State is (PendingState.AwaitsAnswer or PendingState.AwaitsTurn))
            _abandoned++;
        Remove(connection);
    }

    /// <summary>Dismisses the connections whose clients have left or are too slow, and renews the <see cref="Report"/>.</summary>
    public void Tick(Instant now)
    {
        var oldest = now;
        for (var remaining = _toCheck.Count; remaining > 0; remaining--)
        {
            var connection = _toCheck.Dequeue();
            CountTickAndDismissIfLate(connection, now);
            if (IsUnopened(connection))
                _toCheck.Enqueue(connection);
            if (connection.State == PendingState.AwaitsTurn)
                oldest = Instant.Earlier(oldest, connection.WaitsSince);
        }
        _pacer.Tick(_ordinaryLine.AddressCount + _needingSlots.AddressCount, queueDelay: now - oldest);
        Report = new(Waiting + _preferredLine.Count, now - oldest, _abandoned, _timedOut);
    }

    /// <summary>Dismisses all connections that have not been passed to the server yet, and all future ones.</summary>
    public void Stop()
    {
        _isStopped = true;
        while (_toCheck.TryDequeue(out var connection))
            if (IsUnopened(connection))
                Dismiss(connection, Dismissal.Stop);
    }

    /// <summary>Assigns waiting steps to the free workers.</summary>
    public void Advance(Instant now)
    {
        _hasStandingQueue = Waiting > 0 && now - _emptyAt > TargetDelay;
        while (AdvanceToNext(now) is { } connection)
            if (!DismissIfLeft(connection, now))
                BeginStep(connection, now);
        _hasStandingQueue &= Waiting > 0;
    }

    private static bool IsUnopened(PendingConnection connection) =>
        connection.State is PendingState.AwaitsClient or PendingState.AwaitsTurn;

    /// <summary>Returns whether the gate has waited this long for a client.</summary>
    /// <remarks>Time is counted in ticks, so that a pause of the server does not count. The first tick may be partial.</remarks>
    private static bool HasWaitedForClient(PendingConnection connection, TimeSpan time) =>
        (connection.ClientTicks - 1) * TickInterval.Ticks >= time.Ticks;

    private ConnectionsWaitingForAdmission LineOf(PendingConnection connection) => connection.Steps switch
    {
        0 when connection.NeedsSlot => _needingSlots,
        > 0 and < PreferredSteps => _preferredLine,
        _ => _ordinaryLine,
    };

    private PendingConnection? AdvanceToNext(Instant now)
    {
        if (_preferredLine.AdvanceToNext(newestFirst: false, _mayBegin) is { } begun)
            return begun;
        if (!_window.HasRoom && now - _admittedAt < TrickleInterval)
            return null;
        var (first, second) = _isTurnOfPlain ? (_ordinaryLine, _needingSlots) : (_needingSlots, _ordinaryLine);
        return AdvanceToNextNew(first) ?? AdvanceToNextNew(second);
    }

    /// <summary>
    /// Picks the newest connection under overload (LIFO): the oldest client is about to time out, so work on it would be wasted.
    /// </summary>
    private PendingConnection? AdvanceToNextNew(ConnectionsWaitingForAdmission line) =>
        HasWorker(forTls: line == _needingSlots) ? line.AdvanceToNext(newestFirst: IsOverloaded, _mayBegin) : null;

    /// <summary>Whether a worker is free. Plain connections have their own, since a TLS step can take long, or hang on a file.</summary>
    private bool HasWorker(bool forTls) => forTls ? _inTlsStep.Count < _limits.TlsWorkers : _inPlainStep.Count == 0;

    private List<PendingConnection> RunningStepsOf(PendingConnection connection) => connection.NeedsSlot ? _inTlsStep : _inPlainStep;

    private bool MayBegin(PendingConnection connection)
    {
        if (!HasWorker(forTls: connection.NeedsSlot) || RunningStepsOf(connection).Contains(connection) || HasItsShareOfWorkers(connection))
            return false;
        if (LineOf(connection) != _needingSlots || _handshakes.Count < _limits.Handshakes)
            return true;
        return _handshakes.IsBelowItsShare(connection.Address) || HasWaitedForClient(_handshakes.NextToEvict, _limits.TimeoutWhenFull);
    }

    /// <summary>Whether the address of a connection occupies all the workers that one address may have.</summary>
    /// <remarks>
    /// One address may use most workers, because all clients may be behind a proxy. One worker is held back, so that an attacker's
    /// expensive handshakes cannot block other addresses.
    /// </remarks>
    private bool HasItsShareOfWorkers(PendingConnection connection)
    {
        var workers = 0;
        foreach (var other in RunningStepsOf(connection))
            if (other.Address == connection.Address)
                workers++;
        return workers >= Math.Max(1, _limits.TlsWorkers - 1);
    }

    private void BeginStep(PendingConnection connection, Instant now)
    {
        var line = LineOf(connection);
        line.Remove(connection);
        if (line == _needingSlots)
            TakeSlot(connection);
        if (line != _preferredLine)
        {
            _admittedAt = now;
            _isTurnOfPlain = line != _ordinaryLine;
            _pacer.CountAdmission();
        }
        connection.State = PendingState.AwaitsClient;
        connection.StepBeganAt = now;
        connection.Steps++;
        RunningStepsOf(connection).Add(connection);
        connection.BeginStep();
    }

    private void TakeSlot(PendingConnection connection)
    {
        if (_handshakes.Count >= _limits.Handshakes)
            Dismiss(_handshakes.NextToEvict, Dismissal.NoSlot);
        _handshakes.Add(connection, connection.Address);
    }

    private bool TryMakeRoom(PendingConnection connection, Instant now)
    {
        var oldest = _room.NextToEvict;
        if (!_room.IsBelowItsShare(connection.Address) && now - oldest.EnteredAt < _limits.TimeoutWhenFull)
            return false;
        Dismiss(oldest, Dismissal.NoRoom);
        return true;
    }

    private void CountTickAndDismissIfLate(PendingConnection connection, Instant now)
    {
        switch (connection.State)
        {
            case PendingState.AwaitsTurn when now - connection.WaitsSince >= _limits.WaitMax:
                Dismiss(connection, Dismissal.Abandoned);
                break;
            case PendingState.AwaitsTurn when now - connection.SeenAt >= LeftCheckInterval:
                DismissIfLeft(connection, now);
                break;
            case PendingState.AwaitsClient:
                connection.ClientTicks++;
                if (connection.Steps == 0 && HasWaitedForClient(connection, connection.SilenceMax))
                    Dismiss(connection, Dismissal.Silent);
                else if (HasWaitedForClient(connection, _limits.Timeout))
                    Dismiss(connection, Dismissal.Slow);
                break;
        }
    }

    /// <summary>Dismisses a connection whose client has left before the first step, and returns true if it was dismissed.</summary>
    /// <remarks>
    /// A started handshake is always completed: the client may send its last handshake message and a request, and then close immediately.
    /// </remarks>
    private bool DismissIfLeft(PendingConnection connection, Instant now)
    {
        connection.SeenAt = now;
        if (connection is not { State: PendingState.AwaitsTurn, Steps: 0 } || !connection.HasLeft())
            return false;
        Dismiss(connection, Dismissal.Abandoned);
        return true;
    }

    private void Dismiss(PendingConnection connection, Dismissal why)
    {
        if (why is Dismissal.Abandoned)
            _abandoned++;
        else if (why is Dismissal.Silent or Dismissal.Slow)
            _timedOut++;
        Remove(connection);
        connection.Dismissal = why;
        connection.Dismiss();
    }

    private void Remove(PendingConnection connection)
    {
        LineOf(connection).Remove(connection);
        _unopened.Remove(connection);
        _room.Remove(connection);
        _handshakes.Remove(connection);
        connection.State = PendingState.Outside;
    }
}
