namespace Quorate.Kernel.Consensus;

/// <summary>
/// Replicates the log to non-members: servers that are connected to the leader but are not in the cluster, and do not count towards
/// quorums. This lets a joining server catch up before it becomes a member, and lets a removed server learn of its removal.
/// </summary>
/// <remarks>
/// The set of non-members is kept only in the leader's memory, so each new leader discovers them again. A non-member never has the id of a
/// member, so its responses cannot be mistaken for that member's.
/// </remarks>
internal sealed partial class Raft
{
    /// <summary>Begins to replicate to a linked server that is not a member. Does nothing if it was added before.</summary>
    public void AddNonMember(Member nonMember, ClockReading now)
    {
        Invariant.Holds(Role == Role.Leader && nonMember.Id != Self && Membership.Find(nonMember.Id) is null);
        _peers.AddNonMember(nonMember, Log.Last, now.Instant);
    }

    /// <summary>Stops replicating to a non-member, since its link is closed.</summary>
    public void RemoveNonMember(ServerId id, ClockReading now) => _peers.RemoveNonMember(id, Log.Last, now.Instant);

    public Member? FindNonMember(ServerId id) => _peers.FindNonMember(id);

    /// <summary>
    /// Returns whether the given server, which need not be a member, is caught up: it has the given disk id, is connected, counts towards
    /// quorums, and receives entries from the leader's in-memory log rather than from the journal or a snapshot.
    /// </summary>
    public bool IsSynced(ServerId id, ulong diskId) =>
        id == Self || (_peers[id] is { } peer && peer.Member.DiskId == diskId && _peers.IsSynced(peer));

    /// <summary>
    /// Returns whether the given server has flushed the log up to the given index. Returns false for a peer that is not caught up
    /// (<c>IsSynced</c>).
    /// </summary>
    public bool HasFlushed(Member server, LogIndex index) =>
        _peers.IsSelf(server) ? _flushed >= index : IsSynced(server.Id, server.DiskId) && MatchOf(server.Id) >= index;

    /// <summary>Returns the given server's match index, or zero if the server is unknown.</summary>
    public LogIndex MatchOf(ServerId id) => _peers[id]?.Progress.Match ?? LogIndex.Zero;
}
