using Quorate.Kernel.StateMachine;

namespace Quorate.Kernel.Frontend;

/// <summary>The state of a client connection.</summary>
internal enum ConnectionState : byte
{
    /// <summary>Nothing has been received yet.</summary>
    Fresh,
    /// <summary>The session is being created or attached.</summary>
    Connecting,
    /// <summary>The session is established.</summary>
    Established,
    /// <summary>The client is served in read-only mode, until there is a leader.</summary>
    ReadOnly,
    /// <summary>No further requests are accepted: an earlier request closes the session.</summary>
    Closing,
    /// <summary>The connection is closed.</summary>
    Gone,
}

/// <summary>
/// A client connection. Its slot is reused after it closes, so code that holds a reference must check <see cref="IsGone"/> before each use.
/// </summary>
/// <remarks>
/// Each frontend component keeps its per-connection state in a separate field. These fields are mutable structs, to avoid allocations, so
/// modify them in place: a change to a copy is lost.
/// </remarks>
internal sealed partial class Connection(ConnectionId id, int slot, byte[] endpoint, WallTime established)
{
    public ProposalWait ProposalWait;
    public MemoryWait MemoryWait;
    public LoginState Login = new();
    public TouchState Touch = new();
    public RequestQueue Requests = new();
    public ReadWindowState ReadWindow = new();
    public ThrottleState Throttle;
    public TrafficState Traffic;
    public DelayedEvents DelayedEvents;
    public WatchState Watches;
    public ConnectionStatistics Statistics = ConnectionStatistics.Fresh;

    private ExceededLimit _loggedLimit;
    private Arena? _earlyFrames;

    public ConnectionId Id { get; } = id;

    /// <summary>The connection's index in other tables, such as watches and deadlines.</summary>
    public int Slot { get; } = slot;

    /// <summary>Address and port, for display.</summary>
    public byte[] Endpoint { get; } = endpoint;

    public WallTime Established { get; } = established;

    /// <summary>The deadline for the ConnectRequest, or for a read-only client's next request. Set by <see cref="Connections"/>.</summary>
    public Instant HandshakeDeadline { get; set; }

    public ConnectionState State { get; private set; }

    public bool IsGone => State == ConnectionState.Gone;

    public bool IsReadOnly => State == ConnectionState.ReadOnly;

    /// <inheritdoc cref="LoginState.Identities"/>
    public ReadOnlySpan<byte> Identities => Login.Identities;

    /// <summary>The connection's session id. During the handshake, this is the session that the client asked to resume, if any.</summary>
    public SessionId Session { get; private set; }

    /// <summary>The session's row in the state machine's session table.</summary>
    public int Row { get; private set; } = Sessions.None;

    public uint Attachment { get; private set; }

    public int TimeoutMilliseconds { get; private set; }

    public TimeSpan Timeout => TimeSpan.FromMilliseconds(TimeoutMilliseconds);

    public UInt128 Password { get; private set; }

    /// <summary>
    /// Whether the ConnectRequest included the optional trailing readOnly flag. The response includes the flag only if the request did.
    /// </summary>
    public bool HasReadOnly { get; private set; }

    /// <summary>Whether the client accepts a read-only server.</summary>
    public bool AcceptsReadOnly { get; private set; }

    /// <summary>
    /// Whether the client asked for Quorate's confirmed pongs extension, which guarantees that a ping is answered only after a majority has
    /// confirmed the leader.
    /// </summary>
    public bool AsksForConfirmedPongs { get; private set; }

    /// <summary>
    /// The memory used by the connection's requests and identities, in bytes. Frames received during the handshake count twice, because
    /// their buffer grows by doubling.
    /// </summary>
    public long BufferBytes => Requests.BufferBytes + 2L * (_earlyFrames?.Length ?? 0) + Identities.Length;

    /// <summary>Records the ConnectRequest, with the timeout and the password to propose.</summary>
    public void BeginConnecting(in ConnectRequest request, int timeoutMilliseconds, UInt128 password)
    {
        State = ConnectionState.Connecting;
        Session = request.Session;
        TimeoutMilliseconds = timeoutMilliseconds;
        Password = password;
        HasReadOnly = request.HasReadOnly;
        AcceptsReadOnly = request.ReadOnly;
        AsksForConfirmedPongs = request.AsksForConfirmedPongs;
    }

    /// <summary>Records the session that an applied entry has created or attached.</summary>
    /// <remarks>
    /// The session's password can differ from the proposed one: in the rollback window after a takeover, new sessions get passwords that
    /// ZooKeeper would accept.
    /// </remarks>
    public void Establish(SessionId session, int row, uint attachment, int timeoutMilliseconds, UInt128 password)
    {
        State = ConnectionState.Established;
        Session = session;
        Row = row;
        Attachment = attachment;
        TimeoutMilliseconds = timeoutMilliseconds;
        Password = password;
    }

    /// <summary>Begins to serve the client in read-only mode.</summary>
    public void BeginReadOnly(SessionId session)
    {
        State = ConnectionState.ReadOnly;
        Session = session;
    }

    /// <summary>Stops accepting requests. Called when the latest request, such as closeSession, will close the connection.</summary>
    public void BeginClosing() => State = ConnectionState.Closing;

    /// <summary>
    /// Marks the connection as closed. Its request buffers are released immediately, because queues may keep the object alive for a while.
    /// </summary>
    public void MarkGone()
    {
        State = ConnectionState.Gone;
        Requests.ReplaceRecords(new());
        _earlyFrames = null;
    }

    /// <summary>Keeps a frame that has arrived before the session is established.</summary>
    public void KeepEarlyFrame(ReadOnlySpan<byte> frame, bool isHashed)
    {
        _earlyFrames ??= new(256);
        var writer = new JuteWriter(_earlyFrames);
        writer.Buffer(frame);
        writer.Bool(isHashed);
    }

    /// <summary>
    /// Removes and returns the frames that arrived before the session was established, or null if there are none. Each is encoded as a
    /// length-prefixed buffer followed by its <c>isHashed</c> flag.
    /// </summary>
    public Arena? TakeEarlyFrames()
    {
        var frames = _earlyFrames;
        _earlyFrames = null;
        return frames;
    }

    /// <summary>
    /// Returns whether to log that the given limit was exceeded, and remembers the limit. Returns false if it is the one last logged for
    /// this connection, to avoid repeated warnings.
    /// </summary>
    public bool TryMarkLogged(ExceededLimit limit)
    {
        if (limit == _loggedLimit)
            return false;
        _loggedLimit = limit;
        return true;
    }

    /// <summary>Creates the view that the four-letter words show.</summary>
    public ConnectionView View(Instant deadline) => new()
    {
        Id = Id,
        Endpoint = Endpoint,
        IsThrottled = Throttle.IsThrottled,
        Outstanding = Traffic.Unanswered,
        Statistics = Statistics,
        Deadline = deadline,
        Session = Row == Sessions.None ? SessionId.None : Session,
        TimeoutMilliseconds = TimeoutMilliseconds,
        Established = Established,
    };
}
