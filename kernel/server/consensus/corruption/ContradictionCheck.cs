namespace Quorate.Kernel.Consensus;

/// <summary>The side of a contradiction that a majority of the voters is on.</summary>
internal enum MajoritySide : byte
{
    Unknown,
    Leader,
    Follower,
}

/// <summary>Counts the voters on each side when logs contradict each other. A member stops only if a majority contradicts it.</summary>
/// <remarks>
/// If index and term of two entries agree but their chain values differ, one of the two members is corrupt, and they cannot tell which. The
/// follower therefore withholds its acknowledgement, the leader counts, and the side that a majority contradicts stops
/// (docs/design/consensus.md#contradicting-members). Otherwise a leader with a corrupt entry could stop its followers one by one.
/// <para>
/// The report of one member never stops another: the reporting member may be the corrupt one, or an intruder that knows the secret of the
/// ensemble. The report only makes this member query the others. Each voter counts with its latest response over its own link.
/// </para>
/// </remarks>
internal sealed class ContradictionCheck(PeerTracker peers)
{
    private const int ContradictingMin = 2;

    private readonly bool[] _contradictedBy = new bool[byte.MaxValue + 1];

    /// <summary>Whether the latest comparisons of a majority contradict this member.</summary>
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

    /// <summary>Leader only: returns whether a majority has acknowledged the leader's entry at an index, or contradicts its log.</summary>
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
