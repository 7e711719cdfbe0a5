using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Consensus;

/// <summary>
/// One member of a Raft ensemble: elections, the log and its commitment. It performs no I/O: frames leave as effects, and the time and
/// completed flushes are inputs. Votes and acknowledgements, also the leader's own, count only after the flush that covers them
/// (docs/design.md#durable-before-it-counts).
/// </summary>
/// <remarks>
/// <see cref="Membership"/> lists the members. In an ensemble of one, the quorum is this member alone: it elects itself as soon as its vote
/// is durable, commits what it has flushed, and confirms its own rounds, by the same arithmetic and without messages.
/// <para>
/// Pre-vote and check-quorum are always on. There are no leases: a leader that has not asked a quorum does not know that it still leads.
/// Nothing here depends on equal clock rates, and a member may vote directly after its start (docs/design.md#no-leases).
/// </para>
/// <para>
/// <see cref="EndBatch"/> sends everything that a batch has produced at its end; only elections do not wait for it. The server calls, in
/// this order: <see cref="Late"/> when its host was paused, <see cref="Tick"/> when time has passed, then the method for the event
/// (<see cref="Receive"/>, <see cref="Linked"/>, <see cref="Flushed"/>, <see cref="HardStateDurable"/>, …). It writes term and vote
/// whenever <see cref="HardStateChanged"/> is set.
/// </para>
/// </remarks>
internal sealed partial class Raft(Settings settings, Limits limits, SeededRandom random, ITrace trace, IReplica replica)
{
    private RepairTarget _repairTarget;
    private ulong _repairToken;

    private ServerId Self => settings.Id;

    /// <summary>The newest entries, in memory.</summary>
    public EntryLog Log { get; } = new(limits, more: NoOpEntries + HousekeepingEntries);

    /// <summary>The time of the entries. It becomes ctime and mtime; consensus does not depend on it.</summary>
    public LeaderTime Time { get; } = new();

    /// <summary>The identity of this member in its frames.</summary>
    public PeerIdentity Identity { get; private set; } = new(0, 0);

    public Role Role { get; private set; }

    /// <summary>The newest term that this member knows.</summary>
    public Term Term { get; private set; }

    /// <summary>The member that got this member's vote in <see cref="Term"/>; default if there is none.</summary>
    public ServerId VotedFor { get; private set; }

    /// <summary>The known leader of <see cref="Term"/>; default if there is none.</summary>
    public ServerId Leader { get; private set; }

    public LogIndex Committed { get; private set; }

    /// <summary>The last entry that the server has applied.</summary>
    public LogIndex Applied { get; private set; }

    /// <summary>The number of entries in the log that are not applied yet.</summary>
    public int UnappliedCount => (int)(Log.Last.Value - Applied.Value);

    /// <summary>Why this member must stop, as a text for operators; null if it need not.</summary>
    public string? Failure { get; private set; }

    /// <summary>The time at which <see cref="Tick"/> and <see cref="EndBatch"/> must be called even without another input.</summary>
    public Instant NextDeadline
    {
        get
        {
            if (Failure is not null)
                return Instant.Never;
            if (Role == Role.Leader)
                return _isAlone ? Instant.Never : LeaderDeadline;
            if (IsTimeoutNowDue)
                return Instant.Origin;
            // The only voter waits for its disk or for entries to apply, not for time.
            return IsSoleVoter && (Role == Role.Candidate || !MayCampaign) ? Instant.Never : ElectionDeadline;
        }
    }

    /// <summary>The failpoints of the whole server; null outside of the simulator.</summary>
    public Failpoints? Failpoints { get; set; }

    /// <summary>Returns whether the simulator chooses a rare branch.</summary>
    public bool Takes(Failpoint branch) => Failpoints is not null && Failpoints.Takes(branch);

    /// <summary>Sends all further frames in a format version.</summary>
    public void UseFormat(uint format) => Identity = Identity with { Format = format };

