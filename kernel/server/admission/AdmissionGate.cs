namespace Quorate.Kernel.Admission;

/// <summary>
/// Admission control for new connections: decides whose handshake the host works on next (docs/design/admission.md#the-admission-gate).
/// Used by the TCP host and the simulator.
/// </summary>
/// <remarks>
/// A connection is set up in steps: one for a plaintext connection, or one per client handshake message for TLS. The host queues a step
/// with <c>RequestTurn</c> only once its bytes have arrived, so a silent client does not delay others. Call <see cref="Advance"/> after
/// reporting a group of events. Calls for a connection that the gate has already dismissed (closed) do nothing. The <c>maxCnxns</c> limit
/// is enforced later, when the connection is passed to the server.
/// </remarks>
internal sealed partial class AdmissionGate
{
    /// <summary>
    /// The acceptable queueing delay during a burst of new connections. If the queue stays non-empty for longer, the gate considers itself
    /// overloaded.
    /// </summary>
    public static readonly TimeSpan TargetDelay = TimeSpan.FromMilliseconds(100);

    public static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// A TLS handshake in progress has priority over new connections, but only for this many steps. Otherwise a client could keep its
    /// priority by sending one byte at a time.
    /// </summary>
    private const int PreferredSteps = 8;

    /// <summary>
    /// How often the gate checks whether a queued client has disconnected. A dead connection counts against the limits until it is
    /// detected.
    /// </summary>
    private static readonly TimeSpan LeftCheckInterval = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Even at the limit on unanswered ConnectRequests, one connection is admitted per interval. It may carry an operator's four-letter
    /// word, which over TLS cannot be recognized before the handshake.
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

    /// <summary>Records how long the host took to accept a connection, and whether the listen backlog was empty.</summary>
    public void CountAccept(TimeSpan time, bool wasBacklogEmpty) => _pacer.CountAccept(time, wasBacklogEmpty);

    /// <summary>Registers a newly accepted connection, or closes it immediately if the gate is full or stopped.</summary>
    /// <param name="connection">The connection.</param>
    /// <param name="room">
    /// The maximum number of connections that have been accepted but not yet passed to the server. Null exempts this connection: it is
    /// neither checked against the limit nor counted.
    /// </param>
    /// <param name="now">The time.</param>
    public void Enter(PendingConnection connection, int? room, Instant now)
    {
        // A reconnecting client may have abandoned an earlier connection that is still queued. Drop that one first, so that it does not
        // count against the fair share of the client's address.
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

    /// <summary>
    /// Queues the connection's next handshake step, once the client has sent the bytes for it. The previous step may still be running.
    /// </summary>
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

    /// <summary>
    /// Records that a handshake step has finished, and frees its worker. Call it even if the connection was closed during the step.
    /// </summary>
    public void EndStep(PendingConnection connection, Instant now)
    {
        RunningStepsOf(connection).Remove(connection);
        connection.Cost += now - connection.StepBeganAt;
    }

    /// <summary>
    /// Records that the host is passing the given connection to the server. Returns false if the gate has already closed it.
    /// </summary>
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

    /// <summary>Closes the connections whose clients have disconnected or timed out, and updates the <see cref="Report"/>.</summary>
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

    /// <summary>Starts queued handshake steps on the free workers.</summary>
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

    /// <summary>Returns whether the connection has spent at least <paramref name="time"/> waiting for bytes from its client.</summary>
    /// <remarks>
    /// The wait is measured in gate ticks instead of clock time, so that a server pause is not blamed on the client. The first tick is not
    /// counted, because it may cover only part of an interval.
    /// </remarks>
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
    /// Picks the next connection from the given queue: normally the oldest, but under overload the newest (LIFO), because the oldest client
    /// is then about to time out and work on it would be wasted.
    /// </summary>
    private PendingConnection? AdvanceToNextNew(ConnectionsWaitingForAdmission line) =>
        HasWorker(forTls: line == _needingSlots) ? line.AdvanceToNext(newestFirst: IsOverloaded, _mayBegin) : null;

    /// <summary>
    /// Whether a worker is free for a TLS or a plaintext connection. Plaintext connections have a dedicated worker, because a TLS handshake
    /// step can be slow or block on file I/O.
    /// </summary>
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

    /// <summary>
    /// Whether the given connection's client address already uses the maximum number of handshake workers allowed per address.
    /// </summary>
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

    /// <summary>Closes a queued connection if its client disconnected before the handshake started. Returns true if it did so.</summary>
    /// <remarks>
    /// A handshake that has started is not checked, because the client may have sent its last handshake message and a request just before
    /// closing, and that request must still be served.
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
