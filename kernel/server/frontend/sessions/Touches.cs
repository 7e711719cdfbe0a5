using Quorate.Kernel.StateMachine;

namespace Quorate.Kernel.Frontend;

/// <summary>
/// Records that clients were heard from (touches), and holds back the replies to their pings and syncs until the leader has confirmed the
/// touch.
/// </summary>
/// <remarks>
/// A pong advances the client's fence: it promises that the session lives for a full timeout from when the ping was sent. So a pong may be
/// sent only after the leader has recorded the touch, and a quorum has confirmed its leadership since the ping arrived
/// (docs/design.md#confirmed-pongs). Answering immediately, even on the leader, would allow two lock holders:
/// <list type="number">
/// <item>The leader and a lock holder are partitioned from the other members, which elect a new leader.</item>
/// <item>The old leader has not noticed yet. It answers a ping, and the holder advances its fence.</item>
/// <item>The new leader started its session timer before that ping, and never hears of it. It expires the session before the fence, and the
/// next contender acquires the lock.</item>
/// </list>
/// <para>For the same reason, a touch does not count once the leader has proposed to close the session (docs/design.md#touches-at-append),
/// or while a later leader could still see the session as silent (<see cref="Expiry.MaySeemSilent"/>). Its pong or sync is then held back
/// and retried, without delaying other sessions.</para>
/// <para>The planted bugs <c>PongsUnconfirmed</c>, <c>ClosingSessionTouched</c> and <c>PongBeforeSilenceEnds</c> show that the simulator
/// checks these rules.</para>
/// </remarks>
internal sealed partial class Touches(IProposer proposer, Machine machine, Expiry expiry, TouchReports reports)
{
    /// <summary>The placeholder round number of a pong or sync whose touch is not recorded yet. It is never confirmed.</summary>
    private const ulong Unrecorded = ulong.MaxValue;

    private readonly Ring<Waiter> _pongs = new(int.MaxValue), _syncs = new(int.MaxValue);   // each sorted by confirmation round
    private readonly Ring<Waiter> _unrecorded = new(int.MaxValue);
    private ulong _confirmed, _confirmedForPongs;
    private int _rowBeforeApply = Sessions.None, _timeoutBeforeApply;

    /// <summary>Whether pongs or syncs wait for <see cref="RetryUnrecorded"/>.</summary>
    public bool HasUnrecorded => _unrecorded.Count > 0;

    /// <summary>
    /// Records that the client of an established session was heard from. The leader touches the session immediately; any other member
    /// queues the touch for its next report to the leader.
    /// </summary>
    public void Heard(Connection connection, ClockReading now)
    {
        if (!proposer.Leads)
        {
            reports.Heard(connection);
            return;
        }
        connection.Touch.Confirm(now.Instant);
        if (Touch(connection.Row, connection.Session, connection.Touch.AwaitsFirstRequest, now))
            connection.Touch.RequestRecorded();
    }

    /// <summary>Keeps a session alive while the server is not reading from its connection, and so cannot see its pings.</summary>
    public void KeepAlive(Connection connection, ClockReading now)
    {
        if (connection.Row == Sessions.None)
            return;
        if (!proposer.Leads)
        {
            reports.KeepAlive(connection);
            return;
        }
        connection.Touch.Confirm(now.Instant);
        Touch(connection.Row, connection.Session, first: false, now);
    }

    /// <summary>
    /// Touches the session whose request this leader has just appended to the log, before expiry is checked again
    /// (docs/design.md#touches-at-append). If the log records the session as silent, applying the request clears that record, so no
    /// separate entry is needed to end the silence.
    /// </summary>
    /// <remarks>An attach needs the right password: a client that only knows the session id must not keep the session alive.</remarks>
    /// <returns>Whether the entry ends a logged silence. If so, no other touch of the session counts until the entry is applied.</returns>
    public bool Appended(in Command command, ClockReading now)
    {
        var isFromOwner = command.Kind is CommandKind.Write or CommandKind.CloseSession || IsAttachOfOwner(command);
        if (!isFromOwner)
            return false;
        var row = machine.Sessions.Find(command.Session);
        var endsSilence = expiry.IsLogged(row) && !expiry.IsClosing(row);
        if (endsSilence)
            expiry.ClearSilence(row);
        expiry.Touch(row, command.Session, now);
        return endsSilence;
    }

