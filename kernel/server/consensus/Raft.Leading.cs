using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Consensus;

/// <summary>Leaders: replication to followers, their answers, and when to step down.</summary>
/// <remarks>
/// A leader that has not heard a quorum for an election timeout steps down (check-quorum). So does a leader that hears its followers but
/// commits nothing for two election timeouts (docs/design.md#leaders-without-progress): heartbeats may arrive where entries do not. A
/// leader whose own disk flushes nothing can still commit with the disks of the others, until its memory is full of entries that it must
/// not drop. It transfers leadership before that (S-25, S-34). Neither helps while the disks of a majority stall.
/// </remarks>
internal sealed partial class Raft
{
    private readonly List<(LogPosition Previous, LogIndex Last, int EntryBytes, Slice Bytes)> _frames = [];   // of the present batch
    private Instant _heartbeatAt = Instant.Never, _checkAt = Instant.Never, _stalledSince = Instant.Never, _resumeAt = Instant.Never;
    private long _framedBytes;
    private Instant _commitAwaitedSince = Instant.Never;   // of a commit in the present batch

    /// <summary>The index of the no-op entry of this leader's term. No round is confirmed before it is applied.</summary>
    public LogIndex NoOpIndex { get; private set; } = LogIndex.Max;

    /// <summary>Whether this member is an established leader: it has applied the no-op entry of its term.</summary>
    public bool IsEstablishedLeader => Role == Role.Leader && Applied >= NoOpIndex;

    /// <summary>The time without a commit after which a leader steps down.</summary>
    public TimeSpan StallTimeout => 2 * ElectionTimeout;

    private Instant LeaderDeadline => Instant.Earlier(
        Instant.Earlier(Instant.Earlier(_heartbeatAt, _resumeAt), Instant.Earlier(_transferUntil, RoundDeadline)),
        IsSoleVoter ? Instant.Never
            : _horizon.EffectiveDeadline(Instant.Earlier(_checkAt, Instant.Earlier(StallDeadline, DiskStuckAt))));

    /// <summary>The time at which the leader's own disk counts as stuck. It is ignored during a transfer.</summary>
    private Instant DiskStuckAt => IsTransferring ? Instant.Never : DeadlineOfWait(_unflushedSince);

    /// <summary>
    /// Sends what a batch has produced, at its end and before the journal is written, so that followers write at the same time. A leader
    /// sends new entries, heartbeats that are due and the present round; a follower sends its answer.
    /// </summary>
    public void EndBatch(ClockReading now, Effects effects)
    {
        if (Failure is not null)
            return;
        WatchOwnDisk(now);
        if (Role != Role.Leader)
        {
            AnswerLeader(now, effects);
            return;
        }
        if (_isAlone)
            return;
        var hasHeartbeats = now.Instant >= _heartbeatAt;
        if (hasHeartbeats)
            _heartbeatAt = now.Instant + settings.HeartbeatInterval;
        BeginRound(now);
        _frames.Clear();
        _framedBytes = 0;
        _resumeAt = Instant.Never;
        foreach (var peer in _peers)
        {
            if (peer.HasOtherDisk)
                continue;   // with a leader, a replaced disk would accept clients whose requests are never answered
            var requests = peer is { State: ProgressState.Probe, IsPaused: false };
            SendEntries(peer, now, effects);
            if ((hasHeartbeats && !requests) || NeedsHeartbeat(peer))
                SendHeartbeat(peer, hasHeartbeats, effects);
        }
        WatchForStall(now);
        if (hasHeartbeats)
            ReviewPriorities(now);
        ContinueTransfer(now, effects);
        StepDownIfRemoved(now, effects);
    }

