using Quorate.Kernel.Consensus;

namespace Quorate.Kernel.Members;

/// <summary>Graceful stop: accepts no new requests, completes outstanding work, may write a snapshot and closes all connections.</summary>
internal sealed class Shutdown(ServerContext context, Lifecycle lifecycle, Checkpointer checkpointer)
{
    private readonly Raft _raft = context.Raft;
    private bool _hasLastSnapshot;

    /// <summary>
    /// The last entry to apply before shutting down. A standalone server applies its whole log. A cluster member applies only committed
    /// entries, because a later leader may overwrite the rest. The same goes for a follower that has just become the only member, since it
    /// cannot commit anything until it has elected itself.
    /// </summary>
    private LogIndex LastToApply => _raft.IsAlone && _raft.Role != Role.Follower ? _raft.Log.Last : _raft.Committed;

    /// <summary>
    /// Whether enough of the journal is flushed to shut down. A standalone server waits until the journal is idle. In a cluster, new
    /// entries may keep arriving, so a member waits only for the entries that it has acknowledged, and for deletions. Segments that it
    /// left behind would pile up if it took all its snapshots at shutdown.
    /// </summary>
    private bool IsJournalDone => _raft.IsAlone ? context.Journal.Idle : !HasAcknowledgedUnflushed && context.Journal.IsTrimmed;

    /// <summary>Whether this member has acknowledged entries that are not yet flushed, which is possible only with forceSync=no.</summary>
    private bool HasAcknowledgedUnflushed => lifecycle.IsActive && context.Journal.FlushedIndex < _raft.FlushedIndex;

    /// <summary>
    /// Starts a graceful shutdown. A member that is not serving clients stops as soon as its acknowledged entries are flushed.
    /// </summary>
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
            _raft.Transfer(context.Now);   // hand over leadership, so that the cluster need not wait for an election timeout
        context.Trace.Log(LogSeverity.Detail, 0, "Stopping: finishing in-flight requests.");
    }

    /// <summary>Continues a graceful shutdown, and stops the server once pending requests and disk writes have finished.</summary>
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
            // A server that is still waiting to join takes no final snapshot. After restarting from a snapshot that does not list it as a
            // member, it could not tell whether it was never added, or added and then removed.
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
