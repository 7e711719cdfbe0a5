namespace Quorate.Kernel.Consensus;

/// <summary>
/// Non-members: servers that are linked with the leader and do not belong to the ensemble. They receive the log and are not counted. A
/// joining server therefore has the log before it becomes a member, and a removed server learns of its removal.
/// </summary>
/// <remarks>
/// Non-members are known only to the leader, not to the log. The next leader finds its own. A non-member never has the id of a member, so
/// that its answers cannot be taken for the member's.
/// </remarks>
internal sealed partial class Raft
{
    private readonly List<Member> _nonMembers = [];

    /// <summary>Begins to replicate to a linked server that is not a member. Does nothing if it was added before.</summary>
    public void AddNonMember(Member nonMember, ClockReading now)
    {
        Invariant.Holds(Role == Role.Leader && nonMember.Id != Self && Membership.Find(nonMember.Id) is null);
        if (FindNonMember(nonMember.Id) == nonMember)
            return;
        RemoveNonMember(nonMember.Id, now);
        _nonMembers.Add(nonMember);
        SwitchTo(Membership, now);
    }

    /// <summary>Stops replicating to a non-member, since its link is closed.</summary>
    public void RemoveNonMember(ServerId id, ClockReading now)
    {
        if (_nonMembers.RemoveAll(nonMember => nonMember.Id == id) > 0)
            SwitchTo(Membership, now);
    }

    public Member? FindNonMember(ServerId id)
    {
        foreach (var nonMember in _nonMembers)
            if (nonMember.Id == id)
                return nonMember;
        return null;
    }

    /// <summary>
    /// Returns whether a member or non-member with this disk id is linked, counts towards quorums, and receives entries from memory.
    /// </summary>
    public bool IsSynced(ServerId id, ulong diskId) =>
        id == Self || (_linked[id.Value]
            && _progress[id.Value] is { State: ProgressState.Replicate, Counts: true } peer && peer.Member.DiskId == diskId
            && peer.Match > LogIndex.Zero);

    /// <summary>Returns whether this leader, or a synced member or non-member, has flushed the log up to an index.</summary>
    public bool HasFlushed(Member server, LogIndex index) =>
        IsSelf(server) ? _flushed >= index : IsSynced(server.Id, server.DiskId) && MatchOf(server.Id) >= index;

    /// <summary>Returns the last entry that a server is known to hold.</summary>
    public LogIndex MatchOf(ServerId id) => _progress[id.Value]?.Match ?? LogIndex.Zero;

    private void ClearNonMembers(ClockReading now)
    {
        if (_nonMembers.Count == 0)
            return;
        _nonMembers.Clear();
        SwitchTo(Membership, now);
    }
}
