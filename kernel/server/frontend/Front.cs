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
internal sealed class Front
{
    private readonly FrontContext _context;
    private readonly Settings _settings;
    private readonly FourLetterWords _fourLetterWords;
    private readonly WatchTable _watchTable;
    private readonly Connections _connections;
    private readonly Authentication _authentication;
    private readonly Touches _touches;
    private readonly Throttle _throttle;
    private readonly WriteWindow _writeWindow;
    private readonly WaitingConnections _waitingConnections;
    private readonly Handshake _handshake;
    private readonly WatchManager _watches;
    private readonly Pipeline _pipeline;
    private readonly ReadOnlyClients _readOnly;

    public Front(FrontContext context, SeededRandom random, ITrace trace)
    {
        var (settings, limits, machine, replication, incarnation, statistics, audit) = context;
        Statistics = statistics;
        (_context, _settings) = (context, settings);
        _fourLetterWords = new(settings, limits);
        _watchTable = new(random.Next());
        _connections = new(settings, limits, _watchTable, Statistics, trace);
        Replies = new(machine.Tree, limits);
        _authentication = new(settings, limits, _connections, Statistics, audit);
        Budget = new(settings, limits, _connections, _authentication, _watchTable, Replies);
        TouchReports = new(incarnation);
        _touches = new(replication, machine, Expiry, TouchReports);
        _throttle = new(settings, limits, _connections, _touches);
        _writeWindow = new(limits.WriteWindowFloor, members: Math.Max(1, settings.Ensemble.Count));
        _waitingConnections = new(replication, _throttle, _writeWindow);
        _handshake = new(context, random, _connections, _touches, _waitingConnections, _writeWindow, Budget);
        _watches = new(_watchTable, _connections, machine, settings, limits);
        var reads = new Reads(machine, settings, limits, _connections, Replies, Budget);
        var replay = new WatchReplay(_watches, _connections, machine, Budget);
        var watchRequests = new WatchRequests(_watches, _watchTable, replay, _connections, machine, Budget);
        _pipeline = new(context, _connections, _touches, _throttle, _waitingConnections, reads, watchRequests, _writeWindow, Budget);
        _readOnly = new(incarnation, _connections, machine);
    }

    /// <summary>The session timers of a leader: this class records touches, and the server asks for expired sessions.</summary>
    public Expiry Expiry { get; } = new();

    /// <summary>The touches to report to the leader, if it is another member.</summary>
    public TouchReports TouchReports { get; }

    /// <summary>The bodies of large replies.</summary>
    public ReplyCache Replies { get; }

    /// <summary>The memory of the clients.</summary>
    public ClientBudget Budget { get; }

    /// <summary>The counters.</summary>
    public ServerStatistics Statistics { get; }

    /// <summary>The number of open connections.</summary>
    public int ConnectionCount => _connections.Count;

    /// <summary>The number of unanswered requests.</summary>
    public int OutstandingRequests => _connections.Unanswered;

    /// <summary>The memory of watches, held events, unanswered requests and cached replies, in bytes.</summary>
    public long RetainedBytes => _watchTable.RetainedBytes + _connections.HeldEventBytes + _connections.BufferBytes + Replies.RetainedBytes;

    /// <summary>The number of data watches and child watches. A persistent watch counts as both.</summary>
    public int WatchCount => _watchTable.DataCount + _watchTable.ChildCount;

    /// <summary>The number of connections, unanswered requests and watches.</summary>
    public int ItemCount => ConnectionCount + OutstandingRequests + WatchCount;

    /// <summary>The work so far for reads, watches and frames, in bytes touched.</summary>
    public long Work => _pipeline.ReadWork + _watchTable.Work.Bytes + _connections.Work.Bytes;

    /// <summary>The number of connections with data watches, of paths with data watches, and of data watches.</summary>
    public (int Connections, int Paths, int Watches) DataWatches =>
        (_watchTable.ConnectionsWithData, _watchTable.PathsWithData, _watchTable.DataCount);

    /// <summary>The time of the next <see cref="Tick"/>. Session timers are not included.</summary>
    public Instant NextDeadline => Instant.Earlier(_connections.NextDeadline, _throttle.NextDeadline);

