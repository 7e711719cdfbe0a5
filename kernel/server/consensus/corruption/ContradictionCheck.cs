namespace Quorate.Kernel.Consensus;

/// <summary>Which member a majority of the voters agrees with when the leader's log and a follower's log contradict each other.</summary>
internal enum MajoritySide : byte
{
    Unknown,
    Leader,
    Follower,
}

/// <summary>
/// Decides by majority which member is corrupt when two logs contradict each other. A member stops only if a majority of the voters
/// disagrees with it.
/// </summary>
/// <remarks>
/// If two entries have the same index and term but different chained checksums, one of the two members is corrupt, and they cannot tell
/// which. The follower therefore withholds its acknowledgement, and the leader counts the voters on each side
/// (docs/design/consensus.md#contradicting-members). If followers simply trusted the leader, a leader with a corrupt entry could stop them
/// one by one.
/// <para>
/// A report from a single member never stops another member: the reporter may be the corrupt one, or an attacker who knows the cluster
/// secret. The report only makes this member query the other voters directly, and count the latest response of each.
/// </para>
/// </remarks>
internal sealed class ContradictionCheck(PeerTracker peers)
{
    private const int ContradictingMin = 2;

    private readonly bool[] _contradictedBy = new bool[byte.MaxValue + 1];

    /// <summary>
    /// Whether a majority of the voters, and at least two, last reported a log entry or state digest that contradicts this member's.
    /// </summary>
    public bool IsContradictedByMajority
    {
        get
        {
            var voters = peers.Membership.Voters;
            var count = voters.FindAll(voter => _contradictedBy[voter.Id.Value]).Count;
            return count >= Math.Max(ContradictingMin, Quorum.Majority(voters.Count));
        }
    }

    /// <summary>Records whether another member's entry or state digest contradicts this member's.</summary>
    public void RecordComparison(ServerId from, bool contradicts) => _contradictedBy[from.Value] = contradicts;

    /// <summary>
    /// Leader only: returns <c>Leader</c> if a majority has acknowledged the leader's entry at the given index, <c>Follower</c> if a
    /// majority contradicts the leader's log, and otherwise <c>Unknown</c>.
    /// </summary>
    public MajoritySide FindMajority(LogIndex index)
    {
        var voters = peers.Membership.VoterSpan;
        var agreeing = 0;
        var contradicting = 0;
        foreach (var voter in voters)
        {
            var peer = peers.IsSelf(voter) ? null : peers[voter.Id];
            if (peer is null || peer.CountedMatch >= index)
                agreeing++;
            else if (peer.ContradictsAt != LogIndex.Zero)
                contradicting++;
        }
        var majority = Quorum.Majority(voters.Length);
        if (contradicting >= majority)
            return MajoritySide.Follower;
        return agreeing >= majority ? MajoritySide.Leader : MajoritySide.Unknown;
    }
}