    /// <summary>Keeps a reconnecting client's session alive until its attach entry is applied, if the password is correct.</summary>
    public void KeepAliveUntilAttached(in Command attach, LogIndex entry)
    {
        if (IsOwner(attach.Session, PasswordOf(attach)))
            expiry.KeepAliveUntilAttached(machine.Sessions.Find(attach.Session), entry);
    }

    /// <summary>Handles a touch that another member reports for a session attached to it.</summary>
    public TouchReportResult TouchReported(in TouchReport report, ClockReading now)
    {
        var row = machine.Sessions.Find(report.Session);
        if (row == Sessions.None)   // a session id is the zxid of its creation, which may not be applied here yet
            return report.Session.Value <= machine.Zxid.Value ? TouchReportResult.Refused : TouchReportResult.NotYet;
        if (report.Attachment != machine.Sessions[row].Attachment)
            return report.Attachment < machine.Sessions[row].Attachment ? TouchReportResult.Refused : TouchReportResult.NotYet;
        if (expiry.IsClosing(row))
            return TouchReportResult.Refused;
        var counts = Touch(row, report.Session, report.IsFirst, now) && !expiry.MaySeemSilent(row, machine.AppliedIndex);
        return counts ? TouchReportResult.Touched : TouchReportResult.NotYet;
    }

    /// <summary>
    /// Handles a leader change. The new leader has not seen earlier touches, so every session with a pending pong or sync is touched or
    /// reported again.
    /// </summary>
    public void LeaderChanged(ClockReading now)
    {
        PostponeUnless(connection =>
        {
            Heard(connection, now);
            return IsRecorded(connection);
        });
        RetryUnrecorded(now);
    }

    /// <summary>
    /// Removes the pongs and syncs of the given sessions from their confirmation rounds and queues them for a retry, because the leader
    /// could not record their touches yet.
    /// </summary>
    public void Deferred(List<SessionId> sessions)
    {
        var deferred = new HashSet<SessionId>(sessions);
        PostponeUnless(connection => !deferred.Contains(connection.Session));
    }

    /// <summary>
    /// Touches the session of each postponed pong or sync again, and assigns a confirmation round if the touch is now recorded.
    /// </summary>
    public void RetryUnrecorded(ClockReading now)
    {
        for (var left = _unrecorded.Count; left > 0; left--)
        {
            var waiter = _unrecorded.Dequeue();
            if (waiter.Connection.IsGone)
                continue;
            Heard(waiter.Connection, now);
            var round = Register(waiter);
            if (!waiter.IsPong)
                waiter.Connection.Requests.ChangeRound(Unrecorded, round);
        }
    }

    /// <summary>Called when a forwarded command must wait for log space. If it is an attach, keeps its session alive.</summary>
    public void Postponed(in Command command, ClockReading now)
    {
        if (command.Kind == CommandKind.Attach)
            AttachPostponed(command.Session, PasswordOf(command), now);
    }

    /// <summary>Touches the session of an attach that waits for space in the log, so that the session does not expire meanwhile.</summary>
    public void AttachPostponed(SessionId session, UInt128 password, ClockReading now)
    {
        if (proposer.Leads && IsOwner(session, password))
            Touch(machine.Sessions.Find(session), session, first: false, now);
    }

    /// <summary>Starts the timer of a session whose creation was applied.</summary>
    public void Opened(SessionId session, ClockReading now)
    {
        if (proposer.Leads)
            expiry.Opened(machine.Sessions.Find(session), session, now);
    }

