using Quorate.Kernel.StateMachine;

namespace Quorate.Kernel.Frontend;

/// <summary>The session timers of the leader, which decide when a session expires (docs/design.md#sessions).</summary>
/// <remarks>
/// A session never expires early: its whole timeout must have passed, on the leader's monotonic clock, since its client was last heard from
/// (its last touch). A touch only records the time; a timer that then fires too soon is rescheduled. So a request costs two array accesses,
/// and a session costs about two timer firings per timeout, however many requests it sends.
/// <para>
/// A client may have pinged in time although its ping is still in the sockets or queues of a paused or busy leader. Expiry is therefore
/// checked only up to the time for which all input has been read (<see cref="ReadHorizon"/>) and processed
/// (docs/design/sessions.md#late-hosts).
/// </para>
/// </remarks>
internal sealed partial class Expiry
{
    private struct Timer
    {
        public SessionId Id;
        public Instant Touched;
        /// <summary>The timeout used for expiry: the longest session timeout that the client may still be relying on.</summary>
        public int TimeoutMilliseconds;
        /// <summary>
        /// The session timeout negotiated on the client's newest connection. If it is shorter than <c>TimeoutMilliseconds</c>, it takes
        /// effect only once the client is known to have received it.
        /// </summary>
        public int GrantedMilliseconds;
        public bool IsClosing;
        /// <summary>
        /// Whether a log entry records this session as silent, which lets a new leader continue its timer. If the client is heard from
        /// again, another entry must cancel that record.
        /// </summary>
        public bool IsLogged;
        /// <summary>How many times this and earlier leaders have postponed the session's expiry since it went silent.</summary>
        public byte Postponements;
        /// <summary>
        /// When the latest postponement of the session's expiry ends. An earlier leader's postponement does not carry over to this leader.
        /// </summary>
        public Instant PostponedUntil;
        /// <summary>
        /// The index of the latest entry with which this leader marked the session as active again after it was logged as silent.
        /// </summary>
        public LogIndex SilenceEnd;
        /// <summary>The index of the latest entry that this leader appended to attach the session to a new connection.</summary>
        public LogIndex LastAttach;

        public readonly TimeSpan Timeout => new(TimeoutMilliseconds * TimeSpan.TicksPerMillisecond);

        public readonly Instant ExpiresAt => Touched + Timeout;

        /// <summary>
        /// When the timer must fire next: after half the timeout, to record in the log that the session is silent, and then at the
        /// session's expiry.
        /// </summary>
        public readonly Instant NextCheckAt =>
            IsLogged ? ExpiresAt : Touched + new TimeSpan((TimeoutMilliseconds + 1L) / 2 * TimeSpan.TicksPerMillisecond);
    }

    /// <summary>How many times the expiry of a silent session can be postponed, by up to its timeout each time.</summary>
    public const int PostponementsMax = 3;

    /// <summary>
    /// The minimum time after a process pause before sessions can expire again. It lets other members report their clients' activity, which
    /// takes two round trips.
    /// </summary>
    public static readonly TimeSpan DrainTimeMin = TimeSpan.FromMilliseconds(100);

    /// <summary>The maximum time for which session expiry is suspended after a process pause, however long the pause was.</summary>
    public static readonly TimeSpan DrainTimeMax = TimeSpan.FromSeconds(1);

    private readonly Deadlines _deadlines = new();
    private Timer[] _timers = [];
    private Instant _clientsWaitUntil = Instant.Origin;
    // While inputs are queued in the host, expiry is checked only up to this time, before which all inputs have been delivered. It is
    // Instant.Never if none are queued.
    private Instant _delivered = Instant.Never;
    // the next value of _delivered, once the host completes its current pass over queued inputs
    private Instant _passHorizon;
    private LogIndex _applied;
    private Sessions? _sessions;
    private ReadHorizon _horizon;

    /// <summary>The time at which <see cref="TryTake"/> must next be called.</summary>
    public Instant NextDeadline => _horizon.EffectiveDeadline(_deadlines.Earliest);

