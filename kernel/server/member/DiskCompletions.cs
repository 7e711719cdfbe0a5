using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Members;

/// <summary>Routes each disk completion to the component that made the request.</summary>
internal sealed class DiskCompletions(
    ServerContext context, Lifecycle lifecycle, ProposalParts proposals, SnapshotParts snapshots, TakeoverParts takeover,
    Bootstrap bootstrap, ApplyStall applyStall)
{
    /// <summary>Dispatches a completed disk request. Failing to write or flush the journal or the superblock is fatal.</summary>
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
    /// Resumes work that was waiting for a change to be durable in both superblock slots, such as a vote or a snapshot reference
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
