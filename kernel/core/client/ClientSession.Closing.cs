namespace Quorate.Kernel.Clients;

/// <summary>Close-only mode: the client's only job is to close the session of another client, whose process has exited.</summary>
/// <remarks>
/// The client attaches to the session and sends closeSession. Unlike a session's owner, it retries if the connection is lost. Its final
/// state is <see cref="SessionState.Closed"/>, or <see cref="SessionState.Expired"/> if the servers have no session with this id and
/// password.
/// <para>Each attach renews the session, which delays its expiry if the close then fails. So the client asks for the shortest session
/// timeout, in case it is partitioned or killed before the close, and it stops retrying if a server requires authentication.</para>
/// </remarks>
internal sealed partial class ClientSession
{
    private bool _onlyCloses;

    /// <summary>The password of the session; zeros before a server has granted it.</summary>
    public ReadOnlySpan<byte> Password => _password;

    private int RequestedMilliseconds => _onlyCloses ? 0 : (int)_settings.SessionTimeout.TotalMilliseconds;

    /// <summary>Makes this client close an existing session instead of opening one. Call it before the first tick.</summary>
    public void CloseOnly(SessionId session, ReadOnlySpan<byte> password)
    {
        Invariant.Holds(_link == 0 && session != SessionId.None && password.Length == _password.Length);
        _onlyCloses = true;
        Session = session;
        password.CopyTo(_password);
    }

    /// <summary>Handles a server's refusal to close the session.</summary>
    private LinkFault CloseRefused(ErrorCode error, ClientEffects effects)
    {
        if (error == ErrorCode.SessionExpired)
            End(SessionState.Expired, error, effects);
        else if (error == ErrorCode.SessionClosedRequireSaslAuth)
            End(SessionState.AuthFailed, ErrorCode.AuthFailed, effects);
        else
            // Reconnect and retry. The session has moved to another connection, for example that of a second close-only client.
            return LinkFault.Broken;
        return LinkFault.None;
    }
}
