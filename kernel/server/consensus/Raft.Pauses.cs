namespace Quorate.Kernel.Consensus;

/// <summary>Slow members: how long this member waits for others, and which members should not lead.</summary>
/// <remarks>
/// The server has a deadline at least once per heartbeat interval, and reports when its host was late for it. Frames that others sent in
/// that time are read before their silence counts. A leader that pauses repeatedly transfers leadership, as it does when its disk is stuck,
/// but only to a member that has been reliable for a while.
/// </remarks>
internal sealed partial class Raft
{
    private const int TransferIntervalTimeouts = 32;

    private readonly AdaptiveTimeout _timeout = new(settings);
    private readonly PauseMonitor _pauses = new(settings);
    private ReadHorizon _horizon;
    private TimeSpan _leadersElectionTimeout;          // from the heartbeats of the leader
    private Instant _electionBeganAt = Instant.Never;
    private Instant _unflushedSince = Instant.Never;
    private Instant _transferAllowedAt;            // proposals wait during a transfer, which may fail, so transfers are limited

    /// <summary>Whether bulk writers wait at this member. They take all the time that it has, and would do so at any leader.</summary>
    public bool IsSaturated { get; set; }

    /// <summary>The silence of the leader, or of a majority, after which another leader is needed.</summary>
    public TimeSpan ElectionTimeout =>
        Role != Role.Leader && _leadersElectionTimeout > _timeout.Value ? _leadersElectionTimeout : _timeout.Value;

    /// <summary>How long a follower refuses votes after it heard the leader: as long as the leader continues without a majority.</summary>
    private TimeSpan LeaderTimeout =>
        _leadersElectionTimeout > settings.ElectionTimeout ? _leadersElectionTimeout : settings.ElectionTimeout;

    /// <summary>Records a delay of the host, and the last time that it is known to have run. Call this before <see cref="Tick"/>.</summary>
    public void Late(TimeSpan lateness, Instant ranAt, ClockReading now)
    {
        _horizon.Late(lateness, settings.HeartbeatInterval, ranAt, now.Instant);
        _pauses.Ran(ranAt, now.Instant);
    }

    private Instant ElectionDeadline => _isLeaderGone ? _electionAt : _horizon.EffectiveDeadline(_electionAt);

    private void TransferToReliable(ClockReading now)
    {
        if (IsSaturated || IsTransferring || now.Instant < _transferAllowedAt || Successor(IsReliable) is null)
            return;
        _transferAllowedAt = now.Instant + TransferIntervalTimeouts * settings.ElectionTimeout;
        trace.Log(LogSeverity.Warning, 0, "This member pauses repeatedly. Transferring leadership. Check the load of this machine.");
        Transfer(now, IsReliable);
    }

    private bool IsReliable(ServerId peer) => !_progress[peer.Value]!.IsUnreliable;

    /// <summary>Records since when entries wait for this member's disk without progress.</summary>
    private void WatchOwnDisk(ClockReading now)
    {
        if (_flushed == Log.Last)
            _unflushedSince = Instant.Never;
        else if (_unflushedSince == Instant.Never)
            _unflushedSince = now.Instant;
    }

    /// <summary>
    /// Returns whether the disk has flushed nothing for too long. Such a member cannot lead, and starts no election until its disk
    /// responds.
    /// </summary>
    public bool IsDiskStuck(ClockReading now) => now.Instant >= _unflushedSince + StallTimeout;

    private void TransferForStuckDisk(ClockReading now)
    {
        Invariant.Holds(_flushed <= Log.Last && !IsTransferring);
        trace.Log(LogSeverity.Warning, 0,
            "The disk has not completed a flush for two election timeouts. Transferring leadership. Check the disk.");
        if (Transfer(now))
            _isForDisk = true;
        else
            StepDown("its disk does not respond, and no other member can take over", now);
    }

    private void ElectionBegan(ClockReading now)
    {
        ElectionEnded(isWon: false, now);
        _electionBeganAt = now.Instant;
    }

    private void ElectionEnded(bool isWon, ClockReading now)
    {
        if (_electionBeganAt != Instant.Never && !isWon)
            _timeout.Failed(now.Instant);
        _electionBeganAt = Instant.Never;
    }
}
