namespace Quorate.Simulation.Incidents;

/// <summary>The part of <see cref="MemberObserver"/> that finds what the clients asked, and how long they waited.</summary>
internal sealed class ClientObserver(MemberObserver events, MemberTimeline story) : IAdminListing
{
    private readonly Dictionary<ulong, Client> _clients = [];

    private sealed class Client
    {
        public readonly Dictionary<int, (OpCode Op, long At, Request? Request)> Asked = [];
        public SessionId Session;
        public bool HasSentFrame;
    }

    /// <summary>Adds the connections that are open when a file begins.</summary>
    public void Begin(Server server)
    {
        if (server.ConnectionCount > 0)
            server.Admin.ListConnections(this);
    }

    bool IAdminListing.IsFull => false;

    void IAdminListing.Connection(in ConnectionView connection)
    {
        if (connection.Session != SessionId.None
            && _clients.TryAdd(connection.Id.Value, new() { Session = connection.Session, HasSentFrame = true }))
            Add(connection.Session, SessionChange.Connected, connection.TimeoutMilliseconds);
    }

    public void Opened(ulong connection) => _clients[connection] = new();

    public void Received(ulong connection, ReadOnlySpan<byte> frame)
    {
        if (!_clients.TryGetValue(connection, out var client))
            return;
        var isFirst = !client.HasSentFrame;
        client.HasSentFrame = true;
        if (isFirst || !RequestHeader.TryRead(frame, out var header, out var record))
            return;   // the first one opens or resumes a session
        var request = story.IsDrawn(client.Session, story.Now) ? RequestReader.Read(header.Op, record) : null;
        client.Asked[header.Xid] = (header.Op, story.Now, request);
    }

    /// <summary>The member sent frames to a client.</summary>
    public void Replied(ulong connection, ReadOnlySpan<byte> frames)
    {
        if (!_clients.TryGetValue(connection, out var client) || !client.HasSentFrame)
            return;   // a four-letter word has no frames
        var reader = new JuteReader(frames);
        while (reader.NonNull() is var frame && !reader.Failed)
            Replied(client, frame);
    }

    /// <summary>A connection ended. Its requests are not answered any more.</summary>
    public void Closed(ulong connection)
    {
        if (!_clients.Remove(connection, out var client))
            return;
        GiveUp(client);
        if (client.Session != SessionId.None)
            Add(client.Session, SessionChange.Disconnected);
    }

    public void Ended(SessionId session, bool hasExpired) => Add(session, hasExpired ? SessionChange.Expired : SessionChange.Closed);

    /// <summary>The recording ended, or has a gap.</summary>
    public void End()
    {
        foreach (var client in _clients.Values)
            GiveUp(client);
        _clients.Clear();
    }

    private void Replied(Client client, ReadOnlySpan<byte> frame)
    {
        if (client.Session == SessionId.None)
        {
            if (!ConnectResponseView.TryRead(frame, out var response) || response.IsRefused)
                return;
            client.Session = response.Session;
            Add(response.Session, SessionChange.Connected, response.TimeoutMilliseconds);
            return;
        }
        var reader = new JuteReader(frame);
        var (xid, zxid, error) = (reader.Int(), new Zxid(reader.Long()), (ErrorCode)reader.Int());
        if (reader.Failed || !client.Asked.Remove(xid, out var asked))
            return;   // a watch event, or the reply to a request from before the recording
        var answer = asked.Request is not null && AnswerReader.TryRead(asked.Request, zxid, error, reader.Rest, out var read)
            ? read.ToString()
            : null;
        Waited(client.Session, asked, error, answer);
    }

    private void GiveUp(Client client)
    {
        foreach (var asked in client.Asked.Values)
            Waited(client.Session, asked, error: null, answer: null);
        client.Asked.Clear();
    }

    private void Waited(SessionId session, (OpCode Op, long At, Request? Request) asked, ErrorCode? error, string? answer)
    {
        if (asked.Op == OpCode.Ping)
            return;
        // An unknown type is four bytes that the client has chosen.
        var op = Operations.Of(asked.Op).Kind == OperationKind.None ? OpCode.Error : asked.Op;
        events.Add(
            MemberEvent.Request, [session.Value, (long)op, story.Now - asked.At, error is null ? 0 : 1, (long)error.GetValueOrDefault()],
            new(asked.Request?.ToString(), answer));
    }

    private void Add(SessionId session, SessionChange change, int timeout = 0) =>
        events.Add(MemberEvent.Session, [session.Value, (long)change, timeout]);
}
