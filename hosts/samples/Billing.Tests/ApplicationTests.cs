using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Mvc.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Quorate;
using Quorate.Hosts.Memory;

namespace Billing.Tests;

public sealed class ApplicationTests : IDisposable
{
    private readonly MemoryEnsemble _ensemble = MemoryEnsemble.Start();
    private readonly string _folder = Directory.CreateTempSubdirectory().FullName;
    private readonly CancellationTokenSource _timeout = new(TimeSpan.FromMinutes(3));

    // If the variable http_proxy is set, .NET sends even the requests for 127.0.0.1 to that proxy.
    public ApplicationTests() => HttpClient.DefaultProxy = new WebProxy();

    [Fact]
    public async Task An_export_is_refused_while_another_instance_exports()
    {
        await using var application = Application();
        await using var other = new QuorateConnection(_ensemble.ConnectionString);
        using var http = application.CreateClient();

        await using (await other.Lock("/billing/export").AcquireAsync(cancellationToken: _timeout.Token))
            Assert.Equal(HttpStatusCode.Conflict, (await http.PostAsync("/export", null, _timeout.Token)).StatusCode);
        Assert.Equal(HttpStatusCode.OK, (await http.PostAsync("/export", null, _timeout.Token)).StatusCode);
    }

    [Fact]
    public async Task The_application_takes_over_and_the_database_rejects_the_previous_leader()
    {
        await using var other = new QuorateConnection(_ensemble.ConnectionString);
        await using var former = await other.Election("/billing/invoice-run").AcquireLeadershipAsync(_timeout.Token);
        await using var application = Application();
        using var http = application.CreateClient();
        Assert.Equal("0", await http.GetStringAsync("/invoices/count", _timeout.Token));

        _ensemble.ExpireSession(other.Current!.Id);
        while (await http.GetStringAsync("/invoices/count", _timeout.Token) == "0")
            await Task.Delay(20, _timeout.Token);
        await Assert.ThrowsAsync<StaleFencingTokenException>(
            () => application.Services.GetRequiredService<IInvoices>().AddAsync(1, former.FencingToken, _timeout.Token));
        Assert.Equal("Healthy", await http.GetStringAsync("/health", _timeout.Token));
    }

    [Fact]
    public async Task The_order_service_is_called_through_service_discovery()
    {
        var builder = OtherService();
        builder.AddQuorateClient("quorate", options => options.ConnectionString = _ensemble.ConnectionString);
        builder.Services.AddQuorateServiceInstance("orderService");
        await using var orders = builder.Build();
        orders.MapGet("/", () => "3 orders");
        await orders.StartAsync(_timeout.Token);
        await using var view = await orders.Services.GetRequiredService<ServiceRegistry>().DiscoverAsync("orderService", _timeout.Token);
        await view.ReadChangesAsync(_timeout.Token).FirstAsync(instances => instances.Count > 0, _timeout.Token);

        await using var application = Application();
        Assert.Equal("3 orders", await application.CreateClient().GetStringAsync("/orders", _timeout.Token));
    }

    [Fact]
    public async Task Configuration_is_loaded_from_the_in_memory_cluster()
    {
        await using var connection = new QuorateConnection(_ensemble.ConnectionString);
        await connection.EnsureExistsAsync("/billing/settings", cancellationToken: _timeout.Token);
        await connection.CreateAsync("/billing/settings/Currency", "EUR"u8.ToArray(), cancellationToken: _timeout.Token);
        await using var application = Application();
        var settings = application.Services.GetRequiredService<IConfiguration>();
        while (settings["Currency"] is null)
            await Task.Delay(20, _timeout.Token);
        Assert.Equal("EUR", settings["Currency"]);
    }

    [Theory]
    [InlineData("/v1/traces", "hold lock")]
    [InlineData("/v1/metrics", "quorate.client.lease.hold.duration")]
    public async Task Lock_traces_and_metrics_reach_an_OpenTelemetry_collector(string path, string name)
    {
        var received = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var collector = OtherService().Build();
        collector.MapPost(path, async (HttpRequest request) =>
        {
            if ((await new StreamReader(request.Body).ReadToEndAsync()).Contains(name, StringComparison.Ordinal))
                received.TrySetResult();
        });
        await collector.StartAsync(_timeout.Token);

        await using var application = Application().WithWebHostBuilder(web => web
            .UseSetting("OTEL_EXPORTER_OTLP_ENDPOINT", collector.Urls.Single()).UseSetting("OTEL_EXPORTER_OTLP_PROTOCOL", "http/protobuf")
            .UseSetting("OTEL_BSP_SCHEDULE_DELAY", "200").UseSetting("OTEL_METRIC_EXPORT_INTERVAL", "200"));
        await application.CreateClient().PostAsync("/export", null, _timeout.Token);
        await received.Task.WaitAsync(_timeout.Token);
    }

    public void Dispose()
    {
        _ensemble.Dispose();
        _timeout.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    private static WebApplicationBuilder OtherService() =>
        WebApplication.CreateSlimBuilder(["--urls=http://127.0.0.1:0", "--Logging:LogLevel:Default=Warning"]);

    private WebApplicationFactory<Program> Application() => new WebApplicationFactory<Program>().WithWebHostBuilder(web => web
        .UseSetting("ConnectionStrings:quorate", _ensemble.ConnectionString)
        .UseSetting("ConnectionStrings:invoices", $"Data Source={_folder}/invoices.db;Pooling=false")
        .UseSetting("QuorateClient:SessionTimeout", "00:00:40")   // for slow test machines
        .UseSetting("Logging:LogLevel:Default", "Warning")
        .UseSetting("ExportFile", $"{_folder}/export.txt"));
}