    /// <summary>Adds a connection.</summary>
    public void Opened(ConnectionId id, ReadOnlySpan<byte> origin, ClockReading now, Effects effects)
    {
        _connections.Now = now;
        var from = ClientOrigin.Read(origin);
        if (_connections.Open(id, from.Endpoint, now.Instant + _settings.HandshakeTimeout) is not { } connection)
        {
            effects.Close(id);
            return;
        }
        if (_authentication.Opened(connection, from))
            return;
        Statistics.ConnectionsRejected++;
        _connections.Refuse(connection, "the identities in its certificate take too many bytes (quorate.maxIdentityBytes)", effects);
    }

    /// <summary>Handles a frame of a client. Frames of connections that are closed or closing are dropped.</summary>
    /// <remarks><paramref name="isHashed"/> says that the frame comes from <see cref="AuthPackets"/>.</remarks>
    public void Frame(ConnectionId id, ReadOnlySpan<byte> frame, ClockReading now, Effects effects, bool isHashed = false)
    {
        _connections.Now = now;
        if (_connections.Find(id) is not { } connection)
            return;
        switch (connection.State)
        {
            case ConnectionState.Established:
                _connections.CountReceived(connection, frame.Length);
                _touches.Heard(connection, now);
                Dispatch(connection, frame, isHashed, effects);
                break;
            case ConnectionState.ReadOnly:
                _connections.CountReceived(connection, frame.Length);
                Dispatch(connection, frame, isHashed, effects);
                break;
            case ConnectionState.Fresh:
                _connections.CountReceived(connection, frame.Length);
                _handshake.Begin(connection, frame, effects);
                ServeReadOnly(connection, effects);
                break;
            case ConnectionState.Connecting:
                _connections.CountReceived(connection, frame.Length);
                var early = new JuteWriter(connection.EarlyFrames ??= new(256));
                early.Buffer(frame);
                early.Bool(isHashed);
                _throttle.RequestReceived(connection, frame.Length, effects);
                break;
        }
        _connections.CountBuffers(connection, effects);
    }

    /// <summary>Handles a sasl packet that the host has evaluated.</summary>
    public void Sasl(ConnectionId id, ReadOnlySpan<byte> step, ClockReading now, Effects effects)
    {
        _connections.Now = now;
        if (_connections.Find(id) is not { State: ConnectionState.Established or ConnectionState.ReadOnly } connection)
            return;
        _connections.CountReceived(connection, step.Length);
        if (connection.State == ConnectionState.Established)
            _touches.Heard(connection, now);
        _throttle.CountUnread(connection, step.Length, effects);
        _authentication.Sasl(connection, SaslStep.Read(step), effects);
        _connections.CountBuffers(connection, effects);
    }

    /// <summary>
    /// Begins or ends read-only mode. At the beginning, waiting clients that accept a read-only server are served. At the end their
    /// connections are closed, so that the clients connect again.
    /// </summary>
    public void SetReadOnlyMode(bool isOffered, ClockReading now, Effects effects)
    {
        _connections.Now = now;
        _readOnly.IsOffered = isOffered;
        for (var slot = 0; slot < _connections.Slots; slot++)
            if (_connections[slot] is not { } connection)
                continue;
            else if (isOffered)
                ServeReadOnly(connection, effects);
            else if (connection.State == ConnectionState.ReadOnly)
                _connections.Close(connection, effects);
    }

    /// <summary>Answers a four-letter word, which takes the place of a client's first frame, and closes the connection.</summary>
    public void FourLetterWord(ConnectionId id, ReadOnlySpan<byte> word, IAdminView view, ClockReading now, Effects effects)
    {
        _connections.Now = now;
        if (_connections.Find(id) is not { State: ConnectionState.Fresh } connection)
            return;
        var start = effects.Arena.Length;
        var caller = new CallerAccess(_context.Machine.Tree, connection.Identities.ToArray(), _settings.SkipAcl);
        var text = new AdminText(effects.Arena) { Cut = limit => _connections.Report(connection, limit) };
        if (_fourLetterWords.TryAnswer(word, view, text, _authentication.IsAdmitted(connection) ? caller.MaySee : null))
            effects.Reply(id, start);
        _connections.Close(connection, effects);
    }

    /// <summary>Records that a client does not read its replies. Of its reads, only those that are admitted are answered.</summary>
    public void Stalled(ConnectionId id)
    {
        if (_connections.Find(id) is { } connection)
            _throttle.Stalled(connection);
    }

