using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Consensus;

/// <summary>
/// Sends and handles the messages that determine which member is corrupt when two members disagree on a log entry or state digest. See
/// <see cref="ContradictionCheck"/>.
/// </summary>
internal sealed partial class Raft
{
    /// <summary>Leader only: tells a member that its entry or state at an index differs from the majority's.</summary>
    public void ReportContradiction(ServerId member, LogIndex index, Effects effects) =>
        Send(member, StateComparisonKind.Contradicted, index, effects);

    /// <summary>Handles a follower's report that its log contradicts the leader's.</summary>
    private void HandleContradiction(Peer peer, in LogPosition other, Effects effects)
    {
        if (!Log.Knows(other.Index) || Log.PositionAt(other.Index) == other)
        {
            peer.Progress.ProbeAgain();
            peer.Progress.IsPaused = true;
            return;
        }
        peer.ContradictsAt = other.Index;
        peer.Progress.IsPaused = true;
        switch (_contradictions.FindMajority(other.Index))
        {
            case MajoritySide.Follower:
                FailAsContradicted(other.Index);
                break;
            case MajoritySide.Leader:
                ReportContradiction(peer.Id, other.Index, effects);
                break;
        }
    }

    private void OnStateComparison(ServerId from, in PeerMessage message, Effects effects)
    {
        if (_peers.CheckSender(from, message) is null)
            return;
        var other = StateComparison.Read(message.Body);
        var index = other.Position.Index;
        if (other.Kind == StateComparisonKind.Query)
        {
            Send(from, StateComparisonKind.Response, index, effects);
            return;
        }
        _contradictions.RecordComparison(from, StateComparisonAt(index, StateComparisonKind.Response).Contradicts(other));
        if (_contradictions.IsContradictedByMajority)
            FailAsContradicted(index);
        else if (other.Kind == StateComparisonKind.Contradicted)
            foreach (var peer in _peers)
                if (peer.Id != from)
                    Send(peer.Id, StateComparisonKind.Query, index, effects);
    }

    private void FailAsContradicted(LogIndex index) =>
        Fail($"This member's log differs from the majority's at entry {index}: its disk or memory is corrupt. "
            + RecoveryText.Replace);

    /// <summary>
    /// Returns this member's log position and state digest at an index. If the entry is not in memory, it falls back to the position at
    /// which it last reported a conflict with the leader's log.
    /// </summary>
    private StateComparison StateComparisonAt(LogIndex index, StateComparisonKind kind)
    {
        var position = new LogPosition(index, default, 0);
        if (Log.Knows(index))
            position = Log.PositionAt(index);
        else if (_hint.Index == index)
            position = _hint;
        return new(kind, position, _replica.StateAt(index));
    }

    private void Send(ServerId to, StateComparisonKind kind, LogIndex index, Effects effects)
    {
        Span<byte> body = stackalloc byte[StateComparison.Bytes];
        StateComparisonAt(index, kind).Write(body);
        Send(to, PeerKind.StateComparison, body, effects);
    }
}
