namespace Quorate.Kernel;

public sealed partial class Server
{
    /// <summary>
    /// An estimate of how many items <see cref="CheckInvariants"/> visits, so that callers can run the check less often when it is
    /// expensive.
    /// </summary>
    internal long CheckedItems => Items.Count + (_lifecycle.IsRecovered ? _context.Front.ItemCount + _context.Front.Connections.Slots : 0);

    /// <summary>
    /// Checks the invariants of all components except the znode tree (docs/design/invariants.md). Call it between batches. It is not used
    /// in production.
    /// </summary>
    /// <exception cref="BrokenInvariantException">The state is inconsistent.</exception>
    internal void CheckInvariants()
    {
        if (!_lifecycle.IsActive || _raft.Failure is not null)
            return;
        Machine.CheckInvariants();
        _context.Front.CheckInvariants();
        _context.Journal.CheckInvariants();
        if (!_lifecycle.IsInEnsemble || _takeover.IsImporting)
            return;   // consensus has not started

        _raft.CheckInvariants(_context.Now.Instant);
        Invariant.Holds(Machine.AppliedIndex == _raft.Applied);
        Invariant.Holds(_context.HardState.State.Term == _raft.Term || _raft.HardStateChanged);
        _serving.Leaderless.CheckInvariants();
        _sessions.ReadIndex.CheckInvariants();
        _proposals.Forwarder.CheckInvariants();
        _proposals.Proposer.CheckInvariants();
        _proposals.Housekeeping.CheckInvariants();
        _proposals.LogWriter.CheckInvariants();
        _snapshots.Checkpointer.CheckInvariants();
        _snapshots.Installer.CheckInvariants();
        _snapshots.CatchUp.CheckInvariants(out var transfers);
        _context.SnapshotFiles.CheckInvariants(readers: transfers + (Backup.Stage == BackupStage.Ready ? 1 : 0));
        CheckDeadline();
    }

    /// <summary>
    /// Runs the checks that are too expensive for <see cref="CheckInvariants"/>: those of the tree, the digests and a latency histogram.
    /// </summary>
    internal void CheckContent()
    {
        Machine.CheckContent();
        _context.Front?.Statistics.Requests.CheckInvariants();
    }

    /// <summary>
    /// Checks for leaks: once all clients are gone, a serving member must hold no sessions, pending work or unreferenced files
    /// (docs/design/invariants.md#the-baseline).
    /// </summary>
    /// <param name="files">The files in the data directory.</param>
    /// <exception cref="BrokenInvariantException">Something has leaked, or the member is not idle yet.</exception>
    internal void CheckBaseline(ReadOnlySpan<DiskFile> files)
    {
        Invariant.Holds(Machine.Sessions.Count == 0 && Machine.Tree.EphemeralCount == 0);
        _context.Front.CheckBaseline();
        _raft.CheckBaseline();
        _sessions.ReadIndex.CheckBaseline();
        _proposals.Proposer.CheckBaseline();
        Invariant.Holds(_context.Journal.Idle && _context.HardState.IsIdle && _snapshots.Checkpointer.IsIdle);
        _snapshots.Installer.CheckBaseline();
        _snapshots.CatchUp.CheckBaseline();
        foreach (var file in files)
        {
            if (file.Kind == DiskFileKind.Snapshot)
                Invariant.Holds(_context.HardState.State.Keeps(file.Number));
            if (file.Kind == DiskFileKind.Journal)
                Invariant.Holds(_context.Journal.Segments.Exists(segment => segment.Number == file.Number));
        }
    }

    /// <summary>
    /// Checks that <see cref="NextDeadline"/> wakes the server in time for all pending work. A forgotten deadline would otherwise go
    /// unnoticed, because unrelated inputs usually wake the server anyway.
    /// </summary>
    private void CheckDeadline()
    {
        var now = _context.Now.Instant;
        Invariant.Holds(NextDeadline >= now);
        if (NextDeadline == now || State is ServerState.Stopped)
            return;
        Invariant.Holds(ReadyReads == 0 && !HasBlockedEntries && !_context.Front.Pipeline.AnyReadWaits);
        Invariant.Holds(!_context.Front.Connections.HasUnusedWatches);
        Invariant.Holds(NextDeadline <= _context.Front.NextDeadline && NextDeadline <= _raft.NextDeadline);
        Invariant.Holds(NextDeadline <= Forwarder.Deadline && NextDeadline <= _proposals.LogWriter.Deadline);
        Invariant.Holds(NextDeadline <= _sessions.ReadIndex.Deadline && NextDeadline <= _snapshots.CatchUp.Deadline);
        if (!_raft.IsAlone)
            Invariant.Holds(NextDeadline <= now + _context.Settings.HeartbeatInterval);
    }
}
