using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Consensus;

/// <summary>Members whose logs contradict each other, that lost entries they acknowledged, or whose disk does not respond.</summary>
/// <remarks>
/// If index and term of two entries agree but their chain values differ, one of the two members is damaged, and they cannot tell which. The
/// follower therefore withholds its acknowledgement, the leader counts, and the side that a majority contradicts stops
/// (docs/design.md#contradicting-members). Otherwise a leader with a damaged entry could stop its followers one by one. A follower also
/// queries the others itself before it stops (<see cref="OnStateComparison"/>).
/// <para>
/// A member whose tail mark is lost cannot tell what it acknowledged. Its votes and acknowledgements do not count until it holds everything
/// up to the last index of a leader that a quorum without this member has confirmed after the first contact. That quorum shares a member
/// with every majority to which this member ever belonged, so the leader has all entries that this member helped to commit. A member that
/// can tell what it acknowledged (docs/design.md#damaged-members) votes as if its log still ended there.
/// </para>
/// </remarks>
internal sealed partial class Raft
{
    private Instant _unflushedSince = Instant.Never;

    /// <summary>
    /// Whether this member holds everything that it may have acknowledged. If not, the superblock keeps the repair target.
    /// </summary>
    public bool IsIntact => _repairTarget.IsNone;

    /// <summary>The end of the log for votes: the repair target as long as the log does not reach it.</summary>
    public LogPosition VotingPosition =>
        IsIntact || _repairTarget.IsReachedAt(Log.LastPosition) ? Log.LastPosition : _repairTarget.Position;

    /// <summary>Ends the repair once the flushed log reaches the repair target, or holds what a later leader put in its place.</summary>
    private void CompleteRepair()
    {
        if (!IsIntact && _repairTarget.IsReachedAt(Log.PositionAt(_flushed)))
            _repairTarget = RepairTarget.None;
    }

    /// <summary>Records whether a follower is under repair and must not be counted.</summary>
    private void UpdateRepair(Progress peer, in FollowerAnswer answer)
    {
        if (answer.RepairToken == 0)
            peer.EndRepair();
        else if (answer.RepairToken != peer.RepairToken)
        {
            peer.BeginRepair(answer.RepairToken, Log.Last, RequestReadIndex());
            trace.Note(NoteLevel.Warning, 0,
                $"Member {peer.Id} may have lost acknowledged entries. It does not count for majorities until it has all entries again.");
        }
        peer.RepairMatch = answer.Matched;
    }

    /// <summary>Returns the repair token to send back to a follower; 0 as long as its repair is not complete.</summary>
    private ulong RepairedToken(Progress peer) =>
        IsEstablishedLeader && _answered >= peer.RepairedAt.Round && peer.RepairMatch >= peer.RepairedAt.Index ? peer.RepairToken : 0;

    private void OnRepaired(ulong token)
    {
        if (token != 0 && token == _repairToken)
            (_repairTarget, _repairToken) = (RepairTarget.None, 0);
    }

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

    /// <summary>Records since when entries wait for this member's disk without progress.</summary>
    private void WatchOwnDisk(ClockReading now)
    {
        if (_flushed == Log.Last)
            _unflushedSince = Instant.Never;
        else if (_unflushedSince == Instant.Never)
            _unflushedSince = now.Instant;
    }

    /// <summary>
    /// Returns whether the disk has flushed nothing for too long. Such a member cannot lead, and starts no election until its disk
    /// responds.
    /// </summary>
    private bool IsDiskStuck(ClockReading now) => now.Instant >= _unflushedSince + StallTimeout;

    private void TransferForStuckDisk(ClockReading now)
    {
        trace.Note(NoteLevel.Warning, 0,
            "The disk has not completed a flush for two election timeouts. Transferring leadership. Check the disk.");
        if (Transfer(now))
            _isForDisk = true;
        else
            StepDown("its disk does not respond, and no other member can take over", now);
    }

    private void Fail(string reason)
    {
        Failure = reason;
        trace.Note(NoteLevel.Error, 0, reason);
    }
}
