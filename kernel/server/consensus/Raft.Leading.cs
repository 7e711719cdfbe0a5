using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Consensus;

/// <summary>The leader's side of replication: sends entries, handles the followers' responses, and decides when to step down.</summary>
/// <remarks>
/// A leader steps down if it has not heard from a quorum for an election timeout (check-quorum). It also steps down if followers respond
/// but nothing commits for two election timeouts, because a link may deliver heartbeats and still lose entries
/// (docs/design/consensus.md#leaders-without-progress).
/// A leader whose own disk is stuck can still commit on its followers' disks, but only until its memory fills with unflushed entries. It
/// transfers leadership before that happens (S-25, S-34). Neither stepping down nor a transfer helps while a majority of the disks are
/// stalled.
/// </remarks>
internal sealed partial class Raft
{
    // The append frames built in this batch, cached so that followers that need the same entries can share them.
    private readonly List<(LogPosition Previous, LogIndex Last, int EntryBytes, Slice Bytes)> _frames = [];
    private long _framedBytes;
    private Instant _heartbeatAt = Instant.Never;
    private Instant _checkAt = Instant.Never;    // the time of the next check-quorum
    private Instant _resumeAt = Instant.Never;   // when to continue sending, if the last batch reached its byte limit

    /// <summary>
    /// The index of the no-op entry that begins this leader's term. No read index is confirmed until this entry is applied.
    /// </summary>
    public LogIndex NoOpIndex { get; private set; } = LogIndex.Max;

    /// <summary>Whether this member is an established leader: it has applied the no-op entry of its term.</summary>
    public bool IsEstablishedLeader => Role == Role.Leader && Applied >= NoOpIndex;

    /// <summary>The time without a commit after which a leader steps down.</summary>
    public TimeSpan StallTimeout => 2 * ElectionTimeout;

    private Instant LeaderDeadline
    {
        get
        {
            var toSend = Instant.Earlier(Instant.Earlier(_heartbeatAt, _resumeAt), _rounds.Deadline);
            var deadline = Instant.Earlier(toSend, TransferDeadline);
            if (IsSoleVoter)
                return deadline;
            var toStepDown = Instant.Earlier(_checkAt, Instant.Earlier(_stalls.CommitDeadline(StallTimeout), DiskStuckAt));
            return Instant.Earlier(deadline, _electionTimer.EffectiveDeadline(toStepDown));
        }
    }

    /// <summary>
    /// The time at which the leader's own disk counts as stuck unless a flush completes. Never, if a leadership transfer is already in
    /// progress.
    /// </summary>
    private Instant DiskStuckAt => IsTransferring ? Instant.Never : _stalls.FlushDeadline(StallTimeout);

    /// <summary>
    /// Sends the batch's frames. Call this before the journal write, so that followers write in parallel with the leader. A leader sends
    /// new entries, due heartbeats and the current round; a follower sends its response.
    /// </summary>
    public void EndBatch(ClockReading now, Effects effects)
    {
        if (Failure is not null)
            return;
        _stalls.UpdateFlushWait(hasUnflushed: _flushed != Log.Last, now.Instant);
        if (Role != Role.Leader)
        {
            RespondToLeader(now, effects);
            return;
        }
        if (_peers.IsAlone)
            return;
        var hasHeartbeats = now.Instant >= _heartbeatAt;
        if (hasHeartbeats)
            _heartbeatAt = now.Instant + _settings.HeartbeatInterval;
        _rounds.BeginIfDue(now.Instant);
        _frames.Clear();
        _framedBytes = 0;
        _resumeAt = Instant.Never;
        foreach (var peer in _peers)
        {
            if (peer.HasOtherDisk)
                // Send nothing to a server whose disk was replaced. If it heard from a leader, it would accept clients that it can never
                // serve.
                continue;

            // A probe takes the place of a heartbeat, since the follower responds to both.
            var sendsProbe = peer.Progress is { State: ProgressState.Probe, IsPaused: false };
            SendEntries(peer, now, effects);
            if ((hasHeartbeats && !sendsProbe) || NeedsHeartbeat(peer.Progress))
                SendHeartbeat(peer, hasHeartbeats, effects);
        }
        Invariant.Holds(Applied <= Committed && Committed <= Log.Last);
        _stalls.UpdateCommitWait(hasUncommitted: Committed != Log.Last, now.Instant);
        if (hasHeartbeats)
        {
            TransferForPriority(now);
            TransferForLinks(now);
        }
        ContinueTransfer(effects);
        StepDownIfRemoved(now, effects);
    }

