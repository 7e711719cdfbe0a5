namespace Quorate.Kernel.Frontend;

/// <summary>
/// Back-pressure. When too many requests or bytes are unanswered, on a connection or in total, the server stops reading from connections.
/// It resumes at half of the limit. Nothing is dropped: frames that the host has already read are still handled.
/// </summary>
/// <remarks>
/// The server cannot see the pings of a connection that it is not reading, so it keeps the session alive on the client's behalf
/// (docs/design/flow.md#throttled-connections). This can only delay expiry, which is safe. A dead client's session must still expire, so
/// these keep-alives stop after the maximum session timeout, or sooner if the client reads none of its replies.
/// </remarks>
internal sealed partial class Throttle(Settings settings, Limits limits, Connections connections, Touches touches)
{
    /// <summary>For how many session timeouts a throttled session is kept alive while its client reads no replies.</summary>
    private const int UnreadTimeoutsMax = 3;

    private readonly List<Connection> _throttled = [];
    private int _throttledForTotal;
    private Instant _touchAt = Instant.Never;

    /// <summary>The next time at which the sessions of throttled connections must be renewed.</summary>
    public Instant NextDeadline => _touchAt;

    /// <summary>Counts a received request, and stops reading if a limit is reached.</summary>
    public void RequestReceived(Connection connection, int bytes, Effects effects)
    {
        connections.CountUnanswered(connection, 1, bytes);
        if (ReachesOwnLimit(connection.Traffic.Unanswered, connection.Traffic.UnansweredBytes))
            AddReason(connection, ThrottleReasons.OwnUnanswered, effects);
        if (connections.Unanswered >= limits.RequestsOutstanding)
            AddReason(connection, ThrottleReasons.TotalUnanswered, effects);
    }

    /// <summary>
    /// Counts an answered request. Resumes reading from the connection once its unanswered requests and bytes have dropped to half of their
    /// limits.
    /// </summary>
    public void Answered(Connection connection, int bytes, Effects effects)
    {
        connections.CountUnanswered(connection, -1, -bytes);
        ref readonly var traffic = ref connection.Traffic;
        Invariant.Holds(traffic.Unanswered >= 0 && traffic.UnansweredBytes >= 0);
        if (traffic.Unanswered <= limits.RequestsPerConnection / 2 && traffic.UnansweredBytes <= limits.RequestBytesPerConnection / 2)
            RemoveReason(connection, ThrottleReasons.OwnUnanswered, effects);
    }

    /// <summary>Records that a client has stopped reading its replies.</summary>
    public void Stalled(Connection connection)
    {
        connections.SetStalled(connection, true);
        connection.Throttle.BeginUnread(connection.Traffic.Unanswered, connection.Traffic.UnansweredBytes);
        connection.Throttle.RecordProgress(connections.Now.Instant);
    }

    /// <summary>
    /// Records that a stalled client has read some of its replies. It is slow rather than frozen, so its session continues to be kept
    /// alive.
    /// </summary>
    public void Progressed(Connection connection) => connection.Throttle.RecordProgress(connections.Now.Instant);

    /// <summary>
    /// Counts a frame from a client that has stopped reading its replies, and throttles the connection at its limit. Pings and writes are
    /// still answered for such a client, so their replies would otherwise pile up without bound.
    /// </summary>
    public void CountUnread(Connection connection, int bytes, Effects effects)
    {
        if (!connection.Traffic.IsStalled)
            return;
        connection.Throttle.CountUnread(bytes);
        if (ReachesOwnLimit(connection.Throttle.UnreadRequests, connection.Throttle.UnreadBytes))
            AddReason(connection, ThrottleReasons.UnreadReplies, effects);
    }

    /// <summary>
    /// Records that a stalled client has read all its buffered replies. This proves that it is alive, so the time limit on keeping its
    /// session alive restarts, even if it stays throttled for another reason.
    /// </summary>
    public void Drained(Connection connection, Effects effects)
    {
        connections.SetStalled(connection, false);
        connection.Throttle.RestartClock(connections.Now.Instant);
        RemoveReason(connection, ThrottleReasons.UnreadReplies, effects);
    }

    /// <summary>
    /// Lifts the throttling caused by the server-wide limit on unanswered requests, once their number has dropped to half of that limit.
    /// </summary>
    public void Relax(Effects effects)
    {
        if (_throttledForTotal > 0 && connections.Unanswered <= limits.RequestsOutstanding / 2)
            ReleaseAll(effects);
    }

    /// <summary>Adds a reason not to read from a connection.</summary>
    public void AddReason(Connection connection, ThrottleReasons reason, Effects effects)
    {
        if (!connection.Throttle.IsThrottled)
            Begin(connection, effects);
        if (reason == ThrottleReasons.TotalUnanswered && !connection.Throttle.Has(reason))
            _throttledForTotal++;
        connection.Throttle.Add(reason);
    }

    /// <summary>Removes a reason not to read from a connection. Reading resumes when no reason is left.</summary>
    public void RemoveReason(Connection connection, ThrottleReasons reason, Effects effects)
    {
        if (!connection.Throttle.Has(reason))
            return;
        if (reason == ThrottleReasons.TotalUnanswered)
            _throttledForTotal--;
        Invariant.Holds(_throttledForTotal >= 0);
        connection.Throttle.Remove(reason);
        if (!connection.Throttle.IsThrottled && !connection.IsGone)
            effects.Throttle(connection.Id, isThrottled: false);
    }

    /// <summary>Keeps the sessions of throttled connections alive, since their pings are not being read.</summary>
    public void Tick()
    {
        var now = connections.Now;
        if (now.Instant < _touchAt)
            return;
        ForgetReleased();
        foreach (var connection in _throttled)
            if (now.Instant - connection.Throttle.Since <= settings.MaxSessionTimeout && !IsFrozen(connection, now.Instant))
                touches.KeepAlive(connection, now);
        _touchAt = _throttled.Count == 0 ? Instant.Never : now.Instant + settings.MinSessionTimeout / 3;
    }

    private static bool IsFrozen(Connection connection, Instant now) =>
        connection.Traffic.IsStalled && now - connection.Throttle.ProgressAt > UnreadTimeoutsMax * connection.Timeout;

    private bool ReachesOwnLimit(int requests, long bytes) =>
        requests >= limits.RequestsPerConnection || bytes >= limits.RequestBytesPerConnection;

    private void Begin(Connection connection, Effects effects)
    {
        effects.Throttle(connection.Id, isThrottled: true);
        connection.Throttle.RestartClock(connections.Now.Instant);
        if (connection.Throttle.IsListed)
            return;
        connection.Throttle.EnterList();
        if (_throttled.Count == 0)
            _touchAt = connections.Now.Instant + settings.MinSessionTimeout / 3;
        _throttled.Add(connection);
    }

    private void ReleaseAll(Effects effects)
    {
        foreach (var connection in _throttled)
            RemoveReason(connection, ThrottleReasons.TotalUnanswered, effects);
        ForgetReleased();
    }

    private void ForgetReleased()
    {
        var kept = 0;
        for (var i = 0; i < _throttled.Count; i++)
        {
            var connection = _throttled[i];
            if (connection.IsGone)
                Forget(connection);
            if (connection.Throttle.IsThrottled)
                _throttled[kept++] = connection;
            else
                connection.Throttle.LeaveList();
        }
        _throttled.RemoveRange(kept, _throttled.Count - kept);
    }

    private void Forget(Connection gone)
    {
        if (gone.Throttle.Has(ThrottleReasons.TotalUnanswered))
            _throttledForTotal--;
        gone.Throttle.RemoveAll();
    }
}
