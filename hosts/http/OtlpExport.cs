using System.Text.RegularExpressions;
using Microsoft.Extensions.Hosting;
using OpenTelemetry;
using OpenTelemetry.Exporter;
using OpenTelemetry.Metrics;
using OpenTelemetry.Resources;

namespace Quorate.Hosts.Http;

/// <summary>
/// Sends the metrics of the .NET meter Quorate to a collector, by OTLP. The usual variables of OpenTelemetry set the interval, the headers
/// and the attributes.
/// </summary>
internal sealed class OtlpExport(ServerOptions options) : IHostedService, IDisposable
{
    private const string ProtocolVariable = "OTEL_EXPORTER_OTLP_PROTOCOL";

    /// <summary>The longest wait for the collector when the server stops.</summary>
    private const int FlushMilliseconds = 1000;

    private MeterProvider? _provider;

    public Task StartAsync(CancellationToken cancellationToken)
    {
        _provider = Sdk.CreateMeterProviderBuilder()
            .ConfigureResource(resource => resource.AddService(
                "quorate", serviceVersion: options.Settings.Version, serviceInstanceId: $"{Environment.MachineName}/{options.Settings.Id}")
                .AddEnvironmentVariableDetector())
            .AddMeter("Quorate")
            .AddOtlpExporter(exporter => Configure(exporter, options.Http!.Otlp!))
            .Build();
        return Task.CompletedTask;
    }

    /// <summary>Sends the last values.</summary>
    public Task StopAsync(CancellationToken cancellationToken) =>
        Task.Run(() => _provider?.ForceFlush(FlushMilliseconds), cancellationToken);

    public void Dispose() => _provider?.Dispose();

    private static void Configure(OtlpExporterOptions exporter, Uri collector)
    {
        var isGrpc = Environment.GetEnvironmentVariable(ProtocolVariable) == "grpc";
        exporter.Protocol = isGrpc ? OtlpExportProtocol.Grpc : OtlpExportProtocol.HttpProtobuf;
        exporter.Endpoint = isGrpc ? collector : new($"{collector.ToString().TrimEnd('/')}/v1/metrics");
        // The exporter's own client waits for DNS on the thread pool. But only it uses the certificates that these variables name.
        if (!Environment.GetEnvironmentVariables().Keys.OfType<string>().Any(static it => Regex.IsMatch(it, "^OTEL_.*_CERTIFICATE$")))
            exporter.HttpClientFactory = () => new(new SocketsHttpHandler { ConnectCallback = HostConnector.Connect })
            { Timeout = TimeSpan.FromMilliseconds(exporter.TimeoutMilliseconds) };
    }
}