    private void BecomeLeader(ClockReading now)
    {
        Invariant.Holds(Role == Role.Candidate && VotedFor == Self);
        Role = Role.Leader;
        Leader = Self;
        NoOpIndex = Log.Last.Next;
        _round = _registered;
        _stalledSince = _commitAwaitedSince = Instant.Never;
        ElectionEnded(isWon: true, now);
        _checkAt = now.Instant + ElectionTimeout;
        _heartbeatAt = now.Instant;
        foreach (var peer in _peers)
            peer.Begin(Log.Last, now.Instant);
        Array.Clear(_repairs);
        Failpoints?.Pass(Failpoint.Elected);
        trace.RoleChanged(Role, Term, Leader);
        if (!_isAlone)
            trace.Log(LogSeverity.Information, 0, $"Elected leader of term {Term}. Members: {Membership}.");
    }

    private void TickAsLeader(ClockReading now, Effects effects)
    {
        var through = _horizon.Advance(now.Instant);   // everything that was sent before this time has been read
        if (through >= _checkAt)
            CheckQuorum(through, now);
        if (Role == Role.Leader)
            ReviewDisks(through);
        if (Role == Role.Leader && now.Instant >= _transferUntil)
            AbandonTransfer(now);
        if (Role == Role.Leader && through >= StallDeadline)
        {
            StepDown("nothing was committed for two election timeouts, although followers respond", now);
            _electionAt += StallTimeout;   // members that may do better start first
            _timeout.Failed(now.Instant);  // if none does, the disks need more time
        }
        if (Role == Role.Leader && through >= DiskStuckAt)
            TransferForStuckDisk(now);
    }

    private void CheckQuorum(Instant through, ClockReading now)
    {
        Invariant.Holds(through <= now.Instant);
        var since = MajorityHeardAt(now);
        if (through - since >= ElectionTimeout)
            StepDown("no majority has responded for an election timeout", now);
        else
            _checkAt = since + ElectionTimeout;
    }

    /// <summary>Records that a follower was heard. The silence of a majority can be measured only when it ends.</summary>
    private void NoteHeard(Progress peer, ClockReading now)
    {
        var before = MajorityHeardAt(now);
        peer.HeardAt = now.Instant;
        if (before > Instant.Origin && MajorityHeardAt(now) > before)
            _timeout.ObserveSilence(now.Instant - before, now.Instant);
    }

    private Instant MajorityHeardAt(ClockReading now) => new((long)ReachedByMajority(VoterValue.Heard, (ulong)now.Instant.Ticks));

    private void StepDown(string because, ClockReading now)
    {
        Invariant.Holds(Role == Role.Leader);
        trace.Log(LogSeverity.Information, 0, $"Stepping down as leader of term {Term}: {because}.");
        BecomeFollower(Term, default, now);
    }

    private void WatchForStall(ClockReading now)
    {
        Invariant.Holds(Applied <= Committed && Committed <= Log.Last);
        if (_commitAwaitedSince != Instant.Never)
            _timeout.ObserveCommit(now.Instant - _commitAwaitedSince, now.Instant);
        _commitAwaitedSince = Instant.Never;
        if (Committed == Log.Last)
            _stalledSince = Instant.Never;
        else if (_stalledSince == Instant.Never)
            _stalledSince = now.Instant;
    }

    private void LinkedAsLeader(ServerId id, bool up, ClockReading now)
    {
        if (!up)
            RemoveNonMember(id, now);
        if (_progress[id.Value] is not { } peer)
            return;
        peer.LastSent = default;
        peer.ForgetSync();
        peer.ProbeAgain();
        peer.IsPaused = !up;
    }

    private void SendEntries(Progress peer, ClockReading now, Effects effects)
    {
        Invariant.Holds(peer.Match < peer.Next && peer.Next <= Log.Last.Next);
        while (MaySend(peer))
        {
            if (_framedBytes >= limits.InflightBytes)
            {
                _resumeAt = now.Instant;   // the frames of a batch are bounded, since each follower may need others
                return;
            }
            if (!Log.Knows(peer.Next.Previous))
            {
                CatchUp(peer);
                return;
            }
            if (peer.State == ProgressState.Journal)
            {
                peer.JournalDone();
                continue;
            }
            var (last, bytes, frame) = FrameFrom(peer.Next, effects);
            effects.Send(peer.Id, frame);
            peer.AppendRound = _round;
            peer.LastSent = (last < Committed ? last : Committed, _round);
            if (peer.State == ProgressState.Probe)
            {
                peer.IsPaused = true;
                return;
            }
            peer.Inflights.Add(last, bytes);
            peer.Next = last.Next;
        }
    }

