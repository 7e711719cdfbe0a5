using Quorate.Kernel.Wire;

namespace Quorate.Kernel.Frontend;

/// <summary>How a request is processed.</summary>
internal enum RequestKind : byte
{
    /// <summary>Answered by this server after all earlier requests of the connection.</summary>
    Read,
    /// <summary>Proposed to the log, and answered when its entry is applied.</summary>
    Write,
    /// <summary>
    /// Answered when a read index requested after its arrival is confirmed. If the batch's quota for sync replies is used up by then, it is
    /// queued as a read.
    /// </summary>
    Sync,
}

/// <summary>
/// An unanswered request. Its body is stored in the connection's buffer or, for a read that was ready on arrival, in the pipeline's shared
/// buffer.
/// </summary>
internal struct Request
{
    public const long Nowhere = -1;

    public RequestKind Kind;
    public bool InBatch;
    public int Xid;
    public OpCode Op;
    public int Length;
    /// <summary>
    /// The value of <see cref="RequestQueue.Pings"/> when the request arrived. The request waits until that many pings have been answered.
    /// </summary>
    public int PingsBefore;
    public long Position;
    /// <summary>For a write, its sequence number. For a sync or a linearizable read, the confirmation round; 0 for none.</summary>
    public ulong Number;
    public Instant Received;
}
