using Quorate.Kernel.Importing;
using Quorate.Kernel.Storage;

namespace Quorate.Kernel;

/// <summary>
/// Restores a backup into an empty data directory. Its member then bootstraps a new ensemble from the state, alone or with members whose
/// directories are empty.
/// </summary>
internal sealed class FolderRestore
{
    private readonly BootstrapImage? _image;

    /// <summary>Prepares to restore a verified backup.</summary>
    /// <param name="backup">The backup. The restore changes its state, so do not use the backup afterwards.</param>
    /// <param name="seed">The seed of all random numbers.</param>
    /// <param name="now">The wall clock.</param>
    /// <param name="keepsSessions">Whether the sessions of the backup continue. Clients are not told that their later writes are lost, such
    /// as a lock that they acquired. So a restore ends the sessions by default.</param>
    public FolderRestore(BackupReader backup, ulong seed, WallTime now, bool keepsSessions = false)
    {
        Invariant.Holds(backup.Summary is not null);
        if (keepsSessions && backup.Summary.IsEarlier)
        {
            Refusal = "It holds the state at an earlier zxid, so its sessions would regain locks that others have since acquired. "
                + "Omit --keep-sessions.";
            return;
        }
        if (keepsSessions && backup.Summary.LacksAcknowledged)
        {
            Refusal = "It may be missing acknowledged writes, so its sessions could regain locks that others have since acquired. "
                + "Omit --keep-sessions.";
            return;
        }
        Cutover = Cutover.From(backup.Machine, backup.Summary.NewestTerm, now, _ => keepsSessions);
        if (Cutover is null)
            Refusal = Cutover.TermsUsedUp;
        else
            _image = new(backup.Machine, SuperblockState.ForNewDisk(new(seed)) with { Term = Cutover.Term, Format = backup.Format });
    }

    /// <summary>When the new ensemble may start, and which sessions end; null if the restore is refused.</summary>
    public Cutover? Cutover { get; }

    /// <summary>Why the backup cannot be restored although it is intact; null if it can.</summary>
    public string? Refusal { get; }

    /// <summary>Whether the new directory is complete and durable.</summary>
    public bool IsDurable => _image is { IsDurable: true };

    /// <summary>Why the new directory could not be written; null if there was no error.</summary>
    public string? Failure => _image?.Failure;

    /// <summary>Starts writing. Every effect is a disk request and must be completed.</summary>
    public void Begin(Effects effects) => _image!.Begin(effects);

    /// <summary>Processes the completion of a disk request and continues.</summary>
    public void Completed(DiskTicket ticket, DiskOutcome outcome, Effects effects) => _image!.Completed(ticket, outcome, effects);
}
