using System.Runtime.CompilerServices;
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

/// <summary>The reasons not to read from a connection.</summary>
[Flags]
internal enum ThrottleReasons : byte
{
    None = 0,
    /// <summary>Too many unanswered requests or bytes of this connection.</summary>
    OwnUnanswered = 1,
    /// <summary>Too many unanswered requests on all connections.</summary>
    TotalUnanswered = 2,
    /// <summary>The connection has a proposal, and consensus accepts none at present.</summary>
    CannotPropose = 4,
    /// <summary>Too many requests or bytes of this connection whose replies the client has not read.</summary>
    UnreadReplies = 8,
}

/// <summary>A client connection. Slots are reused: a holder of the object must check <see cref="IsGone"/> before each use.</summary>
internal sealed class Connection(ConnectionId id, int slot, byte[] endpoint, WallTime established)
{
    private byte[] _identities = [];

    public ConnectionId Id { get; } = id;

    /// <summary>The connection's index in other tables, such as watches and deadlines.</summary>
    public int Slot { get; } = slot;

    /// <summary>Address and port, for display.</summary>
    public byte[] Endpoint { get; } = endpoint;

    public WallTime Established { get; } = established;

    /// <summary>The deadline for the first request; of a read-only client, for the next request.</summary>
    public Instant HandshakeDeadline { get; set; }

    public ConnectionState State { get; set; }

    /// <summary>The last limit that the log has named for this connection.</summary>
    public StateMachine.ExceededLimit ReportedLimit { get; set; }

    public bool IsGone => State == ConnectionState.Gone;

    public bool IsReadOnly => State == ConnectionState.ReadOnly;

    /// <summary>The authenticated identities, encoded.</summary>
    public ReadOnlySpan<byte> Identities => _identities;

    /// <summary>The digest identities that the operator has listed, encoded. Any password yields one of the others.</summary>
    public byte[] ListedDigests { get; set; } = [];

    /// <summary>Whether the client has got a null token, which ends a SASL exchange.</summary>
    public bool IsSaslOver { get; set; }

    /// <summary>The number of auth and sasl packets after which it still lacked a required identity.</summary>
    public int LoginPackets { get; set; }

    /// <summary>The session; while the connection is being established, the session to attach.</summary>
    public SessionId Session { get; set; }
    /// <summary>The session's row in the machine's table.</summary>
    public int Row { get; set; } = Sessions.None;
    public uint Attachment { get; set; }
    public int TimeoutMilliseconds { get; set; }
    /// <summary>The sequence number of the last write proposed on this attachment.</summary>
    public ulong LastSequence { get; set; }
    /// <summary>The sequence number of the last of them that was applied.</summary>
    public ulong AppliedSequence { get; set; }
    /// <summary>
    /// Whether nothing has been received since the attach was granted. Until then the client may not know its timeout
    /// (docs/design.md#shorter-timeouts).
    /// </summary>
    public bool AwaitsFirstRequest { get; set; }

    /// <summary>Whether a touch of its session is still to be reported to the leader.</summary>
    public bool HasTouchToReport { get; set; }
    /// <summary>The number of the first touch report with its session; the largest number before that.</summary>
    public ulong FirstReport { get; set; } = ulong.MaxValue;
    /// <summary>Whether the touch report must also say that the client knows the timeout granted to its newest attachment.</summary>
    public bool ReportsFirstRequest { get; set; }

    /// <summary>The session's password, while the session is being established.</summary>
    public UInt128 Password { get; set; }
    /// <summary>Whether the ConnectRequest had the optional last byte.</summary>
    public bool HasReadOnly { get; set; }

    /// <summary>Whether its closeSession is proposed. Then no earlier request waits for a confirmation.</summary>
    public bool HasProposedClose => Proposed > 0 && Requests[Proposed - 1].Op == OpCode.CloseSession;

    /// <summary>Whether the leader has refused its touch. It stays open for the replies up to its closeSession, and gets no pong.</summary>
    public bool IsRefused { get; set; }

    /// <summary>Whether the client accepts a read-only server.</summary>
    public bool AcceptsReadOnly { get; set; }

    /// <summary>Whether the ConnectRequest asked if pongs are confirmed; if so, the response says that they are.</summary>
    public bool AsksForConfirmedPongs { get; set; }
    /// <summary>Frames received before the session was established, each with its length and whether it is hashed; or null.</summary>
    public Arena? EarlyFrames { get; set; }

    /// <summary>Unanswered requests, oldest first. Pings, auth and sasl packets are never in this queue.</summary>
    public Ring<Request> Requests { get; } = new(int.MaxValue);
    /// <summary>The number of oldest requests that are reads ready to be answered.</summary>
    public int Ready { get; set; }
    /// <summary>The number of oldest requests that are proposed writes or admitted reads.</summary>
    public int Proposed { get; set; }
    /// <summary>The number of reads among <see cref="Proposed"/>.</summary>
    public int AdmittedReads { get; set; }
    /// <summary>The maximum number of reads admitted at once.</summary>
    public int Window { get; set; } = Limits.InitialReadWindow;
    /// <summary>The last batch in which a read was answered.</summary>
    public ulong ReadBatch { get; set; }
    public int ReadBatchBytes { get; set; }
    /// <summary>Whether the connection has used its read bytes of the batch.</summary>
    public bool HasUsedReadBatch { get; set; }
    /// <summary>Whether its next read is among the <see cref="ReadsWaitingForMemory"/>.</summary>
    public bool AwaitsMemory { get; set; }
    /// <summary>Whether its next read has had its turn there.</summary>
    public bool HasAwaitedMemory { get; set; }
    /// <summary>The number of its places in the queue of ready reads that are void, because these reads had to wait.</summary>
    public int WithdrawnReads { get; set; }
    /// <summary>Whether the client does not read its replies.</summary>
    public bool IsStalled { get; set; }

