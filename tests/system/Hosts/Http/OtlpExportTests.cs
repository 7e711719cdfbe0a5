using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Text;
using Quorate.Tests.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Http;

[Slow]
public sealed class OtlpExportTests
{
    /// <summary>Runs in its own process, because the servers of other tests create and dispose instruments with the same names.</summary>
    [Fact]
    public Task Pending_metrics_are_flushed_to_the_OTLP_collector_when_the_server_stops() => OwnProcess.Run(static async () =>
    {
        var cancel = TestContext.Current.CancellationToken;
        using var folder = new TempFolder();
        using var collector = new HttpListener();
        var address = $"http://127.0.0.1:{ServerProcess.FreePort()}/";
        collector.Prefixes.Add(address);
        collector.Start();
        var received = collector.GetContextAsync();
        await using var server =
            await RunningServer.Start(folder.Path, cancel, options => options with { Http = new() { Otlp = new(address) } });
        var stopped = server.Stop(cancel);

        var request = await received.WaitAsync(TimeSpan.FromSeconds(60), cancel);
        Assert.Equal("/v1/metrics", request.Request.Url!.AbsolutePath);
        using var body = new StreamReader(request.Request.InputStream, Encoding.Latin1);
        var text = await body.ReadToEndAsync(cancel);
        Assert.Contains("quorate.znodes", text, StringComparison.Ordinal);
        Assert.Contains("service.name", text, StringComparison.Ordinal);
        request.Response.Close();
        await stopped;
    });

    [Fact(Timeout = 120_000)]
    public async Task The_OTEL_variables_for_metrics_override_the_general_ones()
    {
        var cancel = TestContext.Current.CancellationToken;
        using var collector = new HttpListener();
        var address = $"http://127.0.0.1:{ServerProcess.FreePort()}/";
        collector.Prefixes.Add(address);
        collector.Start();
        await using var server = new QuorateProcess(new Dictionary<string, string>());
        server.Variables["OTEL_METRIC_EXPORT_INTERVAL"] = "200";
        server.Variables["OTEL_EXPORTER_OTLP_ENDPOINT"] = address;
        server.Variables["OTEL_EXPORTER_OTLP_HEADERS"] = "tenant=general";
        server.Variables["OTEL_EXPORTER_OTLP_METRICS_ENDPOINT"] = address + "own";
        server.Variables["OTEL_EXPORTER_OTLP_METRICS_HEADERS"] = "tenant=own";
        await server.Start(cancel);
        var request = (await collector.GetContextAsync().WaitAsync(cancel)).Request;
        Assert.Equal(("/own", "own"), (request.Url!.AbsolutePath, request.Headers["tenant"]));
    }

    [Theory(Timeout = 120_000)]
    [InlineData("OTEL_EXPORTER_OTLP_", true), InlineData("OTEL_EXPORTER_OTLP_METRICS_", true), InlineData("OTEL_EXPORTER_OTLP_", false)]
    public async Task OTLP_export_presents_a_client_certificate_and_sends_only_to_a_trusted_collector(string prefix, bool isTrusted)
    {
        var cancel = TestContext.Current.CancellationToken;
        using var folder = new TempFolder();
        using Certificates authority = new(), other = new("CN=Other");
        using var collector = new TcpListener(IPAddress.Loopback, 0);
        collector.Start();
        await using var server =
            new QuorateProcess(new Dictionary<string, string> { ["quorate.otlpEndpoint"] = $"https://{collector.LocalEndpoint}" });
        server.Variables["OTEL_METRIC_EXPORT_INTERVAL"] = "200";
        server.Variables["OTEL_EXPORTER_OTLP_TIMEOUT"] = "120000";
        server.Variables[$"{prefix}CERTIFICATE"] = folder.Write("ca.pem", authority.Authority.ExportCertificatePem());
        server.Variables[$"{prefix}CLIENT_CERTIFICATE"] = folder.Write("own.pem", Certificates.Pem(authority.Issue("CN=member")));
        await server.Start(cancel);

        await using var tls = new SslStream(new NetworkStream(await collector.AcceptSocketAsync(cancel), ownsSocket: true));
        string? request = null;
        await Record.ExceptionAsync(async () =>
        {
            await tls.AuthenticateAsServerAsync(new SslServerAuthenticationOptions
            {
                ServerCertificate = (isTrusted ? authority : other).Issue("CN=collector"),
                ClientCertificateRequired = true,
                RemoteCertificateValidationCallback = static (_, certificate, _, _) => certificate?.Subject == "CN=member",
            }, cancel);
            using var reader = new StreamReader(tls);
            request = await reader.ReadLineAsync(cancel);
        });
        Assert.Equal(isTrusted ? "POST /v1/metrics HTTP/1.1" : null, request);
    }
}
