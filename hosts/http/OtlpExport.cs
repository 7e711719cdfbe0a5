using System.Globalization;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Hosting;
using OpenTelemetry;
using OpenTelemetry.Exporter;
using OpenTelemetry.Metrics;
using OpenTelemetry.Resources;

namespace Quorate.Hosts.Http;

/// <summary>
/// Exports the metrics of the .NET meter "Quorate" to an OpenTelemetry collector over OTLP. The standard OTEL_* environment variables set
/// the export interval, the headers and the resource attributes.
/// </summary>
internal sealed class OtlpExport(ServerOptions options) : IHostedService, IDisposable
{
    private const string Prefix = "OTEL_EXPORTER_OTLP_";

    /// <summary>How long to wait for the final export of metrics when the server stops.</summary>
    private const int FlushMilliseconds = 1000;

    private readonly SslClientAuthenticationOptions _tls = ReadCertificates();
    private MeterProvider? _provider;

    public Task StartAsync(CancellationToken cancellationToken)
    {
        _provider = Sdk.CreateMeterProviderBuilder()
            .ConfigureResource(resource => resource.AddService(
                "quorate", serviceVersion: options.Settings.Version, serviceInstanceId: $"{Environment.MachineName}/{options.Settings.Id}")
                .AddEnvironmentVariableDetector())
            .AddMeter("Quorate")
            .AddOtlpExporter(exporter => Configure(exporter, options.Http!))
            .Build();
        return Task.CompletedTask;
    }

    /// <summary>Exports the metrics one last time before the server stops.</summary>
    public Task StopAsync(CancellationToken cancellationToken) =>
        Task.Run(() => _provider?.ForceFlush(FlushMilliseconds), cancellationToken);

    public void Dispose() => _provider?.Dispose();

    private void Configure(OtlpExporterOptions exporter, HttpOptions http)
    {
        var isGrpc = Variable("PROTOCOL") == "grpc";
        exporter.Protocol = isGrpc ? OtlpExportProtocol.Grpc : OtlpExportProtocol.HttpProtobuf;
        exporter.Endpoint = isGrpc || http.IsOtlpMetricsUrl ? http.Otlp! : new($"{http.Otlp!.ToString().TrimEnd('/')}/v1/metrics");
        // By itself, the exporter reads only the variables that all signals share.
        exporter.Headers = Variable("HEADERS");
        if (int.TryParse(Variable("TIMEOUT"), CultureInfo.InvariantCulture, out var timeout) && timeout > 0)
            exporter.TimeoutMilliseconds = timeout;
        // Use a custom HttpClient. The exporter's default client blocks thread pool threads on DNS lookups and certificate downloads, which
        // would delay the server's socket I/O.
        exporter.HttpClientFactory = () => new(new SocketsHttpHandler { ConnectCallback = HostConnector.Connect, SslOptions = _tls })
        { Timeout = TimeSpan.FromMilliseconds(exporter.TimeoutMilliseconds) };
    }

    private static SslClientAuthenticationOptions ReadCertificates()
    {
        var policy = new X509ChainPolicy { RevocationMode = X509RevocationMode.NoCheck, DisableCertificateDownloads = true };
        var tls = new SslClientAuthenticationOptions { CertificateChainPolicy = policy };
        try
        {
            if (Pem("CERTIFICATE") is { } authorities)
            {
                policy.TrustMode = X509ChainTrustMode.CustomRootTrust;
                policy.CustomTrustStore.ImportFromPem(authorities);
            }
            if (Pem("CLIENT_CERTIFICATE") is { } own)
                tls.ClientCertificateContext = PemKeys.LoadChain(own, Pem("CLIENT_KEY") ?? own);
            return tls;
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            throw new StartRefusedException(
                $"{Prefix}CERTIFICATE, CLIENT_CERTIFICATE or CLIENT_KEY cannot be used: {e.Message} "
                + "Use PEM files that are not password-protected.", e);
        }

        static string? Pem(string name) => Variable(name) is { } file ? ConfigFiles.ReadFile(file, $"{Prefix}{name}={file}") : null;
    }

    private static string? Variable(string name) => new[] { $"{Prefix}METRICS_{name}", Prefix + name }
        .Select(Environment.GetEnvironmentVariable).FirstOrDefault(static value => value is { Length: > 0 });
}
