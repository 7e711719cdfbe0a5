namespace Quorate.Kernel.Frontend;

/// <summary>
/// Back-pressure. When too many requests or bytes are unanswered, on a connection or in total, the server stops reading from connections.
/// It resumes at half of the limit. Nothing is dropped: frames that the host has already read are still handled.
/// </summary>
/// <remarks>
/// Pings of a connection that is not being read stay in its stream, so the server touches the session itself
/// (docs/design/flow.md#throttled-connections). This can only delay expiry, which is safe. The session of a dead client must still expire,
/// so the touches end after the longest session timeout, or sooner if the client reads none of its replies.
/// </remarks>
internal sealed partial class Throttle(Settings settings, Limits limits, Connections connections, Touches touches)
{
    /// <summary>For how many session timeouts a throttled session is kept alive while its client reads no replies.</summary>
    private const int UnreadTimeoutsMax = 3;

    private readonly List<Connection> _throttled = [];
    private int _throttledForTotal;
    private Instant _touchAt = Instant.Never;

    /// <summary>The next time to touch the sessions of throttled connections.</summary>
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

    /// <summary>Counts an answered request, and resumes reading from its connection at half of the connection's limit.</summary>
    public void Answered(Connection connection, int bytes, Effects effects)
    {
        connections.CountUnanswered(connection, -1, -bytes);
        ref readonly var traffic = ref connection.Traffic;
        Invariant.Holds(traffic.Unanswered >= 0 && traffic.UnansweredBytes >= 0);
        if (traffic.Unanswered <= limits.RequestsPerConnection / 2 && traffic.UnansweredBytes <= limits.RequestBytesPerConnection / 2)
            RemoveReason(connection, ThrottleReasons.OwnUnanswered, effects);
    }

    /// <summary>Records that a client does not read its replies.</summary>
    public void Stalled(Connection connection)
    {
        connections.SetStalled(connection, true);
        connection.Throttle.BeginUnread(connection.Traffic.Unanswered, connection.Traffic.UnansweredBytes);
        connection.Throttle.RecordProgress(connections.Now.Instant);
    }

    /// <summary>Records that a stalled client has read a part of its replies. So it is slow, but not frozen.</summary>
    public void Progressed(Connection connection) => connection.Throttle.RecordProgress(connections.Now.Instant);

    /// <summary>
    /// Counts a frame of a stalled client. Pings and writes are answered although the client does not read, so only throttling limits
    /// their replies.
    /// </summary>
    public void CountUnread(Connection connection, int bytes, Effects effects)
    {
        if (!connection.Traffic.IsStalled)
            return;
        connection.Throttle.CountUnread(bytes);
        if (ReachesOwnLimit(connection.Throttle.UnreadRequests, connection.Throttle.UnreadBytes))
            AddReason(connection, ThrottleReasons.UnreadReplies, effects);
    }

    /// <summary>Records that a client has read replies. So the client is alive, even if it stays throttled for another reason.</summary>
    public void Drained(Connection connection, Effects effects)
    {
        connections.SetStalled(connection, false);
        connection.Throttle.RestartClock(connections.Now.Instant);
        RemoveReason(connection, ThrottleReasons.UnreadReplies, effects);
    }

    /// <summary>Resumes reading from connections that were throttled for the total limit, once the total is at half of it.</summary>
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

    /// <summary>Touches the sessions of throttled connections.</summary>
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
