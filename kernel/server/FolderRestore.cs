using Quorate.Kernel.Importing;
using Quorate.Kernel.Machines;
using Quorate.Kernel.Storage;

namespace Quorate.Kernel;

/// <summary>
/// Restores a backup into an empty data folder. Its member then bootstraps a new ensemble from the state, alone or with members whose
/// folders are empty.
/// </summary>
/// <remarks>
/// The new ensemble continues in a term far above the newest term in the backup. The old ensemble may have reached later terms after the
/// backup, but not a million of them. So the new ensemble's zxids are later than any that a client has seen, and its new session ids differ
/// from all ids of the old ensemble.
/// </remarks>
public sealed class FolderRestore
{
    /// <summary>
    /// The number of terms skipped, for the elections after the backup was taken. The term number has room for about 1,700 successive
    /// restores.
    /// </summary>
    public const uint TermsLeftOut = 1 << 20;

    internal const string TermsUsedUp = "Its term is too high: zxids would run out.";

    private readonly BootstrapImage? _image;

    /// <summary>Prepares to restore a verified backup.</summary>
    /// <param name="backup">The backup. The restore takes over its state, so do not use it afterwards.</param>
    /// <param name="seed">The seed of all random numbers.</param>
    /// <param name="keepsSessions">Whether the sessions of the backup continue. Clients are not told that their later writes are lost, such
    /// as a lock that they acquired. So a restore ends the sessions by default.</param>
    public FolderRestore(BackupReader backup, ulong seed, bool keepsSessions = false)
    {
        Invariant.Holds(backup.Summary is not null);
        var machine = backup.Machine;
        if (TermAfter(machine, backup.NewestTerm) is not { } term)
        {
            Refusal = TermsUsedUp;
            return;
        }
        machine.ResetForNewEnsemble(new(machine.AppliedIndex, term, new(0)), keepsSessions);
        _image = new(machine, SuperblockState.ForNewDisk(new(seed)) with { Term = term, Format = backup.Format });
    }

    /// <summary>Why the backup cannot be restored although it is undamaged; null if it can.</summary>
    public string? Refusal { get; }

    /// <summary>Whether the new folder is complete and durable.</summary>
    public bool IsDurable => _image is { IsDurable: true };

    /// <summary>Why the new folder could not be written; null if there was no error.</summary>
    public string? Failure => _image?.Failure;

    /// <summary>Starts writing. Every effect is a disk request and must be completed.</summary>
    public void Begin(Effects effects) => _image!.Begin(effects);

    /// <summary>Processes the completion of a disk request and continues.</summary>
    public void Completed(DiskTicket ticket, DiskOutcome outcome, Effects effects) => _image!.Completed(ticket, outcome, effects);

    /// <summary>
    /// Finds the term in which a copy of a state continues: later than any term that the original ensemble can reach. Null if the zxids
    /// would run out.
    /// </summary>
    /// <param name="machine">The state.</param>
    /// <param name="known">The newest term that the copied member knew.</param>
    internal static Term? TermAfter(Machine machine, Term known)
    {
        var newest = Math.Max(Math.Max(known.Value, machine.AppliedTerm.Value), machine.Zxid.Epoch.Value);
        return newest + (ulong)TermsLeftOut > BootstrapState.EpochMax ? null : new(newest + TermsLeftOut);
    }
}
