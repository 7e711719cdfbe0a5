namespace Quorate.Simulation.Net;

/// <summary>
/// The connection of a client to a member: two ordered byte streams. As in TCP each side has its own state, and learns that the other side
/// has closed only if the message arrives.
/// </summary>
/// <remarks>
/// Side 0 is the client, and side 1 the member. The member's side also does the work of a host: it splits frames, does not read from a
/// paused connection, and closes connections of clients that read too slowly.
/// </remarks>
internal sealed class ClientLink(World world, Network network, ClientComputer client, MemberComputer member, ConnectionId id)
    : ScheduledConnection(id), IEventTarget, ILink
{
    /// <summary>The limit of unsent bytes at which the server closes the connection.</summary>
    private const int OutputBytes = 8 << 20;

    /// <summary>
    /// The number of unsent reply bytes above which the server is told that the client has stalled. When half as many remain, the server is
    /// told that the client has caught up.
    /// </summary>
    private const int StallBytes = 2 << 10;

    private static readonly TimeSpan DetectionDelayMin = TimeSpan.FromMilliseconds(300), DetectionDelayMax = TimeSpan.FromSeconds(20);

    /// <summary>The delay before TCP retransmits a SYN that was dropped.</summary>
    private static readonly TimeSpan DialRetry = TimeSpan.FromSeconds(1);

    private enum Segment { Dial, Accept, Data, Close, Reset }

    private const int DialAgain = 999, DetectionTimeout = 1000;
    private const int EventXid = -1, PingXid = -2, SetWatchesXid = -8;

    private readonly bool[] _open = [true, false];
    private readonly TrueTime[] _lastArrival = new TrueTime[2];
    private readonly Queue<(Segment Kind, PooledBytes Bytes)>[] _stalled = [new(), new()];
    private readonly Route?[] _routes =
    [
        world.DiagramData?.NewRoute(member.Node, client.Node, id.Value), world.DiagramData?.NewRoute(client.Node, member.Node, id.Value),
    ];
    private readonly bool[] _hasSent = new bool[2];
    private FrameSplitter _splitter = new(member.Limits.FrameBytes);
    private readonly StreamBuffer _unread = new();
    private bool _isPaused, _isClosedByServer, _isFrameServed;
    private PendingLink? _pending;   // this connection's entry in the admission gate; null after the first reply
    private bool _hasAsked;   // Whether the client has sent data. If so, a dropped SYN is not retried, because that data causes a reset.
    private long _pendingToClient;
    private (long Replies, long Requests) _counted;   // the bytes currently charged to the host's client memory
    private TrueTime _readAt;   // when the client last read bytes, or had none to read
    private bool _stalls;
    private TrueTime _reportsProgressAt;
    // When the server was last told that the client had stalled or had read some replies. Null while the client is not stalled.
    private TrueTime? _progressAt;
    private uint _processNumber;
    private Zxid _appliedAtClose;
    private int _unanswered;
    private int? _closeXid;   // the xid of the first closeSession, until it is answered

    public ClientComputer Client => client;

    public MemberComputer Member => member;

    /// <summary>This connection's node in the network's linked list of connections, kept for constant-time removal.</summary>
    public LinkedListNode<ClientLink>? Place { get; set; }

    public override bool IsCongested => _stalls;

    public override bool IsClosing => _isClosedByServer;

    public override bool IsOutputOver => !_open[1];

    /// <summary>The session of the connection, as soon as the client knows it.</summary>
    public SessionId Session { get; set; }

    /// <summary>When the admission gate handed the connection to the server, or <c>TrueTime.Never</c> if it has not.</summary>
    public TrueTime AdmittedAt { get; private set; } = TrueTime.Never;

    /// <summary>The session id and last seen zxid from the client's ConnectRequest, or null until a valid one has been delivered.</summary>
    public RequestedSession? Handshake { get; private set; }

    /// <summary>The session that the member has granted, or none.</summary>
    public SessionId GrantedSession { get; private set; }

    /// <summary>
    /// Whether authentication may fail on this connection: the client has sent an auth or SASL packet, or has been told that SASL is
    /// required.
    /// </summary>
    public bool MayFailLogin { get; private set; }

    /// <summary>The session timeout that the member has granted.</summary>
    public TimeSpan Timeout { get; private set; }

    /// <summary>Whether the client has sent a ConnectRequest that does not ask for Quorate's extensions.</summary>
    public bool IsOfPlainClient { get; private set; }

    /// <summary>
    /// Whether the host has delivered a request after which the connection closes: closeSession, an unknown opcode or a truncated header.
    /// </summary>
    public bool HasSentLastRequest { get; private set; }

    /// <summary>Whether the client is connected, and waits for nothing but the reply to its closeSession.</summary>
    public bool AwaitsOnlyClose => _open[0] && _open[1] && _unanswered == 1 && _closeXid is not null;

    /// <summary>
    /// Whether the connection is open but throttled. The server then cannot read the client's pings, so it keeps the session alive on the
    /// client's behalf.
    /// </summary>
    public bool IsKeptAlive => IsThrottled && _open[1];

    /// <summary>When the server last started or stopped throttling this connection.</summary>
    public TrueTime ThrottledSince { get; private set; }

    /// <summary>How long the throttled client has gone without reading any of its pending replies, as far as the server knows.</summary>
    public TimeSpan UnreadFor => _progressAt is { } at ? world.Now - TrueTime.Later(at, ThrottledSince) : TimeSpan.Zero;

    /// <summary>
    /// How long the server keeps a throttled session alive while its client reads no replies. After that, it considers the client frozen.
    /// </summary>
    public TimeSpan UnreadForMax => 3 * Timeout;

    /// <summary>
    /// Whether the server may consider the client frozen, because <see cref="UnreadForMax"/> has elapsed on the fastest member's clock.
    /// </summary>
    public bool MaySeemFrozen => world.Now > world.FastestClock.After(world.Now + -UnreadFor, UnreadForMax);

    /// <summary>
    /// Since when the server has had to keep this session alive: the start of throttling, or the time at which a seemingly frozen client
    /// resumed reading.
    /// </summary>
    public TrueTime KeptAliveSince { get; private set; }

    /// <summary>Whether the connection is open as far as the member knows.</summary>
    public bool IsOpenAtMember => _open[1];

    /// <summary>
    /// When the client's first frame, the ConnectRequest, was delivered to the server, or <c>TrueTime.Never</c> if it has not been.
    /// </summary>
    public TrueTime AskedAt { get; private set; } = TrueTime.Never;

    /// <summary>
    /// When the member closed the connection or noticed that it was closed, or <c>TrueTime.Never</c> if neither has happened.
    /// </summary>
    public TrueTime ClosedAt { get; private set; } = TrueTime.Never;

    /// <summary>
    /// The start of the client's current wait for a reply. It is reset by any reply other than a ping reply, by a request on an idle
    /// connection, and when a stalled client catches up.
    /// </summary>
    public TrueTime ServedAt { get; private set; }

    /// <summary>
    /// Since when the client has been waiting without any reply, ping replies aside. Requests that the server has not yet read also count.
    /// <c>TrueTime.Never</c> if no request is pending, or if the client is not reading its replies.
    /// </summary>
    public TrueTime WaitsSince => HasRequests && !_stalls ? ServedAt : TrueTime.Never;

    private bool IsAdmitted => AdmittedAt != TrueTime.Never;

    private bool HasRequests => _unanswered > 0 || (_isPaused && _unread.Length > 0);

    /// <summary>Whether the member has answered the ConnectRequest as a read-only server.</summary>
    public bool IsReadOnly { get; private set; }

    /// <summary>The number of bytes that the member's host has received but not delivered.</summary>
    public int Unread => _unread.Length;

    /// <summary>The received bytes that are buffered while the connection waits at the admission gate.</summary>
    public ReadOnlySpan<byte> UnreadBytes => _unread.Bytes;

    /// <summary>Whether the client closed the connection while it waited at the admission gate with bytes still unread.</summary>
    public bool HasUnreadEnd { get; private set; }

    /// <summary>After a graceful close by the server, the zxid up to which the client must have received all watch events.</summary>
    public Zxid CompleteThrough { get; private set; }

    public void Dial()
    {
        _lastArrival[1] = world.Now + network.LookUp(client.Node, member.Node);
        Send(0, Segment.Dial, default);
    }

    /// <summary>Hands the connection from the admission gate to the server, and delivers any bytes that were buffered meanwhile.</summary>
    public void Admit()
    {
        AdmittedAt = world.Now;
        member.Opened(this);
        Deliver();
        if (HasUnreadEnd && _open[1])
            CloseServer();
    }

    /// <summary>Resets both sides, as a proxy between them does when it restarts.</summary>
    public void Reset()
    {
        world.Counts.Fired(FaultClass.Break);
        for (var to = 0; to < 2; to++)
            if (_open[to])
                Send(1 - to, Segment.Reset, default);
    }

    internal override bool IsEndOnItsWay() => !_open[1];

    /// <summary>Sends bytes from the client.</summary>
    public void Ask(ReadOnlySpan<byte> bytes)
    {
        if (!_open[0])
            return;
        _hasAsked = true;
        Send(0, Segment.Data, world.Pool.Copy(bytes));
    }

    /// <summary>Sends frames from the server.</summary>
    public void Reply(ReadOnlySpan<byte> frames)
    {
        if (!_open[1])
            return;
        _pending?.RecordAnswer();
        _pending = null;
        CountReplies(frames);
        if (_pendingToClient == 0)
            _readAt = world.Now;
        _pendingToClient += frames.Length;
        CountMemory();
        if (_pendingToClient > OutputBytes)
            Evict();
        else if (frames.Length > sizeof(int) && XidOf(frames[sizeof(int)..]) is EventXid or SetWatchesXid
            && network.Happens(member.Node, client.Node, world.Scenario.Network.EventBreaks))
        {
            world.Counts.Fired(FaultClass.Break);
            Send(1, Segment.Data, world.Pool.Copy(frames[..(sizeof(int) + BinaryPrimitives.ReadInt32BigEndian(frames))]));
            CloseByServer();
        }
        else
            Send(1, Segment.Data, world.Pool.Copy(frames));
        if (_stalls || _pendingToClient <= StallBytes || !_open[1])
            return;
        _stalls = true;
        world.Counts.Fired(FaultClass.SlowReader);
    }

    /// <summary>Records that the client has read bytes.</summary>
    public void Processed(int length)
    {
        _pendingToClient -= length;
        _readAt = world.Now;
        CountMemory();
        if (!_stalls || !_open[1] || member.ProcessNumber != _processNumber)
            return;
        if (_pendingToClient > StallBytes / 2)
        {
            ReportProgress();
            return;
        }
        (_stalls, ServedAt) = (false, world.Now);
        member.Post(new((int)InputKind.ClientDrained, Id.Value, default, default));
        member.Wake();
    }

    /// <summary>Returns whether replies are pending and the client has read nothing for longer than <paramref name="span"/>.</summary>
    public bool HasReadNothingFor(TimeSpan span) => _counted.Replies > 0 && world.Now - _readAt > span;

    /// <summary>Closes the connection because its client does not read.</summary>
    public void Evict()
    {
        world.Counts.Fired(FaultClass.Overflow);
        CloseByServer();
    }

    /// <summary>
    /// Closes the connection from the server's side. Bytes already sent still reach the client, and the server gets a <c>ClientClosed</c>
    /// input.
    /// </summary>
    public void CloseByServer(Zxid applied = default)
    {
        _isClosedByServer = true;
        if (!_open[1])
            return;
        _appliedAtClose = applied;
        Send(1, Segment.Close, default);
        CloseServer();
    }

    /// <summary>Closes the connection on the client's side.</summary>
    public void Close()
    {
        if (!_open[0])
            return;
        Send(0, Segment.Close, default);
        Drop(0);
    }

    /// <summary>Records that the server starts or stops throttling the connection.</summary>
    public void RecordThrottle() => KeptAliveSince = ThrottledSince = world.Now;

    /// <summary>
    /// Records that the server has been told about the client's reading: the client has stalled, has read some replies, or has caught up.
    /// </summary>
    public void RecordReading(InputKind kind)
    {
        var hadStopped = MaySeemFrozen;
        _progressAt = kind == InputKind.ClientDrained ? null : world.Now;
        if (!hadStopped)
            return;
        KeptAliveSince = world.Now;
        if (world.Liveness.MayKeepAlive(this))
            // Tell the expiry checker now, because the connection may close before the world's next periodic inspection does so.
            world.HistoryCheckers.Expiry.Touched(Session);
    }

    /// <summary>
    /// Records that the scheduler has delivered this connection's oldest frame to the server, which keeps the session alive.
    /// </summary>
    public void RecordServed()
    {
        _isFrameServed = true;
        if (_open[1] && Session != SessionId.None)
            world.HistoryCheckers.Expiry.Touched(Session);
    }

    public override void Pause(bool pause)
    {
        _isPaused = pause;
        if (!pause)
            Deliver();
    }

    public override void Release(byte[] buffer)
    {
        // Each buffer holds one frame. The host may discard unserved frames of a closed connection, so tell the expiry checker that the
        // server never saw this one.
        if (!_isFrameServed && !_open[1])
            world.HistoryCheckers.Expiry.ClosedByServer(Session, Id);
        _isFrameServed = false;
        world.Pool.Return(buffer);
    }

    /// <summary>
    /// Handles the exit of the server or client process on <paramref name="gone"/>. If that machine still has power, its operating system
    /// resets the connection.
    /// </summary>
    public void Ended(Computer gone)
    {
        var side = gone == client ? 0 : 1;
        if (_open[side] && gone.IsPowered)
            Send(side, Segment.Reset, default);
        Drop(side);
    }

    /// <inheritdoc/>
    public void CutBegan()
    {
        // Each side may detect the broken connection, or notice nothing until its own timeouts.
        for (var side = 0; side < 2; side++)
            if (_open[side] && network.Between(Node(side), Node(1 - side), default, new(2)).Ticks == 0)
                world.Events.Add(
                    world.Now + network.Between(Node(side), Node(1 - side), DetectionDelayMin, DetectionDelayMax),
                    this, DetectionTimeout + side);
    }

    /// <inheritdoc/>
    public void CutEnded()
    {
        for (var to = 0; to < 2; to++)
            if (!network.IsCut(Node(1 - to), Node(to)))
                while (_stalled[to].TryDequeue(out var segment))
                    Schedule(to, segment.Kind, segment.Bytes);
    }

    /// <inheritdoc/>
    public void HandleEvent(int what, ulong subject, PooledBytes bytes)
    {
        if (what >= DetectionTimeout)
        {
            if (network.IsCutEitherWay(client.Node, member.Node))
                Break(what - DetectionTimeout);
        }
        else if (what == DialAgain)
        {
            if (_open[0] && !_hasAsked)
                Send(0, Segment.Dial, default);
        }
        else if ((what & 1) == 0)
            ArriveAtClient((Segment)(what >> 1), bytes);
        else
            ArriveAtMember((Segment)(what >> 1), bytes);
    }

    private void ReportProgress()
    {
        if (!_isPaused || world.Now < _reportsProgressAt)
            return;
        _reportsProgressAt = world.Now + HostBuffers.ProgressInterval;
        member.Post(new((int)InputKind.ClientProgressed, Id.Value, default, default));
        member.Wake();
    }

    /// <summary>Closes the given side of the connection, after that side has detected a network partition.</summary>
    private void Break(int side)
    {
        if (!_open[side])
            return;
        world.Counts.Fired(FaultClass.Break);
        _routes[1 - side]?.Abandoned("the connection broke");
        while (_stalled[1 - side].TryDequeue(out var segment))
            world.Pool.Return(segment.Bytes);
        if (side == 0)
        {
            CloseClient();
            client.Wake();
        }
        else
        {
            CloseServer();
            member.Wake();
        }
    }

    private void ArriveAtClient(Segment kind, PooledBytes bytes)
    {
        _routes[0]?.Arrived(_open[0] ? null : "not connected");
        if (!_open[0])
        {
            world.Pool.Return(bytes);
            if (kind is Segment.Data or Segment.Accept && client.IsPowered)
                Send(0, Segment.Reset, default);
            return;
        }
        switch (kind)
        {
            case Segment.Accept:
                client.Connected(this);
                break;
            case Segment.Data:
                client.Received(this, bytes);
                break;
            default:
                CompleteThrough = kind == Segment.Close ? _appliedAtClose : default;
                CloseClient();
                break;
        }
        client.Wake();
    }

    private void ArriveAtMember(Segment kind, PooledBytes bytes)
    {
        if (kind == Segment.Dial && member.AcceptsClients && member.Gate!.IsBacklogFull)
        {
            _routes[1]?.Arrived("the backlog is full");
            world.Events.Add(world.Now + DialRetry, this, DialAgain);
            return;
        }
        _routes[1]?.Arrived(_open[1] || (kind == Segment.Dial && member.AcceptsClients) ? null : "not connected");
        if (kind == Segment.Dial && member.AcceptsClients)
        {
            _open[1] = true;
            _processNumber = member.ProcessNumber;
            _pending = member.Gate!.Add(this);
            Send(1, Segment.Accept, default);
        }
        else if (!_open[1] || HasUnreadEnd)
        {
            world.Pool.Return(bytes);
            if (kind is Segment.Data or Segment.Dial && member.IsPowered)
                Send(1, Segment.Reset, default);
            return;
        }
        else if (kind == Segment.Data)
            Take(bytes);
        else if (!IsAdmitted && _unread.Length > 0)
            HasUnreadEnd = true;
        else
            CloseServer();
        member.Wake();
    }

    /// <summary>Adds received bytes and splits them into frames.</summary>
    private void Take(PooledBytes bytes)
    {
        ServedAt = HasRequests || !_isPaused ? ServedAt : world.Now;
        _unread.Add(bytes.Span);
        world.Pool.Return(bytes);
        if (IsAdmitted)
            Deliver();
        else
            _pending!.BytesArrived();
    }

    private void Deliver()
    {
        var done = 0;
        while (!_isPaused && _open[1])
        {
            var kind = _splitter.Next(_unread.Bytes[done..], out var start, out var length, out var consumed);
            if (kind == FrameKind.NeedMore)
                break;
            if (kind == FrameKind.Bad)
            {
                Send(1, Segment.Close, default);
                CloseServer();   // the valid frames before the malformed one are still served
                return;
            }
            var isHandshake = AskedAt == TrueTime.Never;
            if (isHandshake)
                world.Cutovers.TranslatePassword(_unread.Bytes.Slice(done + start, length));
            if (isHandshake && kind == FrameKind.Frame)
                _pending!.RecordRequest();
            AskedAt = TrueTime.Earlier(AskedAt, world.Now);
            var frame = _unread.Bytes.Slice(done + start, length);
            if (isHandshake)
                RecordHandshake(frame);
            else if (frame.Length >= 2 * sizeof(int))
                RecordRequest((OpCode)BinaryPrimitives.ReadInt32BigEndian(frame[sizeof(int)..]), XidOf(frame));
            else
                HasSentLastRequest = true;   // the frame is too short for a request header
            if (XidOf(frame) == PingXid && !HasSentLastRequest)
                world.Liveness.PingArrived(this);
            ServedAt = _unanswered++ == 0 ? world.Now : ServedAt;
            world.Liveness.CountDemand(length);
            member.Post(new(
                (int)(kind == FrameKind.FourLetterWord ? InputKind.ClientFourLetterWord : InputKind.ClientFrame), Id.Value, default,
                world.Pool.Copy(_unread.Bytes.Slice(done, consumed))));
            done += consumed;
        }
        _unread.Skip(done);
        CountMemory();
    }

    private void RecordHandshake(ReadOnlySpan<byte> frame)
    {
        if (!ConnectRequest.TryRead(frame, out var request))
            return;
        IsOfPlainClient = !request.AsksForConfirmedPongs;
        Handshake = new(request.Session, request.LastZxidSeen);
        network.NewestRequestOfSession[request.Session] = this;
    }

    private void RecordRequest(OpCode op, int? xid)
    {
        MayFailLogin |= op is OpCode.Auth or OpCode.Sasl;
        // A closeSession or an unknown opcode is a connection's last request: the server closes the connection after it. Record only the
        // first such request.
        if (HasSentLastRequest || !(op == OpCode.CloseSession || Operations.IsUnknown(op)))
            return;
        HasSentLastRequest = true;
        _closeXid = op == OpCode.CloseSession ? xid : null;
    }

    private void CountMemory()
    {
        (long Replies, long Requests) retained = _open[1] ? (_pendingToClient, _unread.Length) : (0, 0);
        member.ClientMemory.Count(retained.Replies - _counted.Replies, retained.Requests - _counted.Requests);
        _counted = retained;
    }

    private void CountReplies(ReadOnlySpan<byte> frames)
    {
        const int ReadOnlyAt = 4 * sizeof(int) + sizeof(long) + ConnectResponse.PasswordLength;
        if (!HasReply && frames.Length >= ReadOnlyAt)
        {
            Timeout = TimeSpan.FromMilliseconds(BinaryPrimitives.ReadInt32BigEndian(frames[(2 * sizeof(int))..]));
            GrantedSession = new(BinaryPrimitives.ReadInt64BigEndian(frames[(3 * sizeof(int))..]));
        }
        IsReadOnly |= !HasReply && frames.Length > ReadOnlyAt && frames[ReadOnlyAt] == 1;
        var reader = new JuteReader(frames);
        for (var frame = reader.Buffer(out _); XidOf(frame) is { } xid; frame = reader.Buffer(out _))
        {
            MayFailLogin |= HasReply && ErrorOf(frame) == ErrorCode.SessionClosedRequireSaslAuth;
            (_unanswered, ServedAt) = (_unanswered - (xid == EventXid ? 0 : 1), xid is EventXid or PingXid ? ServedAt : world.Now);
            _closeXid = xid == _closeXid ? null : _closeXid;
        }
    }

    private void CloseServer()
    {
        ClosedAt = world.Now;
        _pending?.Leave(byClient: !_isClosedByServer);
        if (IsAdmitted && member.ProcessNumber == _processNumber)
            member.Post(new((int)InputKind.ClientClosed, Id.Value, default, default));
        Drop(1);
    }

    private void CloseClient()
    {
        client.Closed(this);
        Drop(0);
    }

    private void Drop(int side)
    {
        _open[side] = false;
        if (side == 1)
            _unread.Clear();
        CountMemory();
        if (!_open[0] && !_open[1])
            network.Forget(this);
    }

    private void Send(int from, Segment kind, PooledBytes bytes)
    {
        var to = 1 - from;
        Draw(to, kind, bytes);
        if (kind == Segment.Data)
            world.Load.Sent(bytes.Length);
        if (kind == Segment.Data && network.Happens(Node(from), Node(to), world.Scenario.Network.ClientBreaks))
        {
            world.Pool.Return(bytes);
            _routes[to]?.Lost("the connection broke");
            world.Events.Add(world.Now, this, ((int)Segment.Reset << 1) | from);
            Draw(to, Segment.Reset, default);
            Schedule(to, Segment.Reset, default);
            world.Counts.Fired(FaultClass.Break);
        }
        else if (_stalled[to].Count > 0 || network.IsCut(Node(from), Node(to)))
            _stalled[to].Enqueue((kind, bytes));
        else
            Schedule(to, kind, bytes);
    }

    private void Schedule(int to, Segment kind, PooledBytes bytes)
    {
        var at = TrueTime.Later(network.Arrival(Node(1 - to), Node(to), bytes.Length), _lastArrival[to]);
        _lastArrival[to] = at;
        _routes[to]?.Left(at);
        world.Events.Add(at, this, ((int)kind << 1) | to, 0, bytes);
    }

    /// <summary>Records a segment for the diagram. The first frame of each side is part of the handshake.</summary>
    private void Draw(int to, Segment kind, PooledBytes bytes)
    {
        if (_routes[to] is not { } route)
            return;
        route.Sent(bytes.Span, kind != Segment.Data ? kind.ToString() : _hasSent[to] ? null : "first");
        _hasSent[to] |= kind == Segment.Data;
    }

    private static int? XidOf(ReadOnlySpan<byte> frame) => BinaryPrimitives.TryReadInt32BigEndian(frame, out var xid) ? xid : null;

    private static ErrorCode ErrorOf(ReadOnlySpan<byte> reply) =>
        (ErrorCode)BinaryPrimitives.ReadInt32BigEndian(reply[(sizeof(int) + sizeof(long))..]);

    private int Node(int side) => side == 0 ? client.Node : member.Node;
}

/// <summary>The session that a ConnectRequest names, or none for a new one, and the newest zxid that its client has seen.</summary>
internal sealed record RequestedSession(SessionId Session, Zxid LastZxidSeen);
