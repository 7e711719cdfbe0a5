using Quorate.Kernel.StateMachine;

namespace Quorate.Kernel.Frontend;

/// <summary>
/// The part of the server that handles clients: it turns client frames into commands for the log, and applied entries into replies and
/// watch events.
/// </summary>
/// <remarks>
/// None of its state is replicated. Like the rest of the kernel it is a state machine: each call takes an event and the time, and appends
/// effects. Its components know each other only through their constructors.
/// </remarks>
internal sealed partial class Front
{
    private readonly FrontContext _context;
    private readonly Settings _settings;
    private readonly FourLetterWords _fourLetterWords;
    private readonly WatchTable _watchTable;
    private readonly Authentication _authentication;
    private readonly Throttle _throttle;
    private readonly WriteWindow _writeWindow;
    private readonly Handshake _handshake;
    private readonly WatchTrigger _watchTrigger;
    private readonly ReadOnlyClients _readOnly;

    public Front(FrontContext context, SeededRandom random, ITrace trace)
    {
        var (settings, limits, machine, replication, incarnation, statistics, audit) = context;
        Statistics = statistics;
        _context = context;
        _settings = settings;
        _fourLetterWords = new(settings, limits);
        _watchTable = new(random.Next());
        Connections = new(settings, limits, _watchTable, Statistics, trace);
        Replies = new(machine.Tree, limits);
        _authentication = new(settings, limits, machine, Connections, Statistics, audit);
        Budget = new(settings, limits, Connections, _authentication, _watchTable, Replies);
        TouchReports = new(incarnation, Connections.IsReplaced);
        Touches = new(replication, machine, Expiry, TouchReports);
        _throttle = new(settings, limits, Connections, Touches);
        _writeWindow = new(limits.WriteWindowFloor, members: Math.Max(1, settings.Ensemble.Count));
        WaitingToPropose = new(replication, _throttle, _writeWindow);
        _handshake = new(context, random, Connections, Touches, WaitingToPropose, _writeWindow, Budget);
        Watches = new(_watchTable, Connections, machine, settings, limits);
        _watchTrigger = new(_watchTable, Connections, machine, settings, limits);
        var reads = new Reads(machine, settings, limits, Connections, Replies, Budget);
        var replay = new WatchReplay(Watches, Connections, machine, Budget);
        var watchRequests = new WatchRequests(Watches, _watchTable, replay, Connections, machine, Budget);
        Pipeline = new(context, Connections, Touches, _throttle, WaitingToPropose, reads, watchRequests, _writeWindow, Budget);
        _readOnly = new(incarnation, Connections, machine);
    }

    /// <summary>The open connections.</summary>
    public Connections Connections { get; }

    /// <summary>Processes each connection's requests in order.</summary>
    public Pipeline Pipeline { get; }

    /// <summary>The connections that are queued to propose a write or handshake. <see cref="ProposeNext"/> serves them in turn.</summary>
    public ConnectionsWaitingToPropose WaitingToPropose { get; }

    /// <summary>The watches that the connections have set.</summary>
    public WatchRegistry Watches { get; }

    /// <summary>Records client activity (touches), which keeps sessions alive.</summary>
    public Touches Touches { get; }

    /// <summary>
    /// The session expiry timers, used only on a leader. <see cref="Touches"/> renews them, and the member polls them for expired sessions.
    /// </summary>
    public Expiry Expiry { get; } = new();

    /// <summary>The session activity that this member must report to the leader. Unused while this member is the leader.</summary>
    public TouchReports TouchReports { get; }

    /// <summary>The cache of large encoded reply bodies.</summary>
    public ReplyCache Replies { get; }

    /// <summary>The memory budget for clients.</summary>
    public ClientBudget Budget { get; }

    public ServerStatistics Statistics { get; }

    /// <summary>The memory of watches, delayed events, unanswered requests and cached replies, in bytes.</summary>
    public long RetainedBytes =>
        _watchTable.RetainedBytes + Connections.DelayedEventBytes + Connections.BufferBytes + Replies.RetainedBytes;

