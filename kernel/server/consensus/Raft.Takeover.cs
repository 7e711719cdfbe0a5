using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Consensus;

/// <summary>A member whose log begins with the transactions of a ZooKeeper server (docs/design.md#takeover).</summary>
/// <remarks>
/// An epoch of ZooKeeper has one leader, as a term has. So its members' logs are logs that Raft could have left behind, and an ordinary
/// election finds the newest of a majority. But their files do not say which transactions were committed.
/// </remarks>
internal sealed partial class Raft
{
    /// <summary>
    /// The number of newest transactions that do not count as committed, so that a leader can still replace them. By default a ZooKeeper
    /// server has at most 1,000 requests outstanding.
    /// </summary>
    public const int UncommittedImports = 4096;

    /// <summary>Whether this member still follows ZooKeeper. It has no links, and starts no election.</summary>
    public bool IsImporting { get; private set; } = settings.FollowsZooKeeper;

    /// <summary>Whether the last committed entry is a transaction of ZooKeeper, whose commitment is only assumed.</summary>
    private bool IsCommitAssumed => Log.ChainAt(Committed) == Chain.OfImport(Committed);

    /// <summary>
    /// Appends a transaction, whose body the caller writes before it calls <c>Log.Seal</c>. Returns an empty span while there is no room.
    /// </summary>
    public Span<byte> BeginImport(Term epoch, int length)
    {
        if (Log.Last.Value - Committed.Value >= UncommittedImports)
            CommitThrough(Committed.Next);
        if (Log.MakeRoom(length + ReservedBytes, Droppable, OpeningEntries))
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

    /// <summary>Stops this member if the leader has an entry of its own in the place of a transaction that counts as committed.</summary>
    private bool IsOverruled(LogIndex index, Term term)
    {
        if (index <= Committed && term > Log.TermAt(Committed) && IsCommitAssumed)
            Fail("This member has applied transactions of its ZooKeeper server that a majority did not have. None was acknowledged. "
                + "Move everything but myid out of its data folder, and start it with quorate serve. "
                + $"Then run on another member: quorate members replace {Self}");
        return Failure is not null;
    }
}
