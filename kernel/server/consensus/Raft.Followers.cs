namespace Quorate.Kernel.Consensus;

/// <summary>Tracks how far followers lag behind the leader. Elections and commits do not depend on this information.</summary>
internal sealed partial class Raft
{
    /// <summary>How far a follower may lag and still count as in sync, as a multiple of the configured election timeout.</summary>
    private const int SyncElectionTimeouts = 10;

    /// <summary>How many times followers have caught up with this member from the log alone, and how many times from a snapshot.</summary>
    public (long Diff, long Snapshot) Syncs { get; private set; }

    /// <summary>Leader only: how many committed entries the slowest connected follower has not acknowledged yet.</summary>
    public ulong FurthestBehind
    {
        get
        {
            var most = 0UL;
            foreach (var peer in _peers)
                if (Role == Role.Leader && _peers.Links.IsUp(peer.Id) && peer.Progress.Match < Committed)
                    most = Math.Max(most, Committed.Value - peer.Progress.Match.Value);
            return most;
        }
    }

    /// <summary>
    /// Leader only: returns whether the given server is in sync: it is connected, counts towards quorums, and lags behind the commit index
    /// by no more than <c>SyncElectionTimeouts</c> election timeouts.
    /// </summary>
    public bool KeepsUp(ServerId id, Instant now) =>
        _peers.Links.IsUp(id) && _peers[id] is { Counts: true } peer
        && peer.Sync.IsWithin(SyncElectionTimeouts * _settings.ElectionTimeout, now);

    /// <summary>Leader only: counts the connected members, and the in-sync voters, observers and non-members.</summary>
    public (int Linked, int Voters, int Observers, int NonMembers) CountFollowers(Instant now)
    {
        var (linked, voters, observers, nonMembers) = (0, 0, 0, 0);
        foreach (var peer in _peers)
        {
            var isMember = Membership.Find(peer.Id) is not null;
            if (isMember && _peers.Links.IsUp(peer.Id))
                linked++;
            if (!KeepsUp(peer.Id, now))
                continue;
            if (!isMember)
                nonMembers++;
            else if (Membership.IsVoter(peer.Id))
                voters++;
            else
                observers++;
        }
        return (linked, voters, observers, nonMembers);
    }

    private void UpdateSync(Peer peer, ClockReading now)
    {
        if (peer.Sync.Update(peer.Progress.Match, Committed, now.Instant))
            Syncs = peer.Sync.NeededSnapshot ? (Syncs.Diff, Syncs.Snapshot + 1) : (Syncs.Diff + 1, Syncs.Snapshot);
    }
}