    /// <summary>
    /// Saves a session's row and timeout before an attach, close or expiry overwrites them. They are needed afterwards to update the
    /// session's expiry timer.
    /// </summary>
    public void BeforeApply(in Command command)
    {
        if (command.Kind is not (CommandKind.Attach or CommandKind.CloseSession or CommandKind.ExpireSession))
            return;
        _rowBeforeApply = machine.Sessions.Find(command.Session);
        _timeoutBeforeApply = _rowBeforeApply == Sessions.None ? 0 : machine.Sessions[_rowBeforeApply].TimeoutMilliseconds;
    }

    /// <summary>
    /// Updates the expiry timer after an attach is applied, using the row and old timeout saved by <see cref="BeforeApply"/>.
    /// </summary>
    public void Attached(ClockReading now)
    {
        ref readonly var session = ref machine.Sessions[_rowBeforeApply];
        if (proposer.Leads)
            expiry.Attached(_rowBeforeApply, session.Id, _timeoutBeforeApply, session.TimeoutMilliseconds, now);
    }

    /// <summary>Removes the expiry timer of a closed or expired session, using the row saved by <see cref="BeforeApply"/>.</summary>
    public void Ended()
    {
        if (_rowBeforeApply != Sessions.None)
            expiry.Closed(_rowBeforeApply);
    }

    /// <summary>Queues the reply to a ping until the touch is recorded and a quorum has confirmed the leader.</summary>
    public void RegisterPong(Connection connection, int bytes, Instant received)
    {
        Register(new(connection, Unrecorded, bytes, received));
    }

    /// <summary>
    /// Registers a sync and returns its round. The round may change while the sync waits; then <see cref="Request.Number"/> is updated.
    /// </summary>
    public ulong RegisterSync(Connection connection) => Register(new(connection, Unrecorded, Waiter.Sync, default));

    /// <summary>Whether a round is confirmed.</summary>
    public bool IsConfirmed(ulong round) => round <= _confirmed;

    /// <summary>
    /// Releases the syncs and pongs of all rounds up to the given one. Call it once the round is confirmed and this member has applied the
    /// entries committed before it.
    /// </summary>
    public void Confirm(ulong round)
    {
        _confirmed = Math.Max(_confirmed, round);
        ConfirmPongs(round);
    }

    /// <summary>
    /// Releases the pongs of all confirmation rounds up to the given one. Unlike a sync, a pong promises nothing about the tree, so it need
    /// not wait for entries to be applied.
    /// </summary>
    public void ConfirmPongs(ulong round) => _confirmedForPongs = Math.Max(_confirmedForPongs, round);

    /// <summary>Takes the oldest pong or sync whose round is confirmed.</summary>
    public bool TryTake(out Waiter waiter)
    {
        var hasPong = _pongs.Count > 0 && _pongs[0].Round <= _confirmedForPongs;
        var hasSync = _syncs.Count > 0 && IsConfirmed(_syncs[0].Round);
        waiter = default;
        if (!hasPong && !hasSync)
            return false;
        var isPongFirst = !hasSync || (hasPong && _pongs[0].Round < _syncs[0].Round);
        waiter = isPongFirst ? _pongs.Dequeue() : _syncs.Dequeue();
        return true;
    }

    /// <summary>
    /// Returns the deadline of a connection's handshake, or the expiry time of its session; <see cref="Instant.Never"/> if this member has
    /// no session timers.
    /// </summary>
    public Instant DeadlineOf(Connection connection)
    {
        if (connection.Row == Sessions.None)
            return connection.HandshakeDeadline;
        return proposer.Leads ? expiry.DeadlineOf(connection.Row) : Instant.Never;
    }

    /// <summary>Lists sessions with their expiry times until the listing is full. Only the leader has session timers to list.</summary>
    public void ListSessions(IAdminListing to)
    {
        if (!proposer.Leads)
            return;
        var left = machine.Sessions.Count;
        for (var row = 0; left > 0 && !to.IsFull; row++)
        {
            var id = machine.Sessions[row].Id;
            if (id == SessionId.None)
                continue;
            to.Session(id, expiry.DeadlineOf(row));
            left--;
        }
        to.LeaveOut(left);
    }

