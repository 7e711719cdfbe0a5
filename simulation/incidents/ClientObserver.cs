using System.Buffers.Binary;
using Quorate.Kernel;
using Quorate.Kernel.Fronts;
using Quorate.Kernel.Wire;
using Quorate.Simulation.Histories;
using Request = Quorate.Simulation.Histories.Request;

namespace Quorate.Simulation.Incidents;

/// <summary>What the clients of a member asked, and how long they waited.</summary>
internal sealed class ClientStories(IncidentView? view, bool hidesData, long longMicroseconds) : IAdminListing
{
    private const int RequestsMax = 100_000, DrawnRequestsMax = 4000;

    private readonly Dictionary<ulong, Client> _clients = [];
    private long _now;

    private sealed class Client
    {
        public readonly Dictionary<int, (OpCode Op, long At, Request? Request)> Asked = [];
        public SessionId Session;
        public bool HasSession, HasSentFrame;
    }

    /// <summary>Requests that waited long.</summary>
    public List<IncidentRequest> LongRequests { get; } = [];

    /// <summary>The requests of the clients that are drawn.</summary>
    public List<IncidentRequest> DrawnRequests { get; } = [];

    /// <summary>Sessions that began, ended or changed their connection.</summary>
    public List<IncidentSession> Sessions { get; } = [];

    /// <summary>Adds the connections that are open when a file begins.</summary>
    public void Begin(Server server, long now)
    {
        _now = now;
        if (server.ConnectionCount > 0)
            server.Admin.ListConnections(this);
    }

    bool IAdminListing.IsFull => false;

    void IAdminListing.Connection(in ConnectionView connection)
    {
        if (connection.Session == SessionId.None || !_clients.TryAdd(connection.Id.Value, NewClient(connection.Session)))
            return;
        Add(new(_now, connection.Session, SessionChange.Connected, connection.TimeoutMilliseconds));
    }

    void IAdminListing.Session(SessionId session, Instant deadline) { }

    void IAdminListing.Path(SessionId session, ReadOnlySpan<byte> path) { }

    void IAdminListing.LeaveOut(int count) { }

    /// <summary>A client connected.</summary>
    public void Opened(ulong connection) => _clients[connection] = new();

    /// <summary>A client sent a frame.</summary>
    public void Received(ulong connection, ReadOnlySpan<byte> frame, long now)
    {
        if (!_clients.TryGetValue(connection, out var client))
            return;
        var isFirst = !client.HasSentFrame;
        client.HasSentFrame = true;
        if (isFirst || !RequestHeader.TryRead(frame, out var header, out var record))
            return;   // the first one opens or resumes a session
        client.Asked[header.Xid] = (header.Op, now, IsDrawn(client.Session, now) ? RequestReader.Read(header.Op, record) : null);
    }

    /// <summary>The member sent frames to a client.</summary>
    public void Replied(ulong connection, ReadOnlySpan<byte> frames, long now)
    {
        if (!_clients.TryGetValue(connection, out var client) || !client.HasSentFrame)
            return;   // a four-letter word has no frames
        while (frames.Length >= sizeof(int) && BinaryPrimitives.ReadInt32BigEndian(frames) is var length
            && length >= 0 && length <= frames.Length - sizeof(int))
        {
            Replied(client, frames.Slice(sizeof(int), length), now);
            frames = frames[(sizeof(int) + length)..];
        }
    }

    /// <summary>A connection ended. Its requests are not answered any more.</summary>
    public void Closed(ulong connection, long now)
    {
        if (!_clients.Remove(connection, out var client))
            return;
        GiveUp(client, now);
        if (client.HasSession)
            Add(new(now, client.Session, SessionChange.Disconnected));
    }

    /// <summary>A session ended.</summary>
    public void Ended(SessionId session, bool hasExpired, long now) =>
        Add(new(now, session, hasExpired ? SessionChange.Expired : SessionChange.Closed));

    /// <summary>The recording ended, or has a gap.</summary>
    public void End(long now)
    {
        foreach (var client in _clients.Values)
            GiveUp(client, now);
        _clients.Clear();
    }

    private static Client NewClient(SessionId session) => new() { Session = session, HasSession = true, HasSentFrame = true };

    private bool IsDrawn(SessionId session, long now) => view is not null && now >= view.From && view.Clients.Contains(session);

    private void Replied(Client client, ReadOnlySpan<byte> frame, long now)
    {
        if (!client.HasSession)
        {
            if (!ConnectResponseView.TryRead(frame, out var response) || response.IsRefused)
                return;
            (client.Session, client.HasSession) = (response.Session, true);
            Add(new(now, response.Session, SessionChange.Connected, response.TimeoutMilliseconds));
            return;
        }
        var reader = new JuteReader(frame);
        var (xid, zxid, error) = (reader.Int(), new Zxid(reader.Long()), (ErrorCode)reader.Int());
        if (reader.Failed || !client.Asked.Remove(xid, out var asked))
            return;   // a watch event, or the reply to a request from before the recording
        var answer = asked.Request is not null && !hidesData && AnswerReader.TryRead(asked.Request, zxid, error, reader.Rest, out var read)
            ? $"{error} · {read}"
            : error.ToString();
        Waited(client.Session, asked, now, answer);
    }

    private void GiveUp(Client client, long now)
    {
        foreach (var asked in client.Asked.Values)
            Waited(client.Session, asked, now, answer: null);
        client.Asked.Clear();
    }

    private void Waited(SessionId session, (OpCode Op, long At, Request? Request) asked, long now, string? answer)
    {
        var isDrawn = asked.Request is not null && DrawnRequests.Count < DrawnRequestsMax;
        if (asked.Op == OpCode.Ping || (!isDrawn && now - asked.At < longMicroseconds))
            return;
        var request = new IncidentRequest(
            asked.At, now, session, answer is not null, Operations.Of(asked.Op).Kind == OperationKind.Write,
            hidesData ? asked.Op.ToString() : asked.Request?.ToString() ?? asked.Op.ToString(), answer ?? "");
        if (isDrawn)
            DrawnRequests.Add(request);
        if (request.Wait >= longMicroseconds && LongRequests.Count < RequestsMax)
            LongRequests.Add(request);
    }

    private void Add(IncidentSession change)
    {
        if (Sessions.Count < RequestsMax)
            Sessions.Add(change);
    }
}