    /// <summary>The number of connections, unanswered requests and watches.</summary>
    public int ItemCount => Connections.Count + Connections.Unanswered + Watches.Count;

    /// <summary>The total work spent on reads, watches and frames, measured in bytes touched as a clock-free proxy for CPU time.</summary>
    public long Work => Pipeline.ReadWork + _watchTable.Work.Bytes + Connections.Work.Bytes;

    /// <summary>The time of the next <see cref="Tick"/>. Session timers are not included.</summary>
    public Instant NextDeadline => Instant.Earlier(Connections.NextDeadline, _throttle.NextDeadline);

    /// <summary>Adds a connection.</summary>
    public void Opened(ConnectionId id, ReadOnlySpan<byte> origin, ClockReading now, Effects effects)
    {
        Connections.Now = now;
        var from = ClientOrigin.Read(origin);
        if (Connections.Open(id, from.Endpoint, now.Instant + _settings.HandshakeTimeout) is not { } connection)
        {
            effects.Close(id);
            return;
        }
        if (_authentication.TrySetInitialIdentities(connection, from))
            return;
        Statistics.ConnectionsRejected++;
        Connections.Refuse(connection, "the identities in its certificate are too large (quorate.maxIdentityBytes)", effects);
    }

    /// <summary>Returns whether a connection is open, and has sent nothing yet.</summary>
    public bool AwaitsHandshake(ConnectionId id) => Connections.Find(id) is { State: ConnectionState.Fresh };

    /// <summary>
    /// Closes a new connection that has not sent its handshake yet (<see cref="AwaitsHandshake"/>). No reply is sent, so that the client
    /// tries another member.
    /// </summary>
    public void Reject(ConnectionId id, Effects effects)
    {
        Statistics.ConnectionsRejected++;
        Connections.Close(Connections.Find(id)!, effects);
    }

    /// <summary>Handles a frame received from a client. The frame is dropped if its connection is closed or closing.</summary>
    /// <remarks>
    /// <paramref name="isHashed"/> is true if <see cref="AuthPackets"/> has already removed or hashed the password in the frame.
    /// </remarks>
    public void Frame(ConnectionId id, ReadOnlySpan<byte> frame, ClockReading now, Effects effects, bool isHashed = false)
    {
        Connections.Now = now;
        if (Connections.Find(id) is not { } connection)
            return;
        switch (connection.State)
        {
            case ConnectionState.Established:
                Connections.CountReceived(connection, frame.Length);
                Touches.Heard(connection, now);
                Dispatch(connection, frame, isHashed, effects);
                break;
            case ConnectionState.ReadOnly:
                Connections.CountReceived(connection, frame.Length);
                Dispatch(connection, frame, isHashed, effects);
                break;
            case ConnectionState.Fresh:
                Connections.CountReceived(connection, frame.Length);
                _handshake.Begin(connection, frame, effects);
                ServeReadOnly(connection, effects);
                break;
            case ConnectionState.Connecting:
                Connections.CountReceived(connection, frame.Length);
                connection.KeepEarlyFrame(frame, isHashed);
                _throttle.RequestReceived(connection, frame.Length, effects);
                break;
        }
        Connections.CountBuffers(connection, effects);
    }

    /// <summary>Handles the result of a SASL authentication step, which the host has performed for a client's SASL packet.</summary>
    public void Sasl(ConnectionId id, ReadOnlySpan<byte> step, ClockReading now, Effects effects)
    {
        Connections.Now = now;
        if (Connections.Find(id) is not { State: ConnectionState.Established or ConnectionState.ReadOnly } connection)
            return;
        Connections.CountReceived(connection, step.Length);
        if (connection.State == ConnectionState.Established)
            Touches.Heard(connection, now);
        _throttle.CountUnread(connection, step.Length, effects);
        _authentication.Sasl(connection, SaslStep.Read(step), effects);
        Connections.CountBuffers(connection, effects);
    }

