using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Quorate.Hosts.Embedded;
using Quorate.Hosts.Memory;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Extensions;

/// <summary>
/// Tests applications that register themselves as service instances: which address they advertise, and that they shut down without logging
/// warnings.
/// </summary>
public sealed class InstanceTests : IDisposable
{
    private readonly MemoryEnsemble _ensemble = MemoryEnsemble.Start();
    private readonly Notes _log = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _ensemble.Dispose();
        _log.Dispose();
    }

    private HostApplicationBuilder Application(string localAddress = "127.0.0.1")
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Logging.AddProvider(_log);
        builder.Services.UseTransport(new TransportFrom(new MemoryTransport(_ensemble), IPAddress.Parse(localAddress)));
        builder.Services.AddQuorateClient(static options => (options.ConnectionString, options.DrainTime) = ("member-1", TimeSpan.Zero));
        return builder;
    }

    [Theory]
    [InlineData("127.0.0.1", "http://127.0.0.1:5000/", "http://localhost:5000")]
    [InlineData("10.0.0.7", "http://10.0.0.7:8080/", "http://[::]:8080")]
    [InlineData("10.0.0.7", "https://10.0.0.7:8443/", "http://localhost:5000", "https://0.0.0.0:8443")]
    [InlineData("10.0.0.7", "http://10.0.0.7/", "http://*:80")]
    [InlineData("10.0.0.7", "http://10.0.0.7:81/", "http://unix:/tmp/socket", "http://+:81")]
    [InlineData("10.0.0.7", "http://10.0.1.7:8080/", "http://[::]:80", "http://10.0.1.7:8080")]
    [InlineData("10.0.0.7", "https://10.0.0.7:8443/", "http://[::]:8080", "https://[::]:8443")]
    [InlineData("127.0.0.1", "http://127.0.0.2:5000/", "http://127.0.0.2:5000")]
    [InlineData("::1", "http://127.0.0.1:5000/", "http://127.0.0.1:5000")]
    [InlineData("::1", "http://127.0.0.1:5000/", "http://0.0.0.0:5000")]
    [InlineData("fd00::7", "http://[fd00::7]:81/", "http://0.0.0.0:80", "http://[::]:81")]
    [InlineData("fd00::7", "http://[fd00::7]:8080/", "http://[::]:8080")]
    public async Task An_instance_registers_an_address_that_callers_can_reach(string local, string found, params string[] listening)
    {
        var builder = Application(local);
        builder.Services.AddQuorateServiceInstance("orderService").AddSingleton<IServer>(new Listening(listening));
        Assert.Equal(found, (await Found(builder)).AbsoluteUri);
    }

    [Fact]
    public async Task A_configured_ServiceEndpoint_is_registered_unchanged()
    {
        var builder = Application("10.0.0.7");
        builder.Configuration.AddInMemoryCollection([new("QuorateClient:ServiceEndpoint", "https://orders.example:444")]);
        builder.Services.AddQuorateServiceInstance("orderService").AddSingleton<IServer>(new Listening("http://[::]:8080"));
        Assert.Equal("https://orders.example:444/", (await Found(builder)).AbsoluteUri);
    }

    [Fact]
    public async Task An_application_without_a_port_runs_and_is_not_registered()
    {
        var builder = Application();
        builder.Services.AddQuorateServiceInstance("orderService");
        using var host = builder.Build();
        await host.StartAsync(Cancel);
        while (!_log.Lines.Any(static line => line.Text.Contains("is not listening on any port", StringComparison.Ordinal)))
            await Task.Delay(5, Cancel);
        await host.StopAsync(Cancel);
        Assert.Empty(_log.Complaints);
    }

    [Fact]
    public async Task A_service_name_with_a_dot_logs_a_warning_because_it_looks_like_a_host_name()
    {
        var builder = Application();
        builder.Services.AddQuorateServiceInstance("shop.orders").AddSingleton<IServer>(new Listening("http://[::]:8080"));
        using var host = builder.Build();
        await host.StartAsync(Cancel);
        while (!_log.Complaints.Any(static line => line.Contains("shop.orders contains a dot", StringComparison.Ordinal)))
            await Task.Delay(5, Cancel);
        await host.StopAsync(Cancel);
    }

    /// <summary>
    /// This happens with WebApplicationFactory, which calls StopAsync while the application is also stopping and disposing the same host.
    /// </summary>
    [Fact]
    public async Task Stopping_a_host_again_after_it_was_disposed_does_not_fail()
    {
        var builder = Application();
        builder.Services.AddQuorateServiceInstance("orderService");
        var host = builder.Build();
        await host.StartAsync(Cancel);
        await host.StopAsync(Cancel);
        host.Dispose();
        await host.StopAsync(Cancel);
        Assert.Empty(_log.Complaints);
    }

    [Fact]
    public async Task An_application_that_listens_only_on_loopback_logs_why_it_cannot_be_registered()
    {
        var builder = Application("10.0.0.7");
        builder.Services.AddQuorateServiceInstance("orderService").AddSingleton<IServer>(new Listening("http://localhost:5000"));
        using var host = builder.Build();
        await host.StartAsync(Cancel);
        while (!_log.Complaints.Any(static line => line.Contains("localhost:5000", StringComparison.Ordinal)))
            await Task.Delay(5, Cancel);
        var health = await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync(Cancel);
        Assert.Equal(HealthStatus.Degraded, health.Entries["quorate_instance"].Status);
        await host.StopAsync(Cancel);
    }

    [Theory]
    [InlineData("http://0.0.0.0:8080")]
    [InlineData("http://[::]:8080")]
    [InlineData("http://[::ffff:0.0.0.0]:8080")]
    [InlineData("http://localhost:8080")]
    [InlineData("http://127.0.0.2:8080")]
    [InlineData("http://[::1]:8080")]
    [InlineData("tcp://127.0.0.1:8080")]
    public async Task Registering_a_wildcard_or_loopback_address_from_a_remote_machine_is_rejected(string endpoint)
    {
        using var host = Application("10.0.0.7").Build();
        var registry = host.Services.GetRequiredService<ServiceRegistry>();
        var refusal = await Assert.ThrowsAsync<ArgumentException>(
            () => registry.RegisterAsync(new() { Service = "orderService", Endpoint = new(endpoint) }, Cancel).AsTask());
        Assert.Contains(endpoint, refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_client_knows_its_local_address()
    {
        await using var server = new QuorateProcess(ServerSettings.LongSessions);
        await server.Start(Cancel);
        await using var client = await QuorateSession.ConnectAsync(server.Endpoint, Cancel);
        Assert.Equal(IPAddress.Loopback, client.LocalAddress);
    }

    [Fact]
    public async Task A_graceful_host_shutdown_logs_no_warning_or_error()
    {
        var builder = Application();
        builder.Services.AddQuorateServiceInstance("orderService").AddSingleton<IServer>(new Listening("http://[::]:8080"));
        await using (var setup = new QuorateConnection(_ensemble.ConnectionString))
            await setup.EnsureExistsAsync("/settings", Cancel);
        builder.Configuration.AddQuorate("/settings", configure: options => options.ConnectionString = _ensemble.ConnectionString);
        await Found(builder);
        Assert.Empty(_log.Complaints);
    }

    [Fact]
    public async Task A_host_shutdown_before_any_server_was_reached_logs_no_warning_or_error()
    {
        _ensemble.Members[0].Kill();
        var builder = Application();
        builder.Services.AddQuorateServiceInstance("orderService").AddSingleton<IServer>(new Listening("http://[::]:8080"));
        using (var host = builder.Build())
        {
            await host.StartAsync(Cancel);
            await host.StopAsync(Cancel);
        }
        Assert.Empty(_log.Complaints);
    }

    [Fact]
    public async Task Shutting_down_a_host_that_uses_service_discovery_logs_no_warning_or_error()
    {
        var builder = Application();
        builder.Services.AddHttpClient("orders", static http => http.BaseAddress = new("http://orderService")).AddQuorateServiceDiscovery();
        var host = builder.Build();
        await host.StartAsync(Cancel);
        var registry = host.Services.GetRequiredService<ServiceRegistry>();
        await registry.RegisterAsync(
            new() { Service = "orderService", Endpoint = new($"http://127.0.0.1:{ServerProcess.FreePort()}") }, Cancel);
        using (var orders = host.Services.GetRequiredService<IHttpClientFactory>().CreateClient("orders"))
            await Assert.ThrowsAsync<HttpRequestException>(() => orders.GetAsync(new Uri("/", UriKind.Relative), Cancel));
        Assert.StartsWith("No response from orderService/", Assert.Single(_log.Complaints), StringComparison.Ordinal);
        _log.Lines.Clear();
        await host.StopAsync(Cancel);
        await ((IAsyncDisposable)host).DisposeAsync();
        await Task.Delay(300, Cancel);   // give background tasks time to log any late warning
        Assert.Empty(_log.Complaints);
    }

    /// <summary>
    /// The application's services hold locks until they stop, so the embedded server must stop last, regardless of registration order.
    /// </summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Shutting_down_a_host_with_an_embedded_server_logs_no_warning_or_error(bool serverFirst)
    {
        using var folder = new TempFolder();
        var port = ServerProcess.FreePort();
        var server = new ServerOptions
        {
            DataDir = folder.Path,
            Clients = new("127.0.0.1", port, "clientPort"),
            SlowFlush = TimeSpan.FromHours(1),
        };
        var holds = new TaskCompletionSource();
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Logging.AddProvider(_log);
        if (serverFirst)
            builder.Services.AddQuorateServer(server);
        builder.Services.AddSingleton<IHostedService>(services => new Holder(services.GetRequiredService<QuorateConnection>(), holds));
        builder.Services.AddQuorateClient(options => (options.ConnectionString, options.DrainTime) = ($"127.0.0.1:{port}", TimeSpan.Zero));
        builder.Services.AddQuorateServiceInstance("orderService").AddSingleton<IServer>(new Listening("http://[::]:8080"));
        if (!serverFirst)
            builder.Services.AddQuorateServer(server);
        var host = builder.Build();
        await host.StartAsync(Cancel);
        await holds.Task.WaitAsync(Cancel);
        await host.StopAsync(Cancel);
        await ((IAsyncDisposable)host).DisposeAsync();
        Assert.Empty(_log.Complaints);
    }

    [Fact]
    public void Optional_settings_do_not_delay_startup_when_no_server_is_reachable()
    {
        using var settings = new ConfigurationManager();
        var clock = Stopwatch.StartNew();
        settings.AddQuorate(
            "/settings", optional: true, static options => options.ConnectionString = $"127.0.0.1:{ServerProcess.FreePort()}");
        Assert.InRange(clock.Elapsed, TimeSpan.Zero, TimeSpan.FromSeconds(10));   // well below the ConnectTimeout of 30 s
        Assert.Null(settings["Limit"]);
    }

    /// <summary>
    /// Runs the given application until it appears in service discovery, then stops it. Returns the endpoint that it registered.
    /// </summary>
    private async Task<Uri> Found(HostApplicationBuilder builder)
    {
        await using var callers = new QuorateConnection(
            new QuorateOptions { ConnectionString = "member-1", Transport = new MemoryTransport(_ensemble) });
        await using var view = await new ServiceRegistry(callers).DiscoverAsync("orderService", Cancel);
        using var host = builder.Build();
        await host.StartAsync(Cancel);
        Uri? found = null;
        await foreach (var instances in view.ReadChangesAsync(Cancel))
        {
            if (instances.Count > 0)
                found = instances[0].Endpoint;
            else if (found is not null)
                break;
            if (found is not null)
                await host.StopAsync(Cancel);
        }
        await ((IAsyncDisposable)host).DisposeAsync();
        return found!;
    }

    /// <summary>A fake web server that only reports addresses, so tests can use addresses that this machine does not have.</summary>
    private sealed class Listening(params string[] addresses) : IServer, IServerAddressesFeature
    {
        public IFeatureCollection Features => new FeatureCollection { [typeof(IServerAddressesFeature)] = this };

        public ICollection<string> Addresses => addresses;

        public bool PreferHostingUrls { get; set; }

        public Task StartAsync<TContext>(IHttpApplication<TContext> application, CancellationToken cancellationToken)
            where TContext : notnull => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public void Dispose() { }
    }

    /// <summary>Wraps a transport, so that its connections report the given IP address as their local address.</summary>
    private sealed class TransportFrom(ClientTransport inner, IPAddress address) : ClientTransport
    {
        internal override TimeProvider Time => inner.Time;

        internal override IClientLink Connect(ServerAddress server, ILinkOwner owner) => new Link(inner.Connect(server, owner), address);

        private sealed class Link(IClientLink inner, IPAddress address) : IClientLink
        {
            public IPAddress LocalAddress => address;

            public void Send(ReadOnlySpan<byte> bytes) => inner.Send(bytes);

            public void Close() => inner.Close();
        }
    }

    /// <summary>
    /// A hosted service that wins an election, acquires a lock and then waits for the same lock, so that host shutdown has to end both held
    /// leases and a pending acquisition.
    /// </summary>
    private sealed class Holder(QuorateConnection connection, TaskCompletionSource holds) : BackgroundService
    {
        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            var client = await connection.GetSessionAsync(stoppingToken);
            await using var election = client.Election("/leader");
            await using var leadership = await election.AcquireLeadershipAsync(stoppingToken);
            await using var held = await client.Lock("/lock").AcquireAsync(cancellationToken: stoppingToken);
            var waiting = client.Lock("/lock").AcquireAsync(cancellationToken: stoppingToken).AsTask();
            holds.SetResult();
            await waiting;
        }
    }

    private sealed class Notes : ILoggerProvider, ILogger
    {
        public ConcurrentQueue<(LogLevel Level, string Text)> Lines { get; } = new();

        public IEnumerable<string> Complaints =>
            Lines.Where(static line => line.Level >= LogLevel.Warning).Select(static line => line.Text);

        public ILogger CreateLogger(string categoryName) => this;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            Lines.Enqueue((logLevel, formatter(state, exception) + exception?.Message));

        public void Dispose() { }
    }
}
