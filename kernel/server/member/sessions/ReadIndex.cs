using Quorate.Kernel.Consensus;
using Quorate.Kernel.Frontend;

namespace Quorate.Kernel.Members;

/// <summary>
/// Implements Raft's ReadIndex for pings and syncs: their replies wait until a quorum has confirmed the leader after the request arrived
/// (docs/design.md#confirmed-pongs). The leader asks the quorum directly. A follower asks the leader, with one touch report for all its
/// clients. A sync also waits until the read index is applied locally; a ping does not (docs/design/consensus.md#slow-disks).
/// </summary>
internal sealed partial class ReadIndex(ServerContext context, UnansweredReports unanswered)
{
    /// <summary>
    /// A ReadIndex request for the leader's own clients: the local request number, the Raft confirmation round that it waits for, and the
    /// log index that must be applied.
    /// </summary>
    private readonly record struct LeaderRequest(ulong Local, ulong Round, LogIndex Index);

    /// <summary>
    /// A follower's touch report that the leader has yet to answer. <c>Round</c> is the confirmation round to wait for, or 0 if the report
    /// itself confirms the leader.
    /// </summary>
    private readonly record struct PendingReport(
        ServerId From, ulong Number, ulong Round, LogIndex Index, SessionId[] Refused, SessionId[] Deferred);

    /// <summary>A confirmed ReadIndex request that waits until this member has applied the log up to <c>Index</c>.</summary>
    private readonly record struct ConfirmedRequest(ulong Local, LogIndex Index, Instant At);

    private readonly Raft _raft = context.Raft;
    private readonly Settings _settings = context.Settings;
    private readonly Ring<LeaderRequest> _requests = new(int.MaxValue);
    private readonly Ring<PendingReport> _pendingReports = new(int.MaxValue);
    private readonly Ring<ConfirmedRequest> _toApply = new(int.MaxValue);
    private readonly List<TouchReport> _reported = [];
    private readonly List<SessionId> _refused = [], _deferred = [];
    private ulong _requested, _sentToQuorum;
    private LogIndex _retryAfter;       // retry unrecorded touches once an entry after this index is applied
    // Retry unrecorded touches by this time even if nothing was applied, so that their sessions do not expire.
    private Instant _retryAt;
    private Instant _reportAt = Instant.Origin;
    // The earliest time to send another touch report while earlier ones are unanswered. After a report times out it is Never, so that only
    // one is in flight.
    private Instant _pipelineAt;
    private (Term Term, LogIndex Index) _stop;   // the first StopWrites entry that this member appended in that term

    /// <summary>The sequence number of the latest ReadIndex request that is confirmed, and whose read index is applied locally.</summary>
    public ulong Confirmed { get; private set; }

    /// <summary>The sequence number of the latest ReadIndex request sent to the leader in a touch report.</summary>
    public ulong Reported { get; private set; }

    /// <summary>The latest confirmed read index that is still waiting to be applied locally; null if there is none.</summary>
    public LogIndex? LastToApply => _toApply.Count > 0 ? _toApply[_toApply.Count - 1].Index : null;

    /// <summary>Leader only: the number of ReadIndex requests and follower touch reports that await confirmation by a quorum.</summary>
    public int Pending => _requests.Count + _pendingReports.Count;

    /// <summary>When to retry the touches that the leader could not record yet.</summary>
    public Instant RetryDeadline => context.Front.Touches.HasUnrecorded ? _retryAt : Instant.Never;

    /// <summary>When the next touch report is due, or a response is overdue.</summary>
    public Instant Deadline
    {
        get
        {
            if (!context.Leader.IsAnother)
                return Instant.Never;
            var reports = context.Front.TouchReports;
            var needsProbe = unanswered.IsWaiting && reports.Outstanding == 0;
            var next = _requested > Reported ? Instant.Origin
                : reports.HasHeard || needsProbe ? _reportAt
                : Instant.Never;
            return reports.Number == 0 ? next : Instant.Earlier(reports.SentAt + ReportTimeout, Instant.Later(next, _pipelineAt));
        }
    }

