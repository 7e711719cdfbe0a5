namespace Quorate.Kernel.Frontend;

/// <summary>
/// Back-pressure. When too many requests or bytes are unanswered, on a connection or in total, the server stops reading from connections.
/// It resumes at half of the limit. Nothing is dropped: frames that the host has already read are still handled.
/// </summary>
/// <remarks>
/// Pings of a connection that is not being read stay in its stream, so the server touches the session itself
/// (docs/design.md#held-connections). This can only delay expiry, which is safe. It ends after the longest session timeout, so that the
/// session of a dead client expires.
/// </remarks>
internal sealed class Throttle(Settings settings, Limits limits, Connections connections, Touches touches)
{
    private readonly List<Connection> _held = [];
    private int _heldForAll;
    private Instant _touchAt = Instant.Never;

    /// <summary>The next time to touch the sessions of held connections.</summary>
    public Instant NextDeadline => _touchAt;

    /// <summary>Counts a received request, and stops reading if a limit is reached.</summary>
    public void RequestReceived(Connection connection, int bytes, Effects effects)
    {
        connections.CountUnanswered(connection, 1, bytes);
        if (connection.Unanswered >= limits.RequestsPerConnection || connection.UnansweredBytes >= limits.RequestBytesPerConnection)
            Hold(connection, ThrottleReasons.OwnUnanswered, effects);
        if (connections.Unanswered >= limits.RequestsOutstanding)
            Hold(connection, ThrottleReasons.TotalUnanswered, effects);
    }

    /// <summary>Counts an answered request, and resumes reading from its connection at half of the connection's limit.</summary>
    public void Answered(Connection connection, int bytes, Effects effects)
    {
        connections.CountUnanswered(connection, -1, -bytes);
        Invariant.Holds(connection.Unanswered >= 0 && connection.UnansweredBytes >= 0);
        if (connection.Unanswered <= limits.RequestsPerConnection / 2 && connection.UnansweredBytes <= limits.RequestBytesPerConnection / 2)
            Release(connection, ThrottleReasons.OwnUnanswered, effects);
    }

    /// <summary>Records that a client does not read its replies.</summary>
    public void Stalled(Connection connection)
    {
        connections.SetStalled(connection, true);
        connection.Unread = (connection.Unanswered, connection.UnansweredBytes);
    }

    /// <summary>
    /// Counts a frame of a stalled client. Pings and writes are answered although it does not read, so only a hold limits their replies.
    /// </summary>
    public void CountUnread(Connection connection, int bytes, Effects effects)
    {
        if (!connection.IsStalled)
            return;
        connection.Unread = (connection.Unread.Requests + 1, connection.Unread.Bytes + bytes);
        if (connection.Unread.Requests >= limits.RequestsPerConnection || connection.Unread.Bytes >= limits.RequestBytesPerConnection)
            Hold(connection, ThrottleReasons.UnreadReplies, effects);
    }

    /// <summary>Records that a client has read replies. So it is alive, even if its connection stays held for another reason.</summary>
    public void Drained(Connection connection, Effects effects)
    {
        connections.SetStalled(connection, false);
        connection.HeldSince = connections.Now.Instant;
        Release(connection, ThrottleReasons.UnreadReplies, effects);
    }

    /// <summary>Resumes reading from connections that were held for the total limit, once the total is at half of it.</summary>
    public void Relax(Effects effects)
    {
        if (_heldForAll > 0 && connections.Unanswered <= limits.RequestsOutstanding / 2)
            ReleaseAll(effects);
    }

    /// <summary>Adds a reason not to read from a connection.</summary>
    public void Hold(Connection connection, ThrottleReasons reason, Effects effects)
    {
        if (connection.Held == ThrottleReasons.None)
            Begin(connection, effects);
        if (reason == ThrottleReasons.TotalUnanswered && (connection.Held & reason) == 0)
            _heldForAll++;
        connection.Held |= reason;
    }

    /// <summary>Removes a reason not to read from a connection. Reading resumes when no reason is left.</summary>
    public void Release(Connection connection, ThrottleReasons reason, Effects effects)
    {
        if ((connection.Held & reason) == 0)
            return;
        if (reason == ThrottleReasons.TotalUnanswered)
            _heldForAll--;
        Invariant.Holds(_heldForAll >= 0);
        connection.Held &= ~reason;
        if (connection.Held == ThrottleReasons.None && !connection.IsGone)
            effects.Throttle(connection.Id, isThrottled: false);
    }

    /// <summary>Touches the sessions of held connections.</summary>
    public void Tick()
    {
        var now = connections.Now;
        if (now.Instant < _touchAt)
            return;
        ForgetReleased();
        foreach (var connection in _held)
            if (now.Instant - connection.HeldSince <= settings.MaxSessionTimeout)
                touches.KeepAlive(connection, now);
        _touchAt = _held.Count == 0 ? Instant.Never : now.Instant + settings.MinSessionTimeout / 3;
    }

    private void Begin(Connection connection, Effects effects)
    {
        effects.Throttle(connection.Id, isThrottled: true);
        connection.HeldSince = connections.Now.Instant;
        if (connection.IsListedHeld)
            return;
        connection.IsListedHeld = true;
        if (_held.Count == 0)
            _touchAt = connections.Now.Instant + settings.MinSessionTimeout / 3;
        _held.Add(connection);
    }

    private void ReleaseAll(Effects effects)
    {
        foreach (var connection in _held)
            Release(connection, ThrottleReasons.TotalUnanswered, effects);
        ForgetReleased();
    }

    private void ForgetReleased()
    {
        var kept = 0;
        for (var i = 0; i < _held.Count; i++)
        {
            var connection = _held[i];
            if (connection.IsGone)
                Forget(connection);
            connection.IsListedHeld = connection.Held != ThrottleReasons.None;
            if (connection.IsListedHeld)
                _held[kept++] = connection;
        }
        _held.RemoveRange(kept, _held.Count - kept);
    }

    private void Forget(Connection gone)
    {
        if ((gone.Held & ThrottleReasons.TotalUnanswered) != 0)
            _heldForAll--;
        gone.Held = ThrottleReasons.None;
    }
}
