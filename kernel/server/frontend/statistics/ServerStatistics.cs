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

    /// <summary>The length of a histogram window. Latency percentiles cover the current window and the previous one.</summary>
    private static readonly TimeSpan LatencyWindow = TimeSpan.FromMinutes(2);

    private long _window;

    /// <summary>The latest counters from the host's admission control for new connections.</summary>
    public AdmissionReport Admission { get; private set; }

    /// <summary>Adds the abandoned and timed-out connections that the host has counted since its previous admission report.</summary>
    public void Count(in AdmissionReport report)
    {
        ConnectionsAbandoned += report.Abandoned - Admission.Abandoned;
        HandshakesExpired += report.TimedOut - Admission.TimedOut;
        Admission = report;
    }

    /// <summary>
    /// Drops old latencies from the percentiles. No timer is needed: the server runs a step, and so this method, before each query of the
    /// statistics.
    /// </summary>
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
