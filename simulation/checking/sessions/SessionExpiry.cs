namespace Quorate.Simulation.Checking;

/// <summary>
/// The checker of session expiry. A session does not expire too early: before its client's fence, which is the sending time of the newest
/// confirmed request plus the timeout, less the possible clock drift. No leader closes it after a ping that reached any member in time, or
/// while a touch waits in its inbox. And it does not expire too late: after one timeout of silence under a stable leader, or three across
/// leader changes. While a member keeps clients waiting, the session must live for three further timeouts, and may not live longer.
/// </summary>
/// <remarks>
/// Leaders measure the silence of a session. A dead session expires in bounded time if each leader stays for most of the session timeout.
/// If leaders change faster, none of them can notice anything (S-73). So the time counts from the last leader that was elected too soon.
/// <para>
/// Requests are confirmed by the replies to writes, syncs, pings and session handshakes (kernel/docs/design.md#the-fence). A new session
/// timeout moves the fence only when the client learns of it. A server that does not read from a connection keeps its session open
/// (kernel/docs/design/flow.md#throttled-connections), since it cannot hear a client that sends much and reads slowly.
/// <see cref="Liveness"/> decides which periods and which pings count.
/// </para>
/// </remarks>
/// <param name="history">The committed history.</param>
/// <param name="rules">The true time, the clock drift and the time limits.</param>
internal sealed class SessionExpiry(CommittedHistory history, HistoryCheckerSettings rules) : CommittedHistoryChecker(history)
{
    private const int TimeoutsMax = 3, PostponedTimeouts = 3;

    /// <summary>
    /// How long a leader must stay to detect dead sessions, as a percentage of the session timeout. Changes of the leader every 0.8
    /// timeouts must be enough, and some leaders then stay a little less, since elections vary in length.
    /// </summary>
    private const int LeadershipMin = 75;

    private sealed class TrackedSession(SessionId id)
    {
        public SessionId Id => id;
        public TimeSpan Timeout { get; set; }       // the longest timeout ever negotiated
        public TrueTime LastTouched { get; set; }
        public TimeSpan Granted { get; set; }       // the timeout that its client knows
        public TimeSpan SilentFrom { get; set; }    // in led time: the last touch, or the end of a too short leadership
        public TimeSpan TimerFrom { get; set; }     // in led time: when the leader last had a reason to restart its timer
        public TrueTime Fence { get; set; }
        public Dictionary<ServerId, long> TouchPositions { get; } = [];   // per leader, the inbox position of the last timely touch
        public (ConnectionId Connection, TrueTime Until, Predicate<ServerId>? Binds) Ping { get; set; }   // the last one that came in time
        public TrueTime? TimedOut { get; set; }     // when a leader last decided to close it
        public TrueTime Expired { get; set; } = TrueTime.Never;
        public bool IsOpen { get; set; } = true;
    }

    /// <summary>
    /// How long expiry may be postponed after the last client has waited (kernel/docs/design/sessions.md#postponed-expiry).
    /// </summary>
    private static readonly TimeSpan Linger = TimeSpan.FromSeconds(2);

    private readonly Dictionary<SessionId, TrackedSession> _sessions = [];
    private readonly List<TrackedSession> _open = [];
    private readonly Dictionary<(int Client, int Connection), TimeSpan> _timeouts = [];
    private readonly Dictionary<int, TrackedSession> _sessionOfClient = [];
    private TimeSpan _electedAt;   // on the clock that runs only while there is a working leader
    private TimeSpan? _clientsWaitedAt;   // also measured in time with a working leader

    /// <summary>The number of sessions that were open at the last inspection.</summary>
    public int OpenCount => _open.Count;

    /// <summary>Records a new leader.</summary>
    public void LeaderChanged()
    {
        Inspect(rules.Now());
        var (former, now) = (_electedAt, _electedAt = rules.LedTime());
        foreach (var watched in _open)
            Restart(watched, endsSilence: 100 * (now - former) < LeadershipMin * watched.Timeout);
    }

    /// <summary>Records that a member received data from a session, or throttles its connection.</summary>
    public void Touched(SessionId session)
    {
        if (!_sessions.TryGetValue(session, out var watched))
            return;
        watched.LastTouched = rules.Now();
        Restart(watched, endsSilence: true);
    }