    private void BecomeLeader(ClockReading now)
    {
        Invariant.Holds(Role == Role.Candidate && VotedFor == Self);
        Role = Role.Leader;
        Leader = Self;
        NoOpIndex = Log.Last.Next;
        _rounds.BeginTerm();
        _stalls.BeginTerm();
        _placement.PostponeLinkTransfer(now.Instant);
        _electionTimer.ElectionSucceeded();
        _checkAt = now.Instant + ElectionTimeout;
        _heartbeatAt = now.Instant;
        foreach (var peer in _peers)
            peer.BeginTerm(Log.Last, now.Instant);
        _repair.ForgetRequests();
        Failpoints?.Pass(Failpoint.Elected);
        _trace.RoleChanged(Role, Term, Leader);
        if (!_peers.IsAlone)
            _trace.Log(LogSeverity.Information, 0, $"Elected leader of term {Term}. Members: {Membership}.");
    }

    private void TickAsLeader(ClockReading now)
    {
        // All messages that peers sent before this time have been read, so timeouts are checked against it instead of the current time.
        var through = _electionTimer.AdvanceHorizon(now.Instant);
        if (through >= _checkAt)
            CheckQuorum(through, now);
        if (Role == Role.Leader)
            _stalls.CheckDisks(_flushed, Committed, through);
        if (Role == Role.Leader && now.Instant >= TransferDeadline)
            AbandonTransfer(now);
        if (Role == Role.Leader && through >= _stalls.CommitDeadline(StallTimeout))
        {
            StepDown("nothing was committed for two election timeouts, although followers are responding", now);
            _electionTimer.Postpone(StallTimeout);   // let healthier members campaign first
            _timeout.ObserveFailure(now.Instant);    // raise the timeout in case all disks are slow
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

    /// <summary>
    /// Records that the given follower has responded. If this advances the time at which a majority was last heard from, the interval since
    /// the previous such time is reported to the adaptive election timeout.
    /// </summary>
    private void RecordHeard(Peer peer, ClockReading now)
    {
        var before = MajorityHeardAt(now);
        peer.HeardAt = now.Instant;
        if (before > Instant.Origin && MajorityHeardAt(now) > before)
            _timeout.ObserveSilence(now.Instant - before, now.Instant);
    }

    private Instant MajorityHeardAt(ClockReading now) =>
        new((long)_peers.ReachedByMajority(VoterValue.Heard, (ulong)now.Instant.Ticks));

    private void StepDown(string because, ClockReading now)
    {
        Invariant.Holds(Role == Role.Leader);
        _trace.Log(LogSeverity.Information, 0, $"Stepping down as leader of term {Term}: {because}.");
        BecomeFollower(Term, default, now);
    }

    private void LinkedAsLeader(ServerId id, bool up, ClockReading now)
    {
        if (!up)
            RemoveNonMember(id, now);
        if (_peers[id] is not { } peer)
            return;
        peer.Progress.LastSent = default;
        peer.ForgetSync();
        peer.Progress.ProbeAgain();
        peer.Progress.IsPaused = !up;
    }

    private void SendEntries(Peer peer, ClockReading now, Effects effects)
    {
        var progress = peer.Progress;
        Invariant.Holds(progress.Match < progress.Next && progress.Next <= Log.Last.Next);
        progress.Inflights.Window.Decay(now.Instant);
        while (MaySend(progress))
        {
            if (_framedBytes >= _limits.InflightBytes)
            {
                // Continue in the next batch. Each follower may need different frames, so the bytes built per batch must be capped.
                _resumeAt = now.Instant;
                return;
            }
            if (!Log.Knows(progress.Next.Previous))
            {
                CatchUp(peer);
                return;
            }
            if (progress.State == ProgressState.Journal)
            {
                progress.JournalDone();
                continue;
            }
            var (last, bytes, frame) = GetOrWriteFrame(progress.Next, progress.Inflights.Window.FrameBytes, effects);
            effects.Send(peer.Id, frame);
            _links.Load.RecordEntries(peer.Id, bytes);
            progress.AppendRound = _rounds.Current;
            progress.LastSent = (last < Committed ? last : Committed, _rounds.Current);
            if (progress.State == ProgressState.Probe)
            {
                progress.IsPaused = true;
                return;
            }
            progress.Inflights.Add(last, bytes, now.Instant);
            progress.Next = last.Next;
        }
    }

    private bool MaySend(Progress progress) => !progress.IsPaused && progress.State switch
    {
        ProgressState.Probe => true,
        ProgressState.Replicate => progress.Next <= Log.Last && !progress.Inflights.IsFull,
        ProgressState.Journal => progress.Agrees && !progress.Inflights.IsFull
            && progress.Next.Previous.Value - progress.Match.Value <= (ulong)CatchUpFrame.EntriesMax(_limits),
        _ => false,
    };

    /// <summary>
    /// Returns an append frame whose entries start at <paramref name="next"/>. Reuses a frame built for another follower in this batch if
    /// it starts at the same index and is not too large.
    /// </summary>
    private (LogIndex Last, int EntryBytes, Slice Bytes) GetOrWriteFrame(LogIndex next, int bytesMax, Effects effects)
    {
        var previous = Log.PositionAt(next.Previous);
        foreach (var made in _frames)
            if (made.Previous == previous && (made.Bytes.Length <= bytesMax || made.Last == next))
                return (made.Last, made.EntryBytes, made.Bytes);
        var writer = new AppendWriter(effects, PeerKind.Append, Identity, Term, previous, bytesMax);
        var last = next < Log.Last && TryConsume(Failpoint.SplitAppend) ? new((next.Value + Log.Last.Value) / 2) : Log.Last;
        for (var index = next; index <= last && writer.TryAdd(Log[index]); index = index.Next) ;
        var frame = writer.Seal(Committed, _rounds.Current);
        _framedBytes += writer.EntryBytes;
        _frames.Add((previous, writer.Last, writer.EntryBytes, frame));
        return (writer.Last, writer.EntryBytes, frame);
    }

    /// <summary>
    /// Returns whether a follower needs an immediate heartbeat, because it has not been sent the latest commit index or confirmation round.
    /// </summary>
    private bool NeedsHeartbeat(Progress progress) =>
        progress.LastSent.Commit < CommitFor(progress) || progress.LastSent.Round < _rounds.Current;

    /// <summary>
    /// Returns the commit index for a follower: at most its <see cref="Progress.Match"/>, since its log may differ after that.
    /// </summary>
    private LogIndex CommitFor(Progress progress) => progress.Match < Committed ? progress.Match : Committed;

    private void SendHeartbeat(Peer peer, bool wantsResponse, Effects effects)
    {
        Invariant.Holds(peer.Round <= _rounds.Current);
        Span<byte> body = stackalloc byte[Heartbeat.Bytes];
        var commit = CommitFor(peer.Progress);
        new Heartbeat(commit, _rounds.Current, wantsResponse, RepairedToken(peer))
        {
            ElectionTimeout = ElectionTimeout,
            LeaderFlushed = _outdatedDisks.Prove(_flushed < Committed ? _flushed : Committed),
        }.Write(body);
        Send(peer.Id, PeerKind.Heartbeat, body, effects);
        peer.Progress.LastSent = (commit, _rounds.Current);
    }

    private void OnAppendResponse(ServerId from, in PeerMessage message, ClockReading now, Effects effects)
    {
        if (Role != Role.Leader || _peers.CheckSender(from, message) is not { } peer)
            return;
        var response = AppendResponse.Read(message.Body);
        if (response.Matched > Log.Last || response.Received > Log.Last || response.Round > _rounds.Current)
            return;   // invalid: it acknowledges an entry or round that this leader never sent
        peer.Placement.RecordResponse(response);
        peer.Wish = response.Wish;
        RecordHeard(peer, now);
        var hasCounted = peer.Counts;
        UpdateRepair(peer, response);
        peer.Acknowledged.RecordMatch(response.Matched);
        _rounds.RecordResponse(peer, response.Round);
        if (response.Applied != LogIndex.Zero)
            _replica.PeerState(from, response.Applied, response.Digest);
        if ((response.Flags & ResponseFlags.Contradicts) != 0)
        {
            HandleContradiction(peer, response.Hint, effects);
            return;
        }
        UpdateProgress(peer.Progress, response, now);
        if (!hasCounted && peer.Counts)
            Commit();   // The follower now counts towards quorums, so the entries that it acknowledged earlier may have reached a majority.
        peer.Acknowledged.Add(response.Acknowledged, Committed);
        UpdateSync(peer, now);
        if (message.Kind == PeerKind.HeartbeatResponse || peer.Progress.IsLossSuspected)
            ResendIfLost(peer.Progress, response);
    }

    private void UpdateProgress(Progress progress, in AppendResponse response, ClockReading now)
    {
        progress.Received = response.Received;
        progress.Inflights.RecordReceived(response.Received > response.Matched ? response.Received : response.Matched, now.Instant);
        if (progress.AdvanceMatch(response.Matched))
        {
            if (progress.State is ProgressState.Journal or ProgressState.Snapshot)
                // A follower that is catching up counts as progress, so that the leader does not step down for lack of commits meanwhile.
                _stalls.RecordProgress();
            Commit();
        }
        if ((response.Flags & ResponseFlags.Rejected) != 0)
            OnRejected(progress, response);
        else if ((response.Flags & ResponseFlags.Full) != 0)
        {
            progress.BecomeProbe(response.Received.Next);
            progress.IsPaused = true;   // the follower's log is full, so wait for a heartbeat response before retrying
        }
        else if (progress.State == ProgressState.Probe && response.Received >= progress.Next.Previous)
        {
            progress.Next = response.Received.Next;
            progress.BecomeReplicate();
        }
        else if (progress.State == ProgressState.Journal && response.Received >= progress.JournalFrom.Previous)
            progress.Agrees = true;
        else if (progress.State == ProgressState.Snapshot && progress.Match.Next == progress.Next && Log.Knows(progress.Match))
            progress.BecomeReplicate();
        Invariant.Holds(progress.Match <= Log.Last);
    }

    private void OnRejected(Progress progress, in AppendResponse response)
    {
        if (IsStaleRejection(progress, response.Rejected))
            return;
        if (response.Rejected <= progress.Match)
            progress.ResetMatch();   // the follower has lost entries that it had acknowledged, and needs them again
        if (progress.RecordRejection(response.Rejected))
            // The search for the last matching entry has advanced. Count that as progress: if this leader stepped down, the next one would
            // have to restart the search.
            _stalls.RecordProgress();
        progress.BecomeProbe(SearchAgreement(response.Hint, progress).Next);
    }

    private static bool IsStaleRejection(Progress progress, LogIndex rejected)
    {
        if (progress.Probed is { } probed)
            return rejected != probed;
        return progress.State == ProgressState.Snapshot || rejected <= progress.Match;
    }

    private static bool AreAppendsOverdue(Progress progress, LogIndex received)
    {
        if (progress.State == ProgressState.Probe)
            return progress.IsPaused;
        if (progress.State == ProgressState.Snapshot || progress.IsPaused)
            return false;
        var awaitsResponse = received < progress.Next.Previous || progress.Probed is not null;
        return awaitsResponse && received == progress.ReceivedBefore;
    }

    /// <summary>Resends entries if the follower has received none for a heartbeat interval and the entries are known to be lost.</summary>
    /// <remarks>
    /// On a slow link, responses to older heartbeats arrive while the entries are still in transit. Resending on each such response would
    /// saturate the link. Only a response to a confirmation round that began after the last append proves a loss
    /// (docs/design/consensus.md#lost-appends). A probe that did arrive is also resent if the follower's response reported the rejection of
    /// a delayed append instead of the probe's success.
    /// </remarks>
    private void ResendIfLost(Progress progress, in AppendResponse response)
    {
        var isOverdue = AreAppendsOverdue(progress, response.Received);
        progress.ReceivedBefore = response.Received;
        progress.IsLossSuspected = isOverdue && response.Round <= progress.AppendRound;
        if (progress.IsLossSuspected && _rounds.Requested == progress.AppendRound)
            RequestReadIndex();   // start a new confirmation round, whose response will show whether the entries were lost
        if (!isOverdue || progress.IsLossSuspected)
            return;
        if (progress.State == ProgressState.Probe)
            progress.IsPaused = false;
        else
            progress.ProbeAgain();
    }

    /// <summary>
    /// Returns the index to probe after a rejected append: the leader's last entry whose index and term do not exceed those of the
    /// follower's hint. The two logs cannot match after that entry.
    /// </summary>
    private LogIndex SearchAgreement(in LogPosition hint, Progress progress)
    {
        var index = hint.Index < Log.Last ? hint.Index : Log.Last;
        if (index < Log.Base)
        {
            // The hinted entry is no longer in memory, so its term is unknown. Search backward in exponentially growing steps instead.
            var back = progress.StepBack();
            return index.Value > back ? new(index.Value - back) : LogIndex.Zero;
        }
        while (index > LogIndex.Zero && Log.Knows(index) && Log.TermAt(index) > hint.Term)
            index = index.Previous;
        return index;
    }
}