    /// <summary>
    /// Enters or leaves read-only mode. On entry, waiting clients that accept a read-only server are served. On exit, their connections are
    /// closed, so that they reconnect.
    /// </summary>
    public void SetReadOnlyMode(bool isOffered, ClockReading now, Effects effects)
    {
        Connections.Now = now;
        _readOnly.IsOffered = isOffered;
        for (var slot = 0; slot < Connections.Slots; slot++)
            if (Connections[slot] is not { } connection)
                continue;
            else if (isOffered)
                ServeReadOnly(connection, effects);
            else if (connection.State == ConnectionState.ReadOnly)
                Connections.Close(connection, effects);
    }

    /// <summary>Answers a four-letter word, which takes the place of a client's first frame, and closes the connection.</summary>
    public void FourLetterWord(ConnectionId id, ReadOnlySpan<byte> word, IAdminView view, ClockReading now, Effects effects)
    {
        Connections.Now = now;
        if (Connections.Find(id) is not { State: ConnectionState.Fresh } connection)
            return;
        var start = effects.Arena.Length;
        var caller = new CallerAccess(_context.Machine.Tree, connection.Identities.ToArray(), _settings.SkipAcl);
        var text = new AdminText(effects.Arena) { Cut = limit => Connections.LogLimit(connection, limit) };
        if (_fourLetterWords.TryAnswer(word, view, text, _authentication.HasLoggedIn(connection) ? caller.MaySee : null))
            effects.Reply(id, start);
        Connections.Close(connection, effects);
    }

    /// <summary>
    /// Records that a client has stopped reading its replies. Its reads that were already admitted are still answered, but no new ones are
    /// admitted.
    /// </summary>
    public void Stalled(ConnectionId id)
    {
        if (Connections.Find(id) is { } connection)
            _throttle.Stalled(connection);
    }

    /// <summary>Records that a stalled client has read a part of its replies.</summary>
    public void Progressed(ConnectionId id)
    {
        if (Connections.Find(id) is { } connection)
            _throttle.Progressed(connection);
    }

    /// <summary>Records that a stalled client has caught up on reading its replies, and resumes processing its requests.</summary>
    public void Drained(ConnectionId id, ClockReading now, Effects effects)
    {
        Connections.Now = now;
        if (Connections.Find(id) is not { Traffic.IsStalled: true, IsGone: false } connection)
            return;
        _throttle.Drained(connection, effects);
        Pipeline.Resume(connection, effects);
    }

    /// <summary>Removes a connection that either side has closed. Writes that the client requested are still proposed.</summary>
    public void Closed(ConnectionId id)
    {
        if (Connections.Find(id) is { State: ConnectionState.Established or ConnectionState.Closing } connection)
        {
            if (connection.State == ConnectionState.Established)
                Statistics.ConnectionsLost++;
            Pipeline.ProposeRest(connection);
        }
        Connections.Closed(id);
    }

    /// <summary>
    /// Sends the delayed watch events that are due, closes connections whose handshake timed out, and keeps the sessions of throttled
    /// connections alive.
    /// </summary>
    public void Tick(ClockReading now, Effects effects)
    {
        Connections.Now = now;
        Statistics.Tick(now.Instant);
        Connections.Tick(effects);
        _throttle.Tick();
    }

    /// <summary>
    /// Updates flow control at the end of a step: frees the write window space of applied entries, and resumes reading from throttled
    /// connections if the load has dropped.
    /// </summary>
    public void UpdateFlowControl(Effects effects)
    {
        _writeWindow.Advance(Connections.Now.Instant);
        _throttle.Relax(effects);
    }

    /// <summary>Proposes a request of the connection that has waited longest.</summary>
    public void ProposeNext(Effects effects)
    {
        if (!WaitingToPropose.TryTake(out var connection))
            return;
        if (connection.State == ConnectionState.Connecting)
            _handshake.Propose(connection);
        else
            Pipeline.Propose(connection, effects, hasTurn: true);
        WaitingToPropose.Served(connection, effects);
    }

