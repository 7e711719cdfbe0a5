namespace Quorate;

/// <summary>Specifies the session state as known to the client.</summary>
public enum SessionState : byte
{
    /// <summary>No server has granted a session yet.</summary>
    Connecting,
    /// <summary>The session is attached to a server.</summary>
    Connected,
    /// <summary>The connection was lost. The session may still be alive; the client is reconnecting to find out.</summary>
    Suspended,
    /// <summary>A server reported that the session has expired. Create a new client to open a new session.</summary>
    Expired,
    /// <summary>The caller closed the session.</summary>
    Closed,
    /// <summary>A server rejected a credential.</summary>
    AuthFailed,
}
