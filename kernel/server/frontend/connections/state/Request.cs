using Quorate.Kernel.Wire;

namespace Quorate.Kernel.Frontend;

/// <summary>How a request is processed.</summary>
internal enum RequestKind : byte
{
    /// <summary>Answered by this server after all earlier requests of the connection.</summary>
    Read,
    /// <summary>Proposed; answered when applied.</summary>
    Write,
    /// <summary>
    /// Answered when a read index requested after its arrival is confirmed. If the batch's quota for sync replies is used up by then, it is
    /// queued as a read.
    /// </summary>
    Sync,
}

/// <summary>An unanswered request. Its record is in the connection's queue, or in the pipeline's if it was ready on arrival.</summary>
internal struct Request
{
    public const long Nowhere = -1;

    public RequestKind Kind;
    public bool InBatch;
    public int Xid;
    public OpCode Op;
    public int Length;
    /// <summary>The value of <see cref="RequestQueue.Pings"/> when the request arrived.</summary>
    public int PingsBefore;
    public long Position;
    /// <summary>For a write, its sequence number. For a sync or a linearizable read, the confirmation round; 0 for none.</summary>
    public ulong Number;
    public Instant Received;
}
