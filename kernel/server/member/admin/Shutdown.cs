using Quorate.Kernel.Consensus;

namespace Quorate.Kernel.Members;

/// <summary>Graceful stop: accepts no new requests, completes outstanding work, may write a snapshot and closes all connections.</summary>
internal sealed class Shutdown(ServerContext context, Lifecycle lifecycle, Checkpointer checkpointer)
{
    private readonly Raft _raft = context.Raft;
    private bool _hasLastSnapshot;

    /// <summary>
    /// The last entry to apply before the end. A standalone server applies its whole log. A member of an ensemble applies only committed
    /// entries, because the others may replace the rest. So does a follower that has just become the only member: it would have to wait for
    /// its election.
    /// </summary>
    private LogIndex LastToApply => _raft.IsAlone && _raft.Role != Role.Follower ? _raft.Log.Last : _raft.Committed;

    /// <summary>
    /// Whether the journal is complete enough to stop. A standalone server flushes everything. The journal of a member of an ensemble may
    /// never be idle, because the others keep writing, so it flushes what it has acknowledged.
    /// </summary>
    private bool IsJournalDone => _raft.IsAlone ? context.Journal.Idle : !HasAcknowledgedUnflushed;

    /// <summary>Whether the journal lags behind the acknowledgements. Only forceSync=no allows that.</summary>
    private bool HasAcknowledgedUnflushed => lifecycle.IsActive && context.Journal.FlushedIndex < _raft.FlushedIndex;

    /// <summary>Begins to stop. A member that serves no clients only flushes what it has acknowledged.</summary>
    public void Begin()
    {
        if (lifecycle.State is ServerState.Stopping)
            return;
        _raft.IsStopping = true;
        if (!lifecycle.IsServing)
        {
            StopIfFlushed();
            return;
        }
        lifecycle.BeginStopping();
        if (_raft.IsEstablishedLeader && !_raft.IsAlone)
            _raft.Transfer(context.Now);   // elects a successor before the other members miss this leader
        context.Trace.Log(LogSeverity.Detail, 0, "Stopping: finishing in-flight requests.");
    }

    /// <summary>Stops when everything outstanding is complete.</summary>
    public void Advance(Effects effects)
    {
        if (_raft.IsStopping && lifecycle.ProcessesRequests)
            StopIfFlushed();
        if (lifecycle.State is not ServerState.Stopping || _raft.IsTransferring)
            return;
        if (!_hasLastSnapshot)
        {
            if (_raft.Applied < LastToApply || context.Front.Pipeline.ReadyReads > 0 || context.Front.Pipeline.AnyReadWaits)
                return;
            _hasLastSnapshot = true;
            // A joiner takes no final snapshot: after restarting from one, it could not rule out that it had been added and removed.
            if (lifecycle.Standing is Standing.Member)
                checkpointer.RequestLast();
            context.Front.CloseAll(effects);
        }
        if (checkpointer.IsIdle && context.HardState.IsIdle && IsJournalDone)
            lifecycle.Stop();
    }

    private void StopIfFlushed()
    {
        if (!HasAcknowledgedUnflushed)
            lifecycle.Stop();
    }
}
