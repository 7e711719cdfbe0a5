using Quorate.Kernel.Consensus;
using Quorate.Kernel.Frontend;
using Quorate.Kernel.StateMachine;

namespace Quorate.Kernel.Members;

/// <summary>
/// Forwards this member's proposals to the leader, and resends any that may have been lost, until this member has applied them
/// (docs/design/proposals.md#forwarded-proposals).
/// </summary>
internal sealed partial class ProposalForwarder(ServerContext context, Lifecycle lifecycle, ReadIndex readIndex, OperatorWarnings warnings)
{
    /// <summary>A check whether an overdue proposal was lost (docs/design/proposals.md#lost-proposals).</summary>
    /// <param name="Ticket">The proposal's ticket.</param>
    /// <param name="Since">When its resend timer started. The check is obsolete once the timer restarts.</param>
    /// <param name="Sync">The ReadIndex request that the check waits for.</param>
    /// <param name="HasArrived">Whether an earlier request has shown that the proposal is no longer on its way to the leader.</param>
    private readonly record struct LossCheck(ulong Ticket, Instant Since, ulong Sync, bool HasArrived);

    /// <summary>
    /// Scales the startup time into the first proposal ticket number. No process issues tickets this fast, so a later process starts above
    /// all tickets of an earlier one.
    /// </summary>
    private const ulong TicketsPerMillisecond = 1 << 20;

    private readonly Raft _raft = context.Raft;
    private readonly ForwardedProposals _proposals = new(context.Limits);
    private Instant _sendAt = Instant.Origin;   // the end of the backoff after the leader rejected proposals
    private (ServerId Id, Term Term) _leader;   // the last established leader, even if this member no longer hears from it
    private LossCheck _check;

    /// <summary>Whether proposals wait to be sent.</summary>
    public bool HasUnsent => _proposals.HasUnsent;

    /// <summary>Whether another proposal can be forwarded to the leader.</summary>
    public bool HasRoom =>
        lifecycle.IsServing && context.Leader.IsAnother && _proposals.HasRoom &&
        context.HardState.IsDurable(HardStateChange.Start);

    /// <summary>When to next send proposals or check for a loss; <c>Never</c> if none needs it, or there is no remote leader.</summary>
    public Instant Deadline =>
        _proposals.IsEmpty || !context.Leader.IsAnother ? Instant.Never
        : _proposals.HasUnsent ? Instant.Later(_sendAt, context.Now.Instant)
        : _proposals.IsUnderWay && !IsChecking ? _proposals.Since + _raft.ElectionTimeout : Instant.Never;

    /// <summary>The number of queue items accessed so far, which the simulator uses as a measure of CPU work.</summary>
    public long Visits => _proposals.Visits;

    public int Count => _proposals.Count;

    private bool IsOverdue => context.Now.Instant >= _proposals.Since + _raft.ElectionTimeout;

    private bool IsChecking => _proposals.IsUnderWay && _check.Ticket == _proposals.OldestUnderWay && _check.Since == _proposals.Since;

    /// <summary>
    /// Seeds the ticket numbers from the wall clock, so that they differ from those of an earlier process that had the same incarnation
    /// before a disk rollback (docs/design/proposals.md#starts-that-a-disk-has-forgotten).
    /// </summary>
    public void Start() => _proposals.BeginTicketsAfter((ulong)context.Now.Wall.Milliseconds * TicketsPerMillisecond);

    /// <summary>Returns whether the given command was proposed by this process in its current incarnation.</summary>
    public bool IsOwn(in Command command) =>
        command.Origin == context.Settings.Id && command.Incarnation == context.Incarnation && _proposals.HasIssued(command.Ticket);

    /// <summary>Issues the ticket number that identifies this member's next proposal.</summary>
    public ulong NextTicket() => _proposals.NextTicket();

    /// <summary>Adds a proposal. It is sent at the end of the batch.</summary>
    public void Add(in Command command)
    {
        Invariant.Holds(command.Origin == context.Settings.Id);
        var bytes = new byte[CommandCodec.Length(command)];
        CommandCodec.Write(bytes, command, ReplicatedSettings.None, _proposals.NextTicket());
        _proposals.Enqueue(bytes, context.Now.Instant);
    }

    /// <summary>Takes the next unsent proposal, so that this member can append it directly now that it is the leader.</summary>
    public bool TryTake(out ReadOnlySpan<byte> command) => _proposals.TryTake(out command);

    /// <summary>Sends the proposals that have not been sent yet.</summary>
    public void Send(Effects effects)
    {
        if (_proposals.IsEmpty || !context.Leader.IsAnother)
            return;
        var now = context.Now.Instant;
        // While this member's disk is stuck, the leader sends it no entries, so overdue proposals may well be in the leader's log already.
        // Keep waiting, because resending would fill that log with duplicates.
        if (IsOverdue && _raft.IsDiskStuck(context.Now))
            _proposals.WaitAgain(now);
        if (_proposals.IsUnderWay)
            ResendIfLost(now);
        while (_proposals.HasUnsent && now >= _sendAt)
        {
            context.Links.Body.Clear();
            _proposals.Write(context.Links.Body, context.Limits.PeerFrameBytes - PeerCodec.HeaderBytes);
            if (context.Links.Body.Length > 0)
                context.Links.Send(context.Leader.Id, PeerKind.Forward, context.Links.Body.Written, effects);
        }
    }

