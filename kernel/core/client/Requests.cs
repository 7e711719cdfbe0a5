namespace Quorate.Kernel.Clients;

/// <summary>An outstanding request.</summary>
internal struct Request
{
    public ulong Ticket;
    public OpCode Op;
    public int Xid;
    public bool IsSent;
    public int RecordBytes;
    /// <summary>Whether the reply sets or removes a watch.</summary>
    public bool IsAboutWatch;
    public Instant Sent;
    public Instant TimesOutAt;
    /// <summary>The position of the record, if it is kept.</summary>
    public long Position;
    public int Length;
}

/// <summary>The outstanding requests, oldest first: those sent, in reply order, then those that wait for a connection.</summary>
/// <remarks>
/// A server answers requests in order, so the next reply must belong to the oldest request. A record is kept until it is sent, and longer
/// if the reply says whether a watch in it was set.
/// </remarks>
internal sealed partial class Requests(ClientSettings settings)
{
    /// <summary>The ticket of a request whose reply is ignored.</summary>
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

    /// <summary>The bytes that are kept for records.</summary>
    public int KeptBytes => _records.Length;

    /// <summary>The length of the longest record that was sent and not answered.</summary>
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

    /// <summary>The number of requests that may set a watch.</summary>
    public int Watches => _watches;

    /// <summary>Whether callers can send no further requests for now.</summary>
    public bool IsFull => Count >= settings.MaxOutstandingRequests;

    /// <summary>Whether another fence write would still leave a slot for closeSession.</summary>
    public bool HasRoomForFenceWrite => Count < settings.MaxOutstandingRequests + OwnRequestsMax - 1;

    /// <summary>Whether a record may wait for a connection.</summary>
    public bool MayWait(int length) => length <= settings.WaitingBytesMax - _waitingBytes;

    /// <summary>Returns the kept part of a record.</summary>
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

    /// <summary>Marks a request that was completed without its reply. Call <see cref="RemoveAbandoned"/> after the last one.</summary>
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

    /// <summary>Frees the records of removed requests. In a long outage, they would pile up behind a request that keeps waiting.</summary>
    private void CompactRecords()
    {
        var former = _records;
        _records = new();
        for (var i = 0; i < Count; i++)
            StoreRecord(ref _queue[i], former.Read(_queue[i].Position, _queue[i].Length));
    }

    /// <summary>Removes a request from the counters.</summary>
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
