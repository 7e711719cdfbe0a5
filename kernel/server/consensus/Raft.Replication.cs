namespace Quorate.Kernel.Consensus;

/// <summary>Proposing, flushing, committing and applying entries.</summary>
/// <remarks>
/// Entries of earlier terms cannot be committed before an entry of the leader's own term (thesis §3.6.2), so a log too full for that entry
/// would deadlock. Proposals therefore leave space in the ring for many no-op entries, since every failed leader may leave one behind. With
/// other members they also leave space for one full-size entry, because a follower's ring may waste more bytes where it wraps around.
/// <para>
/// Proposals also leave a fixed reserve for housekeeping: the leader's own entries about sessions (silent, touched, expired), which must
/// not starve while clients keep the log full. If the reserve runs out, housekeeping waits for entries to be applied. No proposal is
/// accepted until the whole reserve is free again, so freed space goes to housekeeping first.
/// </para>
/// <para>
/// Applied entries stay in memory only as a cache for slow followers. They count as free space, and are evicted on demand.
/// </para>
/// </remarks>
internal sealed partial class Raft
{
    private const int NoOpEntries = EntryLog.NoOpEntries, HousekeepingEntries = EntryLog.HousekeepingEntries;
    private const int HousekeepingBytes = HousekeepingEntries * EntryLog.SmallBytes;

    private LogIndex _flushed;

    /// <summary>The last entry that <see cref="Flushed"/> has reported, and that this member may therefore acknowledge.</summary>
    public LogIndex FlushedIndex => _flushed;

    private int ReservedBytes => NoOpEntries * EntryLog.SmallBytes + (_peers.IsAlone ? 0 : _limits.FrameBytes + _limits.IdentityBytes);

    private bool AcceptsEntries => Role == Role.Leader && !IsTransferring;

    /// <summary>
    /// The last entry that may be evicted from memory, because it is both applied and flushed. Entries up to it are kept only as a cache
    /// for slow followers.
    /// </summary>
    private LogIndex Droppable => Applied < _flushed ? Applied : _flushed;

    /// <summary>
    /// Returns whether a proposal of <paramref name="length"/> bytes would be accepted: this member leads and is not transferring
    /// leadership, the ring has room, and the number of uncommitted bytes is below its limit.
    /// </summary>
    public bool HasRoom(int length)
    {
        if (!AcceptsEntries || !HasRoomBesideHousekeeping(length))
            return false;
        if (Log.BytesAfter(Committed) >= _limits.UncommittedBytes)
            return false;
        return !SeemsFull(Failpoint.LogFull) && !SeemsFull(Failpoint.UpkeepFull);
    }

    /// <summary>
    /// Returns whether the leader can append a housekeeping entry, such as a session expiry. Unlike client proposals, these entries may use
    /// the log space that is reserved for housekeeping.
    /// </summary>
    public bool HasRoomForHousekeeping(int length) =>
        AcceptsEntries && Log.HasRoom(length + ReservedBytes, Droppable, NoOpEntries) && !SeemsFull(Failpoint.UpkeepFull);

    /// <summary>
    /// Returns whether an entry of the given length fits in the in-memory log without using the space reserved for the leader's
    /// housekeeping entries, such as session expiries.
    /// </summary>
    public bool HasRoomBesideHousekeeping(int length) =>
        Log.HasRoom(length + HousekeepingBytes + ReservedBytes, Droppable, HousekeepingEntries + NoOpEntries);

    /// <summary>Returns whether a failpoint simulates a full log. The log stops being full once all entries are applied.</summary>
    private bool SeemsFull(Failpoint branch) => Applied < Log.Last && TryConsume(branch);

    /// <summary>Makes room for a no-op entry of this leader. Returns false if committed entries have to be applied first.</summary>
    public bool TryMakeRoomForNoOp(int length) => Role == Role.Leader && Log.TryMakeRoom(length, Droppable);

