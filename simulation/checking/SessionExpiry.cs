using Quorate.Kernel;
using Quorate.Kernel.Machines;
using Quorate.Simulation.Histories;
using Quorate.Simulation.Times;

namespace Quorate.Simulation.Checking;

/// <summary>
/// The checker of session expiry. A session does not expire too early: before its client's fence, which is the sending time of the newest
/// confirmed request plus the timeout, less the possible clock drift. It does not expire too late: more than three timeouts after a member
/// last heard from it, with a connected majority all the time. And no leader closes it while a touch that came in time waits in its inbox.
/// </summary>
/// <remarks>
/// Leaders measure the silence of a session. A dead session expires in bounded time if each leader stays for most of the session timeout.
/// If leaders change faster, none of them can notice anything (S-73). So the time counts from the last leader that took over too soon.
/// <para>
/// Requests are confirmed by the replies to writes, syncs, pings and session handshakes (kernel/docs/design.md#the-fence). A new session
/// timeout moves the fence only when the client learns of it. A server that does not read from a connection keeps its session open
/// (kernel/docs/design.md#held-connections), since it cannot hear a client that sends much and reads slowly. The simulation reports whether
/// a majority is connected, when leaders change, and what members receive.
/// </para>
/// </remarks>
/// <param name="history">The committed history.</param>
/// <param name="rules">The true time, the clock drift and the time limits.</param>
internal sealed class SessionExpiry(CommittedHistory history, HistoryCheckerSettings rules) : CommittedHistoryChecker(history)
{
    private const int TimeoutsMax = 3;

    /// <summary>
    /// How long a leader must stay to detect dead sessions, as a percentage of the session timeout. Changes of the leader every 0.8
    /// timeouts must be enough, and some leaders then stay a little less, since elections vary in length.
    /// </summary>
    private const int LeadershipMin = 75;

    private const long Million = 1_000_000;

    private sealed class TrackedSession(SessionId id)
    {
        public SessionId Id => id;
        public TimeSpan Timeout { get; set; }       // the longest timeout ever negotiated
        public TrueTime LastTouched { get; set; }
        public TrueTime CountsFrom { get; set; }    // when the last leader took over that followed a too short leadership
        public TrueTime Fence { get; set; }
        public Dictionary<ServerId, long> TouchPositions { get; } = [];   // of its last timely touch in the inbox of each leader
        public TrueTime PingedUntil { get; set; }   // how long a ping that reached a leader in time must keep it alive there
        public (ServerId Leader, ConnectionId Connection) PingedOn { get; set; }
        public TrueTime? TimedOut { get; set; }     // when a leader last decided to close it
        public TrueTime Expired { get; set; } = TrueTime.Never;
        public bool IsOpen { get; set; } = true;
    }

    private readonly Dictionary<SessionId, TrackedSession> _sessions = [];
    private readonly List<TrackedSession> _open = [];
    private readonly Dictionary<(int Client, int Connection), TimeSpan> _timeouts = [];
    private readonly Dictionary<int, TrackedSession> _sessionOfClient = [];
    private TrueTime _quorumSince = TrueTime.Never;

    /// <summary>Records whether a majority of the voters is running and connected.</summary>
    public void QuorumChanged(bool isConnected)
    {
        Inspect(rules.Now());
        if (!isConnected)
            _quorumSince = TrueTime.Never;
        else if (_quorumSince == TrueTime.Never)
            _quorumSince = rules.Now();
    }

    /// <summary>Records a new leader and how long the previous one stayed.</summary>
    public void LeaderChanged(TimeSpan holdTime)
    {
        Inspect(rules.Now());
        foreach (var watched in _open)
            if (100 * holdTime.Ticks < LeadershipMin * watched.Timeout.Ticks)
                watched.CountsFrom = rules.Now();
    }

    /// <summary>Records that a member received data from a session, or holds back its connection.</summary>
    public void Touched(SessionId session)
    {
        if (_sessions.TryGetValue(session, out var watched))
            watched.LastTouched = rules.Now();
    }

    /// <summary>Records a touch at a position in the inbox of a leader. If it came in time, it must be read before any expiry.</summary>
    public void TouchArrived(SessionId session, ServerId leader, long position)
    {
        if (_sessions.TryGetValue(session, out var watched) && rules.Now() < watched.Fence)
            watched.TouchPositions[leader] = position;
    }

    /// <summary>Records a ping in the inbox of a leader. If it came in time, it counts however late it is read.</summary>
    public void PingArrived(SessionId session, ServerId leader, long position, ConnectionId connection, TimeSpan shortestTimeout)
    {
        TouchArrived(session, leader, position);
        if (_sessions.TryGetValue(session, out var watched) && rules.Now() < watched.Fence)
            (watched.PingedOn, watched.PingedUntil) = ((leader, connection), rules.Now() + rules.AtFastestClock(shortestTimeout));
    }

