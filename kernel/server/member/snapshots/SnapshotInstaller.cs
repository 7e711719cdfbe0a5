using Quorate.Kernel.Consensus;
using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Members;

/// <summary>
/// Installation of a snapshot received from the leader, or from any member for a repair. The server loads it beside the current state,
/// points the superblock at it, then replaces the state in one step (docs/design/snapshots.md#installed-snapshots). If the two states do
/// not fit into memory together, it releases the current state when the file is durable, and loads the file
/// (docs/design/snapshots.md#one-state-at-a-time).
/// </summary>
/// <remarks>
/// The snapshot must be durable, and referenced by both superblock slots, before the member acknowledges it or deletes older files. If the
/// state were replaced first:
/// 1. A follower whose log ends at entry 100 installs a snapshot up to entry 500 in memory.
/// 2. It flushes and acknowledges entry 501, and the leader commits it.
/// 3. It crashes before the superblock is durable. Recovery loads the old state, from which entry 501 cannot be reached.
/// While the superblock is being written, a crash may recover either state. So the member accepts no entries, deletes no old snapshots, and
/// takes no snapshot of its own, which would replace the received one with an older state.
/// Planted bugs: SnapshotInMemoryOnly, TrimsDuringInstall, OwnSnapshotContinues, SnapshotDuringInstall.
/// </remarks>
internal sealed partial class SnapshotInstaller(
    ServerContext context, Lifecycle lifecycle, Checkpointer checkpointer, LogWriter logWriter, ProposalForwarder forwarder,
    Proposer proposer)
{
    /// <summary>How many discarded transfers may wait for a stalled disk. Each holds the buffers of its outstanding writes.</summary>
    private const int DiscardedMax = 4;

    private readonly Raft _raft = context.Raft;
    // Receivers of discarded transfers. Each deletes its partial file once its last write has completed.
    private readonly List<SnapshotReceiver> _discarded = [];
    private SnapshotReceiver? _receiver;
    private LoadingMachine? _loading;
    private SnapshotLoader? _loader;
    private (ServerId From, ulong Number) _source;   // the snapshot's sender, and its file number there
    private Instant _sourceHeardAt;

    /// <summary>
    /// Whether the superblock is being updated to point to a received snapshot. No entries are accepted meanwhile, because they would be
    /// written to journal segments that the new superblock discards.
    /// </summary>
    public bool IsInstalling => context.HardState.IsWritten(HardStateChange.ReceivedSnapshot);

    /// <summary>
    /// An upper bound on the audit records lost by installing the snapshot, since this member never applies the entries that it covers.
    /// After a restart, any of those entries could be a request that this member should have audited.
    /// </summary>
    private long MissingAuditLinesMax => context.Incarnation.Starts == 1 ? forwarder.Count
        : Math.Max(forwarder.Count, (long)_receiver!.Pointer.Position.Index.Value - (long)_raft.Applied.Value);

    private bool IsResponseWaitingForDisk =>
        _receiver is { Progress: SnapshotProgress.Flushing } or { Progress: SnapshotProgress.Writing, IsFull: true };

    /// <summary>Writes and loads the next portion of a snapshot, and tells the sender how to continue.</summary>
    public void PortionReceived(ServerId from, in PeerMessage message, Effects effects)
    {
        if (message.Body.Length < SnapshotPortion.HeaderBytes || !_raft.TryAdmitSnapshotSender(from, message.Term, context.Now))
            return;
        var portion = SnapshotPortion.Read(message.Body);
        if (portion.Position.Term > message.Term)
            return;   // invalid: a snapshot's last term cannot be higher than its sender's term
        if (IsInstalling || IsReceivingFromAnother(from) || _discarded.Count >= DiscardedMax)
            return;   // busy with another snapshot; the sender will retry
        if (portion.IsProbe && IsResponseWaitingForDisk)
            return;   // an answer would make the sender resend portions that have arrived
        if (!_raft.HandleSnapshotOffer(portion.Position))
        {
            Respond(from, portion.Snapshot, 0, PortionResponse.Done, effects);
            return;
        }
        var isUnderWay = _receiver is not null && _source == (from, portion.Snapshot) && _receiver.Pointer.Position == portion.Position;
        if (!isUnderWay)
            Begin(from, portion, effects);
        _sourceHeardAt = context.Now.Instant;
        if (_raft.TryConsume(Failpoint.TwoSnapshots))
            checkpointer.Request();
        var result = _receiver!.Take(portion.Offset, message.Body[SnapshotPortion.HeaderBytes..], effects);
        if (result == SnapshotReceiveResult.Abandoned)
        {
            context.Trace.Log(LogSeverity.Warning, 0, $"Rejected a snapshot from member {from}: {_receiver.Failure}");
            Respond(from, portion.Snapshot, 0, PortionResponse.Abandoned, effects);
            Discard(effects);
            return;
        }
        if (!_receiver.IsFull && _receiver.Progress == SnapshotProgress.Writing)
            Respond(from, portion.Snapshot, _receiver.Wanted, PortionResponse.Continue, effects);
        DiscardIfTooLarge(_loading!);
    }

    /// <summary>
    /// Stops loading the incoming snapshot into memory if the limits do not allow it alongside the current state. The file is still
    /// written, and is loaded after the current state is freed.
    /// </summary>
    private void DiscardIfTooLarge(LoadingMachine loading)
    {
        if (loading.IsDiscarded)
            return;
        if (context.Limits.HoldsOneState
            || context.Machine.Tree.RetainedBytes + loading.Machine.Tree.RetainedBytes > context.Limits.StateBytes)
            loading.Discard();
    }

    /// <summary>
    /// Returns whether to ignore this sender because another member is already sending a snapshot. Every member answers a repair request,
    /// and switching senders would keep restarting the transfer. Only the leader may preempt an active sender.
    /// </summary>
    private bool IsReceivingFromAnother(ServerId from) =>
        from != _raft.Leader && _receiver is not null && from != _source.From
        && context.Now.Instant - _sourceHeardAt < SnapshotPortion.RepairElectionTimeouts * _raft.ElectionTimeout;

    private void Begin(ServerId from, in SnapshotPortion portion, Effects effects)
    {
        Discard(effects);
        context.Trace.Log(LogSeverity.Information, 0, $"Receiving a snapshot from member {from}, up to entry {portion.Position.Index}.");
        _receiver = new(context.Limits.SnapshotBytesInFlight, Limits.PeerFrameBytesMax, context.Tickets);
        _loading = new(context.Random.Next());
        _source = (from, portion.Snapshot);
        _receiver.Begin(new(context.SnapshotFiles.Begin(), portion.Position), portion.Snapshot, _loading);
    }

    /// <summary>Ends the current transfer, if there is one. Its file is deleted in the background, so the next need not wait.</summary>
    private void Discard(Effects effects)
    {
        if (_receiver is { Progress: SnapshotProgress.Writing or SnapshotProgress.Flushing })
            _receiver.Abandon("it is not needed any more", effects);
        if (_receiver is { Idle: false })
            _discarded.Add(_receiver);
        EndTransfer();
    }

    /// <summary>
    /// Discards a partly received snapshot once the commit index has reached its position by other means, such as entries from a new
    /// leader. The sender will not finish the transfer, and the partial state may hold a whole tree in memory.
    /// </summary>
    public void DropIfOvertaken(Effects effects)
    {
        if (_receiver is not { Progress: SnapshotProgress.Writing or SnapshotProgress.Abandoned })
            return;
        if (_receiver.Pointer.Position.Index <= _raft.Committed)
            Discard(effects);
    }

    /// <summary>Handles a completed disk request for the incoming snapshot, and starts the installation once the file is durable.</summary>
    public void Completed(DiskTicket ticket, DiskOutcome outcome, Effects effects)
    {
        if (CompletedForDiscarded(ticket, outcome, effects) || _receiver is null)
            return;
        var wasFull = _receiver.IsFull;
        _receiver.Completed(ticket, outcome, effects);
        if (_receiver.Progress == SnapshotProgress.Finished && !IsInstalling)
            BeginInstall(effects);
        else if (wasFull && !_receiver.IsFull && _receiver.Progress == SnapshotProgress.Writing)
            Respond(_source.From, _source.Number, _receiver.Wanted, PortionResponse.Continue, effects);
    }

    private bool CompletedForDiscarded(DiskTicket ticket, DiskOutcome outcome, Effects effects)
    {
        foreach (var receiver in _discarded)
        {
            if (!receiver.Completed(ticket, outcome, effects))
                continue;
            if (receiver.Idle)
                _discarded.Remove(receiver);
            return true;
        }
        return false;
    }

    /// <summary>
    /// Begins to install the received snapshot, which is complete on disk. If the log has grown past the snapshot, the log is kept, and the
    /// file is deleted.
    /// </summary>
    private void BeginInstall(Effects effects)
    {
        Invariant.Holds(_receiver is { Progress: SnapshotProgress.Finished } && !IsInstalling);
        var pointer = _receiver!.Pointer;
        if (!_raft.HandleSnapshotOffer(pointer.Position))
        {
            context.SnapshotFiles.Drop(pointer.Number, effects);
            Respond(_source.From, _source.Number, 0, PortionResponse.Done, effects);
            EndTransfer();
            return;
        }
        checkpointer.Abandon(effects);
        if (_loading!.IsDiscarded)
            ReleaseStateAndLoad(new(pointer.Number, _receiver.Bytes), effects);
        else
            NameInSuperblock(pointer, effects);
    }

    private void ReleaseStateAndLoad(SnapshotSpan snapshot, Effects effects)
    {
        context.Trace.Log(LogSeverity.Information, 0,
            "The received snapshot does not fit in memory alongside the current state. Pausing to load it from disk.");
        lifecycle.ReleaseState(proposer, effects);
        _loading = new(context.Random.Next());
        _loader = new(snapshot, _loading, context.Tickets);
        _loader.Begin(effects);
    }

    /// <summary>
    /// Handles a completed read while the received snapshot is loaded from disk. A failure is fatal, because the previous state was already
    /// freed, and only a restart can reload it.
    /// </summary>
    public void ReadCompleted(DiskTicket ticket, DiskOutcome outcome, ReadOnlySpan<byte> bytes, Effects effects)
    {
        Invariant.Holds(_loader is not null);
        _loader.Completed(ticket, outcome, bytes, effects);
        if (_loader.Failure is { } failure)
            lifecycle.Fail($"Loading the snapshot received from member {_source.From} failed: {failure} "
                + "The data directory still has the previous state. Check the disk, then start the server again.", effects);
        else if (_loader.IsComplete)
            NameInSuperblock(_receiver!.Pointer, effects);
    }

    /// <summary>Points the superblock at the received snapshot, which must already be durable, loaded and verified.</summary>
    private void NameInSuperblock(in SnapshotPointer pointer, Effects effects)
    {
        var hardState = context.HardState;
        hardState.Write(
            HardStateChange.ReceivedSnapshot,
            hardState.State.After(_loading!.Machine.LastStartOf(context.Settings.Id, hardState.State.DiskId))
                .Installed(pointer, context.Journal.NextSegment, hardState.MembershipOf(_loading.Machine)), effects);
        _raft.Failpoints?.Pass(Failpoint.SnapshotReceived);
    }

    /// <summary>
    /// Switches to the received state once the superblock update is durable. All client connections are closed first: this member never
    /// applies the entries that the snapshot covers, so it cannot fire their watches or send their replies.
    /// </summary>
    public void FinishInstallIfDurable(Effects effects)
    {
        if (!IsInstalling || !context.HardState.IsDurable(HardStateChange.ReceivedSnapshot))
            return;
        context.HardState.Finish(HardStateChange.ReceivedSnapshot);
        LogWhatIsReplaced();
        var pointer = _receiver!.Pointer;
        var machine = _loading!.Machine;
        _loader = null;
        ReplaceState(machine, pointer.Position, effects);
        checkpointer.Installed(pointer.Number, _receiver.Bytes);
        context.SetAside.Installed(pointer.Position);
        _raft.Installed(pointer.Position, machine.AppliedTime, Membership.Decode(context.HardState.MembershipOf(machine)), context.Now);
        context.Trace.Installed(pointer.Position.Index, machine.Zxid, machine.Digest);
        context.Trace.Log(LogSeverity.Information, 0,
            $"Installed a snapshot from member {_source.From}: {machine.Tree.Count} znodes, " +
            $"{machine.Sessions.Count} sessions, up to entry {pointer.Position.Index}.");
        Respond(_source.From, _source.Number, 0, PortionResponse.Done, effects);
        EndTransfer();
        _raft.Failpoints?.Pass(Failpoint.SnapshotInstalled);
    }

    private void LogWhatIsReplaced()
    {
        if (context.Trace.SeesRequests && (forwarder.Count > 0 || context.Incarnation.Starts > 1))
            context.Trace.Log(LogSeverity.Error, 0,
                $"The audit log is missing up to {MissingAuditLinesMax} requests that this member left unanswered "
                + "before or after it started: a snapshot from another member replaced their entries.");
        // A ZooKeeper import is verified against the digest in the entry that ends the takeover. Installing a snapshot skips that entry, so
        // warn that this member's import was never checked.
        if (_raft.IsProvisional && _raft.Applied != LogIndex.Zero)
            context.Trace.Log(LogSeverity.Warning, 0,
                $"A snapshot from member {_source.From} replaces the data that this member imported from ZooKeeper, "
                + "and the two cannot be compared. Keep ZooKeeper's files until you have checked the data.");
    }

    /// <summary>
    /// Switches to the given state machine, starts a new incarnation, and restarts the journal after the given position. The superblock
    /// must already record this switch durably.
    /// </summary>
    public void ReplaceState(Machine machine, in LogPosition position, Effects effects)
    {
        lifecycle.ReplaceState(machine, proposer, effects);
        forwarder.Clear();
        Invariant.Holds(context.Journal.NextSegment == context.HardState.State.FirstSegment);
        context.Journal.Restart(position);
        logWriter.ContinueAfter(position.Index);
    }

    private void EndTransfer()
    {
        _receiver = null;
        _loading = null;
    }

    private void Respond(ServerId to, ulong snapshot, long wanted, PortionResponse response, Effects effects)
    {
        Span<byte> body = stackalloc byte[SnapshotProgressReport.Length];
        new SnapshotProgressReport(snapshot, wanted, _receiver?.Bytes ?? 0, response).Write(body);
        context.Links.Send(to, PeerKind.SnapshotResponse, body, effects);
    }
}
