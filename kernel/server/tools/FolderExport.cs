using Quorate.Kernel.Importing;
using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Trees;

namespace Quorate.Kernel;

/// <summary>Summarizes a state that is exported to ZooKeeper.</summary>
/// <param name="LastZxid">The zxid after which ZooKeeper continues.</param>
/// <param name="Znodes">The number of znodes, system nodes included.</param>
/// <param name="TtlZnodes">The number of TTL znodes.</param>
/// <param name="LargestData">The length of the largest znode data, in bytes.</param>
/// <param name="Sessions">The number of sessions that stay open in ZooKeeper.</param>
/// <param name="Ephemerals">The number of ephemerals that those sessions own.</param>
/// <param name="IsComplete">Whether every write that was acknowledged at the time of the state is included. This is unknown for a stopped
/// member of a larger ensemble.</param>
internal sealed record ExportSummary(
    Zxid LastZxid, int Znodes, int TtlZnodes, int LargestData, int Sessions, int Ephemerals, bool IsComplete);

/// <summary>Converts a backup, or the state of a stopped member, into a ZooKeeper snapshot.</summary>
/// <remarks>
/// ZooKeeper rejects clients that have seen a later zxid than its own, so the snapshot gets a zxid in a later epoch. ZooKeeper also derives
/// passwords from session ids, so a session can stay open only if it was imported, or created during the rollback window after a takeover.
/// All other sessions are dropped with their ephemerals, because a client whose session has expired assumes that they are gone.
/// </remarks>
internal sealed class FolderExport
{
    private readonly ZooKeeperSnapshotWriter _writer;

    /// <summary>
    /// Exports a verified backup. Sessions stay open only if the cluster had stopped all writes before the backup. Otherwise their clients
    /// could reconnect without noticing that later writes were lost.
    /// </summary>
    /// <param name="backup">The backup. The export changes its state, so do not use the backup afterwards.</param>
    /// <param name="now">The wall clock.</param>
    public FolderExport(BackupReader backup, WallTime now)
        : this(
            backup.Machine, backup.Summary!.NewestTerm, now, backup is { Machine.WritesAreStopped: true, Summary.IsConfirmed: true },
            backup.Summary is { IsConfirmed: true, LacksAcknowledged: false } or { IsEarlier: true }, backup.MaxSessionTimeout)
    {
        Invariant.Holds(backup.Summary is not null);
    }

    /// <summary>Exports the data directory of a stopped member.</summary>
    /// <param name="folder">A complete inspection that found no corruption. The export changes its state.</param>
    /// <param name="now">The wall clock.</param>
    /// <param name="maxSessionTimeout">The member's maxSessionTimeout; null if it is not known.</param>
    public FolderExport(FolderInspection folder, WallTime now, TimeSpan? maxSessionTimeout = null)
        : this(
            folder.Machine, folder.NewestTerm, now, isFinal: true, folder.IsComplete, maxSessionTimeout ?? Cutover.AssumedSessionTimeout)
    {
        Invariant.Holds(folder is { IsDone: true, Refusal: null, State: not null });
    }

    private FolderExport(Machine machine, Term newest, WallTime now, bool isFinal, bool isComplete, TimeSpan maxSessionTimeout)
    {
        _writer = new(machine);
        IsFinal = isFinal;
        var missingTimeout = isFinal && isComplete ? TimeSpan.Zero : maxSessionTimeout;
        Cutover = Cutover.From(machine, newest, now, session => isFinal && session.HasZooKeeperPassword, missingTimeout);
        if (Cutover is not null)
            Summary = Summarize(machine, new(Cutover.Term, 0), isComplete);
    }

    /// <summary>
    /// Whether the exported cluster or member had stopped accepting writes. Only then may sessions stay open in ZooKeeper.
    /// </summary>
    internal bool IsFinal { get; }

    /// <summary>Why the state cannot be exported; null if it can.</summary>
    public string? Refusal => Cutover is null ? Cutover.TermsUsedUp : null;

    /// <summary>
    /// The cutover plan: how long to wait before starting ZooKeeper, and how many sessions are closed. Null if the export is rejected.
    /// </summary>
    public Cutover? Cutover { get; }

    /// <summary>What the export holds; null if it is refused.</summary>
    public ExportSummary? Summary { get; }

    /// <summary>The name of the snapshot file in ZooKeeper's <c>version-2</c> directory.</summary>
    public string SnapshotName => string.Create(CultureInfo.InvariantCulture, $"snapshot.{Summary!.LastZxid.Value:x}");

    /// <summary>Returns the next portion of the snapshot, valid until the next call; empty at the end.</summary>
    public ReadOnlySpan<byte> Next() => _writer.Next();

    private static ExportSummary Summarize(Machine machine, Zxid last, bool isComplete)
    {
        var tree = machine.Tree;
        var ttlZnodes = 0;
        var largest = 0;
        for (var slot = Tree.Root; slot != Tree.None; slot = tree.NextInSubtree(slot, Tree.Root))
        {
            ttlZnodes += EphemeralType.IsTtl(tree.OwnerOf(slot)) ? 1 : 0;
            largest = Math.Max(largest, tree.DataOf(slot, out _).Length);
        }
        return new(last, tree.Count, ttlZnodes, largest, machine.Sessions.Count, tree.EphemeralCount, isComplete);
    }
}
