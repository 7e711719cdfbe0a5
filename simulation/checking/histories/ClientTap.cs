namespace Quorate.Simulation.Histories;

/// <summary>
/// Records a client's history by parsing the bytes on its connections, so that the history does not depend on what the client program
/// reports.
/// </summary>
/// <remarks>An operation counts as called when its frame is sent. Pings and setWatches are recorded like all other requests.</remarks>
internal sealed class ClientTap(History history, int client, Func<TrueTime> now, int connectionsBefore = 0)
{
    private readonly List<(int Xid, Operation Operation)> _waiting = [];
    private Stream _out = new(), _in = new();
    private int _connection = connectionsBefore;
    private ServerId _server;
    private SessionId _session;
    private TrueTime _asked;
    private bool _isOpen, _isUp, _isReadOnly, _isPlain;

    /// <summary>A violation of the protocol by a server, or null if there was none.</summary>
    public string? ProtocolError { get; private set; }

    /// <summary>The session of the current or last connection.</summary>
    public SessionId Session => _session;

    /// <summary>Records a new connection to a member. The client may send bytes before it is established.</summary>
    public void Opened(ServerId server)
    {
        Closed();
        (_out, _in) = (new(), new());
        (_connection, _server, _isOpen, _isUp) = (_connection + 1, server, true, false);
    }

    public void Sent(ReadOnlySpan<byte> bytes)
    {
        _out.Append(bytes);
        while (_isOpen && _out.TryTake(out var frame, out var isFirst))
            if (isFirst)
                Ask(frame);
            else
                Send(frame);
    }

    public void Received(ReadOnlySpan<byte> bytes)
    {
        _in.Append(bytes);
        while (_isOpen && _in.TryTake(out var frame, out var isFirst))
            if (isFirst)
                Attach(frame);
            else
                Receive(frame);
    }

    /// <summary>Records the end of the connection, whichever side closed it. See <see cref="ObservedSession.CompleteThrough"/>.</summary>
    public void Closed(Zxid completeThrough = default)
    {
        if (!_isOpen)
            return;
        foreach (var (_, operation) in _waiting)
            history.Lose(now(), operation);
        _waiting.Clear();
        if (_isUp)
            Observe(SessionChange.Disconnected, _session, completeThrough: completeThrough);
        (_isOpen, _isUp) = (false, false);
    }

    private void Observe(SessionChange what, SessionId session, TimeSpan timeout = default, Zxid completeThrough = default) =>
        history.Observe(new ObservedSession(client, what, session, _connection, _server, timeout, _asked, now(), completeThrough));

    private void Ask(ReadOnlySpan<byte> frame)
    {
        _asked = now();
        if (!ConnectRequest.TryRead(frame, out var request))
            return;
        _isPlain = !request.AsksForConfirmedPongs;
        _session = request.Session;
    }

    private void Attach(ReadOnlySpan<byte> frame)
    {
        var reader = new JuteReader(frame);
        reader.Int();
        var timeout = TimeSpan.FromMilliseconds(reader.Int());
        var session = new SessionId(reader.Long());
        if (timeout == TimeSpan.Zero)
        {
            Observe(SessionChange.Expired, _session);
            return;
        }
        reader.Buffer(out _);
        _isReadOnly = !reader.Rest.IsEmpty && reader.Bool();
        (_session, _isUp) = (session, true);
        Observe(_isReadOnly ? SessionChange.ReadOnly : SessionChange.Connected, session, timeout);
    }

    private void Send(ReadOnlySpan<byte> frame)
    {
        if (!RequestHeader.TryRead(frame, out var header, out var record))
            return;
        var operation = history.Call(now(), client, RequestReader.Read(header.Op, record));
        operation.IsOfPlainClient = _isPlain;
        history.Send(now(), operation, _session, _connection, _server);
        _waiting.Add((header.Xid, operation));
    }

    private void Receive(ReadOnlySpan<byte> frame)
    {
        var reader = new JuteReader(frame);
        var xid = reader.Int();
        var zxid = new Zxid(reader.Long());
        var error = (ErrorCode)reader.Int();
        if (xid == Notification.Xid)
        {
            Notify(zxid, ref reader);
            return;
        }
        var place = 0;   // replies usually arrive in request order, so the search ends immediately
        while (place < _waiting.Count && _waiting[place].Xid != xid)
            place++;
        if (place == _waiting.Count)
        {
            ProtocolError ??= $"a reply with xid {xid}, which belongs to no request";
            return;
        }
        var operation = _waiting[place].Operation;
        _waiting.RemoveAt(place);
        if (!AnswerReader.TryRead(operation.Request, zxid, error, reader.Rest, out var answer))
            ProtocolError ??= $"a reply to {operation} that cannot be read";
        history.Return(now(), operation, answer, _isReadOnly);
        if (operation.Request.Op == OpCode.CloseSession)
            Observe(SessionChange.Closed, _session);
    }

    private void Notify(Zxid zxid, scoped ref JuteReader reader)
    {
        var what = (WatchEvent)reader.Int();
        reader.Int();   // the state, always SyncConnected
        history.Observe(new ObservedEvent(client, _session, _connection, what, RequestReader.Text(reader.NonNull()), zxid, now()));
    }

    /// <summary>Splits the bytes that flow in one direction of a connection into frames.</summary>
    private struct Stream()
    {
        private const int FrameBytesMax = 1 << 30;

        private FrameSplitter _splitter = new(FrameBytesMax);
        private readonly StreamBuffer _unparsed = new();
        private bool _begun;

        public void Append(ReadOnlySpan<byte> bytes) => _unparsed.Add(bytes);

        /// <summary>Returns the next complete frame. The span is valid until more bytes are added.</summary>
        public bool TryTake(out ReadOnlySpan<byte> frame, out bool isFirst)
        {
            var buffered = _unparsed.Bytes;
            isFirst = !_begun;
            frame = default;
            if (_splitter.Next(buffered, out var start, out var length, out var consumed) != FrameKind.Frame)
                return false;
            frame = buffered.Slice(start, length);
            _unparsed.Skip(consumed);
            return _begun = true;
        }
    }
}