    /// <summary>
    /// Evicts applied entries until a proposal of <paramref name="length"/> bytes fits without using the housekeeping and no-op reserves,
    /// or until none are left.
    /// </summary>
    public void MakeRoom(int length)
    {
        if (AcceptsEntries)
            Log.TryMakeRoom(length + HousekeepingBytes + ReservedBytes, Droppable, HousekeepingEntries + NoOpEntries);
    }

    /// <summary>
    /// Appends an entry of this leader's term. The caller writes the body into the returned span and then calls <c>Log.Seal</c>.
    /// </summary>
    public Span<byte> BeginEntry(int length, ClockReading now)
    {
        Invariant.Holds(Role == Role.Leader);
        var fits = Log.TryMakeRoom(length, Droppable);
        Invariant.Holds(fits);
        var time = Time.Next(Log.LastTime, now);
        return Log.Append(Term, time, length);
    }

    /// <summary>Records that the disk holds the log up to <paramref name="through"/>, an entry of <paramref name="term"/>.</summary>
    /// <remarks>
    /// A flush must count only for the entries that were written before it began. If the index alone were compared:
    /// 1. A follower begins to flush entry 10 of term 2.
    /// 2. A new leader replaces that entry with entry 10 of term 3, which is not written yet.
    /// 3. The old flush completes. The follower acknowledges the new entry, and the leader commits it.
    /// 4. The follower crashes, which leaves a committed entry on a minority.
    /// Comparing terms is not enough either: a third leader can restore entry 10 of term 2 before the old flush completes. Index and term
    /// then match, although the entry was truncated from the journal and has not been rewritten yet.
    /// So a truncation lowers the position that the journal's pending flush will report (<see cref="IReplica.Truncating"/>).
    /// Guarded by StaleFlushTests. A truncation also lowers the index already flushed (planted bug TruncatedCountsAsFlushed).
    /// </remarks>
    public void Flushed(LogIndex through, Term term)
    {
        if (through <= _flushed || through > Log.Last || Log.TermAt(through) != term)
            return;
        _flushed = through;
        _stalls.EndFlushWait();
        _repair.OnFlushed(_flushed);
        Commit();
    }

    /// <summary>Records that the server has applied all entries up to the given index.</summary>
    public void AppliedThrough(LogIndex index)
    {
        Invariant.Holds(index <= Committed);
        Invariant.Holds(index >= Applied);
        Applied = index;
        ApplyMemberships();
        // A standalone server has no followers to cache entries for, so evict them once they are applied. Unflushed entries must stay: a
        // member under repair can apply entries before it has written them to disk.
        if (_peers.IsAlone || TryConsume(Failpoint.EvictEntries))
            Log.DropThrough(Droppable);
    }

    private void Commit()
    {
        if (Role != Role.Leader)
            return;
        var committed = _peers.IsAlone ? _flushed : new LogIndex(_peers.ReachedByMajority(VoterValue.Match, own: _flushed.Value));
        // Only entries of the leader's own term are committed by counting. They commit the entries before them (thesis §3.6.2). An older
        // entry can still be replaced while a majority holds it:
        // 1. A appends x in term 2 and fails. C is elected in term 3, appends y at the same index, and fails too.
        // 2. A is elected in term 4 and copies x to B. Suppose that A now commits x, and fails again.
        // 3. B votes for C, whose last term, 3, is newer than B's. C overwrites x with y.
        // Once B also holds A's no-op entry of term 4, it rejects C. The leader counts its own log only up to the flushed index, since a
        // crash could otherwise leave a committed entry on a minority.
        // Planted bugs: CommitsOlderTerms, LeaderCountsUnflushed.
        if (committed < NoOpIndex || committed <= Committed)
            return;
        _stalls.RecordCommit();
        Invariant.Holds(committed <= Log.Last);
        CommitThrough(committed);
    }

    private void CommitThrough(LogIndex index)
    {
        if (index <= Committed)
            return;
        if (_trace.SeesCommits)
            for (var next = Committed.Next; next <= index; next = next.Next)
                _trace.Committed(next, Log.TermAt(next), Log.ChainAt(next));
        Invariant.Holds(index <= Log.Last);
        Committed = index;
    }
}
