using Quorate.Kernel.StateMachine;

namespace Quorate.Kernel.Frontend;

/// <summary>The session timers of the leader, which decide when a session expires (docs/design.md#sessions).</summary>
/// <remarks>
/// A session never expires early: its whole timeout must have passed since its last touch, by the leader's monotonic clock. A touch only
/// records the time. When the timer fires, it is set again for the remaining time. So a request costs two array accesses, and a session
/// costs about two timer firings per timeout, however many requests it sends.
/// <para>
/// Touches that wait in the sockets and queues of a paused or busy leader were sent in time. So sessions are checked only up to the instant
/// for which all touches have been read from the sockets (<see cref="ReadHorizon"/>) and delivered (docs/design/sessions.md#late-hosts).
/// </para>
/// </remarks>
internal sealed partial class Expiry
{
    private struct Timer
    {
        public SessionId Id;
        public Instant Touched;
        /// <summary>The longest timeout that the client may assume.</summary>
        public int TimeoutMilliseconds;
        /// <summary>
        /// The timeout granted to the newest attachment. It replaces a longer one once the client is known to have received it.
        /// </summary>
        public int GrantedMilliseconds;
        public bool IsClosing;
        /// <summary>The log says that the session is silent. When it no longer is, the log must say so too.</summary>
        public bool IsLogged;
        /// <summary>How many times the expiry was postponed during the silence that is in the log, including by earlier leaders.</summary>
        public byte Postponements;
        /// <summary>The end of the last postponement. A postponement by an earlier leader has ended with its leadership.</summary>
        public Instant PostponedUntil;
        /// <summary>The entry of this leader that ended the last silence in the log.</summary>
        public LogIndex SilenceEnd;
        /// <summary>The last entry of this leader that attaches the session.</summary>
        public LogIndex LastAttach;

        public readonly TimeSpan Timeout => new(TimeoutMilliseconds * TimeSpan.TicksPerMillisecond);

        public readonly Instant ExpiresAt => Touched + Timeout;

        /// <summary>When the silence must be logged, or the session expires.</summary>
        public readonly Instant NextCheckAt =>
            IsLogged ? ExpiresAt : Touched + new TimeSpan((TimeoutMilliseconds + 1L) / 2 * TimeSpan.TicksPerMillisecond);
    }

    /// <summary>How many times the expiry of a silent session can be postponed, by up to its timeout each time.</summary>
    public const int PostponementsMax = 3;

    /// <summary>
    /// The minimum time that a host runs after a pause before sessions can expire: touches reported by other members take two round trips.
    /// </summary>
    public static readonly TimeSpan DrainTimeMin = TimeSpan.FromMilliseconds(100);

    /// <summary>The upper bound on the drain time, however long the pause was.</summary>
    public static readonly TimeSpan DrainTimeMax = TimeSpan.FromSeconds(1);

    private readonly Deadlines _deadlines = new();
    private Timer[] _timers = [];
    private Instant _clientsWaitUntil = Instant.Origin;
    private Instant _delivered = Instant.Never;   // the horizon of the last complete pass through queued inputs; Never if none wait
    private Instant _passHorizon;                 // the horizon at the beginning of the current pass
    private LogIndex _applied;
    private Sessions? _sessions;
    private ReadHorizon _horizon;

    /// <summary>The time of the next call of <see cref="TryTake"/>.</summary>
    public Instant NextDeadline => _horizon.EffectiveDeadline(_deadlines.Earliest);

