using Quorate.Kernel.Wire;

namespace Quorate.Kernel.Frontend;

/// <summary>The statistics of a connection that the four-letter words show. Times are in milliseconds.</summary>
internal partial struct ConnectionStatistics
{
    public static readonly ConnectionStatistics Fresh = new() { LastCxid = -1, LastZxid = new(-1) };

    public long Received, Sent;
    /// <summary>The operation of the last reply; <see cref="OpCode.Notification"/> before the first.</summary>
    public OpCode LastOp;
    /// <summary>The xid of the last answered request. The cons command omits it if it is negative, as it is for a ping.</summary>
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
        LastOp = op;
        LastCxid = cxid;
        LastZxid = zxid;
        LastResponse = at;
        LastLatency = latency;
        MinLatency = Served == 0 ? latency : Math.Min(MinLatency, latency);
        MaxLatency = Math.Max(MaxLatency, latency);
        TotalLatency += latency;
        Served++;
    }
}