    /// <summary>Clears the waiting pongs and syncs, because all connections were closed.</summary>
    public void Clear()
    {
        _pongs.Clear();
        _syncs.Clear();
        _unrecorded.Clear();
    }

    private static UInt128 PasswordOf(in Command attach) => SessionCommand.Read(attach.Body).Password;

    private bool IsAttachOfOwner(in Command command) => command.Kind == CommandKind.Attach && IsOwner(command.Session, PasswordOf(command));

    private bool IsOwner(SessionId session, UInt128 password)
    {
        var row = machine.Sessions.Find(session);
        return row != Sessions.None && machine.Sessions[row].Password == password;
    }

    /// <summary>
    /// Touches a session on the leader, and returns whether that succeeded. If the log records the session as silent, first proposes an
    /// entry that ends the silence (docs/design.md#silence-in-the-log).
    /// </summary>
    private bool Touch(int row, SessionId session, bool first, ClockReading now)
    {
        Invariant.Holds(proposer.Leads);
        if (expiry.IsLogged(row) && !expiry.IsClosing(row))
        {
            if (!proposer.TryEndSilence(session))
            {
                expiry.Touch(row, session, now);   // No pong may be sent yet, but the client is alive, so restart its expiry timer anyway.
                return false;
            }
            expiry.ClearSilence(row);
        }
        return first ? expiry.TryApplyGrantedTimeout(row, session, now) : expiry.Touch(row, session, now);
    }

    /// <summary>
    /// Whether the connection's pongs and syncs may join a confirmation round: its last touch is recorded on this leader, or will be in
    /// this member's next report to the leader.
    /// </summary>
    private bool IsRecorded(Connection connection) =>
        !proposer.Leads || !(expiry.IsClosing(connection.Row) || expiry.MaySeemSilent(connection.Row, machine.AppliedIndex));

    /// <summary>Registers a pong or sync for a confirmation round, or keeps it until its touch is recorded.</summary>
    private ulong Register(in Waiter waiter)
    {
        if (!IsRecorded(waiter.Connection))
        {
            _unrecorded.Enqueue(waiter);
            return Unrecorded;
        }
        var round = proposer.RequestReadIndex();
        Invariant.Holds(round > _confirmedForPongs);
        var waiters = waiter.IsPong ? _pongs : _syncs;
        waiters.Enqueue(waiter with { Round = round });
        return round;
    }

    private void PostponeUnless(Predicate<Connection> keepsRound)
    {
        PostponeUnless(keepsRound, _pongs);
        PostponeUnless(keepsRound, _syncs);
    }

    private void PostponeUnless(Predicate<Connection> keepsRound, Ring<Waiter> waiters)
    {
        for (var left = waiters.Count; left > 0; left--)
        {
            var waiter = waiters.Dequeue();
            if (waiter.Connection.IsGone)
                continue;
            if (keepsRound(waiter.Connection))
                waiters.Enqueue(waiter);
            else
                Postpone(waiter);
        }
    }

    /// <summary>Moves a pong or sync from its confirmation round to the retry queue, because its touch must be recorded again.</summary>
    private void Postpone(in Waiter waiter)
    {
        if (!waiter.IsPong)
            waiter.Connection.Requests.ChangeRound(waiter.Round, Unrecorded);
        _unrecorded.Enqueue(waiter with { Round = Unrecorded });
    }
}

/// <summary>The leader's response to a reported touch.</summary>
internal enum TouchReportResult : byte
{
    /// <summary>The leader has recorded the touch. Pongs may rely on it once the report that carried it is confirmed.</summary>
    Touched,
    /// <summary>The session has ended, is being closed, or has moved to another member.</summary>
    Refused,
    /// <summary>The touch does not count yet, and must be reported again.</summary>
    NotYet,
}

/// <summary>A pong or a sync that waits for a confirmation round.</summary>
internal readonly record struct Waiter(Connection Connection, ulong Round, int Bytes, Instant Received)
{
    public const int Sync = -1;

    public bool IsPong => Bytes != Sync;
}
