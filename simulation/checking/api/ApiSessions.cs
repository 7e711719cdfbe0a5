namespace Quorate.Simulation.Checking;

/// <summary>
/// Checks the session state that the .NET client reports. The state must be Connected exactly while a server has granted the session on an
/// open connection, Expired only if the log has ended the session, and Closed only if the program closed it. The last state-change event
/// must match the current state.
/// </summary>
internal sealed class ApiSessions(World world) : ApiChecker(world)
{
    private readonly Dictionary<SessionId, WireSession> _sessions = [];

    /// <summary>The zxid of the last change below <see cref="ApiPaths.Root"/>.</summary>
    public Zxid LastChange
    {
        get
        {
            var changes = Model.Changes;
            for (var i = changes.Length - 1; i >= 0; i--)
                if (ApiPaths.IsWithin(changes[i].Path, ApiPaths.Root))
                    return changes[i].Zxid;
            return Zxid.Zero;
        }
    }

    /// <summary>Returns a session's state as observed on the wire, or null if no server has granted the session.</summary>
    public WireSession? Find(SessionId session) => _sessions.GetValueOrDefault(session);

    public bool IsOpen(SessionId session) => Model.FindSession(session, Model.Zxid) is not null;

    /// <summary>
    /// Maps a client number in the history to the client's number in the scenario. They differ because the history records each session of
    /// a client under a separate number.
    /// </summary>
    public int ClientOf(int numberInHistory) => (numberInHistory - 1) % World.Scenario.Clients.Count + 1;

    /// <summary>
    /// Checks that the state that the given session reports agrees with the wire and the log. Called after a step of the test program.
    /// </summary>
    /// <param name="session">The session.</param>
    /// <param name="isClosing">Whether the program has begun to dispose of its connection.</param>
    public void CheckState(QuorateSession session, bool isClosing)
    {
        var wire = _sessions[session.Id];
        if (Contradiction(session, wire, isClosing) is { } fact)
            Report($"Client {wire.Client} is told that session {session.Id} is {session.State}, but {fact}.");
    }

    /// <summary>Checks that the last state event and the <c>Ended</c> task match the session's state. The program must be idle.</summary>
    /// <param name="session">The newest session of a connection.</param>
    /// <param name="lastEvent">The last state that the connection has raised.</param>
    public void CheckNotifications(QuorateSession session, SessionState lastEvent)
    {
        var client = _sessions[session.Id].Client;
        var isOver = session.State is not (SessionState.Connected or SessionState.Suspended);
        if (lastEvent != session.State)
            Report($"Session {session.Id} of client {client} is {session.State}, but its last event was {lastEvent}.");
        else if (isOver != session.Ended.IsCompleted)
            Report($"Session {session.Id} of client {client} is {session.State}, but its task Ended is {session.Ended.Status}.");
    }

    /// <inheritdoc/>
    public override void Observed(ObservedSession seen)
    {
        if (seen.What == SessionChange.Connected)
            _sessions.TryAdd(seen.Session, new(ClientOf(seen.Client)));
        if (Find(seen.Session) is not { } wire)
            return;
        wire.GrantedTimeout = seen.What == SessionChange.Connected ? seen.Timeout : null;
        wire.IsRejected |= seen.What == SessionChange.Expired;
        wire.ActiveAt = seen.At;
    }

    /// <inheritdoc/>
    public override void Observed(ObservedEvent seen) => Find(seen.Session)?.ActiveAt = seen.At;

    /// <inheritdoc/>
    public override void Sent(Operation operation)
    {
        if (operation.Request.Op != OpCode.Ping && Find(operation.Session) is { } wire)
            wire.Outstanding++;
    }

    /// <inheritdoc/>
    public override void Returned(Operation operation)
    {
        if (Find(operation.Session) is not { } wire)
            return;
        if (operation.Answer?.Zxid > wire.Seen)
            wire.Seen = operation.Answer.Zxid;
        if (operation.Request.Op == OpCode.Ping)
            return;
        wire.Outstanding--;
        wire.ActiveAt = operation.Returned;
    }

    private string? Contradiction(QuorateSession session, WireSession wire, bool isClosing) => session.State switch
    {
        SessionState.Connected when wire.GrantedTimeout is null => "it has no connection",
        SessionState.Connected when wire.GrantedTimeout != session.SessionTimeout => $"its timeout is not {session.SessionTimeout}",
        SessionState.Connected => null,
        _ when wire.GrantedTimeout is not null => "it has a connection",
        SessionState.Suspended => wire.IsRejected ? "a server has reported that it has expired" : null,
        SessionState.Expired => IsOpen(session.Id) ? "it is open" : null,
        SessionState.Closed => isClosing ? null : "its program has not closed it",
        _ => "a server has granted it, and none has rejected a credential",
    };
}

/// <summary>A session's state as observed on the wire.</summary>
/// <param name="client">The number of the client.</param>
internal sealed class WireSession(int client)
{
    public int Client => client;

    /// <summary>The session timeout negotiated on the current connection, or null if the session is not connected.</summary>
    public TimeSpan? GrantedTimeout { get; set; }

    /// <summary>Whether a server has reported that the session has expired.</summary>
    public bool IsRejected { get; set; }

    /// <summary>The newest zxid in any reply to this session.</summary>
    public Zxid Seen { get; set; }

    /// <summary>The number of requests in flight, without pings.</summary>
    public int Outstanding { get; set; }

    /// <summary>When the client last received something other than a pong, or lost its connection.</summary>
    public TrueTime ActiveAt { get; set; }
}
