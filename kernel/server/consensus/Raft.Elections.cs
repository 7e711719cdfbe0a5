namespace Quorate.Kernel.Consensus;

/// <summary>Elections and votes.</summary>
/// <remarks>
/// A member that misses its leader first asks whether it would be elected (pre-vote, thesis §9.6). That changes no state, so a member that
/// cannot hear the others, or that the others do not need, does not disturb them. Only after a successful pre-vote does it begin a term.
/// <para>
/// A member that hears a leader votes for no other, with two exceptions: the leader itself asked for the election, or the link to the
/// leader has closed. A process that dies closes its connections, so a closed link is an early sign. If it is wrong, the other members
/// refuse.
/// </para>
/// </remarks>
internal sealed partial class Raft
{
    private Term _durableTerm;
    private ServerId _durableVote;
    private bool _votePending;                          // for VotedFor, sent once the vote is durable
    private bool _isPreVoting, _isForced;
    private Vote _preVote, _vote;                    // of this member
    private Instant _electionAt = Instant.Never;
    private bool _isLeaderGone;                       // by more than silence; the election does not wait for unread messages
    private TimeSpan _electionDelay;
    private Instant _leaderHeardAt;
    private (ServerId Leader, Term Term) _leaderHeard;     // heard at that time
    private bool _leaderLinkIsClosed;

    /// <summary>Whether the term or the vote has changed since <see cref="HardStateSubmitted"/>.</summary>
    public bool HardStateChanged { get; private set; }

    /// <summary>Records that a superblock with the present term and vote is being written.</summary>
    public void HardStateSubmitted() => HardStateChanged = false;

    /// <summary>
    /// Records that the superblock with this term and vote is durable in both slots (docs/design.md#durable-before-it-counts). Only now may
    /// they be sent.
    /// </summary>
    public void HardStateDurable(Term term, ServerId votedFor, ClockReading now, Effects effects)
    {
        if (term < _durableTerm || (term, votedFor) == (_durableTerm, _durableVote))
            return;
        (_durableTerm, _durableVote) = (term, votedFor);
        if (Failure is not null || term != Term || votedFor != VotedFor)
            return;
        if (_electionBeganAt != Instant.Never)
            _timeout.ObserveFlush(now.Instant - _electionBeganAt, now.Instant);
        if (Role == Role.Candidate)
            AskForVotes(now, effects);
        else if (_votePending)
            GrantVote(effects);
    }

    /// <summary>Records that the link to another member has opened or closed. Frames in transit are lost when it closes.</summary>
    public void Linked(ServerId peer, bool up, ClockReading now)
    {
        _linked[peer.Value] = up;
        _warned[peer.Value] = _isListedBy[peer.Value] = false;
        _progress[peer.Value]?.HasOtherDisk = false;
        if (Role == Role.Leader)
            LinkedAsLeader(peer, up, now);
        else if (!up && peer == Leader)
        {
            _leaderLinkIsClosed = true;
            BringElectionForward(now);
        }
        else if (up && Leader == default && Role == Role.Follower && !_isPreVoting && IsMajorityLinked)
            BringElectionForward(now);   // this link may have completed a majority
    }

    /// <summary>Whether this member and those linked with it are a majority.</summary>
    private bool IsMajorityLinked => ReachedByMajority(VoterValue.Linked, own: 1) == 1;

    /// <summary>
    /// Whether this member may start an election: it may be needed as leader, holds what it acknowledged, has applied all committed
    /// memberships, and can apply further entries.
    /// </summary>
    private bool MayCampaign => MayBeNeeded && IsIntact && !HasMembershipToApply && !CannotApply && !IsImporting && !IsImportRejected;

    /// <summary>
    /// Whether this member may vote for another. The only voter elects itself instead. Another leader could replace entries that recovery
    /// takes for committed (docs/design.md#the-only-voter).
    /// </summary>
    private bool MayVote => !_repairTarget.IsUnknown && !(IsSoleVoter && IsIntact);

    private VoteRequest OwnVoteRequest(Term term) => new(term, Log.Last, Log.LastTerm, _isForced);

    /// <summary>Resets the election timer with a new random delay.</summary>
    private void ResetElectionTimer(ClockReading now)
    {
        if (_isAlone)
            return;
        _electionDelay = random.Between(settings.ElectionTimeout, 2 * settings.ElectionTimeout);
        (_electionAt, _isLeaderGone) = (now.Instant + ElectionDelay, false);
    }

    /// <summary>
    /// The time that this member waits before it starts an election: a random multiple of the present election timeout. A member that
    /// pauses repeatedly waits longer, so that others start first.
    /// </summary>
    private TimeSpan ElectionDelay =>
        new((long)((Int128)_electionDelay.Ticks * ElectionTimeout.Ticks / settings.ElectionTimeout.Ticks)
            + (_pauses.IsLate ? ElectionTimeout.Ticks : 0));