    /// <summary>Records that a leader received the report of a touch. After a disturbance the touch may be of any age.</summary>
    public void TouchReported(SessionId session, bool mayBeLate)
    {
        if (_sessions.TryGetValue(session, out var watched))
            Restart(watched, endsSilence: mayBeLate);
    }

    /// <summary>Records a touch at a position in the inbox of a leader. If it came in time, it must be read before any expiry.</summary>
    public void TouchArrived(SessionId session, ServerId leader, long position)
    {
        if (_sessions.TryGetValue(session, out var watched) && rules.Now() < watched.Fence)
            watched.TouchPositions[leader] = position;
    }

    /// <summary>Records a ping in the inbox of a member. If it came in time, it counts however late it is read.</summary>
    /// <param name="link">The connection.</param>
    /// <param name="reachesLeader">Returns the latest time at which the ping reaches a leader.</param>
    /// <param name="binds">Returns whether the given leader must have known of the ping when it expired the session.</param>
    public void PingArrived(ClientLink link, Func<TrueTime> reachesLeader, Predicate<ServerId> binds)
    {
        if (_sessions.TryGetValue(link.Session, out var watched) && watched.Fence is var fence && rules.Now() < fence)
            watched.Ping = (link.Id, rules.Now() + rules.AtFastestClock(watched.Granted), it => reachesLeader() < fence && binds(it));
    }

    /// <summary>
    /// Records that the server closed a connection. Its last ping no longer counts, because the server may never have read it.
    /// </summary>
    public void ClosedByServer(SessionId session, ConnectionId connection)
    {
        if (_sessions.TryGetValue(session, out var watched) && watched.Ping.Connection == connection)
            watched.Ping = default;
    }

    /// <summary>Checks a leader's decision to close a session. No later touch saves it, however long the commit takes.</summary>
    /// <param name="session">The session.</param>
    /// <param name="leader">The member that decided.</param>
    /// <param name="position">The position of the oldest message in its inbox.</param>
    public void TimedOut(SessionId session, ServerId leader, long position)
    {
        if (!_sessions.TryGetValue(session, out var watched))
            return;
        watched.TimedOut = rules.Now();
        if (watched.TouchPositions.GetValueOrDefault(leader, -1) >= position)
            Report($"Member {leader} closes session {session}, although a touch that came in time waits in its inbox.");
        if (rules.Now() < watched.Ping.Until && watched.Ping.Binds!(leader))
            Report($"Member {leader} closes session {session}, although its ping had arrived in time.");
    }

    /// <summary>Records that a member keeps clients waiting, or that a report of it arrives late.</summary>
    public void ClientsWait() => _clientsWaitedAt = rules.LedTime();

    /// <summary>Checks that a leader that must know of waiting clients has postponed the session's expiry for long enough.</summary>
    public void TimedOutWhileClientsWait(SessionId session, ServerId leader, TrueTime electedAt)
    {
        // If this leader was elected at or after the fence, an earlier leader may have used up the postponements.
        if (!_sessions.TryGetValue(session, out var watched) || electedAt >= watched.Fence)
            return;
        if (rules.Now() < watched.Fence + rules.AtFastestClock(PostponedTimeouts * watched.Granted))
            Report($"Member {leader} closes session {session}, although a member keeps clients waiting.");
    }

    /// <summary>Returns whether a session is open in the committed log.</summary>
    public bool IsOpen(SessionId session) => _sessions.TryGetValue(session, out var watched) && watched.IsOpen;

    /// <summary>Returns whether a closeSession has ended a session.</summary>
    public bool IsClosedByClient(SessionId session) => !IsOpen(session) && _sessions.GetValueOrDefault(session)?.Expired == TrueTime.Never;

    /// <summary>Returns whether an open session has been silent for longer than its timeout, so that it should expire soon.</summary>
    public bool AnyIsDead(TrueTime now) => _open.Exists(watched => watched.IsOpen && now - watched.LastTouched > watched.Timeout);

    /// <inheritdoc/>
    public override void Observed(ObservedSession seen)
    {
        if (seen.What != SessionChange.Connected)
            return;
        _timeouts[(seen.Client, seen.Connection)] = seen.Timeout;
        if (!_sessions.TryGetValue(seen.Session, out var watched))
            return;
        _sessionOfClient[seen.Client] = watched;
        (watched.Fence, watched.Granted, watched.Ping) = (seen.Asked + rules.AtFastestClock(seen.Timeout), seen.Timeout, default);
    }