    /// <summary>
    /// Starts the timers of all sessions, once this leader has applied its no-op entry. It does not know when earlier leaders last heard
    /// from each client, so each session gets a full timeout, minus any silence recorded in the log (docs/design.md#silence-in-the-log).
    /// </summary>
    /// <remarks>
    /// Timers from this member's previous term as leader must be discarded. They lack the touches that other leaders have confirmed since,
    /// so they would expire live sessions (planted bug <c>OldTimersKept</c>). But if the logged silence were ignored too, frequent leader
    /// changes would let a dead client keep its locks forever (<c>SilenceForgotten</c>).
    /// </remarks>
    public void Begin(Sessions sessions, ClockReading now)
    {
        ForgetAll();
        _horizon = new(now.Instant);
        _sessions = sessions;
        for (var row = 0; row < sessions.Rows; row++)
            if (sessions[row].Id != SessionId.None)
                Opened(row, sessions[row].Id, now);
    }

    private void ForgetAll()
    {
        Array.Clear(_timers);
        _deadlines.ClearAll();
    }

    /// <summary>Starts the timer of a session whose creation was applied.</summary>
    public void Opened(int row, SessionId id, ClockReading now)
    {
        Invariant.Holds(_sessions is not null && _sessions[row].Id == id);
        if (row >= _timers.Length)
            Array.Resize(ref _timers, Math.Max(16, Math.Max(row + 1, 2 * _timers.Length)));
        ref readonly var session = ref _sessions[row];
        _timers[row] = new()
        {
            Id = id,
            Touched = now.Instant + new TimeSpan(-session.SilentMilliseconds * TimeSpan.TicksPerMillisecond),
            IsLogged = session.SilentMilliseconds > 0,
            Postponements = session.Postponements,
            PostponedUntil = now.Instant,
            // Use the longer timeout: a client that reconnected before this leader's election may not have learned of its new, shorter
            // timeout yet.
            TimeoutMilliseconds = Math.Max(session.OwnerTimeoutMilliseconds, session.TimeoutMilliseconds),
            GrantedMilliseconds = session.TimeoutMilliseconds,
        };
        _deadlines.Set(row, _timers[row].NextCheckAt);
    }

    /// <summary>
    /// Returns whether the log records the given session as silent. If so, renewing the session also requires a log entry that marks it as
    /// active again.
    /// </summary>
    public bool IsLogged(int row) => (uint)row < (uint)_timers.Length && _timers[row].IsLogged;

    /// <summary>Clears the session's silent state, after an entry that marks it as active again has been appended.</summary>
    public void ClearSilence(int row)
    {
        ref var timer = ref _timers[row];
        timer.IsLogged = false;
        timer.Postponements = 0;
        timer.PostponedUntil = Instant.Origin;
    }

    /// <summary>
    /// Postpones session expiry until the given time, because live clients may be waiting for a member to serve them
    /// (docs/design/sessions.md#postponed-expiry).
    /// </summary>
    public void PostponeUntil(Instant end) => _clientsWaitUntil = end;

    /// <summary>Returns whether the given session's expiry has been postponed since it went silent.</summary>
    public bool IsPostponed(int row) => _timers[row].Postponements > 0;

    /// <summary>Records the index of the log entry that marks the given session as active again after it was logged as silent.</summary>
    public void SetSilenceEnd(int row, LogIndex entry) => _timers[row].SilenceEnd = entry;

    /// <summary>
    /// Keeps the session from expiring until the given entry, which attaches it to a new connection, is applied
    /// (docs/design.md#touches-at-append).
    /// </summary>
    public void KeepAliveUntilAttached(int row, LogIndex entry) => _timers[row].LastAttach = entry;

    /// <summary>Records the applied index. Call this before checking sessions for expiry.</summary>
    public void AppliedThrough(LogIndex entry) => _applied = entry;