    /// <summary>
    /// Brings the election forward, because a closed link or a lost election shows that there is no leader. A random part of a heartbeat
    /// interval separates members that notice it at the same time.
    /// </summary>
    private void BringElectionForward(ClockReading now) =>
        (_electionAt, _isLeaderGone) =
            (Instant.Earlier(_electionAt, now.Instant + random.Between(TimeSpan.Zero, settings.HeartbeatInterval)), true);

    private void StartPreVote(ClockReading now, Effects effects)
    {
        Invariant.Holds(Role != Role.Leader);
        if (Leader != default)
            trace.Log(LogSeverity.Information, 0, $"Lost the leader of term {Term}, member {Leader}.");
        ElectionEnded(isWon: false, now);
        if (Leader != default || Role == Role.Candidate)
            BecomeFollower(Term, default, now);
        else
            ResetElectionTimer(now);
        if (NeedsRepair)
            RequestRepair(effects);
        if (!MayCampaign || IsDiskStuck(now))
            return;
        _isPreVoting = true;
        _isForced = false;
        ForgetVotes();
        _preVote = Vote.Granted;
        Ask(PeerKind.PreVote, OwnVoteRequest(Term.Next) with { Priority = OfferedPriority }, effects);
        CountPreVotes(now);
    }

    private void Campaign(ClockReading now, bool forced)
    {
        Invariant.Holds(IsIntact);
        _isPreVoting = false;
        _isForced = forced;
        Role = Role.Candidate;
        NoOpIndex = LogIndex.Max;
        Leader = default;
        ForgetLeader();
        (Term, VotedFor) = (Term.Next, Self);
        HardStateChanged = true;
        _votePending = false;
        ForgetVotes();
        ElectionBegan(now);
        ResetElectionTimer(now);
        trace.RoleChanged(Role, Term, Leader);
    }

    /// <summary>
    /// Requests votes once the candidate's own vote is durable. Otherwise a candidate that crashed could be elected for a term in which it
    /// then votes again.
    /// </summary>
    private void AskForVotes(ClockReading now, Effects effects)
    {
        Invariant.Holds((_durableTerm, _durableVote) == (Term, Self));
        _vote = Vote.Granted;
        Ask(PeerKind.Vote, OwnVoteRequest(Term), effects);
        CountVotes(now);
    }

    private void Ask(PeerKind kind, in VoteRequest ballot, Effects effects)
    {
        Span<byte> body = stackalloc byte[VoteRequest.Bytes];
        ballot.Write(body);
        foreach (var peer in _peers)
            if (Membership.IsVoter(peer.Id))
                Send(peer.Id, kind, body, effects);
    }

    private void OnPreVote(ServerId from, in PeerMessage message, ClockReading now, Effects effects)
    {
        var ballot = VoteRequest.Read(message.Body);
        if (_repairTarget.IsUnknown)
            return;
        var isFree = ballot.Term > Term || (ballot.Term == Term && (VotedFor == default || VotedFor == from));
        var granted = MayVote && isFree && !HasOtherLeader(from, now) && IsUpToDate(ballot);
        if (granted && _isPreVoting && Outranks(from, ballot))
        {
            // Two candidates at the same time would split the votes, so the one with the lower rank yields.
            _isPreVoting = false;
            ResetElectionTimer(now);
        }
        Answer(from, PeerKind.PreVoteResponse, new VoteResponse(ballot.Term, granted), effects);
    }

    private void OnPreVoteResponse(ServerId from, in PeerMessage message, ClockReading now)
    {
        var answer = VoteResponse.Read(message.Body);
        if (!_isPreVoting || answer.Term != Term.Next || FindSender(from, message) is not { } peer)
            return;
        peer.Vote = answer.Granted && !peer.IsOutdated ? Vote.Granted : Vote.Refused;
        CountPreVotes(now);
    }

    /// <summary>
    /// Counts the pre-votes. This member's own may be enough, if it is the only voter before and after a change of the membership.
    /// </summary>
    private void CountPreVotes(ClockReading now)
    {
        switch (Outcome(_preVote))
        {
            case VoteOutcome.Won:
                Campaign(now, forced: false);
                break;
            case VoteOutcome.Lost:
                _isPreVoting = false;
                break;
        }
    }

    /// <summary>Returns whether a vote request is considered. If not, it is refused without entering its term (thesis §4.2.3).</summary>
    private bool IsAskedForVote(ServerId from, in PeerMessage message, ClockReading now)
    {
        var ballot = VoteRequest.Read(message.Body);
        return ballot.Term == message.Term && MayVote
            && (message.Term <= Term || ballot.Forced || !HasOtherLeader(from, now));
    }

