namespace Quorate.Hosts.Tcp;

/// <summary>The traffic of a link so far.</summary>
/// <param name="Sends">A counter that changes when a frame other than a ping is sent.</param>
/// <param name="Receives">A counter that changes when bytes are received, even if they complete no frame and no TLS record.</param>
/// <param name="IsReading">Whether this side has read all that has arrived, and waits for more.</param>
internal readonly record struct LinkActivity(int Sends, int Receives, bool IsReading);

/// <summary>The result of a <see cref="LinkKeepAlive.Check"/>.</summary>
internal enum KeepAliveAction
{
    None,
    Ping,
    Close,
}

/// <summary>The rule for pinging an idle link, and for closing a silent one.</summary>
/// <remarks>
/// A hung proxy still acknowledges packets, so TCP never closes its connections. Time is counted in checks and not read from a clock, so
/// that a paused process does not blame its peers for the pause.
/// </remarks>
internal sealed class LinkKeepAlive
{
    public static readonly TimeSpan CloseAfter = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan PingAfter = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(PeerOptions.KeepAliveCheckSeconds);

    private LinkActivity _previous;
    private TimeSpan _sinceSend, _sinceReceive;

    /// <summary>
    /// Advances the idle timers by one <see cref="CheckInterval"/>, and returns whether to ping the link, close it, or do nothing.
    /// </summary>
    public KeepAliveAction Check(LinkActivity activity)
    {
        _sinceSend = activity.Sends == _previous.Sends ? _sinceSend + CheckInterval : TimeSpan.Zero;
        if (activity.Receives != _previous.Receives)
            _sinceReceive = TimeSpan.Zero;
        else if (activity.IsReading)
            _sinceReceive += CheckInterval;
        _previous = activity;

        if (_sinceReceive >= CloseAfter)
            return KeepAliveAction.Close;
        if (_sinceSend < PingAfter)
            return KeepAliveAction.None;
        _sinceSend = TimeSpan.Zero;
        return KeepAliveAction.Ping;
    }
}
