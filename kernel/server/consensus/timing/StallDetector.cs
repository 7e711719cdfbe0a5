namespace Quorate.Kernel.Consensus;

/// <summary>Detects stalls by measuring how long entries have waited to be committed, and to be flushed to this member's disk.</summary>
/// <remarks>
/// A leader that commits nothing steps down (docs/design/consensus.md#leaders-without-progress). It does not if every majority includes a
/// slow disk, because a new leader would be blocked too (docs/design/consensus.md#slow-disks).
/// </remarks>
internal sealed partial class StallDetector(PeerTracker peers, AdaptiveTimeout timeout, ITrace trace)
{
    /// <summary>
    /// How long members tolerate stalled disks before they give up, so that clients can try another server. It matches ZooKeeper's usual
    /// syncLimit.
    /// </summary>
    public static readonly TimeSpan SlowDiskTimeout = TimeSpan.FromSeconds(10);

    private Instant _uncommittedSince = Instant.Never;
    // If the commit index advanced in this batch, the time at which the leader began to wait for that commit.
    private Instant _commitAwaitedSince = Instant.Never;
    private Instant _unflushedSince = Instant.Never;
    // The last time at which slow disks blocked every majority, so that a leader change would not have helped.
    private Instant _disksStalledAt;

    /// <summary>Returns the time at which a leader that has committed nothing steps down.</summary>
    public Instant CommitDeadline(TimeSpan stallTimeout) => DeadlineOfWait(_uncommittedSince, stallTimeout);

    /// <summary>Returns the time at which a leader that has flushed nothing gives up the leadership.</summary>
    public Instant FlushDeadline(TimeSpan stallTimeout) => DeadlineOfWait(_unflushedSince, stallTimeout);

    /// <summary>
    /// Returns whether entries have waited at least <paramref name="stallTimeout"/> for this member's disk to flush. Unlike
    /// <c>FlushDeadline</c>, this makes no allowance for other members' disks being stalled too.
    /// </summary>
    public bool IsDiskStuck(TimeSpan stallTimeout, Instant now) => now >= _unflushedSince + stallTimeout;

    public void BeginTerm() => _uncommittedSince = _commitAwaitedSince = Instant.Never;

    /// <summary>
    /// Starts the flush stall timer if there are unflushed entries and it is not running, or stops it if there are none. Called at the end
    /// of each batch.
    /// </summary>
    public void UpdateFlushWait(bool hasUnflushed, Instant now) =>
        _unflushedSince = hasUnflushed ? StartOfWait(_unflushedSince, now) : Instant.Never;

    /// <summary>Stops the flush stall timer, because entries were flushed or truncated.</summary>
    public void EndFlushWait() => _unflushedSince = Instant.Never;

    /// <summary>
    /// Starts the commit stall timer if there are uncommitted entries and it is not running, or stops it if there are none. Also reports
    /// the latest commit's wait to the adaptive timeout. A leader calls this at the end of each batch.
    /// </summary>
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

    /// <summary>
    /// Resets the commit stall timer when replication makes progress without a commit, for example while a follower catches up.
    /// </summary>
    public void RecordProgress() => _uncommittedSince = Instant.Never;

    /// <summary>
    /// Postpones the leader's step-down deadlines if slow disks block every majority, because a new leader could not commit either.
    /// </summary>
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
    /// Returns when a wait that began at <paramref name="since"/> times out. The timeout restarts after a stall that blocked every
    /// majority, because the disks do not all recover at the same moment.
    /// </summary>
    private Instant DeadlineOfWait(Instant since, TimeSpan stallTimeout) => Instant.Later(since, _disksStalledAt) + stallTimeout;

    /// <summary>
    /// Returns whether the given voter might be able to flush entries if another member were the leader: it responds and its disk is not
    /// stalled, or it is silent but another voter may be able to reach it.
    /// </summary>
    private bool MayFlush(Peer? peer, LogIndex committed, Instant through)
    {
        if (peer is not { Counts: true })
            return false;
        return IsResponsive(peer, through) ? !WaitsForDisk(peer.Progress, committed) : AnotherReachesAll(committed, through);
    }

    /// <summary>
    /// Returns whether some responsive voter with a working disk is connected to all voters, including those that this leader cannot reach.
    /// </summary>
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