    /// <summary>
    /// How long to wait for a response before resending a touch report. A lost report can hold up all of this member's touches for that
    /// long, so the timeout is capped at a third of the minimum session timeout.
    /// </summary>
    private TimeSpan ReportTimeout =>
        _raft.ElectionTimeout < _settings.MinSessionTimeout / 3 ? _raft.ElectionTimeout : _settings.MinSessionTimeout / 3;

    /// <summary>The read index: a sync is answered only after everything committed at its start is applied.</summary>
    private LogIndex IndexToApply => _raft.Committed;

    /// <summary>
    /// Whether a StopWrites entry is committed. An export then waits for one session timeout, so no pong may extend a lease any more, not
    /// even at a member that has yet to apply the entry.
    /// </summary>
    private bool IsStopCommitted => context.Machine.WritesAreStopped || (_stop.Term == _raft.Term && _stop.Index <= _raft.Committed);

    /// <summary>Records that this leader's last entry is a StopWrites entry.</summary>
    public void StopAppended()
    {
        if (_stop.Term != _raft.Term)
            _stop = (_raft.Term, _raft.Log.Last);
    }

    /// <summary>
    /// Registers a ReadIndex request and returns its sequence number. The request is complete once <see cref="Confirmed"/> reaches that
    /// number.
    /// </summary>
    public ulong Request() => ++_requested;

    /// <summary>Discards in-flight ReadIndex state after a leader or term change, so that unconfirmed requests are issued again.</summary>
    public void Restart()
    {
        _requests.Clear();
        _pendingReports.Clear();
        _toApply.Clear();
        _sentToQuorum = Confirmed;
    }

    /// <summary>
    /// Starts confirmation rounds for new ReadIndex requests, and releases the pongs and syncs whose requests are confirmed.
    /// </summary>
    public void Advance(Effects effects)
    {
        RetryTouches();
        if (_raft.IsEstablishedLeader)
            AdvanceAsLeader(effects);
        while (_toApply.Count > 0 && _toApply[0].Index <= _raft.Applied)
            Confirm(_toApply.Dequeue().Local, effects);
        // Pongs need not wait for the read index to be applied. But if applying lags for SlowDiskTimeout, stop sending them, so that
        // clients move to a member with newer data.
        if (_toApply.Count > 0 && context.Now.Instant < _toApply[0].At + Raft.SlowDiskTimeout && !IsStopCommitted)
            context.Front.PongsConfirmed(_toApply[_toApply.Count - 1].Local, effects);
    }

    private void RetryTouches()
    {
        var now = context.Now.Instant;
        if (context.Front.Touches.HasUnrecorded)
        {
            if (_raft.Applied <= _retryAfter && now < _retryAt)
                return;
            context.Front.Touches.RetryUnrecorded(context.Now);
        }
        _retryAfter = _raft.Applied;
        _retryAt = now + _settings.HeartbeatInterval;
    }

    private void AdvanceAsLeader(Effects effects)
    {
        if (_requested > _sentToQuorum)
        {
            _sentToQuorum = _requested;
            _requests.Enqueue(new(_requested, _raft.RequestReadIndex(), IndexToApply));
        }
        var confirmed = _raft.ConfirmRounds();
        while (_requests.Count > 0 && _requests[0].Round <= confirmed)
        {
            var request = _requests.Dequeue();
            _toApply.Enqueue(new(request.Local, request.Index, context.Now.Instant));
        }
        while (_pendingReports.Count > 0 && _pendingReports[0].Round <= confirmed)
            Respond(_pendingReports.Dequeue(), effects);
    }

    private void Confirm(ulong request, Effects effects)
    {
        Invariant.Holds(request <= _requested);
        Confirmed = Math.Max(Confirmed, request);
        context.Front.Confirmed(request, effects);
    }

