namespace Quorate.Kernel.Storage;

/// <summary>Receives what recovery finds, in this order: the superblock, a snapshot if there is one, then all entries after it.</summary>
/// <remarks>
/// The entries are not necessarily committed. In an ensemble of one they are; otherwise only those up to the highest
/// <see cref="JournalEntry.Commit"/> of any entry so far. The entries after that were in the writer's recent log, so a recent log of the
/// same size can hold them until they may be applied.
/// </remarks>
internal interface IRecoverySink : ISnapshotContent
{
    void Superblock(SuperblockState state);

    /// <summary>
    /// Whether, according to the newest membership, no other member needs to hold what is missing here. Corruption is then refused.
    /// Otherwise the intact part is kept, and the member is under repair until it has the rest again (docs/design.md#corrupt-members).
    /// </summary>
    bool IsAlone { get; }

    /// <summary>Whether the delivery begins as early as it can: with the first entry of the log, or with the oldest snapshot.</summary>
    bool NeedsHistory => false;

    /// <summary>Whether the snapshot is read. Otherwise only the entries after it are delivered.</summary>
    bool NeedsSnapshot => true;

    /// <summary>Whether a journal that begins with the first entry is delivered although all snapshots are lost.</summary>
    bool Salvages => false;

    /// <summary>Discards everything received of a corrupt snapshot. An older one may follow, beginning with its header.</summary>
    void SnapshotLost();

    /// <summary>Sees each intact record that may belong to the log, also if corruption keeps it from being delivered as an entry.</summary>
    void Record(in JournalEntry entry, ReadOnlySpan<byte> body)
    {
    }

    /// <summary>Receives the next entry of the log.</summary>
    /// <exception cref="InvalidContentException">The entry cannot be applied. The folder is then refused.</exception>
    void Entry(in JournalEntry entry, ReadOnlySpan<byte> body);
}
