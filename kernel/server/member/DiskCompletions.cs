using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Members;

/// <summary>Passes each completion of the disk to the part that made the request.</summary>
internal sealed class DiskCompletions(
    ServerContext context, Bootstrap bootstrap, LogWriter logWriter, Checkpointer checkpointer, FollowerCatchUp catchUp,
    SnapshotInstaller installer, ImportReset importReset, ApplyStall applyStall)
{
    /// <summary>Processes a completion. A failed write or flush of the journal or the superblock ends the server.</summary>
    public void Process(DiskTicket ticket, DiskOutcome outcome, ReadOnlySpan<byte> bytes, Effects effects)
    {
        switch (DiskTickets.OwnerOf(ticket))
        {
            case DiskFileKind.Journal or DiskFileKind.TailMark:
                logWriter.Completed(ticket, outcome);
                break;
            case DiskFileKind.Superblock:
                context.HardState.Completed(ticket, outcome, effects);
                SuperblockDurable(effects);
                break;
            case DiskFileKind.Snapshot:
                applyStall.SnapshotAdvanced();
                if (!checkpointer.Completed(ticket, outcome, effects))
                    catchUp.SnapshotFailed();
                break;
            case DiskTickets.CatchUp:
                catchUp.JournalRead(ticket, outcome, bytes, effects);
                break;
            case DiskTickets.SnapshotSource:
                catchUp.SnapshotRead(ticket, outcome, bytes, effects);
                break;
            case DiskTickets.ImportReset:
                importReset.Completed(ticket, outcome, effects);
                break;
            case DiskFileKind.SetAsideManifest:
                context.SetAside.Completed(ticket, outcome, effects);
                break;
            case DiskTickets.SnapshotReceiver when outcome == DiskOutcome.Full && !context.SetAside.IsEmpty:
                context.Fail(RecoveryText.NoRoomForRepair, effects);
                break;
            case DiskTickets.SnapshotReceiver:
                installer.Completed(ticket, outcome, effects);
                break;
            case DiskTickets.Recovery:
                installer.ReadCompleted(ticket, outcome, bytes, effects);
                break;
        }
        if ((context.Journal.Failure ?? context.HardState.Failure) is { } failure)
            context.Fail(failure, effects);
    }

    /// <summary>
    /// Acts on what both slots of the superblock hold: the vote of its term, and the snapshot that it names
    /// (docs/design.md#both-superblock-slots).
    /// </summary>
    private void SuperblockDurable(Effects effects)
    {
        bootstrap.SuperblockDurable(effects);
        var (raft, hardState) = (context.Raft, context.HardState);
        if (raft.Identity.Ensemble != 0 && hardState.IsDurable(HardStateChange.Term))
            raft.HardStateDurable(hardState.State.Term, hardState.State.VotedFor, context.Now, effects);
        installer.SuperblockDurable(effects);
        checkpointer.Trim(catchUp.NeededFrom, effects);
    }
}
