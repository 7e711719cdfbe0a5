namespace Quorate.Kernel.Consensus;

/// <summary>How a leader replicates to a follower.</summary>
internal enum ProgressState : byte
{
    /// <summary>The leader searches for the position where the logs agree, with one append at a time.</summary>
    Probe,
    /// <summary>The leader sends entries as far as the window allows.</summary>
    Replicate,
    /// <summary>The follower lacks entries that are no longer in memory. The server reads them from the journal, frame by frame.</summary>
    Journal,
    /// <summary>The follower lacks entries that the journal does not have either. The server sends a snapshot.</summary>
    Snapshot,
}

/// <summary>What this member knows about another: its vote in an election and, while this member leads, its replication state.</summary>
/// <remarks>Invariant: Match &lt; Next.</remarks>
internal sealed class Progress(Member member, Limits limits)
{
    /// <summary>The other member, as in the present membership.</summary>
    public Member Member { get; set; } = member;

    public ServerId Id => Member.Id;

    /// <summary>Its vote or pre-vote in the present election.</summary>
    public Vote Vote { get; set; }

    public ProgressState State { get; private set; }

    /// <summary>The last entry up to which its log agrees with the leader's and is flushed, as reported in the present term.</summary>
    public LogIndex Match { get; private set; }

    /// <summary><see cref="AppendResponse.Received"/> of its last answer in the present term.</summary>
    public LogIndex Received { get; set; }

    /// <summary>The index of the next entry to send.</summary>
    public LogIndex Next { get; set; }

    /// <summary>
    /// Whether sending waits: for an answer to a heartbeat, or until the server has read entries from the journal or sent a snapshot.
    /// </summary>
    public bool IsPaused { get; set; }

    /// <summary>Whether the server on the present link has answered from another disk than the member's.</summary>
    public bool HasOtherDisk { get; set; }

    public Inflights Inflights { get; } = new(limits);

    /// <summary>
    /// The index from which the journal is read. The first frame is a probe: others follow only when the logs agree before it.
    /// </summary>
    public LogIndex JournalFrom { get; private set; }

    /// <summary>Whether the logs are known to agree before <see cref="JournalFrom"/>.</summary>
    public bool Agrees { get; set; }

    /// <summary>The position that is being probed; a rejection of any other says nothing new. Null while the logs agree.</summary>
    public LogIndex? Probed => State switch
    {
        ProgressState.Probe => Next.Previous,
        ProgressState.Journal when !Agrees => JournalFrom.Previous,
        _ => null,
    };

    /// <summary>The newest confirmation round that it has answered in this term.</summary>
    public ulong Round { get; set; }

    /// <summary>The round of the last append to it. When it answers a later round, each append has arrived or is lost.</summary>
    public ulong AppendRound { get; set; }

    /// <summary>Whether appends are overdue, and the leader waits for that answer.</summary>
    public bool IsLossSuspected { get; set; }

    /// <summary>The time of its last answer in this term.</summary>
    public Instant HeardAt { get; set; }

    /// <summary>Whether it had answered within an election timeout when the leader last looked for the cause of a stall.</summary>
    public bool IsResponsive { get; set; }

    /// <summary>The latest time whose committed entries it is known to hold; never until it has caught up on this link.</summary>
    public Instant SyncedAt { get; private set; } = Instant.Never;

    /// <summary>Whether it needed a snapshot since its link or the term began.</summary>
    public bool NeededSnapshot { get; private set; }

    private (LogIndex Committed, Instant At) _syncTarget = (LogIndex.Max, default);

    /// <summary>Whether the member pauses repeatedly, or did so recently.</summary>
    public bool IsUnreliable { get; set; }

    /// <summary>The priority in its last answer.</summary>
    public int Priority { get; set; }

    /// <summary>Whether its last answer had the flag <see cref="ResponseFlags.LacksVoters"/>.</summary>
    public bool LacksVoters { get; set; }

    /// <summary>Whether its last answer had the flag <see cref="ResponseFlags.CannotApply"/>.</summary>
    public bool CannotApply { get; set; }

