namespace Quorate.Kernel.Clients;

/// <summary>An outstanding request.</summary>
internal struct Request
{
    public ulong Ticket;
    public OpCode Op;
    public int Xid;
    public bool IsSent;
    public int RecordBytes;
    /// <summary>Whether the request sets or removes a watch, so that its reply must update the client's watch table.</summary>
    public bool IsAboutWatch;
    public Instant Sent;
    public Instant TimesOutAt;
    /// <summary>The position of the serialized request body in the byte queue of <c>Requests</c>, if the body is stored there.</summary>
    public long Position;
    public int Length;
}

/// <summary>
/// The client's outstanding requests, oldest first. Each either awaits its reply or is queued until there is a connection.
/// </summary>
/// <remarks>
/// A server answers requests in order, so the next reply must belong to the oldest request. A request's record (its serialized body) is
/// stored if the request has to wait for a connection, or if it sets or removes a watch, because the reply does not repeat the watched
/// path.
/// </remarks>
internal sealed partial class Requests(ClientSettings settings)
{
    /// <summary>The request number (ticket) that marks a request for which no caller is waiting, so its reply is not reported.</summary>
    public const ulong NoTicket = ulong.MaxValue;

    /// <summary>The number of slots reserved for the client's own requests: closeSession, and the writes that advance the fence.</summary>
    private const int OwnRequestsMax = 4;

    private readonly Ring<Request> _queue = new(settings.MaxOutstandingRequests + OwnRequestsMax);
    private ByteQueue _records = new();
    private int _lastXid;
    private int _watches;
    private int _waitingBytes;

    public int Count => _queue.Count;

    /// <summary>The request whose reply must come next.</summary>
    public ref readonly Request Oldest => ref _queue[0];

    /// <summary>The request at a position, counted from the oldest.</summary>
    public ref readonly Request this[int position] => ref _queue[position];

    /// <summary>The total size of the stored request bodies, in bytes.</summary>
    public int KeptBytes => _records.Length;

    /// <summary>The body size of the largest request that has been sent and not yet answered.</summary>
    public int LongestSent
    {
        get
        {
            var longest = 0;
            for (var i = 0; i < _queue.Count; i++)
                if (_queue[i].IsSent)
                    longest = Math.Max(longest, _queue[i].RecordBytes);
            return longest;
        }
    }

    /// <summary>The number of outstanding requests that may set or remove a watch.</summary>
    public int Watches => _watches;

    /// <summary>Whether the limit on outstanding requests has been reached.</summary>
    public bool IsFull => Count >= settings.MaxOutstandingRequests;

    /// <summary>
    /// Whether the client can send another no-op write to advance its fence and still have a queue slot left for closeSession.
    /// </summary>
    public bool HasRoomForFenceWrite => Count < settings.MaxOutstandingRequests + OwnRequestsMax - 1;

    /// <summary>
    /// Whether a request body of the given length fits within the byte limit for requests that are queued while disconnected.
    /// </summary>
    public bool MayWait(int length) => length <= settings.WaitingBytesMax - _waitingBytes;

    /// <summary>Returns the stored body of the given request.</summary>
    public ReadOnlySpan<byte> RecordOf(in Request request) => _records.Read(request.Position, request.Length);

    /// <summary>Adds a request that waits for a connection.</summary>
    public void Wait(ulong ticket, OpCode op, ReadOnlySpan<byte> record, Instant timesOutAt)
    {
        _waitingBytes += record.Length;
        Enqueue(ticket, op, record, timesOutAt);
        StoreRecord(ref _queue[Count - 1], record);
    }

    /// <summary>Adds a request and writes its frame.</summary>
    public void Send(ulong ticket, OpCode op, ReadOnlySpan<byte> record, Instant timesOutAt, Instant now, JuteWriter writer)
    {
        Enqueue(ticket, op, record, timesOutAt);
        ref var request = ref _queue[Count - 1];
        Write(ref request, record, now, writer);
        if (request.IsAboutWatch)
            StoreRecord(ref request, record);
    }

    /// <summary>Writes the frames of the waiting requests.</summary>
    public void SendWaiting(Instant now, JuteWriter writer)
    {
        for (var i = 0; i < _queue.Count; i++)
            Write(ref _queue[i], RecordOf(_queue[i]), now, writer);
        _waitingBytes = 0;
    }

    /// <summary>Removes the oldest request after its completion.</summary>
    public void Remove()
    {
        var oldest = _queue.Dequeue();
        Forget(oldest);
        if (oldest.Length > 0)
            _records.DropTo(oldest.Position + oldest.Length);
    }

    /// <summary>
    /// Marks a request as abandoned: it was completed early, for example by a timeout, so its reply must not be reported. Call
    /// <see cref="RemoveAbandoned"/> after marking a batch of requests.
    /// </summary>
    public void Abandon(int position) => _queue[position].Ticket = NoTicket;

    /// <summary>Removes the abandoned requests that wait for a connection. Sent requests stay, because their replies will come.</summary>
    public void RemoveAbandoned()
    {
        if (Count == 0 || Oldest.IsSent)
            return;
        for (var left = Count; left > 0; left--)
        {
            var request = _queue.Dequeue();
            Invariant.Holds(!request.IsSent);
            if (request.Ticket == NoTicket)
                Forget(request);
            else
                _queue.Enqueue(request);
        }
        if (KeptBytes > 2L * _waitingBytes)
            CompactRecords();
    }

    /// <summary>
    /// Copies the bodies of the remaining requests to a new byte queue. A byte queue frees space only at its head, so during a long outage
    /// the bodies of abandoned requests would otherwise pile up behind an older request that is still waiting.
    /// </summary>
    private void CompactRecords()
    {
        var former = _records;
        _records = new();
        for (var i = 0; i < Count; i++)
            StoreRecord(ref _queue[i], former.Read(_queue[i].Position, _queue[i].Length));
    }

    /// <summary>Subtracts the given request from the counts of watch requests and queued bytes.</summary>
    private void Forget(in Request request)
    {
        if (request.IsAboutWatch)
            _watches--;
        if (!request.IsSent)
            _waitingBytes -= request.Length;
        Invariant.Holds(_watches >= 0 && _waitingBytes >= 0);
    }

    private void Enqueue(ulong ticket, OpCode op, ReadOnlySpan<byte> record, Instant timesOutAt)
    {
        var isAboutWatch = WatchRequests.SetsOrClears(op, record);
        if (isAboutWatch)
            _watches++;
        _queue.Enqueue(
            new() { Ticket = ticket, Op = op, IsAboutWatch = isAboutWatch, RecordBytes = record.Length, TimesOutAt = timesOutAt });
    }

    private void StoreRecord(ref Request request, ReadOnlySpan<byte> record)
    {
        request.Position = _records.Append(record);
        request.Length = record.Length;
    }

    private void Write(ref Request request, ReadOnlySpan<byte> record, Instant now, JuteWriter writer)
    {
        Invariant.Holds(!request.IsSent);
        _lastXid = _lastXid % int.MaxValue + 1;
        request.Xid = _lastXid;
        request.Sent = now;
        request.IsSent = true;
        var frame = writer.BeginFrame();
        new RequestHeader(request.Xid, request.Op).Write(writer);
        writer.Raw(record);
        writer.EndFrame(frame);
    }
}
