using System.Diagnostics.Metrics;

namespace Quorate.Hosts.Tcp;

/// <summary>The host's metrics, published under the meter "Quorate".</summary>
internal static class HostMeters
{
    private static readonly Meter Meter = new("Quorate");

    private static long _longestStepTicks;
    private static long _longestPauseTicks;
    private static int _collections;

    public static readonly Counter<long> BytesReceived = Meter.CreateCounter<long>("quorate.bytes.received", "By");
    public static readonly Counter<long> BytesSent = Meter.CreateCounter<long>("quorate.bytes.sent", "By");
    public static readonly UpDownCounter<long> Connections = Meter.CreateUpDownCounter<long>("quorate.connections");
    public static readonly Counter<long> SlowReaders = Meter.CreateCounter<long>("quorate.connections.slow_readers");
    public static readonly UpDownCounter<long> PeerLinks = Meter.CreateUpDownCounter<long>("quorate.peers.links");
    public static readonly Counter<long> SlowPeers = Meter.CreateCounter<long>("quorate.peers.slow");
    public static readonly Histogram<double> Flushes = Meter.CreateHistogram<double>("quorate.disk.flush.duration", "ms");

    private static readonly Counter<long> Batches = Meter.CreateCounter<long>("quorate.kernel.batches");
    private static readonly Counter<long> Inputs = Meter.CreateCounter<long>("quorate.kernel.inputs");

    static HostMeters()
    {
        Meter.CreateObservableGauge("quorate.kernel.step.longest", () => LongestStep.TotalMilliseconds, "ms");
        Meter.CreateObservableGauge("quorate.gc.pause.longest", () => LongestPause.TotalMilliseconds, "ms");
    }

    /// <summary>
    /// The longest time from dequeuing a batch of inputs to flushing its replies. Only batches run while serving clients count.
    /// </summary>
    public static TimeSpan LongestStep => new(Interlocked.Read(ref _longestStepTicks));

    public static TimeSpan LongestPause => new(Interlocked.Read(ref _longestPauseTicks));

    /// <summary>Records the metrics of one batch. Called only while the server is serving clients. Kernel thread only.</summary>
    public static void Batch(int inputs, TimeSpan taken)
    {
        Batches.Add(1);
        Inputs.Add(inputs);
        if (taken.Ticks > _longestStepTicks)
            Interlocked.Exchange(ref _longestStepTicks, taken.Ticks);

        var collections = GC.CollectionCount(0);
        if (collections == _collections)
            return;
        _collections = collections;
        foreach (var pause in GC.GetGCMemoryInfo(GCKind.Any).PauseDurations)
            if (pause.Ticks > _longestPauseTicks)
                Interlocked.Exchange(ref _longestPauseTicks, pause.Ticks);
    }
}
