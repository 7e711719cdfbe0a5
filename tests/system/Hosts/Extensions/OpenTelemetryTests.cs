using System.Collections.Concurrent;
using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using OpenTelemetry;
using OpenTelemetry.Metrics;
using OpenTelemetry.Trace;
using Quorate.Hosts.Memory;

namespace Quorate.Tests.Hosts.Extensions;

/// <summary>
/// Tests that the client's metrics and traces reach OpenTelemetry without the application registering the meter or the activity source.
/// </summary>
[Slow]
public sealed class OpenTelemetryTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public Task Lease_spans_and_metrics_are_exported_and_only_a_lost_lease_is_an_error() => OwnProcess.Run(static async () =>
    {
        var (spans, points) = await Export(isDisabled: false);
        Assert.Equal(
            ["acquire lock Unset acquired", "acquire lock Unset busy", "hold lock Unset released", "acquire leadership Unset acquired",
                "hold leadership Error fenced"],
            spans);
        Assert.Contains("quorate.client.lease.losses fenced leadership /leader = 1", points);
        Assert.Contains("quorate.client.lease.held leadership /leader = 0", points);
        Assert.Contains("quorate.client.lease.hold.duration released lock from 0.001", points);
        Assert.Contains("quorate.client.lease.wait.duration lock busy from 0.001", points);
        Assert.Contains("db.client.operation.duration GetData NoNode zookeeper from 0.00025", points);
    });

    [Fact]
    public Task Disabled_telemetry_is_not_exported() => OwnProcess.Run(static async () =>
    {
        var (spans, points) = await Export(isDisabled: true);
        Assert.Empty(spans.Concat(points));
    });

    private static async Task<(string[] Spans, string[] Points)> Export(bool isDisabled)
    {
        using var ensemble = MemoryEnsemble.Start(new() { Time = new ManualTime(DateTimeOffset.UnixEpoch) });
        using var spans = new Exporter<Activity>(static span => span.Kind == ActivityKind.Client
            ? []
            : [$"{span.DisplayName} {span.Status} {span.GetTagItem("quorate.lease.outcome")}{span.GetTagItem("quorate.lease.ending")}"]);
        using var points = new Exporter<Metric>(Describe);
        var (builder, network) = (Host.CreateEmptyApplicationBuilder(new()), new MemoryTransport(ensemble));
        builder.AddQuorateClient("quorate", options =>
            (options.ConnectionString, options.DisableMetrics, options.DisableTracing) = ("member-1", isDisabled, isDisabled));
        builder.Services.UseTransport(network).AddOpenTelemetry()
            .WithTracing(tracing => tracing.AddProcessor(new SimpleActivityExportProcessor(spans)))
            .WithMetrics(metrics => metrics.AddReader(new BaseExportingMetricReader(points)));
        using var host = builder.Build();
        await host.StartAsync(Cancel);
        var connection = host.Services.GetRequiredService<QuorateConnection>();
        await using (await connection.Lock("/customers/7").AcquireAsync(null, Cancel))
            Assert.Null(await connection.Lock("/customers/7").TryAcquireAsync(default, Cancel));
        Assert.Null(Activity.Current);
        await Assert.ThrowsAsync<NoNodeException>(() => connection.Current!.GetDataAsync("/none", Cancel).AsTask());

        // The leader is disconnected, and releases its lease just before the deadline. Telemetry must still report that lease as lost
        // (fenced), not as released.
        using var stop = new CancellationTokenSource();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => connection.Election("/leader").RunAsync(async leadership =>
        {
            await Task.Yield();
            network.CutOff();
            ensemble.Advance(leadership.Handle.Deadline - connection.Current!.Now - TimeSpan.FromSeconds(0.5));
            var releasing = leadership.DisposeAsync();
            await stop.CancelAsync();
            await connection.DisposeAsync();
            await releasing;
        }, stop.Token).AsTask());
        host.Services.GetRequiredService<MeterProvider>().ForceFlush();
        return ([.. spans.Lines], [.. points.Lines]);
    }

    private static List<string> Describe(Metric metric)
    {
        var lines = new List<string>();
        foreach (var point in metric.GetMetricPoints())
        {
            var (line, buckets) = (metric.Name, metric.MetricType == MetricType.Histogram ? point.GetHistogramBuckets() : null);
            foreach (var tag in point.Tags)
                line += $" {tag.Value}";
            lines.Add(buckets?.GetEnumerator() is { } bucket && bucket.MoveNext()
                ? $"{line} from {bucket.Current.ExplicitBound}"
                : $"{line} = {point.GetSumLong()}");
        }
        return lines;
    }

    private sealed class Exporter<T>(Func<T, List<string>> describe) : BaseExporter<T>
        where T : class
    {
        public ConcurrentQueue<string> Lines { get; } = new();

        public override ExportResult Export(in Batch<T> batch)
        {
            foreach (var item in batch)
                describe(item).ForEach(Lines.Enqueue);
            return ExportResult.Success;
        }
    }
}