    /// <summary>Records that a client reads its replies again, and continues with its requests.</summary>
    public void Drained(ConnectionId id, ClockReading now, Effects effects)
    {
        _connections.Now = now;
        if (_connections.Find(id) is not { IsStalled: true, IsGone: false } connection)
            return;
        _throttle.Drained(connection, effects);
        _pipeline.Resume(connection, effects);
    }

    /// <summary>Removes a connection that either side has closed. Writes that the client requested are still proposed.</summary>
    public void Closed(ConnectionId id)
    {
        if (_connections.Find(id) is { State: ConnectionState.Established or ConnectionState.Closing } connection)
        {
            if (connection.State == ConnectionState.Established)
                Statistics.ConnectionsLost++;
            _pipeline.ProposeRest(connection);
        }
        _connections.Closed(id);
    }

    /// <summary>Sends held events, ends handshakes that timed out, and touches sessions of connections that are not being read.</summary>
    public void Tick(ClockReading now, Effects effects)
    {
        _connections.Now = now;
        _connections.Tick(effects);
        _throttle.Tick();
    }

    /// <summary>Whether pongs or syncs wait because their touches did not count.</summary>
    public bool HasUnrecordedTouches => _touches.HasUnrecorded;

    /// <inheritdoc cref="Touches.RecordRest"/>
    public void RetryTouches(ClockReading now) => _touches.RecordRest(now);

    /// <summary>Ends a step: adjusts the write window to the applied entries, and resumes reading from connections.</summary>
    public void Pump(Effects effects)
    {
        _writeWindow.Advance(_connections.Now.Instant);
        _throttle.Relax(effects);
    }

    /// <summary>Whether a connection waits to propose a request.</summary>
    public bool HasWaitingConnections => !_waitingConnections.IsEmpty;

    /// <inheritdoc cref="WaitingConnections.HasBulk"/>
    public bool HasWaitingBulk => _waitingConnections.HasBulk;

    /// <summary>Proposes a request of the connection that has waited longest.</summary>
    public void ProposeNext(Effects effects)
    {
        if (!_waitingConnections.TryTake(out var connection))
            return;
        if (connection.State == ConnectionState.Connecting)
            _handshake.Propose(connection);
        else
            _pipeline.Propose(connection, effects, hasTurn: true);
        _waitingConnections.Served(connection, effects);
    }

    /// <summary>
    /// Whether an entry may be applied now. It may not while an earlier read of its session is ready and unanswered. Call this immediately
    /// before an entry is applied, since it also records state that the entry overwrites.
    /// </summary>
    public bool MayApply(in Command command)
    {
        if (!_pipeline.MayApply(command))
            return false;
        if (command.Kind is CommandKind.Attach or CommandKind.CloseSession or CommandKind.ExpireSession)
            _touches.BeforeSessionChange(command.Session);
        return true;
    }

    /// <summary>Handles an applied entry: sends the watch events, then the reply, then handles the requests that waited for it.</summary>
    public void Applied(in Command command, in Outcome outcome, Changes changes, ReadOnlySpan<byte> body, ClockReading now, Effects effects)
    {
        _connections.Now = now;
        _writeWindow.Applied(command.Body.Length);
        if (outcome.Status != ApplyStatus.Applied)
            return;
        _watches.Trigger(changes, effects);
        _context.Audit.Applied(_context.Settings.Id, _context.Incarnation.DiskId, _context.Machine, command, outcome, changes, body);
        switch (command.Kind)
        {
            case CommandKind.Write:
            case CommandKind.CloseSession:
                AnswerWrite(command, outcome, body, effects);
                break;
            case CommandKind.CreateSession:
            case CommandKind.Attach:
                SessionUp(command, outcome, effects);
                break;
            case CommandKind.ExpireSession:
                SessionEnded(outcome.Session, effects);
                break;
            case CommandKind.Membership:
                _pipeline.MembershipChanged(effects);
                break;
        }
    }

    /// <summary>Touches the session of a client in the step in which this leader appends the client's request.</summary>
    /// <returns>Whether the entry ends a silence that is in the log.</returns>
    public bool Appended(in Command command, ClockReading now) => command.Kind switch
    {
        CommandKind.Write or CommandKind.CloseSession => _touches.Appended(command.Session, now),
        CommandKind.Attach => _touches.Appended(command.Session, SessionCommand.Read(command.Body).Password, now),
        _ => false,
    };

