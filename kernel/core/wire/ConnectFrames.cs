namespace Quorate.Kernel.Wire;

/// <summary>
/// The values of the protocol version field in the handshake. ZooKeeper ignores this field: its clients send 0, and its servers always
/// answer 0. Quorate uses it to negotiate confirmed pongs: ping replies that prove contact with the current leader.
/// </summary>
internal static class ProtocolVersion
{
    /// <summary>The value sent by ZooKeeper.</summary>
    public const int ZooKeeper = 0;

    /// <summary>
    /// "Quor" in ASCII. A client sends this value to ask for confirmed pongs, which means that the server answers a ping only after the
    /// current leader has restarted the session's expiry timer. A server that gives this guarantee echoes the value.
    /// </summary>
    public const int ConfirmedPongs = 0x51756F72;
}

/// <summary>The first frame from a client. It requests a new session or attaches an existing one (docs/protocol.md#handshake).</summary>
internal readonly ref struct ConnectRequest
{
    /// <summary>
    /// Whether the client asks for <see cref="ProtocolVersion.ConfirmedPongs"/>. A server that supports them answers with the same value.
    /// </summary>
    public bool AsksForConfirmedPongs { get; private init; }
    /// <summary>The newest zxid that the client has seen.</summary>
    public Zxid LastZxidSeen { get; private init; }
    /// <summary>The requested session timeout in milliseconds.</summary>
    public int TimeoutMilliseconds { get; private init; }
    /// <summary>The session to attach; none for a new session.</summary>
    public SessionId Session { get; private init; }
    public ReadOnlySpan<byte> Password { get; private init; }
    /// <summary>Whether the request ended with the optional readOnly flag. If so, the response includes that flag too.</summary>
    public bool HasReadOnly { get; private init; }
    /// <summary>Whether the client accepts a read-only server.</summary>
    public bool ReadOnly { get; private init; }

    /// <summary>Decodes the frame. Returns false if it is truncated or malformed.</summary>
    public static bool TryRead(ReadOnlySpan<byte> frame, out ConnectRequest request)
    {
        var reader = new JuteReader(frame);
        request = new()
        {
            AsksForConfirmedPongs = reader.Int() == ProtocolVersion.ConfirmedPongs,
            LastZxidSeen = new(reader.Long()),
            TimeoutMilliseconds = reader.Int(),
            Session = new(reader.Long()),
            Password = reader.Buffer(out _),
            HasReadOnly = !reader.Rest.IsEmpty,
            ReadOnly = !reader.Rest.IsEmpty && reader.Bool(),
        };
        return !reader.Failed;
    }

    /// <summary>
    /// Writes a complete ConnectRequest frame that asks for confirmed pongs. The optional trailing readOnly flag is written only if the
    /// client accepts a read-only server.
    /// </summary>
    public static void Write(
        JuteWriter writer, Zxid lastZxidSeen, int timeoutMilliseconds, SessionId session, ReadOnlySpan<byte> password,
        bool acceptsReadOnly = false)
    {
        Invariant.Holds(password.Length == ConnectResponse.PasswordLength);
        var frame = writer.BeginFrame();
        writer.Int(ProtocolVersion.ConfirmedPongs);
        writer.Long(lastZxidSeen.Value);
        writer.Int(timeoutMilliseconds);
        writer.Long(session.Value);
        writer.Buffer(password);
        if (acceptsReadOnly)
            writer.Bool(true);
        writer.EndFrame(frame);
    }
}

/// <summary>The server's response to a <see cref="ConnectRequest"/>.</summary>
internal static class ConnectResponse
{
    /// <summary>The length of a session password in bytes. The C client requires this length.</summary>
    public const int PasswordLength = 16;

    /// <summary>Writes a whole frame that grants the session.</summary>
    public static void WriteGranted(
        JuteWriter writer, int version, int timeoutMilliseconds, SessionId session, ReadOnlySpan<byte> password, bool withReadOnly,
        bool isReadOnly = false)
    {
        Invariant.Holds(password.Length == PasswordLength);
        var frame = writer.BeginFrame();
        writer.Int(version);
        writer.Int(timeoutMilliseconds);
        writer.Long(session.Value);
        writer.Buffer(password);
        if (withReadOnly)
            writer.Bool(isReadOnly);
        writer.EndFrame(frame);
    }

    /// <summary>Writes a whole frame that refuses the session: timeout 0, session 0.</summary>
    public static void WriteRefused(JuteWriter writer, bool withReadOnly)
    {
        Span<byte> zeros = stackalloc byte[PasswordLength];
        zeros.Clear();
        WriteGranted(writer, ProtocolVersion.ZooKeeper, 0, SessionId.None, zeros, withReadOnly);
    }
}

/// <summary>The response to a <see cref="ConnectRequest"/>, as read by the client.</summary>
internal readonly ref struct ConnectResponseView
{
    /// <summary>
    /// Whether the server guarantees that it answers a ping only after the current leader has restarted the session's expiry timer.
    /// </summary>
    public bool ConfirmsPongs { get; private init; }
    /// <summary>The granted session timeout in milliseconds; 0 if refused.</summary>
    public int TimeoutMilliseconds { get; private init; }
    /// <summary>The session; none if refused.</summary>
    public SessionId Session { get; private init; }
    public ReadOnlySpan<byte> Password { get; private init; }

    /// <summary>Whether the server refused: the session does not exist, or no session could be opened.</summary>
    public bool IsRefused => TimeoutMilliseconds <= 0 || Session == SessionId.None;

    /// <summary>
    /// Decodes the frame, with or without the optional trailing readOnly flag. Returns false if it is truncated or malformed.
    /// </summary>
    public static bool TryRead(ReadOnlySpan<byte> frame, out ConnectResponseView answer)
    {
        var reader = new JuteReader(frame);
        answer = new()
        {
            ConfirmsPongs = reader.Int() == ProtocolVersion.ConfirmedPongs,
            TimeoutMilliseconds = reader.Int(),
            Session = new(reader.Long()),
            Password = reader.NonNull(),
        };
        return !reader.Failed && answer.Password.Length == ConnectResponse.PasswordLength;
    }
}