    /// <summary>
    /// Ends the fence of a client that sends a request before it knows its new timeout. The leader takes that request as proof that the
    /// client knows it (kernel/docs/design/sessions.md#shorter-timeouts).
    /// </summary>
    public override void Sent(Operation operation)
    {
        if (!_timeouts.ContainsKey((operation.Client, operation.Connection)) && _sessionOfClient.Remove(operation.Client, out var watched))
            (watched.Fence, watched.Ping) = (default, default);
    }

    /// <inheritdoc/>
    public override void Returned(Operation operation)
    {
        var confirms = !operation.IsLocal && operation.Request is { IsWrite: true } or Request.Sync or { Op: OpCode.Ping };
        if (!confirms || operation.Answer is null || !_sessions.TryGetValue(operation.Session, out var watched)
            || !_timeouts.TryGetValue((operation.Client, operation.Connection), out var timeout))
            return;
        var fence = operation.Sent + rules.AtFastestClock(timeout);
        if (watched.Expired < fence)
            Report($"{operation}, sent at {operation.Sent}, was confirmed, but session {operation.Session} was expired at " +
                $"{watched.Expired}, before {fence}.");
        watched.Fence = TrueTime.Later(watched.Fence, fence);
    }

    /// <inheritdoc/>
    public override void Inspect(TrueTime now)
    {
        _open.RemoveAll(watched => !watched.IsOpen);
        foreach (var watched in _open)
            CheckLateness(watched);
    }

    /// <inheritdoc/>
    public override void RunEnding(TrueTime now) => Inspect(now);

    internal override void EntryCommitted(CommittedEntry entry)
    {
        // A leader touches the session of a request that it appends, however long the request was in flight. A wrong password does not
        // count.
        if (entry is { Kind: CommandKind.Write or CommandKind.Attach or CommandKind.CloseSession, Answer: not ErrorCode.SessionExpired })
            TouchReported(entry.Session, mayBeLate: false);
        switch (entry.Kind)
        {
            case CommandKind.CreateSession when entry.Answer == ErrorCode.Ok:
                _open.Add(_sessions[entry.Session] = new(entry.Session) { Timeout = entry.Timeout });
                Touched(entry.Session);
                break;
            case CommandKind.Attach when entry.Answer == ErrorCode.Ok && _sessions.TryGetValue(entry.Session, out var attached):
                attached.Timeout = TimeSpan.FromTicks(Math.Max(attached.Timeout.Ticks, entry.Timeout.Ticks));
                Touched(entry.Session);
                break;
            case CommandKind.CloseSession or CommandKind.ExpireSession
                when entry.Answer == ErrorCode.Ok && _sessions.TryGetValue(entry.Session, out var closed):
                closed.IsOpen = false;
                if (entry.Kind == CommandKind.CloseSession)
                    break;
                closed.Expired = rules.Now();
                if (closed.Expired < closed.Fence)
                    Report($"Session {entry.Session} was expired at {closed.Expired}; it had to live until {closed.Fence}.");
                if (rules.ThrottledSince(entry.Session) is { } kept && (closed.TimedOut ?? closed.Expired) - kept > rules.TouchTime)
                    Report($"Session {entry.Session} was expired at {closed.Expired}; since {kept} a server has not read " +
                        "from its connection, so it had to keep the session alive.");
                CheckLateness(closed);
                break;
        }
    }

    private void Restart(TrackedSession watched, bool endsSilence) =>
        (watched.TimerFrom, watched.SilentFrom) = (rules.LedTime(), endsSilence ? rules.LedTime() : watched.SilentFrom);

    private void CheckLateness(TrackedSession watched)
    {
        var (timer, silence) = (rules.LedTime() - watched.TimerFrom, rules.LedTime() - watched.SilentFrom);
        if (silence <= watched.Timeout)
            return;
        var mayPostpone = _clientsWaitedAt is { } waitedAt && rules.LedTime() - waitedAt <= rules.ExpiryLimit(Linger);
        var postponement = mayPostpone ? PostponedTimeouts * watched.Timeout : TimeSpan.Zero;
        if (timer > rules.ExpiryLimit(watched.Timeout + postponement)
            || silence > rules.ExpiryLimit(TimeoutsMax * watched.Timeout + postponement))
            Report($"Session {watched.Id} was last active at {watched.LastTouched}, and a leader has worked for " +
                $"{TrueTime.Start + silence} since, but it is still open; its timeout is {ScenarioValueText.Span(watched.Timeout)}.");
    }
}
