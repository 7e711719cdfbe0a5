namespace Quorate.Kernel.Consensus;

/// <summary>What a leader tells operators about its followers. No decision of consensus depends on it.</summary>
internal sealed partial class Raft
{
    /// <summary>The number of configured election timeouts by which a synced follower may be behind.</summary>
    private const int SyncElectionTimeouts = 10;

    /// <summary>How often a follower has caught up with this member by entries alone, and with a snapshot.</summary>
    public (long Diff, long Snapshot) Syncs { get; private set; }

    /// <summary>Leader only: the number of committed entries that the slowest linked member is not known to hold.</summary>
    public ulong FurthestBehind
    {
        get
        {
            var most = 0UL;
            foreach (var peer in _peers)
                if (Role == Role.Leader && _linked[peer.Id.Value] && peer.Match < Committed)
                    most = Math.Max(most, Committed.Value - peer.Match.Value);
            return most;
        }
    }

    /// <summary>Leader only: returns whether a server counts towards quorums, and holds all that was committed a short time ago.</summary>
    public bool KeepsUp(ServerId id, Instant now) =>
        _linked[id.Value] && _progress[id.Value] is { Counts: true } peer && peer.SyncedAt != Instant.Never
        && now - peer.SyncedAt < SyncElectionTimeouts * settings.ElectionTimeout;

    /// <summary>Leader only: counts the linked members, and by their role the servers that keep up.</summary>
    public (int Linked, int Voters, int Observers, int NonMembers) CountFollowers(Instant now)
    {
        var (linked, voters, observers, nonMembers) = (0, 0, 0, 0);
        foreach (var peer in _peers)
        {
            var isMember = Membership.Find(peer.Id) is not null;
            linked += isMember && _linked[peer.Id.Value] ? 1 : 0;
            if (KeepsUp(peer.Id, now))
                (!isMember ? ref nonMembers : ref Membership.IsVoter(peer.Id) ? ref voters : ref observers)++;
        }
        return (linked, voters, observers, nonMembers);
    }

    private void ReviewSync(Progress peer, ClockReading now)
    {
        if (peer.ReviewSync(Committed, now.Instant))
            Syncs = peer.NeededSnapshot ? (Syncs.Diff, Syncs.Snapshot + 1) : (Syncs.Diff + 1, Syncs.Snapshot);
    }
}