    /// <summary>
    /// Returns whether a later leader might still see a session as silent, because the entry that ends its silence has not been appended,
    /// or not applied yet.
    /// </summary>
    /// <remarks>
    /// While this is true, no pong or sync may be confirmed to the session. Appending the entry is not enough, because a leader change can
    /// discard it (planted bug <c>PongBeforeSilenceEnds</c>):
    /// <list type="number">
    /// <item>The log records 5 s of silence for a session with a 10 s timeout.</item>
    /// <item>The client pings. The leader appends the entry that ends the silence, and sends the pong before the entry is committed. The
    /// client now relies on another 10 s.</item>
    /// <item>The leader crashes, and its successor lacks the entry. It subtracts the logged silence and expires the session after 5 s,
    /// while the client still acts as a lock holder.</item>
    /// </list>
    /// </remarks>
    public bool MaySeemSilent(int row, LogIndex applied) =>
        (uint)row < (uint)_timers.Length && (_timers[row].IsLogged || _timers[row].SilenceEnd > applied);

    /// <summary>
    /// Renews the given session's timer. Returns false if the session has ended or is closing, in which case its pings and syncs must not
    /// be answered.
    /// </summary>
    public bool Touch(int row, SessionId id, ClockReading now)
    {
        if ((uint)row >= (uint)_timers.Length)
            return false;
        ref var timer = ref _timers[row];
        if (timer.Id != id || timer.IsClosing)
            return false;
        timer.Touched = now.Instant;
        return true;
    }

    /// <summary>
    /// Records the session timeout negotiated on a reconnect, and renews the session unless it is closing. A longer timeout takes effect
    /// immediately. A shorter one takes effect only in <see cref="TryApplyGrantedTimeout"/>, because until then the client may still be
    /// relying on the old timeout (docs/design/sessions.md#shorter-timeouts).
    /// </summary>
    public void Attached(int row, SessionId id, int oldTimeoutMilliseconds, int newTimeoutMilliseconds, ClockReading now)
    {
        Touch(row, id, now);
        ref var timer = ref _timers[row];
        Invariant.Holds(timer.Id == id && timer.GrantedMilliseconds == oldTimeoutMilliseconds);
        timer.GrantedMilliseconds = newTimeoutMilliseconds;
        timer.TimeoutMilliseconds = Math.Max(timer.TimeoutMilliseconds, newTimeoutMilliseconds);
    }

    /// <summary>
    /// Switches the session to its newly negotiated timeout, and renews it. Called for the first request after a reconnect, which proves
    /// that the client has received that timeout.
    /// </summary>
    /// <returns>False if the session has ended or is being closed.</returns>
    public bool TryApplyGrantedTimeout(int row, SessionId id, ClockReading now)
    {
        if (!Touch(row, id, now))
            return false;
        ref var timer = ref _timers[row];
        Invariant.Holds(timer.GrantedMilliseconds <= timer.TimeoutMilliseconds);
        timer.TimeoutMilliseconds = timer.GrantedMilliseconds;
        _deadlines.Set(row, timer.NextCheckAt);
        return true;
    }

    /// <summary>
    /// Expires a session at an operator's request, by treating its whole timeout as elapsed. The client can no longer renew it.
    /// </summary>
    public void ExpireByOperator(int row, ClockReading now)
    {
        ref var timer = ref _timers[row];
        timer.IsClosing = true;
        // Expiry normally waits until queued pings have been read. They cannot renew this session, so backdate its timer to make it expire
        // immediately.
        var clock = Instant.Earlier(_horizon.Advance(now.Instant), _delivered);
        timer.Touched = clock + -timer.Timeout;
        _deadlines.Set(row, timer.ExpiresAt);
    }

    /// <summary>Removes a session's timer after the entry that closes or expires it has been applied.</summary>
    public void Closed(int row)
    {
        if (row >= _timers.Length)
            return;
        _timers[row] = default;
        _deadlines.Clear(row);
    }

