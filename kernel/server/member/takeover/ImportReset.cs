using Quorate.Kernel.Consensus;
using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Members;

/// <summary>
/// Discards a state imported from ZooKeeper that differs from the cluster's (docs/design/takeover.md#imports-that-differ). The member
/// copies its files to the set-aside directory, and continues empty until the other members have repaired it.
/// </summary>
/// <remarks>
/// If the member crashes before the superblock is reset, it detects the mismatch again after restarting, and copies the remaining files.
/// </remarks>
internal sealed class ImportReset(ServerContext context, Lifecycle lifecycle, Checkpointer checkpointer, SnapshotInstaller installer)
{
    public const string StateDiffers = "The state that this member imported from ZooKeeper differs from the cluster's.";

    private enum Step : byte
    {
        None,
        WriteManifest,
        SetFilesAside,
        SetSuperblockAside,
        WriteSuperblock,
    }

    private readonly Raft _raft = context.Raft;
    private readonly DiskRequests _disk = new(context.Tickets, DiskTickets.ImportReset);
    private Step _step;

    /// <summary>
    /// Whether the data files are safe to copy: the whole log is flushed, and no write is pending. The member accepts no new entries while
    /// its import is rejected.
    /// </summary>
    private bool AreFilesAtRest =>
        context.Journal.Idle && context.Journal.FlushedIndex == _raft.Log.Last && context.HardState.IsIdle && !installer.IsInstalling;

    /// <summary>Runs the next step of discarding a rejected import, once the previous step's disk requests have succeeded.</summary>
    public void Advance(Effects effects)
    {
        while (_raft.IsImportRejected && _disk is { IsIdle: true, Failure: null } && AreFilesAtRest)
            _step = BeginNextStep(effects);
    }

    /// <summary>Processes a disk completion. A failure is fatal, because the member must not discard its state without a copy.</summary>
    public void Completed(DiskTicket ticket, DiskOutcome outcome, Effects effects)
    {
        Invariant.Holds(_disk.Completed(ticket, outcome));
        if (_disk.Failure is { } failure)
            lifecycle.Fail(failure, effects);
    }

    private Step BeginNextStep(Effects effects)
    {
        switch (_step)
        {
            case Step.None:
                checkpointer.Abandon(effects);
                _disk.Write(effects, SetAsideFiles.Manifest, 0, context.SetAside.Extend(_raft.Identity.DiskId, end: null));
                _disk.Flush(effects, SetAsideFiles.Manifest);
                return Step.WriteManifest;
            case Step.WriteManifest:
                SetFilesAside(effects);
                return Step.SetFilesAside;
            case Step.SetFilesAside:
                SetAside(new(DiskFileKind.Superblock, 0), effects);
                return Step.SetSuperblockAside;
            case Step.SetSuperblockAside:
                WriteEmptySuperblock(effects);
                return Step.WriteSuperblock;
            default:
                installer.ReplaceState(new(context.Random.Next()), LogPosition.Start, effects);
                checkpointer.Emptied(effects);
                _raft.DiscardImport(context.Now);
                return Step.None;
        }
    }

    private void SetFilesAside(Effects effects)
    {
        var state = context.HardState.State;
        SetAside(new(DiskFileKind.TailMark, 0), effects);
        foreach (var segment in context.Journal.Segments)
            SetAside(new(DiskFileKind.Journal, segment.Number), effects);
        foreach (var snapshot in state.OlderSnapshots)
            SetAside(new(DiskFileKind.Snapshot, snapshot.Number), effects);
        SetAside(new(DiskFileKind.Snapshot, state.Snapshot.Number), effects);
    }

    private void SetAside(DiskFile file, Effects effects)
    {
        if (context.SetAside.HasCopyOf(file))
            return;
        _disk.SetAside(effects, file);
        context.SetAside.Add(file.ToSetAside());
    }

    private void WriteEmptySuperblock(Effects effects)
    {
        var state = context.HardState.State.Installed(default, context.Journal.NextSegment, _raft.AppliedMembership.Encode());
        context.HardState.Write(HardStateChange.Start, state with { RepairTarget = _raft.RequireRepair() }, effects);
    }
}
