using Quorate.Kernel.Members;
using Quorate.Kernel.Storage;

namespace Quorate.Kernel;

/// <summary>Backup of a running server: a snapshot of everything acknowledged before the request, kept until it has been copied.</summary>
/// <remarks>
/// Like a client's sync, the backup uses ReadIndex to learn which entries must be applied first. It therefore cannot proceed without a
/// leader, because the member cannot know which committed entries it lacks.
/// </remarks>
internal sealed class OnlineBackup(ServerContext context, Lifecycle lifecycle, ReadIndex readIndex)
{
    private ulong _request;          // the number of the ReadIndex request that the backup waits for
    private BackupHeader? _header;   // the backup file's header; null until the backup's snapshot starts

    /// <summary>The stage of the backup. There is one backup at a time: hosts request the next after the last has ended.</summary>
    public BackupStage Stage { get; private set; }

    /// <summary>The number of backups started. It distinguishes a backup from the one before.</summary>
    public ulong Begun { get; private set; }

    /// <summary>Why the backup has failed; otherwise null.</summary>
    public string? Failure { get; private set; }

    /// <summary>The number of the snapshot file, available in the stage <see cref="BackupStage.Ready"/>.</summary>
    public ulong Snapshot => _header!.Snapshot.Number;

    /// <summary>The header of the backup file, available in the stage <see cref="BackupStage.Ready"/>.</summary>
    public byte[] HeaderBytes => _header!.Write();

    /// <summary>The number of entries that the member is behind the leader, as far as it knows; null without a leader.</summary>
    public long? Lag =>
        !lifecycle.IsServing ? null
        : (long)((readIndex.LastToApply ?? context.Raft.Committed).Value - context.Raft.Applied.Value);

    /// <summary>Begins a backup, unless one is under way.</summary>
    public void Begin()
    {
        if (Stage != BackupStage.None)
            return;
        Begun++;
        if (!lifecycle.IsInEnsemble || lifecycle.State is ServerState.Recovering)
        {
            Fail("This member does not belong to a cluster yet, so it has no data to back up.");
            return;
        }
        Stage = BackupStage.Confirming;
        _request = readIndex.Request();
    }

    /// <summary>Ends the backup after its snapshot has been copied.</summary>
    public void End(Effects effects)
    {
        if (Stage == BackupStage.Ready)
            context.SnapshotFiles.Unpin(Snapshot, effects);
        Stage = BackupStage.None;
        Failure = null;
        _header = null;
    }

    /// <summary>
    /// Checks whether the backup's read index is confirmed and applied. Returns true once, when the snapshot should be requested.
    /// </summary>
    public bool TryConfirm()
    {
        if (Stage != BackupStage.Confirming)
            return false;
        if (lifecycle.IsStoppingOrStopped)
            Fail("The server is stopping.");
        else if (readIndex.Confirmed >= _request)
            Stage = BackupStage.Due;
        else if (context.Front.TouchReports.Number == 0 && readIndex.LastToApply is null && readIndex.Reported >= _request)
            _request = readIndex.Request();   // the last request went to a previous leader, and nothing else retries it
        return Stage == BackupStage.Due;
    }

    /// <summary>
    /// Restarts a backup whose snapshot was abandoned because a received snapshot is replacing the state. The received state is newer, so
    /// it serves the backup equally well. Returns whether a new snapshot must be requested.
    /// </summary>
    public bool BeginAgain()
    {
        if (Stage != BackupStage.Writing)
            return false;
        Stage = BackupStage.Due;
        return true;
    }

    /// <summary>
    /// Uses a newly started snapshot for the backup if the backup's read index is already applied. An earlier snapshot could miss
    /// acknowledged writes.
    /// </summary>
    public void SnapshotBegun(in SnapshotPointer pointer)
    {
        if (Stage != BackupStage.Due)
            return;
        Stage = BackupStage.Writing;
        var machine = context.Machine;
        _header = new()
        {
            Ensemble = context.HardState.State.Ensemble,
            Format = context.Format,
            Member = context.Settings.Id,
            Term = context.Raft.Term,
            Taken = context.Now.Wall,
            IsConfirmed = true,
            Snapshot = pointer,
            SnapshotBytes = 0,   // set when the snapshot is written
            Zxid = machine.Zxid,
            Digest = machine.Digest,
            Znodes = machine.Tree.Count,
            Ephemerals = machine.Tree.EphemeralCount,
            Sessions = machine.Sessions.Count,
            Membership = context.HardState.MembershipOf(machine),
            MaxSessionTimeout = context.Settings.MaxSessionTimeout,
        };
    }

    /// <summary>Marks the backup as ready, and pins its snapshot file so that it is not deleted before it is copied.</summary>
    public void SnapshotWritten(in SnapshotPointer pointer, long bytes)
    {
        if (Stage != BackupStage.Writing || _header!.Snapshot != pointer)
            return;
        Stage = BackupStage.Ready;
        _header = _header with { SnapshotBytes = bytes };
        context.SnapshotFiles.Pin(pointer.Number);
    }

    /// <summary>Fails the backup whose snapshot could not be written.</summary>
    public void SnapshotFailed(string? why)
    {
        if (Stage == BackupStage.Writing)
            Fail($"The snapshot could not be written: {why}");
    }

    private void Fail(string why)
    {
        Stage = BackupStage.Failed;
        Failure = why;
    }
}
