using Quorate.Kernel.Importing;
using Quorate.Kernel.Storage;

namespace Quorate.Kernel;

/// <summary>
/// Restores a backup into an empty data directory. A server started on that directory bootstraps a new cluster from the restored state,
/// alone or with members whose directories are empty.
/// </summary>
internal sealed class FolderRestore
{
    private readonly BootstrapImage? _image;

    /// <summary>Prepares to restore a verified backup.</summary>
    /// <param name="backup">The backup. The restore changes its state, so do not use the backup afterwards.</param>
    /// <param name="seed">The seed of all random numbers.</param>
    /// <param name="now">The wall clock.</param>
    /// <param name="keepsSessions">
    /// Whether the backup's sessions stay open. The default is to close them, because their clients would otherwise not notice that writes
    /// made after the backup, such as acquiring a lock, were lost.
    /// </param>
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
        Cutover = Cutover.From(backup.Machine, backup.Summary.NewestTerm, now, _ => keepsSessions, backup.MaxSessionTimeout);
        if (Cutover is null)
            Refusal = Cutover.TermsUsedUp;
        else
            _image = new(backup.Machine, SuperblockState.ForNewDisk(new(seed)) with { Term = Cutover.Term, Format = backup.Format });
    }

    /// <summary>
    /// The cutover plan: how long to wait before starting the new cluster, and how many sessions are closed. Null if the restore is
    /// rejected.
    /// </summary>
    public Cutover? Cutover { get; }

    /// <summary>Why the backup cannot be restored although it is intact; null if it can.</summary>
    public string? Refusal { get; }

    /// <summary>Whether the new directory is complete and durable.</summary>
    public bool IsDurable => _image is { IsDurable: true };

    /// <summary>Why the new directory could not be written; null if there was no error.</summary>
    public string? Failure => _image?.Failure;

    /// <summary>
    /// Starts writing the new data directory. The caller must execute each disk request in <paramref name="effects"/> and pass its result
    /// to <c>Completed</c>.
    /// </summary>
    public void Begin(Effects effects) => _image!.Begin(effects);

    /// <summary>Processes the completion of a disk request and continues.</summary>
    public void Completed(DiskTicket ticket, DiskOutcome outcome, Effects effects) => _image!.Completed(ticket, outcome, effects);
}
