namespace Quorate.Kernel.Consensus;

/// <summary>Tracks how well followers keep up with the leader. No vote or commit depends on it.</summary>
internal sealed partial class Raft
{
    /// <summary>The number of configured election timeouts by which a synced follower may be behind.</summary>
    private const int SyncElectionTimeouts = 10;

    /// <summary>How many times followers have caught up with this member from the log alone, and how many times from a snapshot.</summary>
    public (long Diff, long Snapshot) Syncs { get; private set; }

    /// <summary>Leader only: the number of committed entries that the slowest linked member is not known to hold.</summary>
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

    /// <summary>Leader only: returns whether a server counts towards quorums, and holds all that was committed a short time ago.</summary>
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
