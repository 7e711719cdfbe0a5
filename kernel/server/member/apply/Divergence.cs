using Quorate.Kernel.Consensus;

namespace Quorate.Kernel.Members;

/// <summary>
/// Leader only: finds members whose state differs from the leader's, and decides which of the two must stop
/// (docs/design/consensus.md#contradicting-members). Members that have applied the same entries must have the same state. A difference
/// means faulty memory, a faulty disk or a bug, and only a majority can tell which member is wrong.
/// </summary>
/// <remarks>
/// Members compare their state digests at the same index. Equal states at one index imply equal states at all earlier ones. No member stops
/// until a majority agrees on one state. The mismatch is reported repeatedly until then.
/// </remarks>
internal sealed class Divergence
{
    private const int DifferingMax = 256;

    // By member id: the latest log index at which the member's digest matched the leader's.
    private readonly LogIndex[] _lastEqual = new LogIndex[byte.MaxValue + 1];
    // By member id: the log index of the first digest mismatch since the last match; 0 if there is none.
    private readonly LogIndex[] _firstDifferent = new LogIndex[byte.MaxValue + 1];
    // The most recent digests that differed from the leader's, oldest first.
    private readonly List<(ServerId Member, LogIndex Index, Digest Digest)> _differing = [];
    private Term _term;

    /// <summary>Records whether a member's state digest matches the leader's at the given log index.</summary>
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

    /// <summary>
    /// After a digest mismatch, determines whether the given member or the leader disagrees with the majority and must stop.
    /// </summary>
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

/// <summary>Which of two servers with different state digests disagrees with the majority.</summary>
internal enum DivergedSide : byte
{
    /// <summary>No majority has agreed on a digest yet.</summary>
    Unknown,
    /// <summary>The member that was compared with the leader has diverged.</summary>
    Member,
    /// <summary>The leader has diverged.</summary>
    Leader,
}
