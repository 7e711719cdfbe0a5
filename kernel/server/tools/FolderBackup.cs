using Quorate.Kernel.Importing;

namespace Quorate.Kernel;

/// <summary>Writes an offline backup from a member's data directory, of either its latest state or an earlier point in time.</summary>
/// <remarks>
/// The backup holds the state of this member alone. It may contain entries that were never committed, and may lack entries that only other
/// members had.
/// </remarks>
internal sealed class FolderBackup
{
    private const ulong Number = 1;

    private readonly FolderInspection _inspection;
    private readonly OfflineSnapshot _snapshot;
    private readonly WallTime _taken;

    /// <summary>Prepares a backup.</summary>
    /// <param name="inspection">A completed inspection that loaded the data directory's state without errors.</param>
    /// <param name="taken">When the backup is taken.</param>
    public FolderBackup(FolderInspection inspection, WallTime taken)
    {
        Invariant.Holds(inspection is { IsDone: true, Refusal: null, State: not null });
        _inspection = inspection;
        _taken = taken;
        _snapshot = new(inspection.Machine, new());
    }

    /// <summary>Whether the snapshot is complete and flushed.</summary>
    public bool IsFinished => _snapshot.IsFinished;

    /// <summary>Why the snapshot could not be written; null if there was no error.</summary>
    public string? Failure => _snapshot.Failure;

    /// <summary>The member's maxSessionTimeout, which its journal and snapshots do not record; null if it is not known.</summary>
    public TimeSpan? MaxSessionTimeout { get; init; }

    /// <summary>The header of the backup file, available once the snapshot is finished.</summary>
    public byte[] Header =>
        (_inspection.Header(_snapshot.Pointer, _snapshot.Bytes, _snapshot.Digest, _taken) with { MaxSessionTimeout = MaxSessionTimeout })
        .Write();

    /// <summary>
    /// Starts writing the snapshot. The caller must execute each disk request in <paramref name="effects"/> and pass its result to
    /// <c>Completed</c>.
    /// </summary>
    public void Begin(Effects effects) => _snapshot.Begin(Number, _inspection.Chain, effects);

    /// <summary>Processes the completion of a disk request and continues.</summary>
    public void Completed(DiskTicket ticket, DiskOutcome outcome, Effects effects) => _snapshot.Completed(ticket, outcome, effects);
}
