namespace Quorate.Kernel.Consensus;

/// <summary>An election timeout that grows when messages or disks are slow.</summary>
/// <remarks>
/// With a fixed timeout, an overloaded cluster holds endless elections: members time out before a leader's heartbeats arrive, or before a
/// candidate's votes are durable. The timeout therefore tracks the longest delay in the current and previous windows, and shrinks after a
/// quiet period. One observation at most doubles it, since a brief link outage does not mean that the cluster is slow. Safety does not
/// depend on the value: there are no leases.
/// </remarks>
internal sealed partial class AdaptiveTimeout(Settings settings)
{
    private const int WindowTimeouts = 32;

    private TimeSpan _needed, _neededBefore;
    private Instant _windowEnd;

    private TimeSpan Window => WindowTimeouts * settings.ElectionTimeout;

    /// <summary>The current timeout, between the configured one and <see cref="Settings.ElectionTimeoutMax"/>.</summary>
    public TimeSpan Value { get; private set; } = settings.ElectionTimeout;

    /// <summary>Adapts the timeout to the observed gap between two heartbeats, or between two heartbeat responses.</summary>
    public void ObserveSilence(TimeSpan silence, Instant now) =>
        Extend(settings.HeartbeatInterval + 4 * (silence - settings.HeartbeatInterval), now);

    /// <summary>
    /// Adapts the timeout to the time that it took to make a term and vote durable. The factor of four allows for an election's two
    /// sequential flushes, the candidate's and the voter's, plus message delays.
    /// </summary>
    public void ObserveFlush(TimeSpan duration, Instant now) => Extend(4 * duration, now);

    /// <summary>
    /// Adapts the timeout to the time that entries waited for a commit. Otherwise slow commits could make the leader step down, which it
    /// does after two timeouts without one.
    /// </summary>
    public void ObserveCommit(TimeSpan wait, Instant now) => Extend(2 * wait, now);

    /// <summary>
    /// Doubles the timeout after a failure: an election produced no leader, or the elected leader was not heard from or did not commit in
    /// time.
    /// </summary>
    public void ObserveFailure(Instant now) => Extend(2 * Value, now);

    private void Extend(TimeSpan timeout, Instant now)
    {
        if (now >= _windowEnd)
        {
            _neededBefore = now - _windowEnd < Window ? _needed : TimeSpan.Zero;
            _needed = TimeSpan.Zero;
            _windowEnd = now + Window;
        }
        _needed = Longer(_needed, timeout < 2 * Value ? timeout : 2 * Value);
        var value = Longer(settings.ElectionTimeout, Longer(_needed, _neededBefore));
        Value = value < settings.ElectionTimeoutMax ? value : settings.ElectionTimeoutMax;
        Invariant.Holds(Value >= settings.ElectionTimeout);
    }

    private static TimeSpan Longer(TimeSpan a, TimeSpan b) => a > b ? a : b;
}