    /// <summary>Restores the state that recovery found. The log in memory continues after the applied entries.</summary>
    public void Restore(in RaftStart start, ClockReading now)
    {
        Invariant.Holds(Log.Knows(start.Applied));
        _horizon = new(now.Instant);
        Failpoints?.Pass(Failpoint.Recovered);
        (Identity, _proofKey) = (start.Identity, start.ProofKey);
        (Term, VotedFor) = (_durableTerm, _durableVote) = (start.Term, start.VotedFor);
        var newest = start.RepairTarget.Position.Term > Log.LastTerm ? start.RepairTarget.Position.Term : Log.LastTerm;
        if (newest > Term)
        {
            // The journal may reach the disk before the superblock with its term. This member has sent nothing in that term.
            (Term, VotedFor) = (newest, default);
            HardStateChanged = true;
        }
        Invariant.Holds(Log.LastTerm <= Term);
        _flushed = Log.Last;
        Committed = Applied = start.Applied;
        _repairTarget = start.RepairTarget;
        _repairToken = _repairTarget.IsUnknown ? random.Next() | 1 : 0;
        ResetMembership(start.Membership, now);
        for (var index = Applied.Next; index <= Log.Last; index = index.Next)
            if (replica.MembershipIn(Log[index].Body) is { } membership)
                Adopt(index, membership, now);
        // An early pre-vote disturbs no other member: members that hear a leader refuse it.
        if (!_isAlone)
            _electionAt = now.Instant + random.Between(settings.HeartbeatInterval, settings.ElectionTimeout);
    }

    /// <summary>
    /// Advances the time. Call this before the rest of an input is processed, so that a paused leader notices its timeouts first.
    /// </summary>
    public void Tick(ClockReading now, Effects effects)
    {
        if (Failure is not null)
            return;
        var isLateAgain = _pauses.IsLateAgain(now.Instant);
        if (IsTimeoutNowDue)
            OnTimeoutNow(now);
        else if (IsSoleVoter)
        {
            // A single voter waits for no other member, so the election timeout does not apply, unless a leader that is being removed still
            // leads.
            if (Role == Role.Follower && (Leader == default || now.Instant >= _electionAt) && MayCampaign)
                Campaign(now, forced: false);
        }
        else if (Role == Role.Leader)
        {
            TickAsLeader(now, effects);
            if (Role == Role.Leader && (isLateAgain || Takes(Failpoint.LateAgain)))
                TransferToReliable(now);
            if (Role == Role.Leader && Takes(Failpoint.TransferNow))
                Transfer(now);
        }
        else if (Role == Role.Follower && Takes(Failpoint.CampaignNow))
            OnTimeoutNow(now);
        else if ((_isLeaderGone ? now.Instant : _horizon.Advance(now.Instant)) >= _electionAt)
            StartPreVote(now, effects);
    }

    /// <summary>
    /// The newest term with which an ensemble begins (<c>BootstrapTerm</c>), and the largest number of terms by which a frame may be ahead.
    /// </summary>
    private const uint NewestBootstrapTerm = 0x6000_0000, ElectionsMissed = 1 << 24;

    /// <summary>Processes a frame of another member, of any kind that belongs to consensus.</summary>
    public void Receive(ServerId from, in PeerMessage message, ClockReading now, Effects effects)
    {
        if (Failure is not null || from == Self || !CheckEnsemble(from, message) || !IsPlausible(message.Term))
            return;
        switch (message.Kind)
        {
            case PeerKind.PreVote:
                OnPreVote(from, message, now, effects);
                return;
            case PeerKind.RepairRequest:
                OnRepairRequest(from, message, effects);
                return;
            case PeerKind.StateComparison:
                OnStateComparison(from, message, effects);
                return;
            case PeerKind.Outdated:
                OnOutdated(from, message, now);
                return;
            case PeerKind.Vote when !IsAskedForVote(from, message, now):
                Answer(from, PeerKind.VoteResponse, new VoteResponse(message.Term, Granted: false), effects);
                return;
            case PeerKind.PreVoteResponse when VoteResponse.Read(message.Body).Granted:
                break;   // the voter may be in the term of the election already, which is no reason to enter it
            default:
                if (message.Term > Term)
                    BecomeFollower(message.Term, default, now);
                break;
        }
        if (message.Term < Term && message.Kind is not (PeerKind.PreVoteResponse or PeerKind.VoteResponse or PeerKind.RepairEntries))
            AnswerStaleTerm(from, message, effects);
        else
            HandleFrame(from, message, now, effects);
    }

