namespace Quorate.Kernel.Consensus;

/// <summary>Measures for how long entries have waited for the next commit, and for this member's disk.</summary>
/// <remarks>
/// A leader that commits nothing steps down (docs/design/consensus.md#leaders-without-progress). But it stays while the commits wait for
/// disks that any other leader would need too (docs/design/consensus.md#slow-disks).
/// </remarks>
internal sealed partial class StallDetector(PeerTracker peers, AdaptiveTimeout timeout, ITrace trace)
{
    /// <summary>How long members wait for stalled disks before they let clients look elsewhere: ZooKeeper's usual syncLimit.</summary>
    public static readonly TimeSpan SlowDiskTimeout = TimeSpan.FromSeconds(10);

    private Instant _uncommittedSince = Instant.Never;
    private Instant _commitAwaitedSince = Instant.Never;   // when the wait for this batch's commit began
    private Instant _unflushedSince = Instant.Never;
    private Instant _disksStalledAt;                       // the last time at which every majority had a member that waited for its disk

    /// <summary>Returns the time at which a leader that has committed nothing steps down.</summary>
    public Instant CommitDeadline(TimeSpan stallTimeout) => DeadlineOfWait(_uncommittedSince, stallTimeout);

    /// <summary>Returns the time at which a leader that has flushed nothing gives up the leadership.</summary>
    public Instant FlushDeadline(TimeSpan stallTimeout) => DeadlineOfWait(_unflushedSince, stallTimeout);

    /// <summary>Returns whether this member's disk has flushed nothing for too long, whatever the disks of the others do.</summary>
    public bool IsDiskStuck(TimeSpan stallTimeout, Instant now) => now >= _unflushedSince + stallTimeout;

    public void BeginTerm() => _uncommittedSince = _commitAwaitedSince = Instant.Never;

    /// <summary>Records at the end of a batch whether entries wait for this member's disk.</summary>
    public void UpdateFlushWait(bool hasUnflushed, Instant now) =>
        _unflushedSince = hasUnflushed ? StartOfWait(_unflushedSince, now) : Instant.Never;

    /// <summary>Ends the wait for this member's disk, because entries were flushed or truncated.</summary>
    public void EndFlushWait() => _unflushedSince = Instant.Never;

    /// <summary>Records at the end of a leader's batch whether entries wait for their commit.</summary>
    public void UpdateCommitWait(bool hasUncommitted, Instant now)
    {
        if (_commitAwaitedSince != Instant.Never)
            timeout.ObserveCommit(now - _commitAwaitedSince, now);
        _commitAwaitedSince = Instant.Never;
        _uncommittedSince = hasUncommitted ? StartOfWait(_uncommittedSince, now) : Instant.Never;
    }

    public void RecordCommit()
    {
        _commitAwaitedSince = Instant.Earlier(_commitAwaitedSince, _uncommittedSince);
        _uncommittedSince = Instant.Never;
    }

    /// <summary>Records progress without a commit, such as a follower that catches up.</summary>
    public void RecordProgress() => _uncommittedSince = Instant.Never;

    /// <summary>Postpones a leader's deadlines if commits wait for disks that any other leader would need too.</summary>
    /// <param name="flushed">The last entry that the leader has flushed.</param>
    /// <param name="committed">The commit index.</param>
    /// <param name="through">The instant before which all frames of others have been read.</param>
    public void CheckDisks(LogIndex flushed, LogIndex committed, Instant through)
    {
        if (through < _uncommittedSince + timeout.Value || through > _uncommittedSince + SlowDiskTimeout)
            return;
        if (MayMajorityFlush(peers.Membership.VoterSpan) && MayMajorityFlush(peers.Membership.OutgoingSpan))
            return;
        if (_disksStalledAt <= _uncommittedSince)
            trace.Log(LogSeverity.Warning, 0, "Writes are waiting for slow disks; a leader change would not help. Check the storage.");
        _disksStalledAt = through;

        bool MayMajorityFlush(ReadOnlySpan<Member> voters)
        {
            var count = 0;
            foreach (var voter in voters)
            {
                var mayFlush = peers.IsSelf(voter) ? flushed > committed : MayFlush(peers[voter.Id], committed, through);
                if (mayFlush)
                    count++;
            }
            return voters.IsEmpty || count >= Quorum.Majority(voters.Length);
        }
    }

    private static Instant StartOfWait(Instant since, Instant now) => since == Instant.Never ? now : since;

    /// <summary>Returns whether a follower is holding up the next commit because it has received entries but not flushed them.</summary>
    private static bool WaitsForDisk(Progress progress, LogIndex committed) =>
        progress.Match <= committed && progress.Match < progress.Received;

    /// <summary>
    /// Returns when a wait times out. The timeout restarts after a shared disk stall, since disks resume at different times.
    /// </summary>
    private Instant DeadlineOfWait(Instant since, TimeSpan stallTimeout) => Instant.Later(since, _disksStalledAt) + stallTimeout;

    /// <summary>Returns whether a voter might flush the entries of another leader.</summary>
    private bool MayFlush(Peer? peer, LogIndex committed, Instant through)
    {
        if (peer is not { Counts: true })
            return false;
        return IsResponsive(peer, through) ? !WaitsForDisk(peer.Progress, committed) : AnotherReachesAll(committed, through);
    }

    /// <summary>Returns whether some voter that could lead has links to the voters that this leader does not hear.</summary>
    private bool AnotherReachesAll(LogIndex committed, Instant through)
    {
        foreach (var peer in peers)
        {
            var couldLead = peers.Membership.IsVoter(peer.Id) && IsResponsive(peer, through) && !WaitsForDisk(peer.Progress, committed);
            if (couldLead && !peer.Placement.LacksVoters)
                return true;
        }
        return false;
    }

    private bool IsResponsive(Peer peer, Instant through) => through - peer.HeardAt < timeout.Value;
}
