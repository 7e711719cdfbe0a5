namespace Quorate.Kernel.Consensus;

internal sealed partial class Raft
{
    /// <summary>Checks the state after <see cref="EndBatch"/> (docs/design/invariants.md).</summary>
    public void CheckInvariants(Instant now)
    {
        if (Failure is not null)
            return;
        Log.CheckInvariants();
        _peers.CheckInvariants();
        Invariant.Holds(Log.Base <= Applied && Applied <= Committed && Committed <= Log.Last);
        Invariant.Holds(Log.Base <= _flushed && _flushed <= Log.Last);
        Invariant.Holds(_rounds.QuorumRound <= _rounds.Current && _rounds.Current <= _rounds.Requested);
        Invariant.Holds(_rounds.Confirmed <= _rounds.Requested);
        Invariant.Holds(_repair.Target.IsUnknown == (_repair.Token != 0));
        CheckTimers(now);
        CheckTermAndVote();
        CheckMemberships();
        CheckFollowing();
        if (Role == Role.Leader)
            CheckLeading(now);
        else
            Invariant.Holds(Leader != Self && NoOpIndex == LogIndex.Max && _transfer is null && !_peers.HasNonMembers);
    }

    public void CheckBaseline()
    {
        Invariant.Holds(Applied == Log.Last && _flushed == Log.Last);
        Invariant.Holds(!IsChanging && !IsTransferring && !CannotApply);
    }

    private void CheckTimers(Instant now)
    {
        _timeout.CheckInvariants(now);
        _pauses.CheckInvariants(now);
        _electionTimer.CheckInvariants(isCandidate: Role == Role.Candidate, Leader, Term, now);
        _stalls.CheckFlushWait(hasUnflushed: _flushed < Log.Last, now);
        foreach (var peer in _peers)
            peer.Link.CheckInvariants();
    }

    private void CheckTermAndVote()
    {
        Invariant.Holds(Log.LastTerm <= Term && _durableTerm <= Term);
        if (_durableTerm == Term && _durableVote != default)
            Invariant.Holds(VotedFor == _durableVote);
        if (Role != Role.Follower)
            Invariant.Holds(VotedFor == Self && IsIntact && !_isPreVoting && !_votePending && !_isTimeoutNowPending);
        if (Role == Role.Candidate || _isPreVoting)
            Invariant.Holds(Leader == default);
        if (_votePending)
            Invariant.Holds(VotedFor != default && (_durableTerm, _durableVote) != (Term, VotedFor));
    }

    /// <summary>Checks that the membership in force is the newest one in the log.</summary>
    private void CheckMemberships()
    {
        var changes = 0;
        for (var index = Applied.Next; index <= Log.Last; index = index.Next)
        {
            if (_replica.MembershipIn(Log.PeekBody(index)) is null)
                continue;
            Invariant.Holds(changes < _unapplied.Count && _unapplied[changes].Index == index);
            changes++;
        }
        Invariant.Holds(changes == _unapplied.Count);
        var newest = changes == 0 ? AppliedMembership : _unapplied[^1].Membership;
        Invariant.Holds(ReferenceEquals(Membership, newest));
    }

    private void CheckFollowing()
    {
        Invariant.Holds(_acknowledged <= _received && _received <= Log.Last && _acknowledged <= _flushed);
        Invariant.Holds(!_isResponseDue && !_isHeartbeatResponseDue && _roundResponded == _roundHeard);
        if (Leader == default || Leader == Self)
        {
            Invariant.Holds(_received == LogIndex.Zero && _roundHeard == 0 && CatchUpTarget is null);
            Invariant.Holds(_responseFlags == ResponseFlags.None);
        }
        else if (_durableTerm == Term)
            Invariant.Holds(_acknowledged == _received || _acknowledged == _flushed);
        else
            Invariant.Holds(_acknowledged == LogIndex.Zero);
    }

    private void CheckLeading(Instant now)
    {
        Invariant.Holds(Leader == Self && (_durableTerm, _durableVote) == (Term, Self));
        Invariant.Holds(NoOpIndex <= Log.Last.Next && (Log.LastTerm == Term) == (NoOpIndex <= Log.Last));
        var replicated = new LogIndex(_peers.ReachedByMajority(VoterValue.Match, own: _flushed.Value));
        Invariant.Holds(replicated < NoOpIndex || replicated <= Committed);
        if (_peers.IsAlone)
            return;
        _stalls.CheckCommitWait(hasUncommitted: Committed < Log.Last, now);
        Invariant.Holds(now < _heartbeatAt && _heartbeatAt <= now + _settings.HeartbeatInterval);
        Invariant.Holds(NextDeadline <= _heartbeatAt && NextDeadline <= _resumeAt && NextDeadline <= _rounds.Deadline);
        foreach (var peer in _peers)
            CheckReplicationTo(peer, now);
    }

    private void CheckReplicationTo(Peer peer, Instant now)
    {
        var progress = peer.Progress;
        progress.CheckInvariants(Log.Last);
        Invariant.Holds(peer.HeardAt <= now && peer.Round <= _rounds.Current && progress.AppendRound <= _rounds.Current);
        if (peer.HasOtherDisk)
            return;

        // The leader must not leave new entries, a new commit index or a new confirmation round unsent until the next heartbeat.
        Invariant.Holds(!MaySend(progress) || _resumeAt == now);
        Invariant.Holds(progress.LastSent.Round == _rounds.Current);
        Invariant.Holds(progress.LastSent.Commit == Committed || progress.LastSent.Commit >= progress.Match);
    }
}
