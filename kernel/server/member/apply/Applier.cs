using Quorate.Kernel.Consensus;
using Quorate.Kernel.Frontend;
using Quorate.Kernel.StateMachine;

namespace Quorate.Kernel.Members;

/// <summary>Applies committed entries to the state machine, and passes the results to the components that wait for them.</summary>
internal sealed class Applier(
    ServerContext context, ProposalForwarder forwarder, Checkpointer checkpointer, NonMembers nonMembers, DivergenceCheck divergence,
    LeaderHousekeeping housekeeping, IncarnationCheck incarnation, ServingRules servingRules)
{
    private readonly Raft _raft = context.Raft;
    private readonly AuditTrail _recovered = new(context.Trace);
    private readonly ITrace _trace = context.Trace;
    private readonly Limits _limits = context.Limits;
    private readonly Changes _changes = new();
    private readonly Arena _reply = new();
    private readonly ForeignAuditLines _foreignAudits = new(context.Settings.Id, context.Raft, context.Links, context.Trace);
    private int _entriesInBatch;
    private long _workInBatch;
    private bool _waitsForSnapshot;

    /// <summary>
    /// Whether applying is paused because the next committed entry must wait for earlier reads of the same session
    /// (docs/design.md#reads-before-later-writes).
    /// </summary>
    public bool HasBlockedEntries { get; private set; }

    /// <summary>Whether committed entries are left for the next batch.</summary>
    public bool HasMore => (IsBatchFull || _waitsForSnapshot) && _raft.Applied < _raft.Committed && !context.Machine.Tree.IsSnapshotBehind;

    private bool IsBatchFull => _entriesInBatch >= _limits.EntriesPerBatch || _workInBatch / WorkMeter.ItemBytes >= _limits.WorkPerBatch
        || (_entriesInBatch > 0 && _raft.TryConsume(Failpoint.SlowApply));

    public void BeginBatch()
    {
        _entriesInBatch = 0;
        _workInBatch = 0;
    }

    /// <summary>Applies committed entries, up to the limits of a batch.</summary>
    public void Apply(Effects effects)
    {
        HasBlockedEntries = false;
        _foreignAudits.ReportAbsentMembers();
        servingRules.CompareAccessRules(effects);
        while (_raft.Applied < _raft.Committed && !IsBatchFull)
        {
            _waitsForSnapshot = context.Machine.Tree.IsSnapshotBehind;
            if (_waitsForSnapshot)
                return;
            var entry = _raft.Log[_raft.Applied.Next];
            var command = CommandCodec.Read(entry.Body);
            if (context.Machine.IsRejectedBy(command))
            {
                _raft.RejectImport(ImportReset.StateDiffers, context.Now);
                return;
            }
            incarnation.RestartIfForgotten(command, effects);
            incarnation.RestartIfDisplaced(command, effects);
            if (!context.Front.Pipeline.MayApply(command))
            {
                HasBlockedEntries = true;
                return;
            }
            context.Front.Touches.BeforeApply(command);
            Apply(entry, command, effects);
            _entriesInBatch++;
        }
    }

    private void Apply(in Entry entry, in Command command, Effects effects)
    {
        Invariant.Holds(entry.Index <= _raft.Committed);
        var front = context.Front;
        var work = context.Machine.Work + front.Work;
        var outcome = Execute(entry, command);
        divergence.Applied(entry.Index, outcome.Zxid);
        front.Applied(command, outcome, _changes, _reply[outcome.Body], context.Now, effects);
        forwarder.Applied(command, outcome);
        if (_raft.IsEstablishedLeader)
            context.ContainerCleaner.Applied(command.Kind, outcome.Error, _changes);
        _raft.AppliedThrough(entry.Index);
        _workInBatch += context.Machine.Work + front.Work - work;
        if (command.Kind == CommandKind.Membership)
            nonMembers.Recheck();
        if (command.Kind == CommandKind.StopWrites)
        {
            context.Trace.Log(LogSeverity.Warning, 0, "An operator stopped all writes for an export. No longer serving clients.");
            front.CloseAll(effects);
        }
        front.Statistics.Commits++;
        if (command.Kind == CommandKind.NoOp && _raft.IsEstablishedLeader)
            housekeeping.Begin();
        Invariant.Holds(context.Machine.AppliedIndex == _raft.Applied);
    }

    /// <summary>
    /// Replays a journal entry during recovery. No client waits for the result, but it is passed to the audit trail, in case the server
    /// stopped before writing the audit record.
    /// </summary>
    /// <returns>
    /// False if the entry shows that this member's ZooKeeper import differs from the cluster's. The entry then stays unapplied, and is
    /// handled after recovery.
    /// </returns>
    public bool TryApplyRecovered(in Entry entry, ulong diskId)
    {
        var command = CommandCodec.Read(entry.Body);
        if (context.Machine.IsRejectedBy(command))
            return false;
        if (Execute(entry, command) is { Status: ApplyStatus.Applied } outcome)
            _recovered.Applied(context.Settings.Id, diskId, context.Machine, command, outcome, _changes, _reply[outcome.Body]);
        _raft.Log.DropThrough(entry.Index);
        return true;
    }

    private Outcome Execute(in Entry entry, in Command command)
    {
        _reply.Clear();
        var work = context.Machine.Work;
        var outcome = context.Machine.Apply(new(entry.Index, entry.Term, entry.Time), command, _changes, new(_reply));
        checkpointer.Applied(entry.Body.Length, context.Machine.Work - work);
        context.SetAside.Applied(new(entry.Index, entry.Term, entry.Chain));
        if (_trace.SeesRequests)
            _foreignAudits.Applied(command, outcome, _changes);
        if (_trace.SeesEntries)
            _trace.Applied(new()
            {
                Index = entry.Index,
                Term = entry.Term,
                Time = entry.Time,
                Command = command,
                Answer = outcome.Status == ApplyStatus.Applied ? outcome.Error : null,
                Zxid = context.Machine.Zxid,
                Digest = context.Machine.Digest,
            });
        return outcome;
    }
}
