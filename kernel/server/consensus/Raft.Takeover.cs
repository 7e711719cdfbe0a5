using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Consensus;

/// <summary>A member whose log begins with the transactions of a ZooKeeper server (docs/design/takeover.md).</summary>
/// <remarks>
/// A ZooKeeper epoch has one leader, like a Raft term. The imported logs are therefore valid Raft logs, and an ordinary election picks the
/// most up-to-date log of a majority. However, ZooKeeper's files do not record which transactions were committed.
/// </remarks>
internal sealed partial class Raft
{
    /// <summary>
    /// The number of newest transactions that do not count as committed, so that a leader can still replace them. By default a ZooKeeper
    /// server has at most 1,000 requests outstanding.
    /// </summary>
    public const int UncommittedImports = 4096;

    /// <summary>Whether this member still follows ZooKeeper. It has no links, and starts no election.</summary>
    public bool IsImporting { get; private set; }

    /// <summary>
    /// Whether the imported state is not the ensemble's (docs/design/takeover.md#imports-that-differ). Until it is discarded, the member
    /// votes, but accepts no entries and starts no election.
    /// </summary>
    public bool IsImportRejected { get; private set; }

    /// <summary>Whether the last committed entry is a transaction of ZooKeeper, whose commitment is only assumed.</summary>
    private bool IsCommitAssumed => Log.ChainAt(Committed) == Chain.OfImport(Committed);

    /// <summary>
    /// Appends a transaction, whose body the caller writes before it calls <c>Log.Seal</c>. Returns an empty span while there is no room.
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

    /// <summary>Commits all transactions, because ZooKeeper has continued them in a later epoch.</summary>
    public void CommitImports() => CommitThrough(Log.Last);

    /// <summary>Enters a term, unless this member knows a later one.</summary>
    public void Reach(Term term, ClockReading now) => BecomeFollower(term > Term ? term : Term, default, now);

    /// <summary>Begins to take part in elections.</summary>
    public void EndImport(ClockReading now, Effects effects)
    {
        IsImporting = false;
        ResetElectionTimer(now);
        Tick(now, effects);
    }

    /// <summary>Gives up the imported state, and the leadership if this member has it.</summary>
    public void RejectImport(string reason, ClockReading now)
    {
        if (IsImportRejected)
            return;
        IsImportRejected = true;
        _trace.Log(LogSeverity.Warning, 0, $"{reason} Copying this member's files to {RecoveryText.SetAsideFolder} and adopting the "
            + "cluster's state. Once the cluster has your data, check that directory with quorate inspect and delete it.");
        BecomeFollower(Term, Role == Role.Follower ? Leader : default, now);
    }

    /// <summary>Puts this member under repair, because it is about to lose a log that it may have acknowledged.</summary>
    public RepairTarget RequireRepair()
    {
        _repair.RequireWholeLog();
        return _repair.Target;
    }

    /// <summary>Continues with an empty log, once the superblock has the repair target.</summary>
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
