using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Consensus;

/// <summary>Followers: appending the leader's entries, and answering.</summary>
/// <remarks>
/// Index and term identify an entry of the leader; the chain value covers all entries before it too (docs/design.md#chained-checksum). If
/// index and term agree but the chain value does not, a disk or this code is faulty. The follower then acknowledges nothing and reports it
/// to the leader (docs/design.md#contradicting-members).
/// </remarks>
internal sealed partial class Raft
{
    private const int AnswersPerDigest = 64;

    private LogIndex _received;            // up to here the log agrees with the present leader's
    private LogIndex _acknowledged;        // up to here it was acknowledged as flushed to the present leader
    private ulong _roundHeard, _roundAnswered;
    private bool _answerPending, _heartbeatAnswerPending;
    private ResponseFlags _responseFlags;
    private LogIndex _rejected;
    private LogPosition _hint;
    private LogIndex _digestReported;
    private int _answers;

    /// <summary>What the leader had committed, by its first frame to this follower. Null without a leader.</summary>
    public LogIndex? CatchUpTarget { get; private set; }

    private void ForgetLeader()
    {
        (_received, _acknowledged, CatchUpTarget) = (LogIndex.Zero, LogIndex.Zero, null);
        (_roundHeard, _roundAnswered) = (0, 0);
        _answerPending = _heartbeatAnswerPending = _isTimeoutNowPending = false;
        _responseFlags = ResponseFlags.None;
    }

    private void OnHeartbeat(in PeerMessage message)
    {
        Invariant.Holds(Role == Role.Follower && message.Term == Term);
        var heartbeat = Heartbeat.Read(message.Body);
        if (heartbeat.WantsResponse)
            _answerPending = _heartbeatAnswerPending = true;
        if (heartbeat.Round > _roundHeard)
            _roundHeard = heartbeat.Round;
        OnRepaired(heartbeat.RepairedToken);
        // The timeout is bounded, since a wrong value must not keep this member waiting forever. What the leader's disk holds of the
        // committed log must be in this log too.
        var most = 8 * settings.ElectionTimeoutMax;
        _leadersElectionTimeout = heartbeat.ElectionTimeout < most ? heartbeat.ElectionTimeout : most;
        FindProgress(Leader, message)?.Holds(heartbeat.LeaderFlushed, Log.Last);
        CatchUpTarget ??= heartbeat.LeaderFlushed.Index;
        // The leader sends at most the last entry that it knows to be flushed here. But damage, or a former disk, can bring truncated
        // entries back in the place of acknowledged ones. Such a member commits only what an append has confirmed since its start.
        var agreed = IsIntact && heartbeat.Commit <= Log.Last ? Log.Last : _received;
        CommitThrough(heartbeat.Commit < agreed ? heartbeat.Commit : agreed);
    }

    private void OnAppend(in PeerMessage message, ClockReading now)
    {
        Invariant.Holds(Role == Role.Follower && message.Term == Term);
        var entries = new AppendReader(message.Body);
        var (previous, before) = (entries.Header.Previous, _received);
        if (entries.Header.Round > _roundHeard)
            _roundHeard = entries.Header.Round;
        _responseFlags = ResponseFlags.None;
        CatchUpTarget ??= entries.Header.Commit;
        if (IsOverruled(previous.Index, previous.Term, now))
            return;
        if (previous.Index > Log.Last
            || (Log.Knows(previous.Index) && previous.Index > Committed && Log.TermAt(previous.Index) != previous.Term))
            Reject(previous);
        else if (Log.Knows(previous.Index) && Log.PositionAt(previous.Index) != previous)
            Contradict(Log.PositionAt(previous.Index));
        else
            TakeEntries(ref entries, now);
        // Entries are acknowledged when they are flushed. Everything else that the leader waits for is answered at the end of the batch.
        _answerPending |= before == LogIndex.Zero || _received == before || _responseFlags != ResponseFlags.None;
        CommitThrough(entries.Header.Commit < _received ? entries.Header.Commit : _received);
    }

    /// <summary>Adds the entries to the log. Entries that are present already must agree, or are replaced by the leader's.</summary>
    private void TakeEntries(ref AppendReader entries, ClockReading now)
    {
        var agreed = entries.Header.Previous.Index;
        while (_responseFlags == ResponseFlags.None && entries.TryNext(out var entry) && !IsOverruled(entry.Index, entry.Term, now))
        {
            if (entry.Index < Log.Base)
                agreed = entry.Index;   // applied long ago
            else if (entry.Index <= Log.Last && Log.PositionAt(entry.Index) == new LogPosition(entry.Index, entry.Term, entry.Chain))
                agreed = entry.Index;
            else if (entry.Index <= Log.Last && (entry.Index <= Committed || Log.TermAt(entry.Index) == entry.Term))
                Contradict(Log.PositionAt(entry.Index));
            else
            {
                if (entry.Index <= Log.Last)
                    TruncateAfter(entry.Index.Previous, now);
                if (TryAppend(entry, now))
                    agreed = entry.Index;
            }
        }
        // Committed entries agree with the log of every leader.
        if (agreed < Committed && !IsCommitAssumed)
            agreed = Committed;
        if (agreed > _received)
            _received = agreed;
    }