    /// <summary>Touches the session of a forwarded attach that waits for space in the log, so that it does not expire before.</summary>
    public void Postponed(in Command command, ClockReading now)
    {
        if (command.Kind == CommandKind.Attach)
            _touches.TouchReported(command.Session, SessionCommand.Read(command.Body).Password, now);
    }

    /// <inheritdoc cref="Touches.AwaitAttach"/>
    public void AwaitAttach(in Command attach, LogIndex entry) =>
        _touches.AwaitAttach(attach.Session, SessionCommand.Read(attach.Body).Password, entry);

    /// <summary>Handles a touch report of another member. Called on the leader.</summary>
    public TouchReportResult TouchReported(in TouchReport report, ClockReading now) => _touches.TouchReported(report, now);

    /// <summary>Handles a change of leader.</summary>
    public void LeaderChanged(ClockReading now) => _touches.LeaderChanged(now);

    /// <summary>
    /// Closes the connection of a session whose touch the leader refused; the client learns the session's state when it connects again. If
    /// the client has already done so, the refusal concerns the former attachment, and the new connection stays open.
    /// </summary>
    public void Refused(SessionId session, Effects effects)
    {
        if (_connections.FindBySession(session) is not { } connection || !TouchReports.IsReported(connection))
            return;
        // The leader also refuses a session whose own close it has applied. That refusal can arrive before this member applies it.
        if (connection.HasProposedClose)
            connection.IsRefused = true;
        else
            _connections.Close(connection, effects);
    }

    /// <summary>Sends the replies that waited for this confirmation round or an earlier one.</summary>
    public void Confirmed(ulong round, Effects effects)
    {
        _touches.Confirm(round);
        _pipeline.AnswerConfirmed(effects);
    }

    /// <summary>Sends only the pongs up to a confirmed round, because syncs still wait for entries.</summary>
    public void PongsConfirmed(ulong round, Effects effects)
    {
        _touches.ConfirmPongs(round);
        _pipeline.AnswerConfirmed(effects);
    }

    /// <inheritdoc cref="Touches.Deferred"/>
    public void Deferred(List<SessionId> sessions) => _touches.Deferred(sessions);

    /// <summary>The number of reads that are ready to be answered.</summary>
    public int ReadyReads => _pipeline.ReadyReads;

    /// <summary>Whether reads wait for the next batch because their connections have used their read bytes of this one.</summary>
    public bool AnyReadWaits => _pipeline.AnyReadWaits;

    /// <summary>Whether watches of closed connections, or their free slots, are left to be removed in the next batch.</summary>
    public bool HasUnusedWatches => _connections.HasUnusedWatches || Budget.HasSlotsToRelease;

    /// <inheritdoc cref="Pipeline.ReadsAwaitMemory"/>
    public bool ReadsAwaitMemory => _pipeline.ReadsAwaitMemory;

    /// <summary>Keeps the cache of large replies within its limits. Call this only while no effect refers to it.</summary>
    public void TrimReplies() => Replies.Trim(Budget.Free);

    /// <summary>Begins a batch: connections that had used their read bytes of the last one continue.</summary>
    public void BeginReadBatch(ClockReading now, Effects effects)
    {
        _connections.Now = now;
        _connections.BeginBatch();
        Budget.BeginBatch();
        _pipeline.BeginReadBatch(effects);
    }

    /// <inheritdoc cref="Pipeline.AnswerReads"/>
    public (int Bytes, long Work) AnswerReads(int bytesMax, long workMax, ClockReading now, Effects effects)
    {
        _connections.Now = now;
        return _pipeline.AnswerReads(bytesMax, workMax, effects);
    }

    /// <summary>
    /// Closes every connection and clears all waiting requests, because this member no longer serves clients or has missed changes that
    /// clients watch (docs/design.md#installed-snapshots).
    /// </summary>
    /// <param name="effects">Receives the effects.</param>
    /// <param name="exceptLeaderless">
    /// Whether to keep connections that need no leader: read-only connections, and new ones that may still send a four-letter word.
    /// </param>
    public void CloseAll(Effects effects, bool exceptLeaderless = false)
    {
        _connections.CloseAll(effects, exceptLeaderless);
        _handshake.Clear();
        _waitingConnections.Clear();
        _touches.Clear();
        if (exceptLeaderless)
            return;   // read-only clients may wait for reads
        _pipeline.ClearReads();
    }

    /// <summary>Resets the statistics of every connection.</summary>
    public void ResetConnectionStatistics()
    {
        for (var slot = 0; slot < _connections.Slots; slot++)
            if (_connections[slot] is { } connection)
                connection.Statistics = ConnectionStatistics.Fresh;
    }

