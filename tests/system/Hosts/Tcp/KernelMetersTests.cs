using System.Diagnostics.Metrics;
using Quorate.Hosts.Tcp;
using Quorate.Kernel;
using Quorate.Tests.EndToEnd.Processes;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Hosts.Tcp;

public sealed class KernelMetersTests : IDisposable
{
    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Znode_session_and_update_metrics_are_published()
    {
        var cancel = TestContext.Current.CancellationToken;
        await using var server = await RunningServer.Start(_folder.Path, cancel);
        using var client = await RawClient.Connect(server.Port, 10_000, cancel);
        for (var i = 0; i < 20; i++)
            Assert.Equal(0, (await client.Create("/n" + (char)('a' + i), [], 0, cancel)).Error);

        var deadline = Environment.TickCount64 + 60_000;
        while (Measured("quorate.znodes") < 20 || Measured("quorate.sessions") < 1 || Measured("quorate.updates") < 20)
        {
            Assert.True(Environment.TickCount64 < deadline);
            await Task.Delay(50, cancel);
        }
    }

    /// <summary>
    /// If the next time to publish metrics stayed in the past, the kernel thread would busy-loop. The simulator detects busy loops, but it
    /// runs without these meters and so cannot catch this one.
    /// </summary>
    [Fact]
    public void No_metrics_publication_is_scheduled_while_the_server_is_recovering_from_disk()
    {
        using var meters = new KernelMeters();
        var world = new SoloWorld { SlowDisk = true }.Start();
        Assert.Equal(ServerState.Recovering, world.Server.State);
        meters.Served(world.Server, world.Now.Instant, hadInput: true);
        Assert.Equal(Instant.Never, meters.NextPublish);
    }

    /// <summary>
    /// The metrics listed at the end of the test have no instrument. They are either constant zeros that exist only for ZooKeeper's tools,
    /// or already covered by another instrument.
    /// </summary>
    [Fact]
    public void Each_kernel_metric_is_published_as_an_instrument_that_the_host_does_not_duplicate()
    {
        using var meters = new KernelMeters();
        // Initialize HostMeters now. Its first use creates instruments, which would otherwise modify the list below while it is being
        // enumerated.
        var hostMeter = HostMeters.Connections.Meter;
        var instruments = new List<Instrument>();
        using var listener = new MeterListener
        {
            InstrumentPublished = (instrument, _) =>
            {
                lock (instruments)
                    instruments.Add(instrument);
            },
        };
        listener.Start();
        lock (instruments)
        {
            var host = instruments.Where(instrument => instrument.Meter == hostMeter).Select(static one => one.Name);
            var published = instruments.Where(static instrument => instrument.Meter.Name == "Quorate").Select(static one => one.Name);
            Assert.Empty(Metrics.All.Select(static metric => metric.Instrument).OfType<string>().Except(published));
            Assert.Empty(Metrics.All.Select(static metric => metric.Instrument).Intersect(host));
        }
        Assert.Equal(
            [
                "num_alive_connections", "local_sessions", "connection_drop_probability", "unrecoverable_error_count", "throttled_ops",
                "outstanding_changes_queued",
            ],
            Metrics.All.Where(static metric => metric.Instrument is null).Select(static metric => metric.Name));
    }

    /// <summary>Returns the largest current value of the named instrument among all servers in this process.</summary>
    private static long Measured(string name)
    {
        var largest = 0L;
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, to) =>
        {
            if (instrument.Meter.Name == "Quorate" && instrument.Name == name)
                to.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<long>((_, value, _, _) => largest = Math.Max(largest, value));
        listener.Start();
        listener.RecordObservableInstruments();
        return largest;
    }
}
