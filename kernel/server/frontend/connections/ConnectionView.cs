using Quorate.Kernel.StateMachine;

namespace Quorate.Kernel.Frontend;

/// <summary>The details of a connection that the cons command prints. Latencies are in milliseconds.</summary>
internal readonly ref struct ConnectionView
{
    public required ConnectionId Id { get; init; }
    /// <summary>Address and port.</summary>
    public required ReadOnlySpan<byte> Endpoint { get; init; }
    /// <summary>Whether the server has stopped reading from the connection.</summary>
    public required bool IsThrottled { get; init; }
    /// <summary>The number of unanswered requests.</summary>
    public required int Outstanding { get; init; }
    public required ConnectionStatistics Statistics { get; init; }
    /// <summary>
    /// The deadline of the handshake, or the expiry time of the session; <see cref="Instant.Never"/> on a member that has no session
    /// timers.
    /// </summary>
    public required Instant Deadline { get; init; }
    /// <summary>
    /// The session id, or <c>SessionId.None</c> until the handshake completes. <c>TimeoutMilliseconds</c> and <c>Established</c> are
    /// meaningful only with a session.
    /// </summary>
    public required SessionId Session { get; init; }
    public int TimeoutMilliseconds { get; init; }
    public WallTime Established { get; init; }
}
