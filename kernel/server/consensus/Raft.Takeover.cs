using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Consensus;

/// <summary>
/// Imports a ZooKeeper server's transactions as the beginning of this member's log, for a takeover (docs/design/takeover.md).
/// </summary>
/// <remarks>
/// A ZooKeeper epoch has one leader, like a Raft term. The imported logs are therefore valid Raft logs, and an ordinary election picks the
/// most up-to-date log of a majority. However, ZooKeeper's files do not record which transactions were committed.
/// </remarks>
internal sealed partial class Raft
{
    /// <summary>
    /// How many of the newest imported ZooKeeper transactions are treated as uncommitted, so that a leader can still replace them. This is
    /// well above the 1,000 requests that a ZooKeeper server may have outstanding by default.
    /// </summary>
    public const int UncommittedImports = 4096;

    /// <summary>
    /// Whether this member is still importing transactions from ZooKeeper. Meanwhile it does not connect to other members or start
    /// elections.
    /// </summary>
    public bool IsImporting { get; private set; }

    /// <summary>
    /// Whether the state imported from ZooKeeper turned out to differ from the cluster's (docs/design/takeover.md#imports-that-differ).
    /// Until that state is discarded, this member still votes, but accepts no entries and starts no election.
    /// </summary>
    public bool IsImportRejected { get; private set; }

    /// <summary>
    /// Whether the last committed entry was imported from ZooKeeper. Such an entry is only assumed to be committed, because ZooKeeper's
    /// files do not record commits.
    /// </summary>
    private bool IsCommitAssumed => Log.ChainAt(Committed) == Chain.OfImport(Committed);

    /// <summary>
    /// Appends an entry for an imported ZooKeeper transaction. The caller writes the body into the returned span and then calls
    /// <c>Log.Seal</c>. Returns an empty span if the in-memory log is full.
    /// </summary>
    public Span<byte> BeginImport(Term epoch, int length)
    {
        if (Log.Last.Value - Committed.Value >= UncommittedImports)
            CommitThrough(Committed.Next);
        if (Log.TryMakeRoom(length + ReservedBytes, Droppable, NoOpEntries))
            return Log.Append(epoch, default, length);
        if (Droppable == Committed)
            CommitThrough(new((Committed.Value + Log.Last.Value + 1) / 2));
        return [];
    }

    /// <summary>
    /// Commits all transactions imported so far. Called when ZooKeeper's log continues in a later epoch, which shows that ZooKeeper
    /// committed them.
    /// </summary>
    public void CommitImports() => CommitThrough(Log.Last);

    /// <summary>Becomes a follower without a leader, and advances to the given term if it is newer than the current one.</summary>
    public void Reach(Term term, ClockReading now) => BecomeFollower(term > Term ? term : Term, default, now);

    /// <summary>Ends the import from ZooKeeper, and starts taking part in elections.</summary>
    public void EndImport(ClockReading now, Effects effects)
    {
        IsImporting = false;
        ResetElectionTimer(now);
        Tick(now, effects);
    }

    /// <summary>
    /// Marks the state imported from ZooKeeper as rejected, so that it will be discarded, and steps down if this member is the leader.
    /// </summary>
    public void RejectImport(string reason, ClockReading now)
    {
        if (IsImportRejected)
            return;
        IsImportRejected = true;
        _trace.Log(LogSeverity.Warning, 0, $"{reason} Copying this member's files to {RecoveryText.SetAsideFolder} and adopting the "
            + "cluster's state. Once the cluster has your data, check that directory with quorate inspect and delete it.");
        BecomeFollower(Term, Role == Role.Follower ? Leader : default, now);
    }

    /// <summary>
    /// Puts this member under repair before its log is discarded, because it may have acknowledged entries in that log. Returns the
    /// position up to which the log must be restored.
    /// </summary>
    public RepairTarget RequireRepair()
    {
        _repair.RequireWholeLog();
        return _repair.Target;
    }

    /// <summary>
    /// Discards the rejected import and continues with an empty log. The repair target must already be stored in the superblock.
    /// </summary>
    public void DiscardImport(ClockReading now)
    {
        Invariant.Holds(IsImportRejected && !IsIntact && Role == Role.Follower);
        IsImportRejected = false;
        Log.Reset(LogIndex.Zero, default, Chain.Start, default);
        _flushed = Committed = Applied = LogIndex.Zero;
        ResetMembership(AppliedMembership, now);
        ForgetLeader();
    }

    /// <summary>
    /// Rejects the import if the leader's log has replaced an imported transaction that this member assumed to be committed.
    /// </summary>
    private void RejectImportIfReplaced(LogIndex index, Term term, ClockReading now)
    {
        if (index <= Committed && term > Log.TermAt(Committed) && IsCommitAssumed)
            RejectImport("This member's state differs from the cluster's: it applied transactions from its ZooKeeper server "
                + "that a majority did not have, and that were never acknowledged.", now);
    }
}