    /// <summary>Finds the connection of a session at this member; null if there is none.</summary>
    public Connection? ConnectionOf(SessionId session) => _connections.FindBySession(session);

    /// <summary>Returns whether a connection has the identities that the settings require; null if it is closed.</summary>
    public bool? HasLoggedIn(ConnectionId id) =>
        _connections.Find(id) is { IsGone: false } connection ? _authentication.IsAdmitted(connection) : null;

    /// <summary>Returns the number of paths that a connection watches.</summary>
    public int WatchCountOf(Connection connection) => _watchTable.CountOf(connection.Slot);

    /// <summary>Lists every connection.</summary>
    public void ListConnections(IAdminListing to)
    {
        for (var slot = 0; slot < _connections.Slots; slot++)
            if (_connections[slot] is { } connection)
                to.Connection(connection.View(_touches.DeadlineOf(connection)));
    }

    /// <summary>Lists every session whose timer this member has, with its deadline.</summary>
    public void ListSessions(IAdminListing to) => _touches.List(to);

    /// <summary>Lists every watch on data, including persistent ones, with its session.</summary>
    public void ListDataWatches(IAdminListing to) => _watches.ListData(to);

    private void Dispatch(Connection connection, ReadOnlySpan<byte> frame, bool isHashed, Effects effects)
    {
        if (!RequestHeader.TryRead(frame, out var header, out var record))
        {
            _connections.Refuse(connection, "a request without a readable header", effects);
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
            case var _ when !_authentication.IsAdmitted(connection):
                _authentication.RefuseRequest(connection, header, record, effects);
                break;
            case var _ when connection.State == ConnectionState.ReadOnly:
                _connections.Renew(connection);
                _pipeline.HandleRequest(connection, header, record, effects);
                break;
            case OpCode.Ping:
                _throttle.RequestReceived(connection, frame.Length, effects);
                _touches.Pinged(connection, frame.Length, _connections.Now.Instant);
                break;
            default:
                _pipeline.HandleRequest(connection, header, record, effects);
                break;
        }
    }

    private void ServeReadOnly(Connection connection, Effects effects)
    {
        if (!connection.AwaitsRoom || !_readOnly.TryServe(connection, effects))
            return;
        _waitingConnections.Leave(connection, effects);
        ServeEarlyFrames(connection, effects);
    }

    private void AnswerWrite(in Command command, in Outcome outcome, ReadOnlySpan<byte> body, Effects effects)
    {
        var connection = _connections.FindBySession(command.Session);
        if (connection is not null && command.Origin == _settings.Id && command.Attachment == connection.Attachment)
            _pipeline.Applied(connection, command, outcome, body, effects);
        if (command.Kind == CommandKind.CloseSession && outcome.Error == ErrorCode.Ok)
            SessionEnded(command.Session, effects);
    }

    private void SessionUp(in Command command, in Outcome outcome, Effects effects)
    {
        if (outcome.Error == ErrorCode.Ok)
        {
            if (command.Kind == CommandKind.CreateSession)
                _touches.Opened(outcome.Session, _connections.Now);
            else
                _touches.Attached(_connections.Now);
        }
        if (_handshake.Applied(command, outcome, effects) is { } connection)
            ServeEarlyFrames(connection, effects);
    }

    /// <summary>Handles the frames that were pipelined behind the ConnectRequest.</summary>
    private void ServeEarlyFrames(Connection connection, Effects effects)
    {
        if (connection.EarlyFrames is not { } early)
            return;
        connection.EarlyFrames = null;
        var reader = new JuteReader(early.Written);
        while (!reader.Rest.IsEmpty && !connection.IsGone)
        {
            var frame = reader.Buffer(out _);
            var isHashed = reader.Bool();
            _throttle.Answered(connection, frame.Length, effects);   // it is counted again by its kind
            if (connection.State is ConnectionState.Established or ConnectionState.ReadOnly)
                Dispatch(connection, frame, isHashed, effects);
        }
        _connections.CountBuffers(connection, effects);
    }

    /// <summary>Closes the connection of a session that has ended, without a reply.</summary>
    private void SessionEnded(SessionId session, Effects effects)
    {
        _touches.Ended();
        if (_connections.FindBySession(session) is { } connection)
            _connections.Close(connection, effects);
    }
}