    /// <summary>Handles an applied entry: sends the watch events, then the reply, then handles the requests that waited for it.</summary>
    /// <remarks>Call <see cref="Touches.BeforeApply"/> before the state machine applies the entry.</remarks>
    public void Applied(in Command command, in Outcome outcome, Changes changes, ReadOnlySpan<byte> body, ClockReading now, Effects effects)
    {
        Connections.Now = now;
        _writeWindow.Applied(command.Body.Length);
        if (outcome.Status != ApplyStatus.Applied)
            return;
        _watchTrigger.Fire(changes, effects);
        _context.Audit.Applied(_context.Settings.Id, _context.Incarnation.DiskId, _context.Machine, command, outcome, changes, body);
        switch (command.Kind)
        {
            case CommandKind.Write:
            case CommandKind.CloseSession:
                AnswerWrite(command, outcome, body, effects);
                break;
            case CommandKind.CreateSession:
            case CommandKind.Attach:
                SessionOpened(command, outcome, effects);
                break;
            case CommandKind.ExpireSession:
                SessionEnded(outcome.Session, effects);
                break;
            case CommandKind.Membership:
                Pipeline.MembershipChanged(effects);
                break;
        }
    }

    /// <summary>
    /// Closes a session's connection because the leader rejected its keep-alive (touch). The client learns the session's state when it
    /// reconnects. If it has already reconnected, the rejection refers to its old connection, and the new one stays open.
    /// </summary>
    public void TouchRefused(SessionId session, Effects effects)
    {
        if (Connections.FindBySession(session) is not { } connection || !TouchReports.IsReported(connection))
            return;
        // The leader also rejects the touch once it has applied the client's own closeSession. That rejection can arrive before this member
        // applies the close and replies to it.
        if (connection.Requests.HasProposedClose)
            connection.Touch.Refuse();
        else
            Connections.Close(connection, effects);
    }

    /// <summary>
    /// Sends the ping and sync replies that were waiting for the given ReadIndex round, or an earlier one, to be confirmed.
    /// </summary>
    public void Confirmed(ulong round, Effects effects)
    {
        Touches.Confirm(round);
        Pipeline.AnswerConfirmed(effects);
    }

    /// <summary>
    /// Sends the ping replies that were waiting for the given confirmation round or an earlier one. Syncs are not answered yet, because
    /// they must also wait for the read index to be applied.
    /// </summary>
    public void PongsConfirmed(ulong round, Effects effects)
    {
        Touches.ConfirmPongs(round);
        Pipeline.AnswerConfirmed(effects);
    }

    /// <summary>
    /// Whether the next batch has cleanup to do: removing the watches of closed connections, or releasing the watch table's free slots.
    /// </summary>
    public bool HasUnusedWatches => Connections.HasUnusedWatches || Budget.HasSlotsToRelease;

    /// <summary>Trims the reply cache to its limits. Call this only when no pending effect refers to a cached reply body.</summary>
    public void TrimReplies() => Replies.Trim(Budget.Free);

    /// <summary>Begins a batch, and resumes the connections that exhausted their read quota in the previous batch.</summary>
    public void BeginReadBatch(ClockReading now, Effects effects)
    {
        Connections.Now = now;
        Connections.BeginBatch();
        Budget.BeginBatch();
        Pipeline.BeginReadBatch(effects);
    }

    /// <inheritdoc cref="Pipeline.AnswerReads"/>
    public (int Bytes, long Work) AnswerReads(int bytesMax, long workMax, ClockReading now, Effects effects)
    {
        Connections.Now = now;
        return Pipeline.AnswerReads(bytesMax, workMax, effects);
    }

    /// <summary>
    /// Closes every connection and discards all waiting requests. Used when this member stops serving clients, or has installed a snapshot
    /// and so cannot fire watches for the changes that it skipped (docs/design/snapshots.md#installed-snapshots).
    /// </summary>
    /// <param name="effects">Receives the effects.</param>
    /// <param name="exceptLeaderless">
    /// Whether to keep connections that need no leader: read-only connections, and new ones that may still send a four-letter word.
    /// </param>
    public void CloseAll(Effects effects, bool exceptLeaderless = false)
    {
        Connections.CloseAll(effects, exceptLeaderless);
        _handshake.Clear();
        WaitingToPropose.Clear();
        Touches.Clear();
        if (exceptLeaderless)
            return;   // keep the pending reads, since read-only clients are still connected
        Pipeline.ClearReads();
    }

