namespace Quorate.Kernel.Consensus;

/// <summary>Decides when this member gives up on its leader and starts an election.</summary>
/// <remarks>
/// The server asks its host to wake it at least once per heartbeat interval, so a late wake-up reveals that the process was paused. After
/// such a pause, queued frames are read before the timer can fire, so that a local pause is not mistaken for a silent leader.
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

    /// <summary>
    /// The randomized delay before an election: between one and two timeouts. A member whose process pauses repeatedly waits one more
    /// timeout, so that healthier members campaign first.
    /// </summary>
    private TimeSpan Delay
    {
        get
        {
            var scaled = new TimeSpan((long)((Int128)_randomDelay.Ticks * FollowerTimeout.Ticks / settings.ElectionTimeout.Ticks));
            return pauses.IsLate ? scaled + FollowerTimeout : scaled;
        }
    }

    /// <summary>Returns whether this leader, in this term, is the last one that was heard from, however long ago.</summary>
    public bool IsLastLeader(ServerId leader, Term term) => _lastHeard == (leader, term);

    /// <summary>Returns whether the election timer has expired, without waiting for received frames that are still queued.</summary>
    public bool HasElapsed(Instant now) => now >= _electionAt;

    /// <summary>
    /// Returns whether the leader appears to be alive: the link to it is open, and it was last heard from less than the leader's election
    /// timeout ago.
    /// </summary>
    public bool HearsLeader(Instant now)
    {
        var longestSilence = _leadersTimeout > settings.ElectionTimeout ? _leadersTimeout : settings.ElectionTimeout;
        return !_isLeaderLinkClosed && now - _lastHeardAt < longestSilence;
    }

    /// <summary>
    /// Returns the given deadline, postponed after a process pause until the frames that peers sent before the deadline have been read.
    /// </summary>
    public Instant EffectiveDeadline(Instant deadline) => _horizon.EffectiveDeadline(deadline);

    /// <summary>
    /// Starts the timer at server startup, with a delay of at most one election timeout. The early pre-vote is harmless, because members
    /// that have a live leader reject it.
    /// </summary>
    public void Start(bool isAlone, Instant now)
    {
        _horizon = new(now);
        if (!isAlone)
            _electionAt = now + random.Between(settings.HeartbeatInterval, settings.ElectionTimeout);
    }

    /// <summary>Advances the time. Returns whether an election is due.</summary>
    public bool Advance(Instant now) => HasElapsed(_isLeaderGone ? now : AdvanceHorizon(now));

    /// <summary>
    /// Advances the read horizon and returns it. The horizon is the time up to which all frames sent by peers have been read.
    /// </summary>
    public Instant AdvanceHorizon(Instant now) => _horizon.Advance(now);

    /// <summary>
    /// Records that the host process ran <paramref name="lateness"/> later than scheduled, and was last known to be running at
    /// <paramref name="ranAt"/>.
    /// </summary>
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
    /// Schedules an early election, because a closed link or a lost election shows that there is no leader. Random jitter of up to one
    /// heartbeat interval keeps members from campaigning simultaneously.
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

    /// <summary>
    /// Records that a frame arrived from the given leader, and marks any pending election as successful. The caller must then call
    /// <see cref="Restart"/>.
    /// </summary>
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

    /// <summary>
    /// Adopts the election timeout that the leader sent in a heartbeat. The value is capped, so that a bogus one cannot keep this member
    /// waiting forever.
    /// </summary>
    public void UseLeadersTimeout(TimeSpan value)
    {
        var longest = 8 * settings.ElectionTimeoutMax;
        _leadersTimeout = value < longest ? value : longest;
    }

    /// <summary>
    /// Records that this member has voted in a new election. If the previous election has not produced a leader, it counts as failed, which
    /// raises the timeout.
    /// </summary>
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

    /// <summary>Counts any pending election as failed, which raises the adaptive election timeout.</summary>
    public void AbandonElection(Instant now)
    {
        if (_electionBeganAt != Instant.Never)
            timeout.ObserveFailure(now);
        _electionBeganAt = Instant.Never;
    }
}
