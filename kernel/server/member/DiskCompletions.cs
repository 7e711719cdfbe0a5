using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Members;

/// <summary>Passes each completion of the disk to the part that made the request.</summary>
internal sealed class DiskCompletions(
    ServerContext context, Lifecycle lifecycle, ProposalParts proposals, SnapshotParts snapshots, TakeoverParts takeover,
    Bootstrap bootstrap, ApplyStall applyStall)
{
    /// <summary>Processes a completion. A failed write or flush of the journal or the superblock ends the server.</summary>
    public void Process(DiskTicket ticket, DiskOutcome outcome, ReadOnlySpan<byte> bytes, Effects effects)
    {
        switch (DiskTickets.OwnerOf(ticket))
        {
            case DiskFileKind.Journal or DiskFileKind.TailMark:
                proposals.LogWriter.Completed(ticket, outcome);
                break;
            case DiskFileKind.Superblock:
                context.HardState.Completed(ticket, outcome, effects);
                SuperblockDurable(effects);
                break;
            case DiskFileKind.Snapshot:
                applyStall.SnapshotAdvanced();
                if (!snapshots.Checkpointer.Completed(ticket, outcome, effects))
                    snapshots.CatchUp.SnapshotFailed();
                break;
            case DiskTickets.CatchUp:
                snapshots.CatchUp.JournalRead(ticket, outcome, bytes, effects);
                break;
            case DiskTickets.SnapshotSource:
                snapshots.CatchUp.SnapshotRead(ticket, outcome, bytes, effects);
                break;
            case DiskTickets.ImportReset:
                takeover.DiskCompleted(ticket, outcome, effects);
                break;
            case DiskFileKind.SetAsideManifest:
                context.SetAside.Completed(ticket, outcome, effects);
                break;
            case DiskTickets.SnapshotReceiver when outcome == DiskOutcome.Full && !context.SetAside.IsEmpty:
                lifecycle.Fail(RecoveryText.NoRoomForRepair, effects);
                break;
            case DiskTickets.SnapshotReceiver:
                snapshots.Installer.Completed(ticket, outcome, effects);
                break;
            case DiskTickets.Recovery:
                snapshots.Installer.ReadCompleted(ticket, outcome, bytes, effects);
                break;
        }
        if ((context.Journal.Failure ?? context.HardState.Failure) is { } failure)
            lifecycle.Fail(failure, effects);
    }

    /// <summary>
    /// Acts on what both slots of the superblock hold: the vote of its term, and the snapshot that it names
    /// (docs/design/storage.md#both-superblock-slots).
    /// </summary>
    private void SuperblockDurable(Effects effects)
    {
        bootstrap.SuperblockDurable(effects);
        proposals.TermWriter.SuperblockDurable(effects);
        snapshots.Installer.FinishInstallIfDurable(effects);
        snapshots.Checkpointer.Trim(snapshots.CatchUp.NeededFrom, effects);
    }
}