    /// <summary>Returns whether the given connection has authenticated as the settings require, or null if it is closed.</summary>
    public bool? HasLoggedIn(ConnectionId id) =>
        Connections.Find(id) is { IsGone: false } connection ? _authentication.HasLoggedIn(connection) : null;

    /// <summary>Lists every connection.</summary>
    public void ListConnections(IAdminListing to)
    {
        for (var slot = 0; slot < Connections.Slots; slot++)
            if (Connections[slot] is { } connection)
                to.Connection(connection.View(Touches.DeadlineOf(connection)));
    }

    private void Dispatch(Connection connection, ReadOnlySpan<byte> frame, bool isHashed, Effects effects)
    {
        if (!RequestHeader.TryRead(frame, out var header, out var record))
        {
            Connections.Refuse(connection, "malformed request header", effects);
            return;
        }
        _throttle.CountUnread(connection, frame.Length, effects);
        switch (header.Op)
        {
            case OpCode.Auth:
                _authentication.Authenticate(connection, header.Xid, record, isHashed, effects);
                break;
            case OpCode.Sasl:
                _authentication.Sasl(connection, header.Xid, record, effects);
                break;
            case var _ when !_authentication.HasLoggedIn(connection):
                _authentication.RefuseRequest(connection, header, record, effects);
                break;
            case var _ when connection.State == ConnectionState.ReadOnly:
                Connections.Renew(connection);
                Pipeline.HandleRequest(connection, header, record, effects);
                break;
            case OpCode.Ping:
                Pipeline.HandlePing(connection, frame.Length, effects);
                break;
            default:
                Pipeline.HandleRequest(connection, header, record, effects);
                break;
        }
    }

    private void ServeReadOnly(Connection connection, Effects effects)
    {
        if (!connection.ProposalWait.IsWaiting || !_readOnly.TryServe(connection, effects))
            return;
        WaitingToPropose.Leave(connection, effects);
        ServeEarlyFrames(connection, effects);
    }

    private void AnswerWrite(in Command command, in Outcome outcome, ReadOnlySpan<byte> body, Effects effects)
    {
        var connection = Connections.FindBySession(command.Session);
        if (connection is not null && command.Origin == _settings.Id && command.Attachment == connection.Attachment)
            Pipeline.Applied(connection, command, outcome, body, effects);
        if (command.Kind == CommandKind.CloseSession && outcome.Error == ErrorCode.Ok)
            SessionEnded(command.Session, effects);
    }

    private void SessionOpened(in Command command, in Outcome outcome, Effects effects)
    {
        if (outcome.Error == ErrorCode.Ok)
        {
            if (command.Kind == CommandKind.CreateSession)
                Touches.Opened(outcome.Session, Connections.Now);
            else
                Touches.Attached(Connections.Now);
        }
        if (_handshake.Applied(command, outcome, effects) is { } connection)
            ServeEarlyFrames(connection, effects);
    }

    /// <summary>Handles the frames that were pipelined behind the ConnectRequest.</summary>
    private void ServeEarlyFrames(Connection connection, Effects effects)
    {
        if (connection.TakeEarlyFrames() is not { } early)
            return;
        var reader = new JuteReader(early.Written);
        while (!reader.Rest.IsEmpty && !connection.IsGone)
        {
            var frame = reader.Buffer(out _);
            var isHashed = reader.Bool();
            // remove it from the unanswered count, or Dispatch would count it twice
            _throttle.Answered(connection, frame.Length, effects);
            if (connection.State is ConnectionState.Established or ConnectionState.ReadOnly)
                Dispatch(connection, frame, isHashed, effects);
        }
        Connections.CountBuffers(connection, effects);
    }

    /// <summary>Closes the connection of a session that has ended, without a reply.</summary>
    private void SessionEnded(SessionId session, Effects effects)
    {
        Touches.Ended();
        if (Connections.FindBySession(session) is { } connection)
            Connections.Close(connection, effects);
    }
}