    /// <summary>
    /// Returns whether a term is plausible. Terms never go back, so a single frame must not use them up: then no leader could be elected
    /// any more.
    /// </summary>
    private bool IsPlausible(Term term) => term.Value <= (ulong)Math.Max(Term.Value, NewestBootstrapTerm) + ElectionsMissed;

    private void HandleFrame(ServerId from, in PeerMessage message, ClockReading now, Effects effects)
    {
        switch (message.Kind)
        {
            case PeerKind.PreVoteResponse:
                OnPreVoteResponse(from, message, now);
                break;
            case PeerKind.Vote:
                OnVote(from, message, now, effects);
                break;
            case PeerKind.VoteResponse:
                OnVoteResponse(from, message, now);
                break;
            case PeerKind.Append when NoteHeard(from, now):
                OnAppend(message, now);
                break;
            case PeerKind.Heartbeat when NoteHeard(from, now):
                OnHeartbeat(message);
                break;
            case PeerKind.AppendResponse or PeerKind.HeartbeatResponse:
                OnAnswer(from, message, now, effects);
                break;
            case PeerKind.TimeoutNow when NoteHeard(from, now):
                OnTimeoutNow(now);
                break;
            case PeerKind.RepairEntries:
                OnRepairEntries(from, message, now, effects);
                break;
        }
    }

    /// <summary>
    /// Answers a frame of an older term, so that its sender learns the newer one. Leaders need that too: a member that has entered a newer
    /// term by itself would otherwise never follow the leader, and the leader would never learn why.
    /// </summary>
    private void AnswerStaleTerm(ServerId from, in PeerMessage message, Effects effects)
    {
        if (message.Kind is PeerKind.Append or PeerKind.Heartbeat)
            Answer(from, PeerKind.HeartbeatResponse, new AppendResponse(), effects);
        else if (message.Kind is PeerKind.Vote)
            Answer(from, PeerKind.VoteResponse, new VoteResponse(message.Term, Granted: false), effects);
    }

    private void BecomeFollower(Term term, ServerId leader, ClockReading now)
    {
        Invariant.Holds(term >= Term && leader != Self);
        SettleHeld();
        foreach (var peer in _peers)
            peer.ForgetPending();
        if (term > Term)
        {
            (Term, VotedFor) = (term, default);
            HardStateChanged = true;
            _votePending = false;
        }
        Role = Role.Follower;
        Leader = leader;
        NoOpIndex = LogIndex.Max;
        _isPreVoting = false;
        ClearNonMembers(now);
        ForgetLeader();
        ForgetTransfer();
        ResetElectionTimer(now);
        trace.RoleChanged(Role, Term, Leader);
    }

    private void Send(ServerId to, PeerKind kind, ReadOnlySpan<byte> body, Effects effects) =>
        effects.Send(to, PeerCodec.Write(effects, kind, Identity, Term, body));

    private void Answer(ServerId to, PeerKind kind, in VoteResponse answer, Effects effects)
    {
        Span<byte> body = stackalloc byte[VoteResponse.Bytes];
        answer.Write(body);
        Send(to, kind, body, effects);
    }

    private void Answer(ServerId to, PeerKind kind, in AppendResponse answer, Effects effects)
    {
        Span<byte> body = stackalloc byte[AppendResponse.Bytes];
        answer.Write(body);
        Send(to, kind, body, effects);
    }

    private void Fail(string reason)
    {
        Failure = reason;
        trace.Log(LogSeverity.Error, 0, reason);
    }
}