    /// <summary>
    /// Resends the proposals in flight if the oldest is overdue, and is still missing after two consecutive syncs. A timeout alone would
    /// flood a slow link with copies of what it is still delivering.
    /// </summary>
    private void ResendIfLost(Instant now)
    {
        if (!_proposals.HasUnsent && _raft.TryConsume(Failpoint.ResendNow))
        {
            _proposals.ResendUnlogged(now);
            return;
        }
        if (!IsChecking)
        {
            if (IsOverdue)
                _check = new(_proposals.OldestUnderWay, _proposals.Since, readIndex.Request(), HasArrived: false);
            return;
        }
        if (readIndex.Confirmed < _check.Sync)
            return;
        if (!_check.HasArrived)
        {
            // The leader may have answered the first sync before it sent the proposal's entry.
            _check = _check with { Sync = readIndex.Request(), HasArrived = true };
            return;
        }
        // The entry may have arrived together with the response, so that it has not reached the journal yet.
        for (var index = _raft.Applied.Next; index <= _raft.Log.Last; index = index.Next)
            Logged(_raft.Log[index]);
        if (IsChecking)
            _proposals.ResendUnlogged(now);
    }

    /// <summary>Schedules a resend after one heartbeat interval, because the leader had no space for the forwarded proposals.</summary>
    public void Refused()
    {
        _proposals.ResendUnlogged(context.Now.Instant);
        _sendAt = context.Now.Instant + context.Settings.HeartbeatInterval;
    }

    /// <summary>Sends all proposals again if the given peer is the leader, because a link loses its frames when it closes.</summary>
    public void LinkChanged(ServerId peer)
    {
        if (peer == _leader.Id)
            Resend();
    }

    private void Resend() => _proposals.Resend(context.Now.Instant);

    /// <summary>
    /// Sends all proposals to a new leader. A leader that is heard from again in the same term is not new: on a slow link, a large entry
    /// delays its heartbeats for longer than an election timeout.
    /// </summary>
    public void Restart()
    {
        _check = default;   // a pending sync is abandoned when the leader is lost
        var leader = (context.Leader.Id, _raft.Term);
        if (leader.Id == default || leader == _leader)
            return;
        _leader = leader;
        Resend();
        _sendAt = context.Now.Instant;
    }

    /// <summary>Removes all proposals, because a new incarnation begins.</summary>
    public void Clear() => _proposals.Clear();

    /// <summary>
    /// Records that an entry has reached this member's log. If it holds one of this member's proposals, that proposal is not resent.
    /// </summary>
    public void Logged(in Entry entry)
    {
        // Ignore entries that were applied before reaching the journal. The state machine may have skipped such an entry as out of
        // sequence, and marking its proposal as logged would prevent the necessary resend.
        if (!_proposals.IsUnderWay || entry.Index <= _raft.Applied)
            return;
        var command = CommandCodec.Read(entry.Body);
        if (IsOwn(command))
            _proposals.Logged(command.Ticket, context.Now.Instant);
    }

    /// <summary>
    /// Called before the log is truncated. Requeues this member's own proposals from the entries after <paramref name="keep"/>, so that
    /// they are forwarded to the new leader.
    /// </summary>
    public void Truncating(LogIndex keep)
    {
        Invariant.Holds(keep >= _raft.Applied);
        for (var index = keep.Next; index <= _raft.Log.Last; index = index.Next)
            if (IsOwn(CommandCodec.Read(_raft.Log[index].Body)))
                _proposals.TakeBack(CommandCodec.WithoutDecision(_raft.Log[index].Body));
        Resend();
    }

    /// <summary>
    /// Updates the queue after a command is applied. If this member proposed it, it is removed, or resent if it was skipped as out of
    /// sequence. Also drops proposals that a session's reconnect or end has made obsolete.
    /// </summary>
    public void Applied(in Command command, in Outcome outcome)
    {
        if (IsOwn(command))
            OwnApplied(command, outcome);
        if (outcome.Status != ApplyStatus.Applied || outcome.Error != ErrorCode.Ok)
            return;
        if (command.Kind == CommandKind.Attach)
            _proposals.Drop(outcome.Session, outcome.Attachment - 1);
        else if (command.Kind is CommandKind.CloseSession or CommandKind.ExpireSession)
            _proposals.Drop(outcome.Session, uint.MaxValue);
    }

    private void OwnApplied(in Command command, in Outcome outcome)
    {
        if (outcome.Status == ApplyStatus.Gap)
        {
            _proposals.GapFound(command.Ticket, context.Now.Instant);
            return;
        }
        // If the applied command is shorter than the proposed one, the leader rejected it as too large and stripped its payload.
        var proposedLength = _proposals.Applied(command.Ticket);
        if (proposedLength > CommandCodec.Length(command))
            warnings.RequestTooLarge(command.Session);
    }
}