    private bool MaySend(Progress peer) => !peer.IsPaused && peer.State switch
    {
        ProgressState.Probe => true,
        ProgressState.Replicate => peer.Next <= Log.Last && !peer.Inflights.IsFull,
        ProgressState.Journal =>
            peer.Agrees && !peer.Inflights.IsFull && peer.Next.Previous.Value - peer.Match.Value <= (ulong)CatchUpEntries(limits),
        _ => false,
    };

    /// <summary>Returns a frame with the entries from an index on. Followers at the same index share it.</summary>
    private (LogIndex Last, int EntryBytes, Slice Bytes) FrameFrom(LogIndex next, Effects effects)
    {
        var previous = Log.PositionAt(next.Previous);
        foreach (var made in _frames)
            if (made.Previous == previous)
                return (made.Last, made.EntryBytes, made.Bytes);
        var writer = new AppendWriter(effects, PeerKind.Append, Identity, Term, previous, limits.PeerFrameBytes);
        var last = next < Log.Last && Takes(Failpoint.SplitAppend) ? new((next.Value + Log.Last.Value) / 2) : Log.Last;
        for (var index = next; index <= last && writer.TryAdd(Log[index]); index = index.Next) ;
        var frame = (writer.Last, writer.EntryBytes, writer.Seal(Committed, _round));
        _framedBytes += frame.EntryBytes;
        _frames.Add((previous, frame.Last, frame.EntryBytes, frame.Item3));
        return frame;
    }

    /// <summary>Returns whether a follower should learn now that the commit index has advanced or a round has begun.</summary>
    private bool NeedsHeartbeat(Progress peer) => peer.LastSent.Commit < CommitFor(peer) || peer.LastSent.Round < _round;

    /// <summary>
    /// Returns the commit index for a follower: at most its <see cref="Progress.Match"/>, since its log may differ after that.
    /// </summary>
    private LogIndex CommitFor(Progress peer) => peer.Match < Committed ? peer.Match : Committed;

    private void SendHeartbeat(Progress peer, bool isBeat, Effects effects)
    {
        Invariant.Holds(peer.Round <= _round);
        Span<byte> body = stackalloc byte[Heartbeat.Bytes];
        new Heartbeat(CommitFor(peer), _round, isBeat, RepairedToken(peer))
        {
            ElectionTimeout = ElectionTimeout,
            LeaderFlushed = Prove(_flushed < Committed ? _flushed : Committed),
        }.Write(body);
        Send(peer.Id, PeerKind.Heartbeat, body, effects);
        peer.LastSent = (CommitFor(peer), _round);
    }

    private void OnAnswer(ServerId from, in PeerMessage message, ClockReading now, Effects effects)
    {
        if (Role != Role.Leader || FindSender(from, message) is not { } peer)
            return;
        var answer = AppendResponse.Read(message.Body);
        if (answer.Matched > Log.Last || answer.Received > Log.Last || answer.Round > _round)
            return;   // impossible as an answer to this leader
        peer.IsUnreliable = (answer.Flags & ResponseFlags.Unreliable) != 0;
        peer.CannotApply = (answer.Flags & ResponseFlags.CannotApply) != 0;
        (peer.Priority, peer.LacksVoters) = (answer.Priority, (answer.Flags & ResponseFlags.LacksVoters) != 0);
        NoteHeard(peer, now);
        var counted = peer.Counts;
        UpdateRepair(peer, answer);
        peer.IsOutdated &= answer.Matched < peer.Held.Index;
        if (answer.Round > peer.Round)
        {
            peer.Round = answer.Round;
            CountRound();
        }
        if (answer.Applied != LogIndex.Zero)
            replica.PeerState(from, answer.Applied, answer.Digest);
        if ((answer.Flags & ResponseFlags.Contradicts) != 0)
        {
            HandleContradiction(peer, answer.Hint, effects);
            return;
        }
        UpdateProgress(peer, answer);
        if (!counted && peer.Counts)
            Commit();   // it may have acknowledged the last entry while it did not count
        peer.Holds(answer.Acknowledged, Committed);
        ReviewSync(peer, now);
        if (message.Kind == PeerKind.HeartbeatResponse || peer.IsLossSuspected)
            ResendIfLost(peer, answer);
    }

