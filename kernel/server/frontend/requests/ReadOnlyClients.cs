using Quorate.Kernel.StateMachine;

namespace Quorate.Kernel.Frontend;

/// <summary>Serves clients in read-only mode (readonlymode.enabled), in which a member without a leader still answers reads.</summary>
/// <remarks>
/// Such a client sees the state that this member has applied, and may set watches. Nothing that it does reaches the log or a leader: the
/// <see cref="Pipeline"/> handles each of its requests as a read, with the same flow control. When there is a leader again, its connection
/// is closed, and it connects again (docs/semantics.md#read-only-mode).
/// </remarks>
internal sealed class ReadOnlyClients(Incarnation incarnation, Connections connections, Machine machine)
{
    private const ulong LocalSession = 1UL << 63, Numbers = uint.MaxValue;

    /// <summary>
    /// The last session id assigned in read-only mode. These ids are negative, so they cannot collide with replicated session ids, which
    /// are zxids. Each member uses a different range after every restart.
    /// </summary>
    private ulong _lastLocal = (Hash64.Bits(incarnation.DiskId + incarnation.Starts) | LocalSession) & ~Numbers;

    /// <summary>Whether this member is in read-only mode.</summary>
    public bool IsOffered { get; set; }

    /// <summary>
    /// Completes a pending handshake in read-only mode, if that mode is active and the client accepts it. Returns true if the connection
    /// was either accepted or closed, and false if it keeps waiting.
    /// </summary>
    public bool TryServe(Connection connection, Effects effects)
    {
        if (!IsOffered || !connection.AcceptsReadOnly || connection.State != ConnectionState.Connecting)
            return false;
        if (!MayContinueSession(connection))
        {
            // Close without a reply. A rejection would tell the client that its session has expired, which only a majority can decide.
            connections.Refuse(connection, $"this server has no leader and does not know its session {connection.Session}", effects);
            return true;
        }
        var session = connection.Session == SessionId.None ? new SessionId((long)++_lastLocal) : connection.Session;
        Invariant.Holds(session != SessionId.None);
        connection.BeginReadOnly(session);
        connections.Renew(connection);
        Span<byte> password = stackalloc byte[ConnectResponse.PasswordLength];
        BinaryPrimitives.WriteUInt128BigEndian(password, connection.Password);
        var start = effects.Arena.Length;
        ConnectResponse.WriteGranted(
            effects.Writer, ProtocolVersion.ZooKeeper, connection.TimeoutMilliseconds, connection.Session, password,
            withReadOnly: true, isReadOnly: true);
        connections.Reply(connection, start, effects);
        return true;
    }

    /// <summary>
    /// Whether a session may continue in read-only mode: a new session, a session that a member in read-only mode created, or a session
    /// that this member knows, with the right password.
    /// </summary>
    private bool MayContinueSession(Connection connection)
    {
        if (connection.Session == SessionId.None || connection.Session.Value < 0)
            return true;
        var row = machine.Sessions.Find(connection.Session);
        return row != Sessions.None && machine.Sessions[row].Password == connection.Password;
    }
}