    /// <summary>
    /// Starts when this leader has applied its no-op entry. Touches known to earlier leaders are unknown here, so every timer starts anew,
    /// less the silence that is in the log (docs/design.md#silence-in-the-log).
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
            // For a session created before the election: its client may not know of a shorter timeout yet.
            TimeoutMilliseconds = Math.Max(session.OwnerTimeoutMilliseconds, session.TimeoutMilliseconds),
            GrantedMilliseconds = session.TimeoutMilliseconds,
        };
        _deadlines.Set(row, _timers[row].NextCheckAt);
    }

    /// <summary>Whether the log says that a session is silent. Then a touch counts only with an entry that ends the silence.</summary>
    public bool IsLogged(int row) => (uint)row < (uint)_timers.Length && _timers[row].IsLogged;

    /// <summary>Records that an entry that ends a session's silence was appended.</summary>
    public void ClearSilence(int row)
    {
        ref var timer = ref _timers[row];
        timer.IsLogged = false;
        timer.Postponements = 0;
        timer.PostponedUntil = Instant.Origin;
    }

    /// <summary>
    /// Postpones the expiry of sessions while their clients may wait at a member (docs/design/sessions.md#postponed-expiry).
    /// </summary>
    public void PostponeUntil(Instant end) => _clientsWaitUntil = end;

    /// <summary>Whether the expiry of a session has been postponed during its current silence.</summary>
    public bool IsPostponed(int row) => _timers[row].Postponements > 0;

    /// <summary>Records the index of the entry that ends a session's silence.</summary>
    public void SetSilenceEnd(int row, LogIndex entry) => _timers[row].SilenceEnd = entry;

    /// <summary>Keeps a session alive until an entry that attaches it is applied (docs/design.md#touches-at-append).</summary>
    public void KeepAliveUntilAttached(int row, LogIndex entry) => _timers[row].LastAttach = entry;

    /// <summary>Records the last applied entry, before sessions are checked.</summary>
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

    /// <summary>Touches a session. Returns false if it has ended or is being closed; then nothing may be confirmed to its client.</summary>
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
    /// Applies the timeout of a new attachment, and touches the session if it is not closing. A longer timeout applies immediately. A
    /// shorter one applies from <see cref="TryApplyGrantedTimeout"/>, because until then the client may not know it and may rely on the
    /// longer one (docs/design/sessions.md#shorter-timeouts).
    /// </summary>
    public void Attached(int row, SessionId id, int oldTimeoutMilliseconds, int newTimeoutMilliseconds, ClockReading now)
    {
        Touch(row, id, now);
        ref var timer = ref _timers[row];
        Invariant.Holds(timer.Id == id && timer.GrantedMilliseconds == oldTimeoutMilliseconds);
        timer.GrantedMilliseconds = newTimeoutMilliseconds;
        timer.TimeoutMilliseconds = Math.Max(timer.TimeoutMilliseconds, newTimeoutMilliseconds);
    }

    /// <summary>Handles the first request of a session's newest attachment: the client knows its timeout. Touches the session.</summary>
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

    /// <summary>Expires a session at an operator's request: its whole timeout counts as silent, and later touches are refused.</summary>
    public void ExpireByOperator(int row, ClockReading now)
    {
        ref var timer = ref _timers[row];
        timer.IsClosing = true;
        // Queued touches cannot save this session, so backdate its expiry to the read horizon instead of waiting for them.
        var clock = Instant.Earlier(_horizon.Advance(now.Instant), _delivered);
        timer.Touched = clock + -timer.Timeout;
        _deadlines.Set(row, timer.ExpiresAt);
    }

    /// <summary>Removes the timer of a session whose end was applied.</summary>
    public void Closed(int row)
    {
        if (row >= _timers.Length)
            return;
        _timers[row] = default;
        _deadlines.Clear(row);
    }

    /// <summary>Whether the close of a session has been requested. Its touches and syncs are refused.</summary>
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

    /// <summary>Records whether inputs are still queued in the host after a batch.</summary>
    public void InputsDelivered(QueuedInputs queued, ClockReading now)
    {
        if (queued == QueuedInputs.SamePass)
            return;
        _delivered = queued == QueuedInputs.Empty ? Instant.Never : _passHorizon;
        _passHorizon = _horizon.Advance(now.Instant);
    }

    /// <summary>
    /// Takes a session that has expired and marks it as closing, or a session whose silence must be logged: it has lasted for half the
    /// timeout, or its expiry is postponed. The caller must be able to propose the entry.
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