    /// <summary>While it is stalled: the requests that were unanswered at the beginning or have come since, and their bytes.</summary>
    public (int Requests, long Bytes) Unread { get; set; }
    /// <summary>The records of requests that could not be served at once.</summary>
    public ByteQueue Records { get; set; } = new();

    /// <summary>The memory for requests and identities, in bytes. The arena of early frames is at least half full.</summary>
    public long BufferBytes =>
        Records.Capacity + (long)Requests.Capacity * Unsafe.SizeOf<Request>() + 2L * (EarlyFrames?.Length ?? 0) + _identities.Length;
    /// <summary>The value of <see cref="BufferBytes"/> in the sum of all connections.</summary>
    public long CountedBufferBytes { get; set; }

    /// <summary>The number of unanswered frames of all kinds.</summary>
    public int Unanswered { get; set; }
    public int UnansweredBytes { get; set; }
    public ThrottleReasons Held { get; set; }
    public Instant HeldSince { get; set; }
    /// <summary>Whether the connection is in the throttle's list.</summary>
    public bool IsListedHeld { get; set; }
    /// <summary>Whether the connection waits until consensus accepts proposals again.</summary>
    public bool AwaitsRoom { get; set; }

    /// <summary>The most bytes that its watches have had.</summary>
    public long MostWatchBytes { get; set; }

    /// <summary>The bytes that its watches have ever added to the table. A path that was watched already adds none.</summary>
    public long AddedWatchBytes { get; set; }

    /// <summary>The number of the last watch event checked for this connection, so that one change sends one event.</summary>
    public ulong LastEvent { get; set; }

    /// <summary>The frames of the events that are held, oldest first, and when the first of them is due; or null.</summary>
    public (List<byte[]> Frames, Instant Due)? HeldEvents { get; set; }

    /// <summary>The position of the connection's last reply among the effects of the batch.</summary>
    public int LastReply { get; set; }

    public ConnectionStatistics Statistics = ConnectionStatistics.Fresh;

    /// <summary>Releases the records of a closed connection, to which queues may refer for some more time.</summary>
    public void DropRecords() => (Records, EarlyFrames) = (new(), null);

    /// <summary>Replaces the authenticated identities.</summary>
    public void SetIdentities(ReadOnlySpan<byte> identities) => (_identities, LastAcl) = (identities.ToArray(), default);

    /// <summary>The serial number of the last long ACL that was evaluated for an event, and whether it permits to read.</summary>
    public (ulong Serial, bool MayRead) LastAcl { get; set; }

    /// <summary>Creates the view that the four-letter words show.</summary>
    public ConnectionView View(Instant deadline) => new()
    {
        Id = Id,
        Endpoint = Endpoint,
        IsHeld = Held != ThrottleReasons.None,
        Outstanding = Unanswered,
        Statistics = Statistics,
        Deadline = deadline,
        Session = Row == Sessions.None ? SessionId.None : Session,
        TimeoutMilliseconds = TimeoutMilliseconds,
        Established = Established,
    };
}

/// <summary>How a request is processed.</summary>
internal enum RequestKind : byte
{
    /// <summary>Answered by this server after all earlier requests of the connection.</summary>
    Read,
    /// <summary>Proposed; answered when applied.</summary>
    Write,
    /// <summary>Answered when a read index requested after its arrival is confirmed. In a full batch it becomes a read then.</summary>
    Sync,
}

/// <summary>An unanswered request. Its record is in the connection's queue, or in the pipeline's if it was ready at once.</summary>
internal struct Request
{
    public const long Nowhere = -1;

    public RequestKind Kind;
    public bool InBatch;
    public int Xid;
    public OpCode Op;
    public int Length;
    public long Position;
    /// <summary>For a write, its sequence number. For a sync or a linearizable read, the confirmation round; 0 for none.</summary>
    public ulong Number;
    public Instant Received;
}

/// <summary>The statistics of a connection that the four-letter words show. Times are in milliseconds.</summary>
internal struct ConnectionStatistics
{
    public static readonly ConnectionStatistics Fresh = new() { LastCxid = -1, LastZxid = new(-1) };

    public long Received, Sent;
    /// <summary>The operation of the last reply; <see cref="OpCode.Notification"/> before the first.</summary>
    public OpCode LastOp;
    /// <summary>The xid of the last request; negative ones are not shown.</summary>
    public int LastCxid;
    /// <summary>The zxid of the last reply; −1 before the first.</summary>
    public Zxid LastZxid;
    /// <summary>The time of the last reply.</summary>
    public Instant LastResponse;
    public long LastLatency, MinLatency, MaxLatency, TotalLatency, Served;

    public readonly long AverageLatency => Served == 0 ? 0 : TotalLatency / Served;

    /// <summary>Counts an answered request.</summary>
    public void Count(OpCode op, int cxid, Zxid zxid, Instant at, long latency)
    {
        (LastOp, LastCxid, LastZxid, LastResponse, LastLatency) = (op, cxid, zxid, at, latency);
        MinLatency = Served == 0 ? latency : Math.Min(MinLatency, latency);
        MaxLatency = Math.Max(MaxLatency, latency);
        TotalLatency += latency;
        Served++;
    }
}
