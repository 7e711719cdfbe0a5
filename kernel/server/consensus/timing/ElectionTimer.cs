namespace Quorate.Kernel.Consensus;

/// <summary>Decides when this member gives up on its leader and starts an election.</summary>
/// <remarks>
/// The server has a deadline at least once per heartbeat interval, and reports when its host misses one. After such a pause, queued frames
/// are read before the timer can fire, so a local pause is not mistaken for a silent leader.
/// </remarks>
internal sealed partial class ElectionTimer(Settings settings, SeededRandom random, AdaptiveTimeout timeout, PauseMonitor pauses)
{
    private ReadHorizon _horizon;
    private Instant _electionAt = Instant.Never;
    private TimeSpan _randomDelay;
    private Instant _electionBeganAt = Instant.Never;

    /// <summary>
    /// True if a closed link or a lost election has shown that there is no leader. The election then starts without waiting for queued
    /// messages.
    /// </summary>
    private bool _isLeaderGone;

    private (ServerId Leader, Term Term) _lastHeard;
    private Instant _lastHeardAt;
    private bool _isLeaderLinkClosed;
    private TimeSpan _leadersTimeout;

    /// <summary>The election timeout of a member that does not lead: its own or that of its last leader, whichever is longer.</summary>
    public TimeSpan FollowerTimeout => _leadersTimeout > timeout.Value ? _leadersTimeout : timeout.Value;

    /// <summary>The time at which <see cref="Advance"/> has to be called.</summary>
    public Instant Deadline => _isLeaderGone ? _electionAt : _horizon.EffectiveDeadline(_electionAt);

    /// <summary>A random multiple of the timeout. A member that pauses repeatedly waits longer, so that others start first.</summary>
    private TimeSpan Delay
    {
        get
        {
            var scaled = new TimeSpan((long)((Int128)_randomDelay.Ticks * FollowerTimeout.Ticks / settings.ElectionTimeout.Ticks));
            return pauses.IsLate ? scaled + FollowerTimeout : scaled;
        }
    }

    /// <summary>Returns whether the time of the election has come, even if frames are still unread.</summary>
    public bool HasElapsed(Instant now) => now >= _electionAt;

    /// <summary>Returns whether the leader's link is up, and the leader was heard from within its own check-quorum timeout.</summary>
    public bool HearsLeader(Instant now)
    {
        var longestSilence = _leadersTimeout > settings.ElectionTimeout ? _leadersTimeout : settings.ElectionTimeout;
        return !_isLeaderLinkClosed && now - _lastHeardAt < longestSilence;
    }

    /// <summary>Returns a deadline, postponed until the frames that were sent before it have been read.</summary>
    public Instant EffectiveDeadline(Instant deadline) => _horizon.EffectiveDeadline(deadline);

    /// <summary>Starts the timer. An early pre-vote disturbs no other member: members that hear a leader refuse it.</summary>
    public void Start(bool isAlone, Instant now)
    {
        _horizon = new(now);
        if (!isAlone)
            _electionAt = now + random.Between(settings.HeartbeatInterval, settings.ElectionTimeout);
    }

    /// <summary>Advances the time. Returns whether an election is due.</summary>
    public bool Advance(Instant now) => HasElapsed(_isLeaderGone ? now : AdvanceHorizon(now));

    /// <summary>Advances the time. Returns the instant before which all frames that others sent have been read.</summary>
    public Instant AdvanceHorizon(Instant now) => _horizon.Advance(now);

    /// <summary>Records a delay of the host, and the last time that it is known to have run.</summary>
    public void RecordDelay(TimeSpan lateness, Instant ranAt, Instant now) =>
        _horizon.Late(lateness, settings.HeartbeatInterval, ranAt, now);

    /// <summary>Restarts the timer with a new random delay.</summary>
    public void Reset(Instant now)
    {
        _randomDelay = random.Between(settings.ElectionTimeout, 2 * settings.ElectionTimeout);
        Restart(now);
    }

    public void Postpone(TimeSpan duration) => _electionAt += duration;

    /// <summary>
    /// Brings the election forward, because a closed link or a lost election shows that there is no leader. A random part of a heartbeat
    /// interval separates members that notice it at the same time.
    /// </summary>
    public void BringForward(Instant now)
    {
        _electionAt = Instant.Earlier(_electionAt, now + random.Between(TimeSpan.Zero, settings.HeartbeatInterval));
        _isLeaderGone = true;
    }

    public void LeaderLinkClosed(Instant now)
    {
        _isLeaderLinkClosed = true;
        BringForward(now);
    }

    /// <summary>Records a frame of a leader, which also ends a pending election. The caller then calls <see cref="Restart"/>.</summary>
    public void LeaderHeard(ServerId leader, Term term, Instant now)
    {
        if (_lastHeard == (leader, term) && !_isLeaderLinkClosed)
            timeout.ObserveSilence(now - _lastHeardAt, now);
        _lastHeard = (leader, term);
        _lastHeardAt = now;
        _isLeaderLinkClosed = false;
        ElectionSucceeded();
    }

    /// <summary>Restarts the timer with the same random delay.</summary>
    public void Restart(Instant now)
    {
        _electionAt = now + Delay;
        _isLeaderGone = false;
    }

    /// <summary>Adopts the timeout in a heartbeat. It is bounded, since a wrong value must not keep this member waiting forever.</summary>
    public void UseLeadersTimeout(TimeSpan value)
    {
        var longest = 8 * settings.ElectionTimeoutMax;
        _leadersTimeout = value < longest ? value : longest;
    }

    /// <summary>Records that this member has voted in a new election. An election that was still pending has failed.</summary>
    public void ElectionBegan(Instant now)
    {
        AbandonElection(now);
        _electionBeganAt = now;
    }

    /// <summary>Measures how long the vote in the pending election took to become durable.</summary>
    public void VoteDurable(Instant now)
    {
        if (_electionBeganAt != Instant.Never)
            timeout.ObserveFlush(now - _electionBeganAt, now);
    }

    public void ElectionSucceeded() => _electionBeganAt = Instant.Never;

    /// <summary>Counts the pending election as failed, if there is one.</summary>
    public void AbandonElection(Instant now)
    {
        if (_electionBeganAt != Instant.Never)
            timeout.ObserveFailure(now);
        _electionBeganAt = Instant.Never;
    }
}