    /// <summary>
    /// Returns whether the leader has decided to expire the given session. If so, its keep-alives and syncs are rejected.
    /// </summary>
    public bool IsClosing(int row) => (uint)row < (uint)_timers.Length && _timers[row].IsClosing;

    /// <summary>Returns the time at which a session expires if it stays silent.</summary>
    public Instant DeadlineOf(int row) => _timers[row].ExpiresAt;

    /// <summary>Returns how long a host must run after a pause to read what has arrived meanwhile.</summary>
    public static TimeSpan DrainTimeAfter(TimeSpan lateness) => new(Math.Clamp(lateness.Ticks, DrainTimeMin.Ticks, DrainTimeMax.Ticks));

    /// <summary>Records a host pause. Input that queued up during the pause is processed before sessions can expire.</summary>
    /// <param name="lateness">The length of the pause.</param>
    /// <param name="ranAt">The last time at which the host is known to have run.</param>
    /// <param name="now">The current time.</param>
    public void RecordHostPause(TimeSpan lateness, Instant ranAt, ClockReading now)
    {
        var drainTime = DrainTimeAfter(lateness);
        _horizon.Late(lateness, drainTime, ranAt, now.Instant);
    }

    /// <summary>
    /// Records whether inputs are still queued in the host after a batch, so that no session expires while its ping may be among them.
    /// </summary>
    public void InputsDelivered(QueuedInputs queued, ClockReading now)
    {
        if (queued == QueuedInputs.SamePass)
            return;
        _delivered = queued == QueuedInputs.Empty ? Instant.Never : _passHorizon;
        _passHorizon = _horizon.Advance(now.Instant);
    }

    /// <summary>
    /// Returns the next session that needs a log entry, if any. Either the session has expired, and is now marked as closing, or its
    /// silence must be logged, because half its timeout has passed or its expiry was postponed. Call this only if the entry can be
    /// proposed.
    /// </summary>
    /// <param name="now">The current time.</param>
    /// <param name="id">The session.</param>
    /// <param name="silence">How long the session has been silent, for the log; zero if it has expired.</param>
    public bool TryTake(ClockReading now, out SessionId id, out TimeSpan silence)
    {
        (id, silence) = (SessionId.None, TimeSpan.Zero);
        var clock = Instant.Earlier(_horizon.Advance(now.Instant), _delivered);
        while (_deadlines.TryTake(clock, out var row))
        {
            ref var timer = ref _timers[row];
            Invariant.Holds(timer.Id != SessionId.None);
            if (timer.LastAttach > _applied && !timer.IsClosing)
                timer.Touched = now.Instant;
            if (timer.NextCheckAt > clock)
            {
                _deadlines.Set(row, timer.NextCheckAt);
                continue;
            }
            var mayPostpone = timer.ExpiresAt <= clock && clock < _clientsWaitUntil && !timer.IsClosing;
            if (mayPostpone && clock < timer.PostponedUntil)
            {
                _deadlines.Set(row, Instant.Earlier(timer.PostponedUntil, _clientsWaitUntil));
                continue;
            }
            if (mayPostpone && timer.Postponements < PostponementsMax)
            {
                Postpone(row);
                (id, silence) = (timer.Id, clock - timer.Touched);
                return true;
            }
            id = timer.Id;
            if (timer.ExpiresAt <= clock)
            {
                timer.IsClosing = true;
                return true;
            }
            timer.IsLogged = true;
            silence = clock - timer.Touched;
            Invariant.Holds(silence > TimeSpan.Zero && clock <= now.Instant);
            _deadlines.Set(row, timer.ExpiresAt);
            return true;
        }
        return false;
    }

    private void Postpone(int row)
    {
        ref var timer = ref _timers[row];
        timer.IsLogged = true;
        timer.Postponements++;
        timer.PostponedUntil = Instant.Later(timer.ExpiresAt, timer.PostponedUntil) + timer.Timeout;
        _deadlines.Set(row, Instant.Earlier(timer.PostponedUntil, _clientsWaitUntil));
    }
}
