using Quorate.Kernel.Consensus;

namespace Quorate.Kernel.Members;

/// <summary>
/// Leader only: finds members whose state differs from the leader's, and decides which side has to stop
/// (docs/design/consensus.md#contradicting-members). Members that have applied the same entries must have the same state. If they differ, a
/// memory, a disk or this code is faulty, and two members cannot tell which.
/// </summary>
/// <remarks>
/// Members compare their state digests at the same index. Equal states at one index imply equal states at all earlier ones. No member stops
/// until a majority agrees on one state. The mismatch is reported repeatedly until then.
/// </remarks>
internal sealed class Divergence
{
    private const int DifferingMax = 256;

    private readonly LogIndex[] _lastEqual = new LogIndex[byte.MaxValue + 1];    // the newest index at which a member's state was the same
    // the first index after that at which it differed; 0 if there is none
    private readonly LogIndex[] _firstDifferent = new LogIndex[byte.MaxValue + 1];
    // the newest comparisons in which a member's state differed, oldest first
    private readonly List<(ServerId Member, LogIndex Index, Digest Digest)> _differing = [];
    private Term _term;

    /// <summary>Records a comparison of a member's state with the leader's after an entry.</summary>
    public void Compared(ServerId member, Term term, LogIndex index, Digest leaders, Digest members)
    {
        if (term != _term)
            Begin(term);
        if (members == leaders)
        {
            _lastEqual[member.Value] = index;
            _firstDifferent[member.Value] = LogIndex.Zero;
            return;
        }
        if (_firstDifferent[member.Value] == LogIndex.Zero)
            _firstDifferent[member.Value] = index;
        _differing.Remove((member, index, members));
        _differing.Add((member, index, members));
        if (_differing.Count > DifferingMax)
            _differing.RemoveAt(0);
    }

    /// <summary>Decides which side has to stop because a member's state differs from the leader's.</summary>
    public DivergedSide FindDiverged(ServerId member, ServerId leader, Membership membership)
    {
        var majority = Quorum.Majority(membership.Voters.Count);
        if (CountEqualTo(member, membership) >= majority)
            return DivergedSide.Leader;
        var agreeing = membership.Voters.FindAll(voter => voter.Id == leader || HasLeadersStateAt(voter.Id, _firstDifferent[member.Value]));
        return agreeing.Count >= majority ? DivergedSide.Member : DivergedSide.Unknown;
    }

    private bool HasLeadersStateAt(ServerId member, LogIndex index) =>
        _firstDifferent[member.Value] == LogIndex.Zero && _lastEqual[member.Value] >= index;

    /// <summary>Counts the voters that have reported the same index and digest as a member's latest mismatch.</summary>
    private int CountEqualTo(ServerId member, Membership membership)
    {
        var (_, index, digest) = _differing.FindLast(report => report.Member == member);
        return membership.Voters.FindAll(voter => _differing.Contains((voter.Id, index, digest))).Count;
    }

    private void Begin(Term term)
    {
        _term = term;
        Array.Clear(_lastEqual);
        Array.Clear(_firstDifferent);
        _differing.Clear();
    }
}

/// <summary>The side whose state a majority contradicts.</summary>
internal enum DivergedSide : byte
{
    /// <summary>Not known yet.</summary>
    Unknown,
    /// <summary>The other member.</summary>
    Member,
    /// <summary>The leader itself.</summary>
    Leader,
}
