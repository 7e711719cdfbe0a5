namespace Quorate.Simulation.Checking;

/// <summary>
/// Checks that sessions expire neither too early nor too late.
/// A session must not expire before its client's fence: the send time of the newest confirmed request plus the timeout, as measured by the
/// <see cref="FastestClock"/>. Nor may a leader expire it after a ping reached any member in time, or while a touch waits in its inbox.
/// A session must expire after one timeout of silence under a stable leader, or three across leader changes. While a member keeps clients
/// waiting, expiry must be postponed by three further timeouts, but no more.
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
    /// How long a leader must stay in office to be expected to detect dead sessions, as a percentage of the session timeout. Sessions must
    /// expire even if the leader changes every 0.8 timeouts. The value is below 80 because elections vary in length.
    /// </summary>
    private const int LeadershipMin = 75;

    /// <summary>A timeout on the members' clocks. Its end is computed on demand, because their rates can change while it runs.</summary>
    private readonly record struct Countdown(TrueTime Start, TimeSpan Length);

    private sealed class TrackedSession(SessionId id)
    {
        public SessionId Id => id;
        public TimeSpan Timeout { get; set; }       // the longest timeout ever negotiated
        public TrueTime LastTouched { get; set; }
        public TimeSpan Granted { get; set; }       // the session timeout last reported to the client
        // The LedTime (time with a working leader) of the last touch, or of the end of a leadership too short to detect a dead session.
        public TimeSpan SilentFrom { get; set; }
        // The LedTime at which the leader last had a reason to restart the session's expiry timer.
        public TimeSpan TimerFrom { get; set; }
        public Countdown Fence { get; set; }
        // For each leader, the inbox position of the last touch that arrived before the session's fence.
        public Dictionary<ServerId, long> TouchPositions { get; } = [];
        // The last ping that arrived before the fence: its connection, how long it keeps the session alive, and which leaders must honor
        // it.
        public (ConnectionId Connection, Countdown KeepsAlive, Predicate<ServerId>? Binds) Ping { get; set; }
        public TrueTime? TimedOut { get; set; }     // when a leader last decided to expire the session
        public TrueTime Expired { get; set; } = TrueTime.Never;
        public bool IsOpen { get; set; } = true;
    }

    /// <summary>
    /// How long a leader may keep postponing session expiry after members have stopped keeping clients waiting
    /// (kernel/docs/design/sessions.md#postponed-expiry).
    /// </summary>
    private static readonly TimeSpan Linger = TimeSpan.FromSeconds(2);

    private readonly Dictionary<SessionId, TrackedSession> _sessions = [];
    private readonly List<TrackedSession> _open = [];
    private readonly Dictionary<(int Client, int Connection), TimeSpan> _timeouts = [];
    private readonly Dictionary<int, TrackedSession> _sessionOfClient = [];
    private TimeSpan _electedAt;   // in LedTime, which advances only while there is a working leader
    private TimeSpan? _clientsWaitedAt;   // the LedTime at which a member last kept clients waiting

    /// <summary>The number of sessions that were open at the last inspection.</summary>
    public int OpenCount => _open.Count;

    /// <summary>Records a leader change, which restarts the expiry timers of all open sessions.</summary>
    public void LeaderChanged()
    {
        Inspect(rules.Now());
        var (former, now) = (_electedAt, _electedAt = rules.LedTime());
        foreach (var watched in _open)
            Restart(watched, endsSilence: 100 * (now - former) < LeadershipMin * watched.Timeout);
    }

    /// <summary>
    /// Records activity that keeps the given session alive: a member received data from its client, or is throttling its connection.
    /// </summary>
    public void Touched(SessionId session)
    {
        if (!_sessions.TryGetValue(session, out var watched))
            return;
        watched.LastTouched = rules.Now();
        Restart(watched, endsSilence: true);
    }

    /// <summary>
    /// Records that a leader received a touch report for the given session, which restarts its expiry timer. If a fault may have delayed
    /// the report (<paramref name="mayBeLate"/>), the session's period of silence restarts as well.
    /// </summary>
    public void TouchReported(SessionId session, bool mayBeLate)
    {
        if (_sessions.TryGetValue(session, out var watched))
            Restart(watched, endsSilence: mayBeLate);
    }

    /// <summary>
    /// Records that a touch of the given session has entered a leader's inbox at the given position. If it arrived before the client's
    /// fence, the leader must read it before deciding to expire the session.
    /// </summary>
    public void TouchArrived(SessionId session, ServerId leader, long position)
    {
        if (_sessions.TryGetValue(session, out var watched) && rules.Now() < EndOf(watched.Fence))
            watched.TouchPositions[leader] = position;
    }

    /// <summary>
    /// Records that a ping has entered a member's inbox. If it arrived before the client's fence, it must keep the session alive, however
    /// late the member reads it.
    /// </summary>
    /// <param name="link">The connection.</param>
    /// <param name="reachesLeader">Returns the latest time at which the ping reaches a leader.</param>
    /// <param name="binds">Returns whether the given leader must have known of the ping when it expired the session.</param>
    public void PingArrived(ClientLink link, Func<TrueTime> reachesLeader, Predicate<ServerId> binds)
    {
        if (_sessions.TryGetValue(link.Session, out var watched) && watched.Fence is var fence && rules.Now() < EndOf(fence))
            watched.Ping = (link.Id, new(rules.Now(), watched.Granted), it => reachesLeader() < EndOf(fence) && binds(it));
    }

    /// <summary>
    /// Records that the server closed a connection. The connection's last ping no longer has to keep the session alive, because the server
    /// may never have read it.
    /// </summary>
    public void ClosedByServer(SessionId session, ConnectionId connection)
    {
        if (_sessions.TryGetValue(session, out var watched) && watched.Ping.Connection == connection)
            watched.Ping = default;
    }

    /// <summary>
    /// Checks that a leader that decides to expire a session has not overlooked a timely touch or ping. The check runs at the decision
    /// rather than at the commit, because touches that arrive in between cannot save the session.
    /// </summary>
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
        if (rules.Now() < EndOf(watched.Ping.KeepsAlive) && watched.Ping.Binds!(leader))
            Report($"Member {leader} closes session {session}, although its ping had arrived in time.");
    }

    /// <summary>
    /// Records that a member is keeping clients waiting, or that a delayed ClientsWait message has arrived. Either allows the leader to
    /// postpone session expiry.
    /// </summary>
    public void ClientsWait() => _clientsWaitedAt = rules.LedTime();

    /// <summary>
    /// Checks that the given session's expiry was postponed for long enough. Called when a leader expires a session although it must know
    /// that a member is keeping clients waiting.
    /// </summary>
    public void TimedOutWhileClientsWait(SessionId session, ServerId leader, TrueTime electedAt)
    {
        // Skip the check if this leader was elected at or after the client's fence: an earlier leader may already have postponed the expiry
        // as often as is allowed.
        if (!_sessions.TryGetValue(session, out var watched) || electedAt >= EndOf(watched.Fence))
            return;
        if (rules.Now() < rules.FastestClock.After(EndOf(watched.Fence), PostponedTimeouts * watched.Granted))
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
        (watched.Fence, watched.Granted, watched.Ping) = (new(seen.Asked, seen.Timeout), seen.Timeout, default);
    }

    /// <summary>
    /// Clears the recorded fence of a client that sends a request on a new connection before receiving the ConnectResponse. The leader
    /// takes that request as proof that the client knows its new, possibly shorter timeout, so the old fence is no longer guaranteed
    /// (kernel/docs/design/sessions.md#shorter-timeouts).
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
        var countdown = new Countdown(operation.Sent, timeout);
        var fence = EndOf(countdown);
        if (watched.Expired < fence)
            Report($"{operation}, sent at {operation.Sent}, was confirmed, but session {operation.Session} was expired at " +
                $"{watched.Expired}, before {fence}.");
        if (fence > EndOf(watched.Fence))
            watched.Fence = countdown;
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
        // A leader restarts a session's timer when it appends one of its requests, however long the request was in flight. An attach with a
        // wrong session password, which is answered with SessionExpired, does not restart it.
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
                if (closed.Expired < EndOf(closed.Fence))
                    Report($"Session {entry.Session} was expired at {closed.Expired}; it had to live until {EndOf(closed.Fence)}.");
                if (rules.ThrottledSince(entry.Session) is { } kept && (closed.TimedOut ?? closed.Expired) - kept > rules.TouchTime)
                    Report($"Session {entry.Session} was expired at {closed.Expired}; since {kept} a server has not read " +
                        "from its connection, so it had to keep the session alive.");
                CheckLateness(closed);
                break;
        }
    }

    private TrueTime EndOf(Countdown countdown) => rules.FastestClock.After(countdown.Start, countdown.Length);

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
