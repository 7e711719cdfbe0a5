namespace Quorate.Kernel.Storage;

/// <summary>Receives what recovery finds, in this order: the superblock, a snapshot if there is one, then all entries after it.</summary>
/// <remarks>
/// Unless the cluster has a single member, entries are known to be committed only up to the highest <see cref="JournalEntry.Commit"/> seen
/// so far. The sink must keep later entries in the in-memory log until they commit. That log held the same entries before the restart, so
/// it has enough capacity unless its configured size was reduced.
/// </remarks>
internal interface IRecoverySink : ISnapshotContent
{
    void Superblock(SuperblockState state);

    /// <summary>
    /// Whether this member is the only voter in the newest membership, so that no peer is guaranteed to have its entries. If so, corruption
    /// makes startup fail. Otherwise the intact part of the log is kept, and the rest is fetched from other members
    /// (docs/design.md#corrupt-members).
    /// </summary>
    bool IsAlone { get; }

    /// <summary>Whether to replay from the earliest available point: the first log entry, or else the oldest snapshot.</summary>
    bool NeedsHistory => false;

    /// <summary>
    /// Whether recovery should load the snapshot. If false, it skips the snapshot and delivers only the entries that follow it.
    /// </summary>
    bool NeedsSnapshot => true;

    /// <summary>
    /// Whether recovery should fall back to replaying the whole journal if no snapshot is intact. This requires a journal that still begins
    /// at log index 1.
    /// </summary>
    bool Salvages => false;

    /// <summary>
    /// Discards the data received so far from a corrupt snapshot. An older snapshot may follow, beginning with its header.
    /// </summary>
    void SnapshotLost();

    /// <summary>
    /// Receives every intact record that may belong to the log, including those that follow a corrupt record and are therefore not passed
    /// to <c>Entry</c>.
    /// </summary>
    void Record(in JournalEntry entry, ReadOnlySpan<byte> body)
    {
    }

    /// <summary>Receives the next entry of the log.</summary>
    /// <exception cref="InvalidContentException">The entry cannot be applied. Recovery then fails.</exception>
    void Entry(in JournalEntry entry, ReadOnlySpan<byte> body);
}
