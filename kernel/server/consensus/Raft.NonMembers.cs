namespace Quorate.Kernel.Consensus;

/// <summary>
/// Non-members: servers that are linked with the leader and do not belong to the ensemble. They receive the log and are not counted. A
/// joining server therefore has the log before it becomes a member, and a removed server learns of its removal.
/// </summary>
/// <remarks>
/// Non-members are known only to the leader, not to the log. The next leader finds its own. A non-member never has the id of a member, so
/// that its responses cannot be taken for the member's.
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
    /// Returns whether a member or non-member with this disk id is linked, counts towards quorums, and receives entries from memory.
    /// </summary>
    public bool IsSynced(ServerId id, ulong diskId) =>
        id == Self || (_peers[id] is { } peer && peer.Member.DiskId == diskId && _peers.IsSynced(peer));

    /// <summary>Returns whether this leader, or a synced member or non-member, has flushed the log up to an index.</summary>
    public bool HasFlushed(Member server, LogIndex index) =>
        _peers.IsSelf(server) ? _flushed >= index : IsSynced(server.Id, server.DiskId) && MatchOf(server.Id) >= index;

    /// <summary>Returns the last entry that a server is known to hold.</summary>
    public LogIndex MatchOf(ServerId id) => _peers[id]?.Progress.Match ?? LogIndex.Zero;
}