    /// <summary>Processes another member's touch report. The response is sent once leadership is confirmed.</summary>
    public void ReportReceived(ServerId from, in PeerMessage message, Effects effects)
    {
        if (!_raft.IsEstablishedLeader || !TouchReports.TryRead(message.Body, out var number, _reported))
            return;
        _refused.Clear();
        _deferred.Clear();
        foreach (var report in _reported)
            switch (IsStopCommitted ? TouchReportResult.NotYet : context.Front.Touches.TouchReported(report, context.Now))
            {
                case TouchReportResult.Refused:
                    _refused.Add(report.Session);
                    break;
                case TouchReportResult.NotYet:
                    _deferred.Add(report.Session);
                    break;
            }
        var needsRound = !_raft.IsConfirmedBy(from, message);
        var round = needsRound ? _raft.RequestReadIndex() : 0;
        var received = new PendingReport(from, number, round, IndexToApply, _refused.ToArray(), _deferred.ToArray());
        // Respond in order, because a follower accepts a response only for its oldest outstanding report.
        if (needsRound || HasPendingReport(from))
            _pendingReports.Enqueue(received);
        else
            Respond(received, effects);
    }

    private bool HasPendingReport(ServerId from)
    {
        for (var i = 0; i < _pendingReports.Count; i++)
            if (_pendingReports[i].From == from)
                return true;
        return false;
    }

    private void Respond(in PendingReport report, Effects effects)
    {
        Invariant.Holds(_raft.IsEstablishedLeader && report.Index <= _raft.Committed);
        context.Links.Body.Clear();
        TouchReports.WriteResponse(context.Links.Body, report.Number, report.Index, report.Refused, report.Deferred);
        context.Links.Send(report.From, PeerKind.Confirmed, context.Links.Body.Written, effects);
    }

    /// <summary>Processes the leader's response to the oldest outstanding touch report.</summary>
    public void ResponseReceived(ReadOnlySpan<byte> body, Effects effects)
    {
        var reports = context.Front.TouchReports;
        if (!TouchReports.TryReadResponse(body, out var number, out var index, _refused, _deferred))
            return;
        if (number == 0 || number != reports.Number)
            return;   // not for the oldest outstanding report: either stale, or an earlier report or response was lost
        unanswered.EndWait();
        foreach (var session in _refused)
            context.Front.TouchRefused(session, effects);
        if (_deferred.Count > 0)
        {
            context.Front.Touches.Deferred(_deferred);
            _retryAfter = index;
        }
        if (reports.Round != 0)
            _toApply.Enqueue(new(reports.Round, index, context.Now.Instant));
        reports.Answered(isComplete: _deferred.Count == 0);
    }

    /// <summary>Sends the next touch report if there is something to report, or repeats the touches whose response is overdue.</summary>
    public void SendReport(Effects effects)
    {
        var reports = context.Front.TouchReports;
        if (!context.Leader.IsAnother)
            return;
        var now = context.Now.Instant;
        if (reports.Number != 0 && _raft.TryConsume(Failpoint.ReportLost))
        {
            reports.GiveUp();
            Reported = Confirmed;
        }
        if (now < Deadline)
            return;
        // After a timeout, stop pipelining and merge all outstanding touches into one report, so that a single response confirms them all.
        var isOverdue = reports.Number != 0 && now >= reports.SentAt + ReportTimeout;
        if (isOverdue && reports.Outstanding > 1)
        {
            reports.GiveUp();
            Reported = Confirmed;
        }
        _reportAt = now + _settings.HeartbeatInterval;
        _pipelineAt = isOverdue ? Instant.Never : now + _settings.PipelineInterval;
        context.Links.Body.Clear();
        var atMost = (context.Limits.PeerFrameBytes - TouchReports.HeaderLength - PeerCodec.HeaderBytes) / TouchReports.ReportLength;
        if (isOverdue && reports.Number != 0)
            reports.Repeat(context.Links.Body, atMost, now);
        else if (reports.Write(context.Links.Body, _requested, atMost, now))
            Reported = _requested;
        context.Links.Send(context.Leader.Id, PeerKind.TouchReport, context.Links.Body.Written, effects);
        Invariant.Holds(Reported <= _requested);
    }
}
