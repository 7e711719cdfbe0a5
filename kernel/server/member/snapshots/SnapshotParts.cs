namespace Quorate.Kernel.Members;

/// <summary>Creates and holds the components that take, send and install snapshots.</summary>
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

    /// <summary>Requests a snapshot for a pending backup once all writes acknowledged before the backup request are applied.</summary>
    public void AdvanceBackup()
    {
        if (Backup.TryConfirm())
            Checkpointer.Request();
    }
}