    /// <summary>When it has been healthy for long enough to lead; never while it has no priority or is not healthy.</summary>
    public Instant ProbationEnd { get; set; } = Instant.Never;

    /// <summary>How often this member has handed over to it by priority, and when last. Each time doubles its probation.</summary>
    public (int Count, Instant At) HandedOver { get; set; }

    /// <summary><see cref="AppendResponse.Received"/> of its last answer to a heartbeat.</summary>
    public LogIndex ReceivedBefore { get; set; }

    /// <summary>The commit index and the round that were last sent to it.</summary>
    public (LogIndex Commit, ulong Round) LastSent { get; set; }

    private int _stepsBack;
    private LogIndex _lowestRejected = LogIndex.Max;

    /// <summary>Returns how far to go back if the logs do not agree at an entry that has left the memory. Each step doubles.</summary>
    public ulong StepBack() => 1UL << Math.Min(_stepsBack++, 32);

    /// <summary>Returns whether the rejected index is lower than all earlier ones, so that the search makes progress.</summary>
    public bool IsNewRejection(LogIndex rejected)
    {
        if (rejected >= _lowestRejected)
            return false;
        _lowestRejected = rejected;
        return true;
    }

    /// <summary>The index at which its log contradicts this member's; 0 if it does not.</summary>
    public LogIndex ContradictsAt { get; set; }

    /// <summary>
    /// Its repair token: it may have lost entries that it acknowledged, and neither its log nor its answers count. Otherwise 0.
    /// </summary>
    public ulong RepairToken { get; private set; }

    /// <summary>The last entry that it acknowledged since it sent this token. It may have acknowledged more before its restart.</summary>
    public LogIndex RepairMatch { get; set; }

    public bool IsUnderRepair => RepairToken != 0;

    /// <summary>The repair is complete when the member holds the log up to this index and this round is confirmed.</summary>
    public (LogIndex Index, ulong Round) RepairedAt { get; private set; }

    private AcknowledgedEntry _oldestPending, _newestPending;   // acknowledged, and not known to be committed

    /// <summary>The last committed entry that it is known to have flushed, in this term or an earlier one.</summary>
    public AcknowledgedEntry Held { get; private set; }

    /// <summary>
    /// Whether its log ended before <see cref="Held"/> when its link began: its disk is an older copy. Its votes and acknowledgements do
    /// not count.
    /// </summary>
    public bool IsOutdated { get; set; }

    /// <summary>Whether its votes, its log and its answers count towards a quorum.</summary>
    public bool Counts => !IsUnderRepair && !IsOutdated;

    /// <summary><see cref="Match"/> if it counts towards a quorum; otherwise 0.</summary>
    public LogIndex CountedMatch => Counts ? Match : LogIndex.Zero;

    /// <summary>Resets everything at the start of a leader's term, when only the leader's own log is known.</summary>
    public void Begin(LogIndex last, Instant now)
    {
        Match = Received = LogIndex.Zero;
        Next = last.Next;
        (Round, HeardAt, LastSent, ReceivedBefore, ContradictsAt) = (0, now, default, default, default);
        (_stepsBack, _lowestRejected) = (0, LogIndex.Max);
        EndRepair();
        ForgetPending();
        ForgetSync();
        BecomeProbe(Next);
    }

    /// <summary>Forgets that it had caught up, since its link or the term has changed.</summary>
    public void ForgetSync() =>
        (SyncedAt, ProbationEnd, NeededSnapshot, _syncTarget) = (Instant.Never, Instant.Never, false, (LogIndex.Max, default));

    /// <summary>
    /// Updates <see cref="SyncedAt"/> after an answer. Under writes, a follower outside of the fastest majority may never hold the newest
    /// commit, so it is measured against an earlier one. Returns whether it has caught up for the first time.
    /// </summary>
    public bool ReviewSync(LogIndex committed, Instant now)
    {
        var wasBehind = SyncedAt == Instant.Never;
        if (Match >= committed || Match >= _syncTarget.Committed)
            SyncedAt = Match >= committed ? now : _syncTarget.At;
        else if (_syncTarget.Committed != LogIndex.Max)
            return false;
        _syncTarget = (committed, now);
        return wasBehind && SyncedAt != Instant.Never;
    }