    /// <summary>Records that the server closed a connection. A ping behind the request that caused this is never read.</summary>
    public void HungUp(SessionId session, ConnectionId connection)
    {
        if (_sessions.TryGetValue(session, out var watched) && watched.PingedOn.Connection == connection)
            watched.PingedUntil = default;
    }

    /// <inheritdoc/>
    public override void Became(ServerId member, Role role, Term term, ServerId leader)
    {
        foreach (var watched in _open)
            if (watched.PingedOn.Leader == member)
                watched.PingedUntil = default;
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
        if (watched.PingedOn.Leader == leader && rules.Now() < watched.PingedUntil)
            Report($"Member {leader} closes session {session}, although its ping had arrived in time.");
    }

    /// <summary>Returns whether a session is open in the committed log.</summary>
    public bool IsOpen(SessionId session) => _sessions.TryGetValue(session, out var watched) && watched.IsOpen;

    /// <summary>Returns whether an open session has been silent for longer than its timeout, so that it should expire soon.</summary>
    public bool AnyIsDead(TrueTime now) => _open.Exists(watched => watched.IsOpen && now - watched.LastTouched > watched.Timeout);

    /// <inheritdoc/>
    public override void Observed(ObservedSession seen)
    {
        if (seen.What != SessionChange.Connected)
            return;
        _timeouts[(seen.Client, seen.Connection)] = seen.Timeout;
        if (_sessions.TryGetValue(seen.Session, out var watched))
            (_sessionOfClient[seen.Client] = watched).Fence = seen.Asked + rules.AtFastestClock(seen.Timeout);
    }

    /// <summary>
    /// Ends the fence of a client that sends a request before it knows its new timeout. The leader takes that request as proof that the
    /// client knows it (kernel/docs/design.md#shorter-timeouts).
    /// </summary>
    public override void Sent(Operation operation)
    {
        if (!_timeouts.ContainsKey((operation.Client, operation.Connection)) && _sessionOfClient.Remove(operation.Client, out var watched))
            watched.Fence = default;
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
            CheckLateness(watched, now);
    }

    /// <inheritdoc/>
    public override void RunEnding(TrueTime now) => Inspect(now);

    internal override void EntryCommitted(CommittedEntry entry)
    {
        switch (entry.Kind)
        {
            case CommandKind.CreateSession when entry.Answer == ErrorCode.Ok:
                var opened = new TrackedSession(entry.Session) { Timeout = entry.Timeout, LastTouched = rules.Now() };
                _sessions[entry.Session] = opened;
                _open.Add(opened);
                break;
            case CommandKind.Attach when entry.Answer == ErrorCode.Ok && _sessions.TryGetValue(entry.Session, out var attached):
                attached.Timeout = TimeSpan.FromTicks(Math.Max(attached.Timeout.Ticks, entry.Timeout.Ticks));
                attached.LastTouched = rules.Now();
                break;
            case CommandKind.CloseSession or CommandKind.ExpireSession
                when entry.Answer == ErrorCode.Ok && _sessions.TryGetValue(entry.Session, out var closed):
                closed.IsOpen = false;
                if (entry.Kind == CommandKind.CloseSession)
                    break;
                closed.Expired = rules.Now();
                if (closed.Expired < closed.Fence)
                    Report($"Session {entry.Session} was expired at {closed.Expired}; it had to live until {closed.Fence}.");
                if (rules.HeldSince(entry.Session) is { } kept && (closed.TimedOut ?? closed.Expired) - kept > rules.TouchTime)
                    Report($"Session {entry.Session} was expired at {closed.Expired}; since {kept} a server has not read " +
                        "from its connection, so it had to keep the session alive.");
                CheckLateness(closed, closed.Expired);
                break;
        }
    }

    private void CheckLateness(TrackedSession watched, TrueTime now)
    {
        var since = TrueTime.Later(TrueTime.Later(watched.LastTouched, watched.CountsFrom), _quorumSince);
        if (since == TrueTime.Never)
            return;
        var most = TimeSpan.FromTicks(TimeoutsMax * watched.Timeout.Ticks / Million * (Million + rules.DriftPartsPerMillion))
            + rules.ExpirySlack;
        if (now - since > most)
            Report($"Session {watched.Id} was last active at {watched.LastTouched}, a majority is connected since {_quorumSince}, " +
                $"but it is still open at {now}; its timeout is {watched.Timeout}.");
    }
}
