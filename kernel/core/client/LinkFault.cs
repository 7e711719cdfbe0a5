namespace Quorate.Kernel.Clients;

/// <summary>
/// The reasons why a client connection failed or was closed. <see cref="OtherSession"/> and all later values are protocol violations by the
/// server.
/// </summary>
internal enum LinkFault : byte
{
    /// <summary>No error.</summary>
    None,
    /// <summary>The server could not be reached.</summary>
    Unreachable,
    /// <summary>The connection broke or was closed by the server.</summary>
    Broken,
    /// <summary>The server did not answer the ConnectRequest in time.</summary>
    HandshakeTimedOut,
    /// <summary>The server rejected the request for a new session.</summary>
    Refused,
    /// <summary>
    /// For two thirds of the session timeout, no reply has proved contact with a leader. The server may have lost its leader.
    /// </summary>
    Unconfirmed,
    /// <summary>The server returned an error when the client re-registered its watches after a reconnect.</summary>
    WatchesNotSet,
    /// <summary>The server's ConnectResponse has a different session id than the client asked to resume.</summary>
    OtherSession,
    /// <summary>The server sent a frame that cannot be decoded.</summary>
    Unreadable,
    /// <summary>The server sent a reply that does not match the oldest request.</summary>
    OutOfOrder,
    /// <summary>The server sent a reply with an older zxid than the session had seen.</summary>
    ZxidWentBack,
}
