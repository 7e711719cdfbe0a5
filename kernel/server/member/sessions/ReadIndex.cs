using Quorate.Kernel.Consensus;
using Quorate.Kernel.Frontend;

namespace Quorate.Kernel.Members;

/// <summary>
/// Read index requests. Pongs and syncs wait until a quorum has confirmed that the leader still led after they had arrived
/// (docs/design.md#confirmed-pongs). The leader requests a read index itself. Another member sends the leader one touch report for all its
/// clients. Only syncs also wait for the entries that were committed before (docs/design/consensus.md#slow-disks).
/// </summary>
internal sealed partial class ReadIndex(ServerContext context, UnansweredReports unanswered)
{
    /// <summary>
    /// A read index that clients of this member wait for: its local number, its number in consensus, and the entry that must be applied.
    /// </summary>
    private readonly record struct LeaderRequest(ulong Local, ulong Round, LogIndex Index);

    /// <summary>A touch report of another member that waits for its read index. Its round is 0 if it needs none.</summary>
    private readonly record struct PendingReport(
        ServerId From, ulong Number, ulong Round, LogIndex Index, SessionId[] Refused, SessionId[] Deferred);

    /// <summary>A read index confirmed by the leader, waiting until this member has applied the entry.</summary>
    private readonly record struct ConfirmedRequest(ulong Local, LogIndex Index, Instant At);

    private readonly Raft _raft = context.Raft;
    private readonly Settings _settings = context.Settings;
    private readonly Ring<LeaderRequest> _requests = new(int.MaxValue);
    private readonly Ring<PendingReport> _pendingReports = new(int.MaxValue);
    private readonly Ring<ConfirmedRequest> _toApply = new(int.MaxValue);
    private readonly List<TouchReport> _reported = [];
    private readonly List<SessionId> _refused = [], _deferred = [];
    private ulong _requested, _sentToQuorum;
    private LogIndex _retryAfter;       // touches that did not count are tried again when an entry after this index is applied
    private Instant _retryAt;           // at the latest they are tried again at this time, which keeps their sessions alive
    private Instant _reportAt = Instant.Origin;
    private Instant _pipelineAt;        // when a further report may follow outstanding ones; never after a response was overdue

    /// <summary>The number of the last confirmed request.</summary>
    public ulong Confirmed { get; private set; }

    /// <summary>The number of the last request that a touch report has carried to the leader.</summary>
    public ulong Reported { get; private set; }

    /// <summary>The entry that must be applied for the last request that the leader has confirmed; null if none waits.</summary>
    public LogIndex? LastToApply => _toApply.Count > 0 ? _toApply[_toApply.Count - 1].Index : null;

    /// <summary>Leader only: the number of requests that are not confirmed, those of other members included.</summary>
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
    /// The time after which a touch report is repeated. Until then no other touch may reach the leader. So the time stays well below the
    /// shortest session timeout, even if the election timeout has grown.
    /// </summary>
    private TimeSpan ReportTimeout =>
        _raft.ElectionTimeout < _settings.MinSessionTimeout / 3 ? _raft.ElectionTimeout : _settings.MinSessionTimeout / 3;

    /// <summary>The entry that must be applied before a sync is answered. It must see everything committed when it started.</summary>
    private LogIndex IndexToApply => _raft.Committed;

    /// <summary>Requests a read index and returns its number. It is confirmed when <see cref="Confirmed"/> reaches it.</summary>
    public ulong Request() => ++_requested;

    /// <summary>Starts anew with another leader or in another term. Requests that are not confirmed are made again.</summary>
    public void Restart()
    {
        _requests.Clear();
        _pendingReports.Clear();
        _toApply.Clear();
        _sentToQuorum = Confirmed;
    }

    /// <summary>Requests read indexes from the quorum, and releases what waited for confirmed ones.</summary>
    public void Advance(Effects effects)
    {
        RetryTouches();
        if (_raft.IsEstablishedLeader)
            AdvanceAsLeader(effects);
        while (_toApply.Count > 0 && _toApply[0].Index <= _raft.Applied)
            Confirm(_toApply.Dequeue().Local, effects);
        // A member that stays behind sends no more pongs, so that its clients move to one with newer data.
        if (_toApply.Count > 0 && context.Now.Instant < _toApply[0].At + Raft.SlowDiskTimeout)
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
            switch (context.Front.Touches.TouchReported(report, context.Now))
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
        if (needsRound || HasPendingReport(from))   // a member takes only the response to its oldest report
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
            return;   // the response is late, or an earlier report has none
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
        // After a loss, or while responses are slow, one report at a time carries all touches. Then a single response confirms everything.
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
