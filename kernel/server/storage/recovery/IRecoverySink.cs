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
    /// Whether the newest membership makes this member the only voter, so that no peer is sure to have its entries. Corruption then fails
    /// the start. Otherwise the intact part is kept, and the member is repaired from the others (docs/design.md#corrupt-members).
    /// </summary>
    bool IsAlone { get; }

    /// <summary>Whether to replay from the earliest available point: the first log entry, or else the oldest snapshot.</summary>
    bool NeedsHistory => false;

    /// <summary>Whether the snapshot is read. Otherwise only the entries after it are delivered.</summary>
    bool NeedsSnapshot => true;

    /// <summary>Whether a journal that begins with the first entry is delivered although all snapshots are lost.</summary>
    bool Salvages => false;

    /// <summary>
    /// Discards the data received so far from a corrupt snapshot. An older snapshot may follow, beginning with its header.
    /// </summary>
    void SnapshotLost();

    /// <summary>
    /// Receives each intact record that may belong to the log, even if earlier corruption prevents its delivery as an entry.
    /// </summary>
    void Record(in JournalEntry entry, ReadOnlySpan<byte> body)
    {
    }

    /// <summary>Receives the next entry of the log.</summary>
    /// <exception cref="InvalidContentException">The entry cannot be applied. Recovery then fails.</exception>
    void Entry(in JournalEntry entry, ReadOnlySpan<byte> body);
}
