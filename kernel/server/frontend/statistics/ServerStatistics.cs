using Quorate.Kernel.Admission;
using Quorate.Kernel.Frontend;
using Quorate.Kernel.StateMachine;

namespace Quorate.Kernel;

/// <summary>The statistics of a server since its start or the last srst. They are for monitoring; no decision depends on them.</summary>
internal sealed class ServerStatistics
{
    // The Metrics table describes each field.
    public long PacketsReceived;
    public long BytesReceived;
    public long PacketsSent;
    public long BytesSent;
    public long ConnectionsRejected;
    public long ConnectionsLost;
    public long ConnectionsAbandoned;
    public long ConnectRequests;
    public long HandshakesExpired;
    public long SessionsExpired;
    public long AuthFailures;
    public long Proposals;
    public long Commits;
    public long LeadersLost;
    public long ResumeRequests;
    public long ForwardedResumes;
    public SizeStatistics ResponseSize;
    public SizeStatistics ProposalSize;
    public readonly Latencies Requests = new();
    public readonly Latencies Reads = new();
    public readonly Latencies Updates = new();
    public readonly Latencies Flushes = new();
    public readonly Latencies SnapshotTimes = new();
    public readonly Latencies Elections = new();

    /// <summary>Percentiles cover between one and two of these windows.</summary>
    private static readonly TimeSpan LatencyWindow = TimeSpan.FromMinutes(2);

    private long _window;

    /// <summary>The last report of the host's admission gate.</summary>
    public AdmissionReport Admission { get; private set; }

    /// <summary>Adds what the gate has counted since its last report.</summary>
    public void Count(in AdmissionReport report)
    {
        ConnectionsAbandoned += report.Abandoned - Admission.Abandoned;
        HandshakesExpired += report.TimedOut - Admission.TimedOut;
        Admission = report;
    }

    /// <summary>Drops old latencies from the percentiles. It needs no deadline, because a step precedes each query.</summary>
    public void Tick(Instant now)
    {
        var window = now.Ticks / LatencyWindow.Ticks;
        if (window > _window)
            RotateLatencies();
        if (window > _window + 1)
            RotateLatencies();
        _window = window;
    }

    private void RotateLatencies()
    {
        Requests.Rotate();
        Reads.Rotate();
        Updates.Rotate();
        Flushes.Rotate();
        SnapshotTimes.Rotate();
        Elections.Rotate();
    }
}
