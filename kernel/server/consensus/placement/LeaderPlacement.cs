namespace Quorate.Kernel.Consensus;

/// <summary>
/// Decides which member should lead: by priorities (docs/design/consensus.md#priorities), by pauses, and by moves of an operator.
/// </summary>
/// <remarks>
/// A leader hands over to a voter with a higher priority once that voter has been healthy for the stabilization time. A leader that pauses
/// repeatedly hands over too, but only to a member that has been reliable for a while. So does a leader with degraded links, if the
/// others are much quicker without it.
/// </remarks>
internal sealed class LeaderPlacement(Settings settings, PeerTracker peers, LinkMonitor links)
{
    private const int StabilizationTimeouts = 10, PauseTransferTimeouts = 32, LinkTransferTimeouts = 10;

    private static readonly TimeSpan MoveDuration = TimeSpan.FromMinutes(10);

    private Instant _moveEndsAt;
    private Term _moveTerm;                  // the move also ends if this member loses the leadership and is elected again
    private Instant _nextPauseTransferAt;    // proposals wait during a transfer, which may fail, so these transfers are limited
    private Instant _nextLinkTransferAt;

    /// <summary>Whether the server is about to stop.</summary>
    public bool IsStopping { get; set; }

    /// <summary>Whether bulk writers wait at this member.</summary>
    public bool IsSaturated { get; set; }

    /// <summary>The priority that this member offers if its log is intact: 0 while it should not or could not win an election.</summary>
    public int OwnPriority => settings.Priority > 0 && !IsStopping && peers.IsMajorityLinked ? settings.Priority : 0;

    /// <summary>The shortest time for which a member must be healthy before it gets the leadership.</summary>
    private TimeSpan StabilizationTime => StabilizationTimeouts * settings.ElectionTimeout;

    /// <summary>Records that an operator wants this member to lead a term. That overrules priorities for a while.</summary>
    public void RecordMove(Term term, Instant now)
    {
        _moveEndsAt = now + MoveDuration;
        _moveTerm = term;
    }

    /// <summary>Begins or cancels the stabilization time of each follower.</summary>
    public void UpdateStabilization(Instant now)
    {
        foreach (var peer in peers)
            peer.Placement.UpdateStabilization(peer.Placement.Priority > 0 && IsHealthy(peer, now), StabilizationTime, now);
    }

    /// <summary>Returns the voter to which the leader of a term should hand over now because of its priority, or null.</summary>
    public Peer? FindPreferredLeader(Term term, Instant now)
    {
        var isOverruledByMove = now < _moveEndsAt && term <= _moveTerm;
        if (isOverruledByMove || IsStopping)
            return null;
        Peer? best = null;
        var bestPriority = settings.Priority;
        foreach (var peer in peers)
        {
            // Wait for an almost stable member with a higher priority, to avoid a series of transfers through the lower priorities.
            var isAlmostStable = peer.Placement.StableAt <= now + StabilizationTime / 2;
            if (!isAlmostStable || peer.Placement.Priority <= bestPriority)
                continue;
            best = peer;
            bestPriority = peer.Placement.Priority;
        }
        return best is not null && now >= best.Placement.StableAt ? best : null;
    }

    /// <summary>Returns the voter to which a leader that pauses repeatedly should hand over now, or null.</summary>
    public Peer? FindReliableSuccessor(Instant now)
    {
        if (IsSaturated || now < _nextPauseTransferAt)
            return null;
        return FindSuccessor(now, id => !peers[id]!.Placement.IsUnreliable);
    }

    public void RecordPauseTransfer(Instant now) => _nextPauseTransferAt = now + PauseTransferTimeouts * settings.ElectionTimeout;

    /// <summary>Returns the voter to which the leader should hand over now because its own links are degraded, or null.</summary>
    public Peer? FindQuickerLeader(Instant now)
    {
        if (now < _nextLinkTransferAt || !links.IsDegraded)
            return null;
        return FindSuccessor(now, id => IsQuickerLeader(peers[id]!));
    }

    public void PostponeLinkTransfer(Instant now) => _nextLinkTransferAt = now + LinkTransferTimeouts * settings.ElectionTimeout;

    /// <summary>
    /// Finds the healthy voter with the highest priority, else the most up-to-date voter, and of several the one that responds soonest.
    /// A voter that lags or has bad links is the last resort.
    /// </summary>
    /// <param name="now">The time.</param>
    /// <param name="isEligible">Which voters to consider; null for all.</param>
    public Peer? FindSuccessor(Instant now, Predicate<ServerId>? isEligible = null)
    {
        Peer? best = null;
        foreach (var peer in peers)
        {
            if (!CanLead(peer) || isEligible?.Invoke(peer.Id) == false)
                continue;
            if (best is null || Rank(peer, now).CompareTo(Rank(best, now)) > 0)
                best = peer;
        }
        return best;
    }

    private bool IsQuickerLeader(Peer peer) => peers.IsSynced(peer) && !peer.Placement.IsUnreliable && links.IsMuchQuicker(peer);

    private (int Priority, bool IsFit, ulong Match, TimeSpan Quickness) Rank(Peer peer, Instant now)
    {
        var priority = peer.Placement.StableAt == Instant.Never ? 0 : peer.Placement.Priority;
        var isFit = KeepsUp(peer, now) && !HasBadLinks(peer);
        return (priority, isFit, peer.Progress.Match.Value, -ExpectedDelay(peer, now));
    }

    /// <summary>Estimates how soon a peer responds. One that has missed a heartbeat may have failed, however quick it was.</summary>
    private TimeSpan ExpectedDelay(Peer peer, Instant now)
    {
        var roundTrip = Math.Min(peer.Link.Smoothed.Ticks, settings.ElectionTimeout.Ticks);
        var overdue = now - peer.HeardAt - settings.HeartbeatInterval;
        return new(roundTrip + Math.Max(0, overdue.Ticks));
    }

    private static bool HasBadLinks(Peer peer) => peer.Link.LastProbe?.IsUnfit ?? peer.Link.Condition != LinkCondition.Good;

    private bool KeepsUp(Peer peer, Instant now) => peers.IsSynced(peer) && peer.Sync.IsWithin(2 * settings.ElectionTimeout, now);

    /// <summary>
    /// Returns whether a transfer to a peer can succeed. A voter that loses its vote with the present change could not lead afterwards, and
    /// the transfer would never end. No change begins during a transfer.
    /// </summary>
    private bool CanLead(Peer peer) =>
        peers.Membership.KeepsVote(peer.Id) && peer.CountedMatch > LogIndex.Zero && !peer.Placement.CannotApply;

    private bool IsHealthy(Peer peer, Instant now)
    {
        var isWorseConnected = peer.Placement.LacksVoters && !peers.LacksVoters;
        return KeepsUp(peer, now) && CanLead(peer) && !peer.Placement.IsUnreliable && !isWorseConnected && !HasBadLinks(peer);
    }
}
