namespace Quorate.Kernel.Clients;

/// <summary>Close-only mode: the client's only job is to close the session of another client, whose process has exited.</summary>
/// <remarks>
/// It attaches the session and closes it. Unlike the owner of a session, it tries again when the connection is lost. It ends as
/// <see cref="SessionState.Closed"/>, or as <see cref="SessionState.Expired"/> if the servers do not know the id with this password.
/// <para>Each attach renews the session. So the client asks for the shortest timeout, in case it is cut off or killed before the close,
/// and it gives up when a server demands an identity that it does not have.</para>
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
            return LinkFault.Broken;   // the session has moved, for example to a second client that closes it
        return LinkFault.None;
    }
}
