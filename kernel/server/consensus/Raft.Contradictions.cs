using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Consensus;

/// <summary>Members whose logs contradict each other. A member stops only if a majority contradicts it.</summary>
/// <remarks>
/// If index and term of two entries agree but their chain values differ, one of the two members is damaged, and they cannot tell which. The
/// follower therefore withholds its acknowledgement, the leader counts, and the side that a majority contradicts stops
/// (docs/design.md#contradicting-members). Otherwise a leader with a damaged entry could stop its followers one by one.
/// <para>
/// The report of one member never stops another: the reporting member may be the damaged one, or an intruder that knows the secret of the
/// ensemble. The report only makes this member query the others. Each voter counts with its latest answer over its own link.
/// </para>
/// </remarks>
internal sealed partial class Raft
{
    private const int ContradictingMin = 2;

    private readonly bool[] _contradictedBy = new bool[byte.MaxValue + 1];

    /// <summary>Leader only: tells a member that a majority contradicts what it has at an index.</summary>
    public void ReportContradiction(ServerId member, LogIndex index, Effects effects) =>
        Send(member, StateComparisonKind.Contradicted, index, effects);

    /// <summary>Handles a follower's report that its log contradicts the leader's.</summary>
    private void HandleContradiction(Progress peer, in LogPosition other, Effects effects)
    {
        if (!Log.Knows(other.Index) || Log.PositionAt(other.Index) == other)
        {
            peer.ProbeAgain();
            peer.IsPaused = true;
            return;
        }
        peer.ContradictsAt = other.Index;
        peer.IsPaused = true;
        var (agree, contradict, voters) = (0, 0, 0);
        for (var i = 0; i < Membership.Voters.Count; i++, voters++)
        {
            var voter = IsSelf(Membership.Voters[i]) ? null : _progress[Membership.Voters[i].Id.Value];
            if (voter is null || voter.CountedMatch >= other.Index)
                agree++;
            else if (voter.ContradictsAt != LogIndex.Zero)
                contradict++;
        }
        if (contradict >= Quorum.Majority(voters))
            Fail($"The log of this member differs from a majority's at entry {other.Index}: its disk or its memory is damaged. "
                + RecoveryText.Replace);
        else if (agree >= Quorum.Majority(voters))
            ReportContradiction(peer.Id, other.Index, effects);
    }

    private void OnStateComparison(ServerId from, in PeerMessage message, Effects effects)
    {
        if (FindSender(from, message) is null)
            return;
        var other = StateComparison.Read(message.Body);
        var index = other.Position.Index;
        if (other.Kind == StateComparisonKind.Query)
        {
            Send(from, StateComparisonKind.Response, index, effects);
            return;
        }
        _contradictedBy[from.Value] = StateComparisonAt(index, StateComparisonKind.Response).Contradicts(other);
        if (IsContradictedByMajority())
            Fail($"The log of this member differs from a majority's at entry {index}: its disk or its memory is damaged. "
                + RecoveryText.Replace);
        else if (other.Kind == StateComparisonKind.Contradicted)
            foreach (var peer in _peers)
                if (peer.Id != from)
                    Send(peer.Id, StateComparisonKind.Query, index, effects);
    }

    private bool IsContradictedByMajority()
    {
        var count = Membership.Voters.FindAll(voter => _contradictedBy[voter.Id.Value]).Count;
        return count >= Math.Max(ContradictingMin, Quorum.Majority(Membership.Voters.Count));
    }

    /// <summary>
    /// Returns what this member has at an index. That may be the position at which it has reported a contradiction with the leader's log.
    /// </summary>
    private StateComparison StateComparisonAt(LogIndex index, StateComparisonKind kind)
    {
        var position = Log.Knows(index) ? Log.PositionAt(index) : _hint.Index == index ? _hint : new(index, default, 0);
        return new(kind, position, replica.StateAt(index));
    }

    private void Send(ServerId to, StateComparisonKind kind, LogIndex index, Effects effects)
    {
        Span<byte> body = stackalloc byte[StateComparison.Bytes];
        StateComparisonAt(index, kind).Write(body);
        Send(to, PeerKind.StateComparison, body, effects);
    }
}
