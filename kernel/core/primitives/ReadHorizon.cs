namespace Quorate.Kernel.Primitives;

/// <summary>
/// Tracks the read horizon: the instant up to which the host is assumed to have read all incoming messages. Session timeouts are measured
/// against the horizon instead of the clock, so that a paused server does not expire sessions whose pings it has not read yet.
/// </summary>
/// <remarks>
/// Input that arrives during a pause waits in sockets and queues. So after a pause the horizon stands still for a catch-up period, and then
/// advances at least to the instant at which the host resumed. Another pause suspends the catch-up period but does not restart it, so a
/// host that pauses repeatedly still expires sessions, only later.
/// <para>A busy host also runs late, and the clock cannot distinguish that from a pause. So each late batch is credited with up to a
/// quarter of the catch-up period. A host that is late for every batch then advances its horizon on every fourth batch.</para>
/// </remarks>
internal struct ReadHorizon(Instant began)
{
    /// <summary>
    /// The number of batches after which a constantly overloaded host is assumed to have read the backlog in its sockets.
    /// </summary>
    public const int BatchesToRead = 4;

    private Instant _horizon = began;
    private Instant _resumedAt = began;       // when the host resumed from the pause that it is now catching up on
    private Instant _readAt = began;          // when the host will have read the input that arrived before _resumedAt
    private Instant _resumedLastAt = began;   // when the host last resumed from another pause during the catch-up
    private TimeSpan _lastReadingTime;        // the catch-up time needed after _resumedLastAt; zero without such a pause

    /// <summary>Records that the host has just resumed after a pause or other delay, and may have a backlog of unread input.</summary>
    /// <param name="lateness">The length of the delay.</param>
    /// <param name="reading">The catch-up period: how long the host must run to read its backlog.</param>
    /// <param name="ranAt">The last instant at which the host is known to have run.</param>
    /// <param name="now">The current instant.</param>
    public void Late(TimeSpan lateness, TimeSpan reading, Instant ranAt, Instant now)
    {
        Invariant.Holds(lateness >= TimeSpan.Zero && reading > TimeSpan.Zero && ranAt <= now);
        Advance(ranAt);
        if (ranAt >= _readAt)
        {
            _resumedAt = now;
            _readAt = now + reading;
            return;
        }
        var pausedFrom = Instant.Later(now + -lateness, ranAt + new TimeSpan(reading.Ticks / BatchesToRead));
        if (pausedFrom < now)
            _readAt += now - pausedFrom;
        _resumedLastAt = now;
        if (_lastReadingTime < reading)
            _lastReadingTime = reading;
    }

    /// <summary>
    /// Advances the horizon and returns it. The result is <paramref name="now"/> unless the host is still catching up after a pause.
    /// </summary>
    public Instant Advance(Instant now)
    {
        while (now >= _readAt)
        {
            if (_lastReadingTime == TimeSpan.Zero)
                return _horizon = now;
            _horizon = _resumedAt;
            _resumedAt = _resumedLastAt;
            _readAt = Instant.Later(_readAt, _resumedLastAt) + _lastReadingTime;
            _lastReadingTime = TimeSpan.Zero;
        }
        return _horizon;
    }

    /// <summary>
    /// Returns when a session timeout that is due at <paramref name="due"/> may fire. This can be later than the due time if the host is
    /// still reading input that arrived during a pause.
    /// </summary>
    public readonly Instant EffectiveDeadline(Instant due) => due <= _horizon ? due : Instant.Later(due, _readAt);
}
