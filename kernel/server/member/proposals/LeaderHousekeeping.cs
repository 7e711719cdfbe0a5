using Quorate.Kernel.Consensus;
using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Trees;

namespace Quorate.Kernel.Members;

/// <summary>Appends the leader's timer-driven entries, which expire sessions and delete empty containers and expired TTL znodes.</summary>
internal sealed partial class LeaderHousekeeping(ServerContext context, Lifecycle lifecycle, ServingRules servingRules, Proposer proposer)
{
    private readonly Raft _raft = context.Raft;
    private readonly Arena _deletion = new();

    /// <summary>When the next session expires or the next container is checked.</summary>
    public Instant Deadline => proposer.MayDoHousekeeping(EntryLog.SmallBytes)
        ? Instant.Earlier(context.Front.Expiry.NextDeadline, CleaningDeadline) : Instant.Never;

    private Instant CleaningDeadline
    {
        get
        {
            var due = context.ContainerCleaner.NextDeadline;
            if (due > context.Now.Instant)
                return due;
            return MayDelete(proposer.LargestEntry) ? context.Now.Instant : Instant.Never;
        }
    }

    /// <summary>
    /// Starts the session timers and container cleanup, and begins serving, once this leader has applied its no-op entry.
    /// </summary>
    public void Begin()
    {
        Invariant.Holds(context.Machine.AppliedTerm == _raft.Term);
        context.Front.Expiry.Begin(context.Machine.Sessions, context.Now);
        context.ContainerCleaner.Begin(context.Now);
        servingRules.BeginAsLeader();
    }

    /// <summary>
    /// Appends entries for sessions that have timed out or gone silent. Call it after the batch's inputs are processed, so that pings in
    /// the batch count.
    /// </summary>
    public void ExpireSessions(QueuedInputs queuedInputs)
    {
        context.Front.Expiry.AppliedThrough(_raft.Applied);
        context.Front.Expiry.InputsDelivered(queuedInputs, context.Now);
        if (!_raft.IsEstablishedLeader || !lifecycle.IsServing)
            return;
        ProposeExpired();
        context.ContainerCleaner.BeginBatch();
    }

    /// <summary>Closes a session at the request of an operator.</summary>
    public void Expire(SessionId session)
    {
        var row = context.Machine.Sessions.Find(session);
        if (row < 0 || context.Front.Expiry.IsClosing(row))
            return;
        context.Front.Expiry.ExpireByOperator(row, context.Now);
        context.Trace.Log(LogSeverity.Information, 0, $"Closing session {session} at an operator's request.");
    }

    private void ProposeExpired()
    {
        while (context.Front.Expiry.NextDeadline <= context.Now.Instant && proposer.MayDoHousekeeping(EntryLog.SmallBytes)
            && context.Front.Expiry.TryTake(context.Now, out var session, out var silence))
        {
            if (silence > TimeSpan.Zero)
            {
                ProposeSilence(session, silence);
                continue;
            }
            context.Trace.Log(LogSeverity.Information, 0, $"Session {session} has timed out and is being closed.");
            context.Trace.SessionTimedOut(session);
            context.Front.Statistics.SessionsExpired++;
            _raft.Failpoints?.Pass(Failpoint.ExpiryAppended);
            proposer.Propose(new() { Kind = CommandKind.ExpireSession, Origin = context.Settings.Id, Session = session });
        }
    }

    /// <summary>
    /// Records in the log how long a session has been silent, so that a leader change does not restart its full timeout
    /// (docs/design.md#silence-in-the-log).
    /// </summary>
    private void ProposeSilence(SessionId session, TimeSpan silence)
    {
        var sessions = context.Machine.Sessions;
        var row = sessions.Find(session);
        var kind = context.Front.Expiry.IsPostponed(row) ? CommandKind.Postponed : CommandKind.Silent;
        // Check that the session timers agree with the log: a session that is already marked silent must not get a second Silent entry,
        // only a Postponed one.
        Invariant.Holds(kind == CommandKind.Postponed || _raft.UnappliedCount > 0 || sessions[row].SilentMilliseconds == 0);
        Span<byte> milliseconds = stackalloc byte[sizeof(int)];
        BinaryPrimitives.WriteInt32LittleEndian(milliseconds, (int)silence.TotalMilliseconds);
        proposer.Propose(new() { Kind = kind, Origin = context.Settings.Id, Session = session, Body = milliseconds });
        _raft.Failpoints?.Pass(Failpoint.SilenceAppended);
    }

    /// <summary>Appends the deletions of containers and TTL znodes that are due.</summary>
    public void ProposeDeletes()
    {
        if (!_raft.IsEstablishedLeader)
            return;
        var cleaner = context.ContainerCleaner;
        while (CleaningDeadline <= context.Now.Instant && cleaner.TryTake(context.Now, out var slot))
        {
            if (!IsAgeConfirmed(slot))
                continue;
            var command = DeletionOf(slot);
            if (!MayDelete(CommandCodec.Length(command)))
                continue;   // no log space now; the cleaner's next scan finds this znode again
            proposer.Propose(command);
            cleaner.Proposed(context.Now);
        }
    }

    private bool IsAgeConfirmed(int slot)
    {
        var tree = context.Machine.Tree;
        var lifetime = ContainerRules.LifetimeOf(tree, slot, context.Settings.ContainerNeverUsed);
        return _raft.Time.ConfirmsAge(new(tree.MtimeOf(slot)), lifetime, _raft.Log.LastTime, context.Now);
    }

    private bool MayDelete(int length) => proposer.MayDoHousekeeping(length) && _raft.HasRoomBesideHousekeeping(length);

    private Command DeletionOf(int slot)
    {
        var tree = context.Machine.Tree;
        _deletion.Clear();
        new UnusedZnode(tree.CzxidOf(slot), tree.PathOf(slot)).Write(_deletion);
        return new() { Kind = CommandKind.DeleteUnused, Origin = context.Settings.Id, Body = _deletion.Written };
    }
}