    /// <summary>Begins to search for the position where the logs agree, with the entry before <paramref name="next"/>.</summary>
    public void BecomeProbe(LogIndex next)
    {
        State = ProgressState.Probe;
        Next = next > Match ? next : Match.Next;
        IsPaused = false;
        Inflights.Clear();
        Invariant.Holds(Match < Next);
    }

    /// <summary>
    /// Records an entry that its disk holds. The oldest and the newest are kept until they are committed. With the newest alone, no entry
    /// would ever be known as committed and held if the member always acknowledges before the commit.
    /// </summary>
    public void Holds(in AcknowledgedEntry entry, LogIndex committed)
    {
        if (entry.Term == default)
            return;
        if (_oldestPending == default)
            _oldestPending = entry;
        _newestPending = entry;
        Settle(committed);
    }

    /// <summary>Updates <see cref="Held"/> after the commit index has advanced.</summary>
    public void Settle(LogIndex committed)
    {
        if (_newestPending.Index <= committed)
        {
            Remember(_newestPending);
            ForgetPending();
        }
        else if (_oldestPending.Index <= committed)
        {
            Remember(_oldestPending);
            _oldestPending = _newestPending;
        }
    }

    /// <summary>Forgets the acknowledged entries that are not known to be committed. They may never be.</summary>
    public void ForgetPending() => _oldestPending = _newestPending = default;

    private void Remember(in AcknowledgedEntry entry) => Held = entry.Index > Held.Index ? entry : Held;

    /// <summary>Resets <see cref="Match"/>, because the member lost what it had acknowledged.</summary>
    public void ResetMatch() => Match = LogIndex.Zero;

    /// <summary>
    /// Probes again after frames were lost: after <see cref="Match"/>, or at the last attempt if nothing is known. During a probe the
    /// probed position stays. Otherwise each heartbeat would undo the previous steps back.
    /// </summary>
    public void ProbeAgain() => BecomeProbe(Match != LogIndex.Zero ? Match.Next : Probed is { } place ? place.Next : Next);

    /// <summary>Begins to send entries from memory, since the logs agree.</summary>
    public void BecomeReplicate()
    {
        State = ProgressState.Replicate;
        IsPaused = false;
        Inflights.Clear();
        if (Next <= Match)
            Next = Match.Next;
        Invariant.Holds(Match < Next);
    }

    /// <summary>Records that the server was asked to read from the journal. Frames that were sent stay unacknowledged.</summary>
    public void BecomeJournal()
    {
        Invariant.Holds(State != ProgressState.Snapshot);
        if (State != ProgressState.Journal)
            (Agrees, JournalFrom) = (State == ProgressState.Replicate, Next);
        State = ProgressState.Journal;
        IsPaused = true;
    }

    /// <summary>Ends reading from the journal, since the next entry is in memory.</summary>
    public void JournalDone()
    {
        Invariant.Holds(State == ProgressState.Journal && Agrees && !IsPaused);
        State = ProgressState.Replicate;
    }

    /// <summary>Records that the server was asked to send a snapshot.</summary>
    public void BecomeSnapshot()
    {
        State = ProgressState.Snapshot;
        NeededSnapshot = true;
        IsPaused = true;
        Inflights.Clear();
    }

    /// <summary>Records that its log agrees up to an index. Returns false if that was known.</summary>
    public bool Matched(LogIndex index)
    {
        if (index <= Match)
            return false;
        Match = index;
        _stepsBack = 0;
        Inflights.FreeThrough(index);
        if (Next <= Match)
            Next = Match.Next;
        return true;
    }

    /// <summary>
    /// Begins to exclude a member that may have lost acknowledged entries. The repair is complete when the member holds the log up to
    /// <paramref name="last"/> and the round is confirmed.
    /// </summary>
    public void BeginRepair(ulong token, LogIndex last, ulong round) =>
        (RepairToken, RepairMatch, RepairedAt) = (token, default, (last, round));

    /// <summary>Counts the member again.</summary>
    public void EndRepair() => (RepairToken, RepairMatch, RepairedAt) = (0, default, default);
}
