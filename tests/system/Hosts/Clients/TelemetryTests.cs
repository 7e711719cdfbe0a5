using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using Quorate.Hosts.Memory;

namespace Quorate.Tests.Hosts.Clients;

/// <summary>Tests the client metrics, which are shared by all clients in the process.</summary>
public class TelemetryTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public Task Session_metrics_count_sessions_opened_directly_and_through_a_QuorateConnection() => OwnProcess.Run(static async () =>
    {
        using var ensemble = MemoryEnsemble.Start();
        var counts = new ConcurrentDictionary<string, long>();
        using var listener = new MeterListener
        {
            InstrumentPublished = static (instrument, listener) =>
            {
                if (instrument.Meter.Name == ClientTelemetry.Name)
                    listener.EnableMeasurementEvents(instrument);
            },
        };
        listener.SetMeasurementEventCallback<long>(
            (instrument, value, _, _) => counts.AddOrUpdate(instrument.Name, value, (_, sum) => sum + value));
        listener.Start();
        var options = new QuorateOptions { ConnectionString = "member-1", Transport = new MemoryTransport(ensemble) };
        await (await QuorateSession.ConnectAsync(options, Cancel)).DisposeAsync();
        await using var connection = new QuorateConnection(options);
        var client = await connection.GetSessionAsync(Cancel);
        var back = new TaskCompletionSource();
        connection.StateChanged += state =>
        {
            if (state == SessionState.Connected)
                back.TrySetResult();
        };
        ensemble.Members[0].Kill();
        ensemble.Members[0].Restart();
        await back.Task.WaitAsync(Cancel);
        ensemble.ExpireSession(client.Id);
        await foreach (var next in connection.GetSessionsAsync(Cancel))
            if (next != client)
                break;
        while (Of("sessions") < 3 || Of("expirations") < 1)
            await Task.Delay(5, Cancel);   // a caller may get the session shortly before it is counted
        Assert.Equal((3, 1), (Of("sessions"), Of("expirations")));
        Assert.InRange(Of("interruptions"), 1, 2);

        long Of(string what) => counts.GetValueOrDefault($"quorate.client.{what}");
    });
}