    private void UpdateProgress(Progress peer, in AppendResponse answer)
    {
        peer.Received = answer.Received;
        if (peer.Matched(answer.Matched))
        {
            if (peer.State is ProgressState.Journal or ProgressState.Snapshot)
                _stalledSince = Instant.Never;   // a voter that catches up is progress too
            Commit();
        }
        if ((answer.Flags & ResponseFlags.Rejected) != 0)
            Rejected(peer, answer);
        else if ((answer.Flags & ResponseFlags.Full) != 0)
        {
            peer.BecomeProbe(answer.Received.Next);
            peer.IsPaused = true;   // until the next answer to a heartbeat
        }
        else if (peer.State == ProgressState.Probe && answer.Received >= peer.Next.Previous)
        {
            peer.Next = answer.Received.Next;
            peer.BecomeReplicate();
        }
        else if (peer.State == ProgressState.Journal && answer.Received >= peer.JournalFrom.Previous)
            peer.Agrees = true;
        else if (peer.State == ProgressState.Snapshot && peer.Match.Next == peer.Next && Log.Knows(peer.Match))
            peer.BecomeReplicate();
        Invariant.Holds(peer.Match <= Log.Last);
    }

    private void Rejected(Progress peer, in AppendResponse answer)
    {
        if (peer.Probed is { } place ? answer.Rejected != place : peer.State == ProgressState.Snapshot || answer.Rejected <= peer.Match)
            return;
        if (answer.Rejected <= peer.Match)
            peer.ResetMatch();   // it lost entries that it had acknowledged, and needs them again
        if (peer.IsNewRejection(answer.Rejected))
            _stalledSince = Instant.Never;   // the search converges, and must not start again with another leader
        peer.BecomeProbe(LastUpTo(answer.Hint, peer).Next);
    }

    /// <summary>Sends entries again if the follower has received nothing for a heartbeat interval, and they are known to be lost.</summary>
    /// <remarks>
    /// On a slow link, answers to older heartbeats arrive while the entries are in transit. A copy for each of them would fill the link.
    /// Only an answer to a round that began after the last append proves a loss (docs/design.md#lost-appends). A probe is also
    /// overdue if it has arrived, but the rejection of a late append hides its success.
    /// </remarks>
    private void ResendIfLost(Progress peer, in AppendResponse answer)
    {
        var isOverdue = peer.State == ProgressState.Probe ? peer.IsPaused
            : peer.State is ProgressState.Replicate or ProgressState.Journal && !peer.IsPaused
                && (answer.Received < peer.Next.Previous || peer.Probed is not null) && answer.Received == peer.ReceivedBefore;
        peer.ReceivedBefore = answer.Received;
        peer.IsLossSuspected = isOverdue && answer.Round <= peer.AppendRound;
        if (peer.IsLossSuspected && _registered == peer.AppendRound)
            RequestReadIndex();   // begins such a round
        if (!isOverdue || peer.IsLossSuspected)
            return;
        if (peer.State == ProgressState.Probe)
            peer.IsPaused = false;
        else
            peer.ProbeAgain();
    }

    /// <summary>Returns the last entry up to the hint whose term is not newer. The logs cannot agree after it.</summary>
    private LogIndex LastUpTo(in LogPosition hint, Progress peer)
    {
        var index = hint.Index < Log.Last ? hint.Index : Log.Last;
        if (index < Log.Base)
        {
            // The term of that entry is not in memory any more, so the search goes back in steps that double.
            var back = peer.StepBack();
            return index.Value > back ? new(index.Value - back) : LogIndex.Zero;
        }
        while (index > LogIndex.Zero && Log.Knows(index) && Log.TermAt(index) > hint.Term)
            index = index.Previous;
        return index;
    }
}
