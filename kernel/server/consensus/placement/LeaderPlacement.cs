namespace Quorate.Kernel.Consensus;

/// <summary>
/// Decides which member should lead, based on configured priorities (docs/design/consensus.md#priorities), process pauses, link quality and
/// operator requests.
/// </summary>
/// <remarks>
/// A leader transfers leadership to a voter with a higher priority once that voter has stayed healthy for the stabilization time. A leader
/// whose process pauses repeatedly transfers it to a member that has not paused recently. A leader with degraded links transfers it to a
/// voter that reaches a majority much faster.
/// </remarks>
internal sealed class LeaderPlacement(Settings settings, PeerTracker peers, LinkMonitor links)
{
    private const int StabilizationTimeouts = 10, PauseTransferTimeouts = 32, LinkTransferTimeouts = 10;

    private static readonly TimeSpan MoveDuration = TimeSpan.FromMinutes(10);

    private Instant _moveEndsAt;
    // The term for which an operator chose this member as the leader. The choice does not override priorities in later terms.
    private Term _moveTerm;
    // Rate-limits the transfers that process pauses trigger, because a transfer blocks proposals and may fail.
    private Instant _nextPauseTransferAt;
    private Instant _nextLinkTransferAt;

    /// <summary>Whether the server is about to stop.</summary>
    public bool IsStopping { get; set; }

    /// <summary>
    /// Whether clients that write in bulk are queued at this member. If so, process pauses do not trigger a leadership transfer.
    /// </summary>
    public bool IsSaturated { get; set; }

    /// <summary>
    /// This member's effective leadership priority: the configured one, or 0 while it is shutting down or not connected to a majority.
    /// </summary>
    public int OwnPriority => settings.Priority > 0 && !IsStopping && peers.IsMajorityLinked ? settings.Priority : 0;

    /// <summary>The minimum time that a higher-priority member must stay healthy before leadership is transferred to it.</summary>
    private TimeSpan StabilizationTime => StabilizationTimeouts * settings.ElectionTimeout;

    /// <summary>
    /// Records that an operator chose this member to lead the given term. This suspends priority-based transfers for <c>MoveDuration</c>.
    /// </summary>
    public void RecordMove(Term term, Instant now)
    {
        _moveEndsAt = now + MoveDuration;
        _moveTerm = term;
    }

    /// <summary>
    /// Updates each follower's stabilization timer, which measures whether it has been healthy long enough to become the leader by
    /// priority.
    /// </summary>
    public void UpdateStabilization(Instant now)
    {
        foreach (var peer in peers)
            peer.Placement.UpdateStabilization(peer.Placement.Priority > 0 && IsHealthy(peer, now), StabilizationTime, now);
    }

    /// <summary>Returns the higher-priority voter to which this leader should transfer leadership now, or null if there is none.</summary>
    public Peer? FindPreferredLeader(Term term, Instant now)
    {
        var isOverruledByMove = now < _moveEndsAt && term <= _moveTerm;
        if (isOverruledByMove || IsStopping)
            return null;
        Peer? best = null;
        var bestPriority = settings.Priority;
        foreach (var peer in peers)
        {
            // Also consider members that will soon have been healthy long enough, and wait for the one with the highest priority. This
            // avoids a chain of transfers through lower-priority members.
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
    /// Returns the best voter to transfer leadership to, or null. It prefers, in this order: the healthy voter with the highest priority, a
    /// voter that is in sync and has good links, the highest match index, and the fastest expected response.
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

    /// <summary>
    /// Estimates the given peer's response time: its round-trip time plus the time by which its heartbeat response is overdue. An overdue
    /// peer may have failed, so it must rank lower even if its link used to be fast.
    /// </summary>
    private TimeSpan ExpectedDelay(Peer peer, Instant now)
    {
        var roundTrip = Math.Min(peer.Link.Smoothed.Ticks, settings.ElectionTimeout.Ticks);
        var overdue = now - peer.HeardAt - settings.HeartbeatInterval;
        return new(roundTrip + Math.Max(0, overdue.Ticks));
    }

    private static bool HasBadLinks(Peer peer) => peer.Link.LastProbe?.IsUnfit ?? peer.Link.Condition != LinkCondition.Good;

    private bool KeepsUp(Peer peer, Instant now) => peers.IsSynced(peer) && peer.Sync.IsWithin(2 * settings.ElectionTimeout, now);

    /// <summary>
    /// Returns whether a leadership transfer to the given peer can succeed. This excludes a voter that loses its vote in the current
    /// membership change, because it could not lead afterwards. Later changes need no check: none can start during a transfer.
    /// </summary>
    private bool CanLead(Peer peer) =>
        peers.Membership.KeepsVote(peer.Id) && peer.CountedMatch > LogIndex.Zero && !peer.Placement.CannotLead;

    private bool IsHealthy(Peer peer, Instant now)
    {
        var isWorseConnected = peer.Placement.LacksVoters && !peers.LacksVoters;
        return KeepsUp(peer, now) && CanLead(peer) && !peer.Placement.IsUnreliable && !isWorseConnected && !HasBadLinks(peer);
    }
}
