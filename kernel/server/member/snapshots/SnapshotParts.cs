namespace Quorate.Kernel.Members;

/// <summary>The parts that take snapshots, send them to other members, and install received snapshots.</summary>
internal sealed class SnapshotParts
{
    public SnapshotParts(ServerContext context, Lifecycle lifecycle, ReadIndex readIndex, ProposalParts proposals)
    {
        Backup = new(context, lifecycle, readIndex);
        Checkpointer = new(context, lifecycle, Backup);
        CatchUp = new(context, Checkpointer);
        Installer = new(context, lifecycle, Checkpointer, proposals.LogWriter, proposals.Forwarder, proposals.Proposer);
    }

    public OnlineBackup Backup { get; }

    public Checkpointer Checkpointer { get; }

    public FollowerCatchUp CatchUp { get; }

    public SnapshotInstaller Installer { get; }

    /// <summary>Requests the snapshot of a backup once the member has applied all that the backup must contain.</summary>
    public void AdvanceBackup()
    {
        if (Backup.TryConfirm())
            Checkpointer.Request();
    }
}