    private void OnVote(ServerId from, in PeerMessage message, ClockReading now, Effects effects)
    {
        Invariant.Holds(message.Term == Term && !_repairTarget.IsUnknown);
        var ballot = VoteRequest.Read(message.Body);
        var isFree = VotedFor == from || (VotedFor == default && Leader == default);
        if (!isFree || !IsUpToDate(ballot))
        {
            Answer(from, PeerKind.VoteResponse, new VoteResponse(Term, Granted: false), effects);
            return;
        }
        if (VotedFor == default)
        {
            VotedFor = from;
            HardStateChanged = true;
            ElectionBegan(now);   // a duplicate of the request is no failed election
        }
        _isPreVoting = false;
        ResetElectionTimer(now);
        _votePending = true;
        if ((_durableTerm, _durableVote) == (Term, VotedFor))
            GrantVote(effects);
    }

    private void GrantVote(Effects effects)
    {
        Invariant.Holds((_durableTerm, _durableVote) == (Term, VotedFor));
        _votePending = false;
        Answer(VotedFor, PeerKind.VoteResponse, new VoteResponse(Term, Granted: true), effects);
        Failpoints?.Pass(Failpoint.Voted);
    }

    private void OnVoteResponse(ServerId from, in PeerMessage message, ClockReading now)
    {
        var answer = VoteResponse.Read(message.Body);
        if (Role != Role.Candidate || answer.Term != Term || FindSender(from, message) is not { } peer)
            return;
        peer.Vote = answer.Granted && !peer.IsOutdated ? Vote.Granted : Vote.Refused;
        CountVotes(now);
    }

    private void CountVotes(ClockReading now)
    {
        switch (Outcome(_vote))
        {
            case VoteOutcome.Won:
                BecomeLeader(now);
                break;
            case VoteOutcome.Lost:
                BecomeFollower(Term, default, now);
                BringElectionForward(now);   // the votes were split, or another candidate has a better log: either is settled soon
                break;
        }
    }

    private VoteOutcome Outcome(Vote own)
    {
        Span<Vote> incoming = stackalloc Vote[Quorum.VotersMax], outgoing = stackalloc Vote[Quorum.VotersMax];
        return JointQuorum.Outcome(Votes(Membership.Voters, own, incoming), Votes(Membership.Outgoing, own, outgoing));
    }

    private ReadOnlySpan<Vote> Votes(IReadOnlyList<Member> voters, Vote own, Span<Vote> votes)
    {
        for (var i = 0; i < voters.Count; i++)
            votes[i] = IsSelf(voters[i]) ? own : _progress[voters[i].Id.Value]?.Vote ?? Vote.Refused;
        return votes[..voters.Count];
    }

    private void ForgetVotes()
    {
        (_preVote, _vote) = (Vote.Missing, Vote.Missing);
        foreach (var peer in _peers)
            peer.Vote = Vote.Missing;
    }

    /// <summary>
    /// Returns whether there is a live leader other than the candidate. A leader that requests votes itself does not lead any more.
    /// </summary>
    private bool HasOtherLeader(ServerId candidate, ClockReading now) =>
        Leader != default && Leader != candidate
        && (Role == Role.Leader || (!_leaderLinkIsClosed && now.Instant - _leaderHeardAt < LeaderTimeout));

    /// <summary>Whether a candidate's log is at least as up to date as this member's (election restriction, thesis §3.6.1).</summary>
    private bool IsUpToDate(in VoteRequest ballot)
    {
        var own = VotingPosition;
        return ballot.LastTerm > own.Term || (ballot.LastTerm == own.Term && ballot.LastIndex >= own.Index);
    }

    private bool Outranks(ServerId from, in VoteRequest ballot) =>
        (ballot.LastTerm, ballot.LastIndex) != (Log.LastTerm, Log.Last)
        || (ballot.Priority == OfferedPriority ? from.Value > Self.Value : ballot.Priority > OfferedPriority);

    /// <summary>
    /// Records a frame from the leader of this term. Returns false if this member leads the term, since there cannot be another leader.
    /// </summary>
    private bool NoteHeard(ServerId from, ClockReading now)
    {
        if (Role == Role.Leader)
            return false;
        if (_leaderHeard == (from, Term) && !_leaderLinkIsClosed)
            _timeout.ObserveSilence(now.Instant - _leaderHeardAt, now.Instant);
        _leaderHeard = (from, Term);
        ElectionEnded(isWon: true, now);
        if (Role == Role.Candidate || Leader != from)
        {
            BecomeFollower(Term, from, now);
            trace.Log(LogSeverity.Information, 0, $"Following member {from}, the leader of term {Term}.");
        }
        _isPreVoting = false;
        _leaderHeardAt = now.Instant;
        _leaderLinkIsClosed = false;
        (_electionAt, _isLeaderGone) = (now.Instant + ElectionDelay, false);
        return true;
    }
}
