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
    /// <summary>How many elections a candidate of <see cref="Candidacy.LastResort"/> leaves to the other members.</summary>
    private const int YieldedElections = 3;

    private int _timeoutsWithoutLeader;
    private Term _durableTerm;
    private ServerId _durableVote;
    // True while the response that grants the vote to VotedFor is held back, because the vote is not durable yet.
    private bool _votePending;
    private bool _isPreVoting, _isForced;
    private Vote _preVote, _vote;           // this member's votes for itself

    public Candidacy Candidacy { get; set; }

    /// <summary>Whether the term or the vote has changed since <see cref="HardStateSubmitted"/>.</summary>
    public bool HardStateChanged { get; private set; }

    /// <summary>Records that a superblock with the current term and vote is being written.</summary>
    public void HardStateSubmitted() => HardStateChanged = false;

    /// <summary>
    /// Records that the superblock with this term and vote is durable in both slots (docs/design.md#durable-before-it-counts). Only now may
    /// they be sent.
    /// </summary>
    /// <remarks>
    /// A member must vote at most once per term, even across a crash. If a vote were sent before it is durable:
    /// 1. B votes for A in term 5, and A is elected.
    /// 2. B crashes before the superblock is flushed, and restarts with no record of the vote.
    /// 3. B votes for C in term 5. Two leaders now append different entries with the same index and term.
    /// One durable slot is not enough, because corruption of that slot would also undo the vote. Acknowledgements wait for the term too
    /// (<c>RespondToLeader</c>): a follower that forgot the term could accept entries from a deposed leader.
    /// Planted bugs: VoteNotWritten, OneSlotSuffices.
    /// </remarks>
    public void HardStateDurable(Term term, ServerId votedFor, ClockReading now, Effects effects)
    {
        if (term < _durableTerm || (term, votedFor) == (_durableTerm, _durableVote))
            return;
        (_durableTerm, _durableVote) = (term, votedFor);
        if (Failure is not null || term != Term || votedFor != VotedFor)
            return;
        _electionTimer.VoteDurable(now.Instant);
        if (Role == Role.Candidate)
            AskForVotes(now, effects);
        else if (_votePending)
            GrantVote(effects);
    }

    /// <summary>Records that the link to another member has opened or closed. Frames in transit are lost when it closes.</summary>
    public void Linked(ServerId peer, bool up, ClockReading now)
    {
        _peers.Linked(peer, up);
        _repair.ForgetSent(peer);
        var waitsForElection = Role == Role.Follower && Leader == default && !_isPreVoting;
        if (Role == Role.Leader)
            LinkedAsLeader(peer, up, now);
        else if (!up && peer == Leader)
            _electionTimer.LeaderLinkClosed(now.Instant);
        else if (up && waitsForElection && _peers.IsMajorityLinked)
            // With this link, a majority may have become reachable, so start the election sooner.
            _electionTimer.BringForward(now.Instant);
    }

    /// <summary>
    /// Returns whether the disk has flushed nothing for too long. Such a member cannot lead, and starts no election until its disk
    /// responds.
    /// </summary>
    public bool IsDiskStuck(ClockReading now) => _stalls.IsDiskStuck(StallTimeout, now.Instant);

    /// <summary>Whether this member may start an election.</summary>
    private bool MayCampaign
    {
        get
        {
            var hasUsableLog = IsIntact && !IsImporting && !IsImportRejected;
            var keepsApplying = !HasMembershipToApply && !CannotApply;
            return hasUsableLog && keepsApplying && MayBeNeeded && Candidacy is not Candidacy.Never;
        }
    }

    /// <summary>
    /// Whether this member may vote for another member. A sole voter with an intact log never does. It treats its whole log as committed
    /// when it restarts, so it must not help to elect a leader that could overwrite those entries
    /// (docs/design/consensus.md#the-only-voter).
    /// </summary>
    private bool MayVote => !_repair.Target.IsUnknown && !(IsSoleVoter && IsIntact);

    private VoteRequest OwnVoteRequest(Term term) => new(term, Log.Last, Log.LastTerm, _isForced);

    /// <summary>Resets the election timer with a new random delay.</summary>
    private void ResetElectionTimer(ClockReading now)
    {
        if (!_peers.IsAlone)
            _electionTimer.Reset(now.Instant);
    }

    private void StartPreVote(ClockReading now, Effects effects)
    {
        Invariant.Holds(Role != Role.Leader);
        if (Leader != default)
            _trace.Log(LogSeverity.Information, 0, $"Lost the leader of term {Term}, member {Leader}.");
        _electionTimer.AbandonElection(now.Instant);
        if (Leader != default || Role == Role.Candidate)
            BecomeFollower(Term, default, now);
        else
            ResetElectionTimer(now);
        if (NeedsRepair)
            RequestRepair(effects);
        var yieldsToOthers = Candidacy is Candidacy.LastResort && ++_timeoutsWithoutLeader <= YieldedElections;
        if (!MayCampaign || yieldsToOthers || IsDiskStuck(now))
            return;
        _isPreVoting = true;
        _isForced = false;
        ForgetVotes();
        _preVote = Vote.Granted;
        SendToVoters(PeerKind.PreVote, OwnVoteRequest(Term.Next) with { Priority = OfferedPriority }, effects);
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
        _electionTimer.ElectionBegan(now.Instant);
        ResetElectionTimer(now);
        _trace.RoleChanged(Role, Term, Leader);
    }

    /// <summary>
    /// Requests votes from the other voters. The candidate's vote for itself must be durable first. Otherwise it could win the election,
    /// crash, forget its vote, and vote for another candidate in the same term.
    /// </summary>
    private void AskForVotes(ClockReading now, Effects effects)
    {
        Invariant.Holds((_durableTerm, _durableVote) == (Term, Self));
        _vote = Vote.Granted;
        SendToVoters(PeerKind.Vote, OwnVoteRequest(Term), effects);
        CountVotes(now);
    }

    private void SendToVoters(PeerKind kind, in VoteRequest request, Effects effects)
    {
        Span<byte> body = stackalloc byte[VoteRequest.Bytes];
        request.Write(body);
        foreach (var peer in _peers)
            if (Membership.IsVoter(peer.Id))
                Send(peer.Id, kind, body, effects);
    }

    private void OnPreVote(ServerId from, in PeerMessage message, ClockReading now, Effects effects)
    {
        var request = VoteRequest.Read(message.Body);
        if (_repair.Target.IsUnknown)
            return;
        var hasVotedForOther = VotedFor != default && VotedFor != from;
        var isFree = request.Term > Term || (request.Term == Term && !hasVotedForOther);
        var granted = MayVote && isFree && !HasOtherLeader(from, now) && IsUpToDate(request);
        if (granted && _isPreVoting && Outranks(from, request))
        {
            // Two candidates at the same time would split the votes, so the one with the lower rank yields.
            _isPreVoting = false;
            ResetElectionTimer(now);
        }
        Respond(from, PeerKind.PreVoteResponse, new VoteResponse(request.Term, granted), effects);
    }

    private void OnPreVoteResponse(ServerId from, in PeerMessage message, ClockReading now)
    {
        var response = VoteResponse.Read(message.Body);
        if (!_isPreVoting || response.Term != Term.Next || _peers.CheckSender(from, message) is not { } peer)
            return;
        peer.Vote = response.Granted && !peer.Acknowledged.IsDiskOutdated ? Vote.Granted : Vote.Refused;
        CountPreVotes(now);
    }

    /// <summary>
    /// Counts the pre-votes, and starts the real election if they form a quorum. This member's own pre-vote is enough if it is the only
    /// voter in both halves of a joint configuration.
    /// </summary>
    private void CountPreVotes(ClockReading now)
    {
        switch (Outcome(_preVote))
        {
            // Check CannotApply again: this member may have become unable to apply entries while it waited for the responses.
            case VoteOutcome.Won when !CannotApply:
                Campaign(now, forced: false);
                break;
            case VoteOutcome.Won or VoteOutcome.Lost:
                _isPreVoting = false;
                break;
        }
    }

    /// <summary>
    /// Returns whether to consider the given vote request at all. If not, this member rejects it without adopting the candidate's term, so
    /// that the candidate cannot disrupt a live leader (thesis §4.2.3).
    /// </summary>
    private bool ConsidersVoteRequest(ServerId from, in PeerMessage message, ClockReading now)
    {
        var request = VoteRequest.Read(message.Body);
        if (request.Term != message.Term || !MayVote)
            return false;
        var wouldDisturbLeader = message.Term > Term && !request.Forced && HasOtherLeader(from, now);
        return !wouldDisturbLeader;
    }

    private void OnVote(ServerId from, in PeerMessage message, ClockReading now, Effects effects)
    {
        Invariant.Holds(message.Term == Term && !_repair.Target.IsUnknown);
        var request = VoteRequest.Read(message.Body);
        var isFree = VotedFor == from || (VotedFor == default && Leader == default);
        if (!isFree || !IsUpToDate(request))
        {
            Respond(from, PeerKind.VoteResponse, new VoteResponse(Term, Granted: false), effects);
            return;
        }
        if (VotedFor == default)
        {
            VotedFor = from;
            HardStateChanged = true;
            // Report the election to the timer only for a new vote. Otherwise a duplicate request would count as a failed election.
            _electionTimer.ElectionBegan(now.Instant);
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
        Respond(VotedFor, PeerKind.VoteResponse, new VoteResponse(Term, Granted: true), effects);
        Failpoints?.Pass(Failpoint.Voted);
    }

    private void OnVoteResponse(ServerId from, in PeerMessage message, ClockReading now)
    {
        var response = VoteResponse.Read(message.Body);
        if (Role != Role.Candidate || response.Term != Term || _peers.CheckSender(from, message) is not { } peer)
            return;
        peer.Vote = response.Granted && !peer.Acknowledged.IsDiskOutdated ? Vote.Granted : Vote.Refused;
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
                // The vote was split, or another candidate has a more up-to-date log. A new election resolves both cases, so start it
                // early.
                _electionTimer.BringForward(now.Instant);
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
            votes[i] = _peers.IsSelf(voters[i]) ? own : _peers[voters[i].Id]?.Vote ?? Vote.Refused;
        return votes[..voters.Count];
    }

    private void ForgetVotes()
    {
        (_preVote, _vote) = (Vote.Missing, Vote.Missing);
        foreach (var peer in _peers)
            peer.Vote = Vote.Missing;
    }

    /// <summary>
    /// Returns whether this member knows a live leader other than the given candidate. If the candidate is the known leader, its vote
    /// request shows that it has stepped down.
    /// </summary>
    private bool HasOtherLeader(ServerId candidate, ClockReading now)
    {
        if (Leader == default || Leader == candidate)
            return false;
        return Role == Role.Leader || _electionTimer.HearsLeader(now.Instant);
    }

    /// <summary>Whether a candidate's log is at least as up to date as this member's (election restriction, thesis §3.6.1).</summary>
    private bool IsUpToDate(in VoteRequest request)
    {
        var own = VotingPosition;
        return request.LastTerm > own.Term || (request.LastTerm == own.Term && request.LastIndex >= own.Index);
    }

    /// <summary>Returns whether a candidate with an up-to-date log ranks above this member: by log, then priority, then id.</summary>
    private bool Outranks(ServerId from, in VoteRequest request)
    {
        if (request.LastTerm != Log.LastTerm || request.LastIndex != Log.Last)
            return true;
        if (request.Priority != OfferedPriority)
            return request.Priority > OfferedPriority;
        return from.Value > Self.Value;
    }

    /// <summary>
    /// Accepts the given member as the leader of this term, and restarts the election timer. Called for messages that only a leader sends.
    /// </summary>
    private void FollowLeader(ServerId from, ClockReading now)
    {
        Invariant.Holds(Role != Role.Leader);
        _electionTimer.LeaderHeard(from, Term, now.Instant);
        if (Role == Role.Candidate || Leader != from)
        {
            BecomeFollower(Term, from, now);
            _trace.Log(LogSeverity.Information, 0, $"Following member {from}, the leader of term {Term}.");
        }
        _isPreVoting = false;
        _timeoutsWithoutLeader = 0;
        _electionTimer.Restart(now.Instant);
    }
}
