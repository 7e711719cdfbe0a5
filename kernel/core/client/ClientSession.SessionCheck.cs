namespace Quorate.Kernel.Clients;

/// <summary>
/// Detection of an ended session when servers do not report it but only close the connection, because they have lost their data or were
/// restored.
/// </summary>
/// <remarks>
/// A server closes the connection of a client that has seen a later zxid than the server's own. The client then tries another server, which
/// is right if the first one is behind. But if all servers have lost what the client has seen, all of them close the connection forever.
/// <para>So when the connection has been lost for a session timeout and a server closes it during the handshake, the client asks the same
/// server for a new session. A server that opens one has applied everything committed so far. If it closes the connection for the old
/// session again, its history differs, and the old session is over. A server without a leader opens no session, so an outage ends no
/// session.</para>
/// </remarks>
internal sealed partial class ClientSession
{
    private SessionCheck _sessionCheck;
    private Instant _lostAt;   // when the last connection of the session closed

    private enum SessionCheck : byte
    {
        None,
        /// <summary>The server closed the connection. The client asks it for a new session.</summary>
        NewSession,
        /// <summary>The server opened a new session. The client asks it for the old one again.</summary>
        OldSession,
    }

    /// <summary>Handles a connection that the server closed instead of answering the ConnectRequest.</summary>
    private void ClosedDuringHandshake(ClientEffects effects)
    {
        var mayHaveExpired = Session != SessionId.None && !_onlyCloses && _now - _lostAt >= Timeout;
        if (_sessionCheck == SessionCheck.OldSession)
            End(SessionState.Expired, ErrorCode.SessionExpired, effects);
        else if (_sessionCheck == SessionCheck.None && mayHaveExpired)
            StartSessionCheck(SessionCheck.NewSession);
        else
            _sessionCheck = SessionCheck.None;
    }

    /// <summary>Handles the answer to the request for a new session. That session has the shortest timeout and just expires.</summary>
    private LinkFault HandleNewSession(bool isRefused, ClientEffects effects)
    {
        if (isRefused)
            return LinkFault.Refused;
        effects.Close(_link);
        StartSessionCheck(SessionCheck.OldSession);
        return LinkFault.None;
    }

    private void AskForNewSession(ClientEffects effects) =>
        ConnectRequest.Write(effects.Writer, Zxid.Zero, timeoutMilliseconds: 0, SessionId.None, _password);

    /// <summary>Connects to the same server again at once.</summary>
    private void StartSessionCheck(SessionCheck check)
    {
        _sessionCheck = check;
        _phase = Phase.Disconnected;
        _deadline = _now;
    }
}
