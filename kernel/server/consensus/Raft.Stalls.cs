namespace Quorate.Kernel.Consensus;

/// <summary>Stalled disks: a leader without progress stays while no other member could do better (docs/design.md#slow-disks).</summary>
internal sealed partial class Raft
{
    /// <summary>How long members wait for stalled disks before they let clients look elsewhere: ZooKeeper's usual syncLimit.</summary>
    public static readonly TimeSpan SlowDiskTimeout = TimeSpan.FromSeconds(10);

    private Instant _disksStalledAt;   // the last time at which every majority had a member that waited for its disk

    /// <summary>
    /// Whether the server has been unable to apply for two election timeouts, and has applied nothing since. Such a member starts no
    /// election, and no leader chooses it as its successor (docs/design.md#leaders-that-cannot-apply).
    /// </summary>
    public bool CannotApply { get; set; }

    /// <summary>The time at which a leader that has committed nothing steps down.</summary>
    private Instant StallDeadline => DeadlineOfWait(_stalledSince);

    /// <summary>Whether some voter that could lead has links to the voters that this leader does not hear.</summary>
    private bool AnotherReachesAll
    {
        get
        {
            foreach (var peer in _peers)
                if (Membership.IsVoter(peer.Id) && peer.IsResponsive && !WaitsForDisk(peer) && !peer.LacksVoters)
                    return true;
            return false;
        }
    }

    /// <summary>Returns when a wait is too long. It counts anew after a stall, since the disks do not all resume at once.</summary>
    private Instant DeadlineOfWait(Instant since) => Instant.Later(since, _disksStalledAt) + StallTimeout;

    /// <summary>Finds out whether commits wait for disks that any other leader would need too.</summary>
    private void ReviewDisks(Instant through)
    {
        if (through < _stalledSince + ElectionTimeout || through > _stalledSince + SlowDiskTimeout)
            return;
        foreach (var peer in _peers)
            peer.IsResponsive = through - peer.HeardAt < ElectionTimeout;
        var hasFlushed = _flushed > Committed;
        if (ReachedByMajority(VoterValue.MayFlush, own: hasFlushed ? 1ul : 0) == 1)
            return;
        if (_disksStalledAt <= _stalledSince)
            trace.Log(LogSeverity.Warning, 0, "Writes wait for slow disks, which another leader would need too. Check the storage.");
        _disksStalledAt = through;
    }

    /// <summary>Returns whether a voter might flush the entries of another leader.</summary>
    private bool MayFlush(Progress peer) => peer.IsResponsive ? !WaitsForDisk(peer) : AnotherReachesAll;

    /// <summary>Returns whether the next commit lacks a follower that has received entries, and has not flushed them.</summary>
    private bool WaitsForDisk(Progress peer) => peer.Match <= Committed && peer.Match < peer.Received;
}
