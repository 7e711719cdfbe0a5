namespace Quorate.Kernel.Consensus;

/// <summary>Proposing, flushing, committing and applying entries.</summary>
/// <remarks>
/// Entries of earlier terms cannot be committed before an entry of the leader's own term (thesis §3.6.2). If a full log left no room for
/// that entry, it could never be committed. Proposals therefore leave room in the ring for no-op entries, since every leader that fails
/// may leave one behind. With other members they also leave the size of one entry, because the gap before the end of a follower's ring may
/// be larger.
/// <para>
/// Proposals also leave room for housekeeping: entries that the leader itself appends about sessions (silent, touched, expired).
/// These must not wait behind clients that keep the log full. The room is a number of small entries beyond the bound. When it is used up,
/// housekeeping waits for applied entries like everything else. But no proposal is accepted before this room is free again, so every
/// applied entry makes room for housekeeping first.
/// </para>
/// <para>
/// Applied entries stay in memory only as a cache for slow followers. They count as free room, and are evicted when it is needed.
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

    /// <summary>The last entry that is both applied and flushed. Up to it, only slow followers may need the log in memory.</summary>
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
    /// Returns whether the leader can append an entry of its own. It may use the room that proposals of clients leave free.
    /// </summary>
    public bool HasRoomForHousekeeping(int length) =>
        AcceptsEntries && Log.HasRoom(length + ReservedBytes, Droppable, NoOpEntries) && !SeemsFull(Failpoint.UpkeepFull);

    /// <summary>Returns whether the ring can take an entry and still leave all the room for housekeeping.</summary>
    public bool HasRoomBesideHousekeeping(int length) =>
        Log.HasRoom(length + HousekeepingBytes + ReservedBytes, Droppable, HousekeepingEntries + NoOpEntries);

    /// <summary>Returns whether the simulator makes the log full. As with a real limit, applied entries make room again.</summary>
    private bool SeemsFull(Failpoint branch) => Applied < Log.Last && TryConsume(branch);

    /// <summary>Makes room for a no-op entry of this leader. Returns false if committed entries have to be applied first.</summary>
    public bool TryMakeRoomForNoOp(int length) => Role == Role.Leader && Log.TryMakeRoom(length, Droppable);

    /// <summary>
    /// Evicts applied entries until a proposal of <paramref name="length"/> bytes fits beside the room for housekeeping and no-op entries,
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

    /// <summary>
    /// Records that the disk holds the log up to <paramref name="through"/>, an entry of <paramref name="term"/>. The completion is ignored
    /// if the log has another entry at that index now. Entries that were truncated and then appended again must not count either: the
    /// journal lowers what a pending flush covers (<see cref="IReplica.Truncating"/>; docs/design/consensus.md#stale-flushes).
    /// </summary>
    public void Flushed(LogIndex through, Term term)
    {
        if (through <= _flushed || through > Log.Last || Log.TermAt(through) != term)
            return;
        _flushed = through;
        _stalls.EndFlushWait();
        _repair.OnFlushed(_flushed);
        Commit();
    }

    /// <summary>Records that the server has applied the entries up to an index.</summary>
    public void AppliedThrough(LogIndex index)
    {
        Invariant.Holds(index <= Committed);
        Invariant.Holds(index >= Applied);
        Applied = index;
        ApplyMemberships();
        // Without followers only the journal needs them: a member under repair applies entries before it has written them.
        if (_peers.IsAlone || TryConsume(Failpoint.EvictEntries))
            Log.DropThrough(Droppable);
    }

    private void Commit()
    {
        if (Role != Role.Leader)
            return;
        var committed = _peers.IsAlone ? _flushed : new LogIndex(_peers.ReachedByMajority(VoterValue.Match, own: _flushed.Value));
        // Only entries of the leader's own term are committed by counting. They commit the entries before them (thesis §3.6.2).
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
