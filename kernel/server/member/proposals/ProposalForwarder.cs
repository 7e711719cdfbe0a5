using Quorate.Kernel.Consensus;
using Quorate.Kernel.Frontend;
using Quorate.Kernel.StateMachine;

namespace Quorate.Kernel.Members;

/// <summary>
/// The proposals of this member that are not applied yet. They are forwarded to the leader, and again after a loss, until this member
/// applies them (docs/design/proposals.md#forwarded-proposals).
/// </summary>
internal sealed partial class ProposalForwarder(ServerContext context, Lifecycle lifecycle, OperatorWarnings warnings)
{
    /// <summary>No process uses this many tickets in a millisecond.</summary>
    private const ulong TicketsPerMillisecond = 1 << 20;

    private readonly Raft _raft = context.Raft;
    private readonly ForwardedProposals _proposals = new(context.Limits);
    private Instant _sendAt = Instant.Origin;   // the earliest time to send again after a refusal

    /// <summary>Whether proposals wait to be sent.</summary>
    public bool HasUnsent => _proposals.HasUnsent;

    /// <summary>Whether another proposal can be forwarded to the leader.</summary>
    public bool HasRoom =>
        lifecycle.IsServing && context.Leader.IsAnother && _proposals.HasRoom &&
        context.HardState.IsDurable(HardStateChange.Start);

    /// <summary>When outstanding proposals are sent again. Proposals in this leader's own log are not lost.</summary>
    public Instant Deadline =>
        _proposals.IsEmpty || !context.Leader.IsAnother ? Instant.Never
        : _proposals.HasUnsent ? Instant.Later(_sendAt, context.Now.Instant)
        : _proposals.IsUnderWay ? _proposals.Since + _raft.ElectionTimeout : Instant.Never;

    /// <summary>The number of proposals visited so far, for the simulator.</summary>
    public long Visits => _proposals.Visits;

    public int Count => _proposals.Count;

    private bool IsOverdue => context.Now.Instant >= _proposals.Since + _raft.ElectionTimeout;

    /// <summary>
    /// Seeds the ticket numbers from the wall clock, so that they differ from those of an earlier process that had the same incarnation
    /// before a disk rollback (docs/design/proposals.md#starts-that-a-disk-has-forgotten).
    /// </summary>
    public void Start() => _proposals.BeginTicketsAfter((ulong)context.Now.Wall.Milliseconds * TicketsPerMillisecond);

    /// <summary>Returns whether this process has proposed a command in its present incarnation.</summary>
    public bool IsOwn(in Command command) =>
        command.Origin == context.Settings.Id && command.Incarnation == context.Incarnation && _proposals.HasIssued(command.Ticket);

    /// <summary>Returns the number for the next proposal of this member.</summary>
    public ulong NextTicket() => _proposals.NextTicket();

    /// <summary>Adds a proposal. It is sent at the end of the batch.</summary>
    public void Add(in Command command)
    {
        Invariant.Holds(command.Origin == context.Settings.Id);
        var bytes = new byte[CommandCodec.Length(command)];
        CommandCodec.Write(bytes, command, ReplicatedSettings.None, _proposals.NextTicket());
        _proposals.Enqueue(bytes, context.Now.Instant);
    }

    /// <summary>Takes the next unsent proposal. A member that became the leader proposes it itself.</summary>
    public bool TryTake(out ReadOnlySpan<byte> command) => _proposals.TryTake(out command);

    /// <summary>Sends the proposals that have not been sent yet.</summary>
    public void Send(Effects effects)
    {
        if (_proposals.IsEmpty || !context.Leader.IsAnother)
            return;
        var now = context.Now.Instant;
        // The leader sends no entries while this member's disk is stuck, so the proposals may not be lost. Resending would fill the log
        // with duplicates.
        if (IsOverdue && _raft.IsDiskStuck(context.Now))
            _proposals.WaitAgain(now);
        if (!_proposals.HasUnsent && _proposals.IsUnderWay && (IsOverdue || _raft.TryConsume(Failpoint.ResendNow)))
            _proposals.ResendUnlogged(now);
        while (_proposals.HasUnsent && now >= _sendAt)
        {
            context.Links.Body.Clear();
            _proposals.Write(context.Links.Body, context.Limits.PeerFrameBytes - PeerCodec.HeaderBytes);
            if (context.Links.Body.Length > 0)
                context.Links.Send(context.Leader.Id, PeerKind.Forward, context.Links.Body.Written, effects);
        }
    }

    /// <summary>Processes the leader's refusal of proposals, because its log was full.</summary>
    public void Refused()
    {
        _proposals.ResendUnlogged(context.Now.Instant);
        _sendAt = context.Now.Instant + context.Settings.HeartbeatInterval;
    }

    /// <summary>Sends all proposals again, because the link to the leader has changed.</summary>
    public void Resend() => _proposals.Resend(context.Now.Instant);

    /// <summary>Sends all proposals to a new leader.</summary>
    public void Restart()
    {
        Resend();
        _sendAt = context.Now.Instant;
    }

    /// <summary>Removes all proposals, because a new incarnation begins.</summary>
    public void Clear() => _proposals.Clear();

    /// <summary>
    /// Records that an entry was written to the journal. If it holds one of this member's proposals, that proposal is not resent.
    /// </summary>
    public void Logged(in Entry entry)
    {
        // An entry can be applied before it is written here. If it was skipped because of a gap, its proposal must be resent, and must not
        // count as logged.
        if (!_proposals.IsUnderWay || entry.Index <= _raft.Applied)
            return;
        var command = CommandCodec.Read(entry.Body);
        if (IsOwn(command))
            _proposals.Logged(command.Ticket, context.Now.Instant);
    }

    /// <summary>
    /// Takes back the proposals that this member appended while it led, before they are truncated. They are forwarded to the new leader
    /// like all others.
    /// </summary>
    public void Truncating(LogIndex keep)
    {
        Invariant.Holds(keep >= _raft.Applied);
        for (var index = keep.Next; index <= _raft.Log.Last; index = index.Next)
            if (IsOwn(CommandCodec.Read(_raft.Log[index].Body)))
                _proposals.TakeBack(CommandCodec.WithoutDecision(_raft.Log[index].Body));
        Resend();
    }

    /// <summary>Processes a command's outcome. This member's own proposal is removed, or resent if an earlier one is missing.</summary>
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
        // The leader rejects an oversized request by appending it without its payload.
        var proposedLength = _proposals.Applied(command.Ticket);
        if (proposedLength > CommandCodec.Length(command))
            warnings.RequestTooLarge(command.Session);
    }
}
