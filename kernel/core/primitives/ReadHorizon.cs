namespace Quorate.Kernel.Primitives;

/// <summary>
/// The instant up to which a delayed host has read everything that had arrived. Sessions are checked for silence only up to this instant.
/// </summary>
/// <remarks>
/// Input that arrived while the host was paused waits in its sockets and queues. So after a delay the horizon does not move until the host
/// has run for a while. Then it moves to the instant at which the host resumed. A further delay only interrupts this time and does not
/// restart it. So a host with repeated delays expires sessions late, but it does expire them.
/// <para>
/// A busy host is late as well, and a clock cannot tell its work from a pause. So each batch counts as running for up to a quarter of
/// the time to read. A host that is late for every batch then moves its horizon with every fourth batch.
/// </para>
/// </remarks>
internal struct ReadHorizon(Instant began)
{
    /// <summary>The number of batches after which a host that is always late has read its sockets.</summary>
    public const int BatchesToRead = 4;

    private Instant _horizon = began;
    private Instant _resumedAt = began;       // the end of the delay whose input the host is reading
    private Instant _readAt = began;          // when the host will have read the input that arrived before _resumedAt
    private Instant _resumedLastAt = began;   // the end of the last further delay before _readAt
    private TimeSpan _lastReadingTime;        // the time to read after that further delay; zero if there was none

    /// <summary>Records a delay that has just ended.</summary>
    /// <param name="lateness">The length of the delay.</param>
    /// <param name="reading">How long the host must run to read the input that had arrived.</param>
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

    /// <summary>Advances the horizon as far as possible at an instant, and returns it.</summary>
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
    /// Returns the earliest time at which a session timeout due at <paramref name="due"/> can be acted on, given the delays so far.
    /// </summary>
    public readonly Instant EffectiveDeadline(Instant due) => due <= _horizon ? due : Instant.Later(due, _readAt);
}