    private bool TryAppend(in Entry entry, ClockReading now)
    {
        if (!Log.MakeRoom(entry.Body.Length, Droppable) || (_flushed < Log.Last && Takes(Failpoint.FollowerFull)))
        {
            _responseFlags = ResponseFlags.Full;
            return false;
        }
        if (!TryExtend(entry, now, out var here))
        {
            Contradict(here);
            return false;
        }
        return true;
    }

    /// <summary>
    /// Appends an entry of another member, for which there is room. Returns false, and leaves the log unchanged, if the entries before it
    /// differ. <paramref name="here"/> is the position that the entry would have had.
    /// </summary>
    private bool TryExtend(in Entry entry, ClockReading now, out LogPosition here)
    {
        Time.Observe(Log.LastTime, entry.Time, now.Instant);
        entry.Body.CopyTo(Log.Append(entry.Term, entry.Time, entry.Body.Length));
        Log.Seal();
        here = Log.LastPosition;
        if (here.Chain != entry.Chain)
        {
            Log.TruncateAfter(entry.Index.Previous);
            return false;
        }
        if (replica.MembershipIn(entry.Body) is { } membership)
            Adopt(entry.Index, membership, now);
        return true;
    }

    private void TruncateAfter(LogIndex index, ClockReading now)
    {
        Invariant.Holds(index >= Committed);
        Failpoints?.Pass(Failpoint.Truncated);
        Invariant.Holds(Role == Role.Follower && index < Log.Last);
        replica.Truncating(Log.PositionAt(index));
        Log.TruncateAfter(index);
        if (_flushed > index)
            _flushed = index;
        _unflushedSince = Instant.Never;
        Revert(index, now);
    }

    /// <summary>
    /// Rejects an append, with a hint where the logs may agree: not after the end of this log, nor at an entry with a newer term than the
    /// leader named.
    /// </summary>
    private void Reject(in LogPosition previous)
    {
        var index = previous.Index < Log.Last ? previous.Index : Log.Last;
        while (index > Committed && Log.TermAt(index) > previous.Term)
            index = index.Previous;
        _responseFlags = ResponseFlags.Rejected;
        _rejected = previous.Index;
        _hint = Log.PositionAt(index);
    }

    private void Contradict(in LogPosition here)
    {
        if (_responseFlags != ResponseFlags.Contradicts)
            trace.Log(LogSeverity.Warning, 0,
                $"The log of leader {Leader} differs from this member's at entry {here.Index}: one of them is damaged. "
                + "The one that contradicts a majority will stop.");
        _responseFlags = ResponseFlags.Contradicts;
        _hint = here;
    }

    private void AnswerLeader(ClockReading now, Effects effects)
    {
        Invariant.Holds(_flushed <= Log.Last);
        var durable = _flushed < _received ? _flushed : _received;
        var matched = _durableTerm >= Term ? durable : LogIndex.Zero;
        if (Leader == default || (!_answerPending && matched <= _acknowledged && _roundHeard == _roundAnswered))
            return;
        var (applied, digest) = DigestToReport();
        var answer = new AppendResponse
        {
            Flags = _responseFlags | (_pauses.IsUnreliable(now.Instant) ? ResponseFlags.Unreliable : ResponseFlags.None)
                | (LacksVoters ? ResponseFlags.LacksVoters : ResponseFlags.None) | (CannotApply ? ResponseFlags.CannotApply : ResponseFlags.None),
            Priority = OfferedPriority,
            Acknowledged = Prove(matched),
            Received = _received,
            Round = _roundHeard,
            Rejected = _rejected,
            Hint = _hint,
            Applied = applied,
            Digest = digest,
            RepairToken = _repairToken,
        };
        Answer(Leader, _heartbeatAnswerPending ? PeerKind.HeartbeatResponse : PeerKind.AppendResponse, answer, effects);
        (_acknowledged, _roundAnswered) = (matched, _roundHeard);
        _answerPending = _heartbeatAnswerPending = false;
    }

    /// <summary>
    /// Returns the applied index and digest for every 64th answer, and for an answer to a heartbeat if they are new; otherwise default.
    /// </summary>
    private (LogIndex Applied, Digest Digest) DigestToReport()
    {
        if (++_answers % AnswersPerDigest != 0 && !(_heartbeatAnswerPending && Applied > _digestReported))
            return default;
        var state = replica.State;
        _digestReported = state.Applied;
        return state;
    }
}
