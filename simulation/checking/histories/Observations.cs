namespace Quorate.Simulation.Histories;

/// <summary>A watch event that a client received. There is one for each notification frame, however many watchers it triggers.</summary>
/// <param name="Client">The client.</param>
/// <param name="Session">The session.</param>
/// <param name="Connection">The number of the client's connection, from 1.</param>
/// <param name="What">The kind of event.</param>
/// <param name="Path">The path in the event.</param>
/// <param name="Zxid">The zxid in the header: that of the change, or −1 for an event in reply to a setWatches.</param>
/// <param name="At">When the event arrived.</param>
internal sealed record ObservedEvent(int Client, SessionId Session, int Connection, WatchEvent What, string Path, Zxid Zxid, TrueTime At)
{
    /// <summary>
    /// The placeholder zxid of the events that a setWatches triggers for changes that the client missed while disconnected.
    /// </summary>
    public static readonly Zxid CaughtUp = new(-1);

    /// <inheritdoc/>
    public override string ToString() => $"{What} {Path} at {Zxid} for client {Client}, session {Session}, connection {Connection}";
}

/// <summary>The kinds of session changes that a client notices.</summary>
internal enum SessionChange : byte
{
    /// <summary>A server accepted the session on a new connection.</summary>
    Connected,
    /// <summary>A read-only server accepted a new connection, without any guarantee for the session.</summary>
    ReadOnly,
    /// <summary>The connection is closed. The session may still exist.</summary>
    Disconnected,
    /// <summary>A server reported that the session has expired.</summary>
    Expired,
    /// <summary>The client's closeSession was answered, or the client abandoned the session.</summary>
    Closed,
}

/// <summary>A session change that a client noticed.</summary>
/// <param name="Client">The client.</param>
/// <param name="What">The kind of change.</param>
/// <param name="Session">The session.</param>
/// <param name="Connection">The number of the client's connection, from 1.</param>
/// <param name="Server">The member at the other end.</param>
/// <param name="Timeout">The negotiated timeout, for <see cref="SessionChange.Connected"/>.</param>
/// <param name="Asked">When the ConnectRequest was sent, for <see cref="SessionChange.Connected"/>.</param>
/// <param name="At">When the client noticed the change.</param>
/// <param name="CompleteThrough">
/// If the server closed the connection and no byte was lost, the zxid up to which all watch events must have arrived.
/// </param>
internal sealed record ObservedSession(
    int Client, SessionChange What, SessionId Session, int Connection, ServerId Server, TimeSpan Timeout, TrueTime Asked, TrueTime At,
    Zxid CompleteThrough = default)
{
    /// <inheritdoc/>
    public override string ToString() => $"session {Session} of client {Client} {What}, connection {Connection} to member {Server}";
}
