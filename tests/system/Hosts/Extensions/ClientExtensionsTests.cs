using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Net;
using System.Text;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.Primitives;
using Quorate.Hosts.Memory;

namespace Quorate.Tests.Hosts.Extensions;

/// <summary>
/// Tests the client's integration with the .NET generic host (dependency injection, configuration, health checks and service discovery)
/// against an in-memory cluster.
/// </summary>
public class ClientExtensionsTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private static HostApplicationBuilder Application(MemoryEnsemble ensemble, params (string Key, string Value)[] settings)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration.AddInMemoryCollection([new("QuorateClient:ConnectionString", "member-1,member-2,member-3")]);
        builder.Configuration.AddInMemoryCollection(settings.Select(setting => KeyValuePair.Create(setting.Key, (string?)setting.Value)));
        builder.Services.UseTransport(new MemoryTransport(ensemble));
        builder.Services.AddQuorateClient(static options => options.DrainTime = TimeSpan.Zero);
        return builder;
    }

    [Fact]
    public async Task AddQuorateClient_registers_a_connection_that_closes_when_the_host_shuts_down()
    {
        using var ensemble = MemoryEnsemble.Start(members: 3);
        QuorateSession client;
        await using (var host = (IAsyncDisposable)Application(ensemble, ("QuorateClient:Credential", "me:secret")).Build())
        {
            await ((IHost)host).StartAsync(Cancel);
            client = await ((IHost)host).Services.GetRequiredService<QuorateConnection>().GetSessionAsync(Cancel);
            Assert.Contains(new QuorateIdentity("digest", "me"), await client.WhoAmIAsync(Cancel));
            await ((IHost)host).StopAsync(Cancel);
        }
        await client.Ended.WaitAsync(Cancel);
    }

    [Theory]
    [InlineData("ConnectionString", "", "ConnectionStrings:quorate is not set")]
    [InlineData("ConnectionString", "host:no", "'host:no'")]
    [InlineData("SessionTimeout", "00:00:00", "QuorateClient:SessionTimeout is 00:00:00")]
    [InlineData("ServicesRoot", "services", "QuorateClient:ServicesRoot is 'services'")]
    [InlineData("ServicesRoot", "/services/", "QuorateClient:ServicesRoot is '/services/'")]
    [InlineData("ServicesRoot", "/services ", "QuorateClient:ServicesRoot is '/services ': it has a space")]
    [InlineData("Credential", "digest:me:secret", "QuorateClient:Credential begins with a scheme")]
    [InlineData("Credential", "secret", "QuorateClient:Credential is not in the form user:password")]
    public async Task Invalid_client_options_fail_host_startup_with_a_validation_error(string key, string value, string says)
    {
        using var ensemble = MemoryEnsemble.Start();
        using var host = Application(ensemble, ($"QuorateClient:{key}", value)).Build();
        var refusal = await Assert.ThrowsAsync<OptionsValidationException>(() => host.StartAsync(Cancel));
        Assert.Contains(says, refusal.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_health_check_reports_the_state_of_the_connection()
    {
        using var ensemble = MemoryEnsemble.Start(members: 3);
        var builder = Application(ensemble, ("QuorateClient:ConnectTimeout", "00:00:00.2"));
        using var host = builder.Build();
        var health = host.Services.GetRequiredService<HealthCheckService>();
        var connection = host.Services.GetRequiredService<QuorateConnection>();
        foreach (var member in ensemble.Members)
            member.Kill();
        await Assert.ThrowsAsync<ConnectionLossException>(async () => await connection.GetSessionAsync(Cancel));
        var report = await health.CheckHealthAsync(Cancel);
        Assert.Equal(HealthStatus.Unhealthy, report.Status);
        Assert.Contains("member-1", report.Entries["quorate"].Description, StringComparison.Ordinal);
        foreach (var member in ensemble.Members)
            member.Restart();
        QuorateSession? client = null;
        await foreach (var session in connection.GetSessionsAsync(Cancel))
        {
            client = session;
            break;
        }
        Assert.Equal(HealthStatus.Healthy, (await health.CheckHealthAsync(Cancel)).Status);
        foreach (var member in ensemble.Members)
            member.Kill();
        while ((report = await health.CheckHealthAsync(Cancel)).Status == HealthStatus.Healthy)
            await Task.Delay(5, Cancel);
        Assert.Equal(HealthStatus.Degraded, report.Status);
        Assert.False(client!.Ended.IsCompleted);
    }

    [Fact]
    public async Task An_HttpClient_reaches_the_live_instances_of_a_service_by_its_name()
    {
        using var ensemble = MemoryEnsemble.Start(members: 3);
        var builder = Application(ensemble);
        builder.Services.AddHttpClient("orders", http => http.BaseAddress = new("http://orderService")).AddQuorateServiceDiscovery();
        using var callers = builder.Build();
        await callers.StartAsync(Cancel);
        using var orders = callers.Services.GetRequiredService<IHttpClientFactory>().CreateClient("orders");
        using (var first = await Offer(ensemble, "first"))
        {
            Assert.Equal("first", await Until(orders, "first"));
            using var second = await Offer(ensemble, "second");
            Assert.Equal("second", await Until(orders, "second"));
            await first.StopAsync(Cancel);
            using var third = await Offer(ensemble, "third");
            Assert.Equal("third", await Until(orders, "third"));
            var seen = new HashSet<string>();
            for (var i = 0; i < 10; i++)
                seen.Add(await orders.GetStringAsync("/", Cancel));
            Assert.DoesNotContain("first", seen);
            await Task.WhenAll(second.StopAsync(Cancel), third.StopAsync(Cancel));
        }
    }

    /// <summary>
    /// Sends requests until the expected instance replies, because discovery sees a new instance only after a short delay.
    /// </summary>
    private static async Task<string> Until(HttpClient http, string expected)
    {
        while (true)
            try
            {
                if (await http.GetStringAsync("/", Cancel) is var answer && answer == expected)
                    return answer;
            }
            catch (Exception problem) when (problem is HttpRequestException or InvalidOperationException)
            {
                await Task.Delay(20, Cancel);
            }
    }

    /// <summary>
    /// Starts an application that registers as an instance of orderService, and answers every HTTP request with the given name.
    /// </summary>
    private static async Task<IHost> Offer(MemoryEnsemble ensemble, string name)
    {
        var builder = Application(ensemble);
        builder.Services.AddSingleton(new Offered(name));
        builder.Services.AddHostedService(provider => provider.GetRequiredService<Offered>());
        builder.Services.AddQuorateServiceInstance(provider => new()
        {
            Service = "orderService",
            Id = name,
            Endpoint = new(provider.GetRequiredService<Offered>().Address),
        });
        var host = builder.Build();
        await host.StartAsync(Cancel);
        return host;
    }

    private sealed class Offered(string name) : BackgroundService
    {
        private readonly HttpListener _listener = new();

        public string Address { get; } = $"http://127.0.0.1:{ServerProcess.FreePort()}/";

        public override Task StartAsync(CancellationToken cancellationToken)
        {
            _listener.Prefixes.Add(Address);
            _listener.Start();
            return base.StartAsync(cancellationToken);
        }

        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            using var closing = stoppingToken.Register(_listener.Close);
            try
            {
                while (true)
                {
                    var context = await _listener.GetContextAsync();
                    await context.Response.OutputStream.WriteAsync(Encoding.UTF8.GetBytes(name), stoppingToken);
                    context.Response.Close();
                }
            }
            catch (Exception) when (stoppingToken.IsCancellationRequested)
            {
                // Expected: stopping the host closes the listener, which fails the pending call.
            }
        }
    }

    [Fact]
    public async Task Configuration_is_loaded_from_znodes_and_reloaded_when_they_change()
    {
        using var ensemble = MemoryEnsemble.Start(members: 3);
        await using var client = await QuorateSession.ConnectAsync(
            new QuorateOptions { ConnectionString = "member-1", Transport = new MemoryTransport(ensemble) }, Cancel);
        foreach (var (path, value) in ((string, string)[])[("/app", ""), ("/app/Orders", ""), ("/app/Orders/Limit", "10"),
            ("/app/Name", "one"), ("/app/Empty", "")])
            await client.CreateAsync(path, Encoding.UTF8.GetBytes(value), cancellationToken: Cancel);
        using var settings = new ConfigurationManager();
        settings.AddInMemoryCollection([new("QuorateClient:ConnectionString", "member-2"), new("Name", "before")]);
        settings.AddQuorate("/app", configure: options => options.Transport = new MemoryTransport(ensemble));
        Assert.Equal(("10", "one", ""), (settings["Orders:Limit"], settings["name"], settings["Empty"]));
        Assert.Null(settings["Orders"]);
        var reloaded = new TaskCompletionSource();
        using var registration = ((IConfiguration)settings).GetReloadToken().RegisterChangeCallback(_ => reloaded.TrySetResult(), null);
        await client.Transaction()
            .SetData("/app/Orders/Limit", "20"u8.ToArray()).SetData("/app/Name", "two"u8.ToArray()).CommitAsync(Cancel);
        await reloaded.Task.WaitAsync(Cancel);
        Assert.Equal(("20", "two"), (settings["Orders:Limit"], settings["Name"]));
    }

    [Fact]
    public async Task Configuration_reloads_continue_after_a_change_listener_throws()
    {
        using var ensemble = MemoryEnsemble.Start();
        await using var client = await QuorateSession.ConnectAsync(
            new QuorateOptions { ConnectionString = "member-1", Transport = new MemoryTransport(ensemble) }, Cancel);
        await client.CreateAsync("/app", cancellationToken: Cancel);
        using var settings = new ConfigurationManager();
        settings.AddQuorate("/app", configure: options => options.ConnectionString = ensemble.ConnectionString);
        foreach (var name in (string[])["/app/a", "/app/b"])
        {
            var told = new TaskCompletionSource();
            using var registration = ((IConfiguration)settings).GetReloadToken().RegisterChangeCallback(
                _ =>
                {
                    told.SetResult();
                    throw new InvalidDataException(name);
                }, null);
            await client.CreateAsync(name, cancellationToken: Cancel);
            await told.Task.WaitAsync(Cancel);
        }
    }

    [Fact]
    public async Task A_callback_that_throws_is_logged_and_has_no_other_effect()
    {
        using var ensemble = MemoryEnsemble.Start();
        var builder = Application(ensemble);
        using var log = new Notes();
        builder.Logging.AddProvider(log);
        using var host = builder.Build();
        var connection = host.Services.GetRequiredService<QuorateConnection>();
        connection.StateChanged += static _ => throw new InvalidDataException("mine");
        var client = await connection.GetSessionAsync(Cancel);
        while (!log.Lines.Any(static line => line.Contains("mine", StringComparison.Ordinal)))
            await Task.Delay(5, Cancel);
        Assert.NotNull(await client.ExistsAsync("/", Cancel));
    }

    [Fact]
    public async Task Configuration_reloads_continue_after_logging_a_listener_exception_or_a_failed_read()
    {
        using var ensemble = MemoryEnsemble.Start();
        await using var client = await QuorateSession.ConnectAsync(
            new QuorateOptions { ConnectionString = "member-1", Transport = new MemoryTransport(ensemble) }, Cancel);
        await client.AddAuthAsync("digest", "me:secret"u8.ToArray(), Cancel);
        await client.CreateAsync("/app", cancellationToken: Cancel);
        await client.CreateAsync("/app/Limit", "1"u8.ToArray(), cancellationToken: Cancel);
        var builder = Application(ensemble);
        using var log = new Notes();
        builder.Logging.AddProvider(log);
        builder.Configuration.AddQuorate("/app", configure: options => options.Transport = new MemoryTransport(ensemble));
        using var host = builder.Build();
        await host.StartAsync(Cancel);
        using var listening = ChangeToken.OnChange(((IConfiguration)builder.Configuration).GetReloadToken, () =>
        {
            if (builder.Configuration["Limit"] == "bad")
                throw new InvalidDataException("Limit is bad");
        });
        foreach (var limit in (string[])["bad", "2"])
        {
            await client.SetDataAsync("/app/Limit", Encoding.UTF8.GetBytes(limit), cancellationToken: Cancel);
            await Until(() => builder.Configuration["Limit"] == limit);
        }
        await Until(() => log.Says("/app", "Limit is bad"));
        await client.SetAclAsync("/app", AclRule.Creator, cancellationToken: Cancel);
        BreakConnections(ensemble);
        await Until(() => log.Says("/app", "Cannot watch the settings"));
        await RecipeRetries.Retry(() => client.SetAclAsync("/app", AclRule.Open, cancellationToken: Cancel));
        await client.SetDataAsync("/app/Limit", "3"u8.ToArray(), cancellationToken: Cancel);
        await Until(() => builder.Configuration["Limit"] == "3");
        await host.StopAsync(Cancel);
    }

    [Theory]
    [InlineData("/app/Secrets")]
    [InlineData("/app/Secrets/Database")]
    public async Task Loading_required_settings_fails_and_names_the_znode_whose_ACL_denies_reading(string hidden)
    {
        using var ensemble = MemoryEnsemble.Start();
        await using var owner = await WriteSettings(ensemble);
        await Protect(owner, hidden);
        using var settings = new ConfigurationManager();
        var refusal = Assert.Throws<InvalidOperationException>(() => settings.AddQuorate("/app", configure: As(ensemble, "me:mistyped")));
        Assert.Contains($"{hidden} is not permitted", refusal.Message, StringComparison.Ordinal);

        using var permitted = new ConfigurationManager();
        permitted.AddQuorate("/app", configure: As(ensemble, "me:secret"));
        Assert.Equal("production", permitted["Secrets:Database"]);
    }

    [Fact]
    public async Task An_optional_setting_whose_ACL_denies_reading_is_logged_and_skipped()
    {
        using var ensemble = MemoryEnsemble.Start();
        await using var owner = await WriteSettings(ensemble);
        await Protect(owner, "/app/Secrets/Database");
        var builder = Application(ensemble);
        using var log = new Notes();
        builder.Logging.AddProvider(log);
        builder.Configuration.AddQuorate("/app", optional: true, As(ensemble, "me:mistyped"));
        using var host = builder.Build();
        await host.StartAsync(Cancel);
        await Until(() => log.Says("/app/Secrets/Database", "does not allow reading") && builder.Configuration["Limit"] == "1");
        // /app/Secrets has no readable children, but it must not be mistaken for a leaf, whose value would be an empty string.
        Assert.Null(builder.Configuration["Secrets"]);
        await host.StopAsync(Cancel);
    }

    [Fact]
    public async Task A_setting_whose_read_permission_is_revoked_is_logged_and_keeps_its_last_value()
    {
        using var ensemble = MemoryEnsemble.Start();
        await using var owner = await WriteSettings(ensemble);
        var builder = Application(ensemble, ("Secrets:Database", "development"));
        using var log = new Notes();
        builder.Logging.AddProvider(log);
        builder.Configuration.AddQuorate("/app", configure: As(ensemble, "other:secret"));
        using var host = builder.Build();
        await host.StartAsync(Cancel);
        await Protect(owner, "/app/Secrets");
        BreakConnections(ensemble);
        await Until(() => log.Says("/app/Secrets", "does not allow reading"));
        await RecipeRetries.Retry(() => owner.SetDataAsync("/app/Limit", "2"u8.ToArray(), cancellationToken: Cancel));
        await Until(() => builder.Configuration["Limit"] == "2");
        Assert.Equal("production", builder.Configuration["Secrets:Database"]);
        await host.StopAsync(Cancel);
    }

    private static async Task<QuorateConnection> WriteSettings(MemoryEnsemble ensemble)
    {
        var owner = new QuorateConnection(new QuorateOptions { ConnectionString = ensemble.ConnectionString, Credential = "me:secret" });
        await owner.Transaction().Create("/app").Create("/app/Limit", "1"u8.ToArray()).Create("/app/Secrets")
            .Create("/app/Secrets/Database", "production"u8.ToArray()).CommitAsync(Cancel);
        return owner;
    }

    private static async Task Protect(QuorateConnection owner, string path) =>
        await (await owner.GetSessionAsync(Cancel)).SetAclAsync(path, AclRule.Creator, cancellationToken: Cancel);

    private static Action<QuorateOptions> As(MemoryEnsemble ensemble, string credential) =>
        options => (options.ConnectionString, options.Credential) = (ensemble.ConnectionString, credential);

    [Fact]
    public async Task Optional_settings_that_load_after_startup_trigger_a_configuration_reload()
    {
        using var ensemble = MemoryEnsemble.Start();
        await using var client = await QuorateSession.ConnectAsync(
            new QuorateOptions { ConnectionString = "member-1", Transport = new MemoryTransport(ensemble) }, Cancel);
        await client.CreateAsync("/app", cancellationToken: Cancel);
        await client.CreateAsync("/app/Limit", "1"u8.ToArray(), cancellationToken: Cancel);
        var slow = new SlowTransport(new MemoryTransport(ensemble));
        using var settings = new ConfigurationManager();
        settings.AddQuorate("/app", optional: true, options =>
            (options.ConnectionString, options.ConnectTimeout, options.Transport) = ("member-1", TimeSpan.FromMilliseconds(500), slow));
        var told = new TaskCompletionSource();
        using var listening = ChangeToken.OnChange(((IConfiguration)settings).GetReloadToken, () => told.TrySetResult());
        slow.Continue();
        await told.Task.WaitAsync(TimeSpan.FromSeconds(60), Cancel);
        Assert.Equal("1", settings["Limit"]);
    }

    /// <summary>Forces a reconnect, which makes all clients reread their znodes and notice changed ACLs.</summary>
    private static void BreakConnections(MemoryEnsemble ensemble)
    {
        ensemble.Members[0].Kill();
        ensemble.Members[0].Restart();
    }

    private static async Task Until(Func<bool> holds)
    {
        while (!holds())
            await Task.Delay(5, Cancel);
    }

    /// <summary>
    /// A transport that lets the session handshake through, but holds back all later requests until the test calls <c>Continue</c>.
    /// </summary>
    private sealed class SlowTransport(ClientTransport inner) : ClientTransport
    {
        private readonly TaskCompletionSource _goesOn = new(TaskCreationOptions.RunContinuationsAsynchronously);

        internal override TimeProvider Time => inner.Time;

        internal override IClientLink Connect(ServerAddress server, ILinkOwner owner) =>
            new Link(inner.Connect(server, owner), _goesOn.Task);

        public void Continue() => _goesOn.SetResult();

        private sealed class Link(IClientLink inner, Task goesOn) : IClientLink
        {
            private Task? _last;

            public void Send(ReadOnlySpan<byte> bytes)
            {
                if (_last is null)
                    inner.Send(bytes);
                _last = _last is null ? goesOn : SendBehind(_last, bytes.ToArray());
            }

            public void Close() => inner.Close();

            private async Task SendBehind(Task last, byte[] bytes)
            {
                await last;
                inner.Send(bytes);
            }
        }
    }

    private sealed class Notes : ILoggerProvider, ILogger
    {
        public ConcurrentQueue<string> Lines { get; } = new();

        public ILogger CreateLogger(string categoryName) => this;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            Lines.Enqueue(formatter(state, exception) + exception?.Message);

        public bool Says(params string[] words) =>
            Lines.Any(line => Array.TrueForAll(words, word => line.Contains(word, StringComparison.Ordinal)));

        public void Dispose() { }
    }

    [Fact]
    public void Without_servers_required_settings_fail_to_load_and_optional_ones_are_empty()
    {
        using var ensemble = MemoryEnsemble.Start();
        ensemble.Members[0].Kill();
        void Configure(QuorateOptions options) =>
            (options.ConnectionString, options.ConnectTimeout) = (ensemble.ConnectionString, TimeSpan.FromMilliseconds(100));
        using var settings = new ConfigurationManager();
        var refusal = Assert.Throws<InvalidOperationException>(() => settings.AddQuorate("/app", configure: Configure));
        Assert.Contains("/app", refusal.Message, StringComparison.Ordinal);
        Assert.Contains("member-1", refusal.Message, StringComparison.Ordinal);
        using var others = new ConfigurationManager();
        others.AddQuorate("/app", optional: true, Configure);
        Assert.Null(others["anything"]);
        using var none = new ConfigurationManager();
        Assert.Contains("ConnectionStrings:quorate", Assert.Throws<ArgumentException>(() => none.AddQuorate("/app")).Message,
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task Client_operations_emit_tracing_activities_and_duration_metrics()
    {
        using var ensemble = MemoryEnsemble.Start();
        await using var client = await QuorateSession.ConnectAsync(
            new QuorateOptions { ConnectionString = "member-1", Transport = new MemoryTransport(ensemble) }, Cancel);
        var path = "/observed-" + Guid.NewGuid().ToString("N");
        var activities = new List<string>();
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == ClientTelemetry.Name,
            Sample = static (ref _) => ActivitySamplingResult.AllData,
            ActivityStopped = activity =>
            {
                if ((string?)activity.GetTagItem("quorate.path") == path)
                    activities.Add($"{activity.DisplayName} {activity.Status} {activity.GetTagItem("error.type")}".Trim());
            },
        };
        var durations = 0;
        using var meters = new MeterListener
        {
            InstrumentPublished = (instrument, meters) =>
            {
                if (instrument.Meter.Name == ClientTelemetry.Name)
                    meters.EnableMeasurementEvents(instrument);
            },
        };
        meters.SetMeasurementEventCallback<double>((_, _, _, _) => Interlocked.Increment(ref durations));
        meters.Start();
        ActivitySource.AddActivityListener(listener);
        await client.CreateAsync(path, cancellationToken: Cancel);
        await Assert.ThrowsAsync<NodeExistsException>(async () => await client.CreateAsync(path, cancellationToken: Cancel));
        await client.DeleteAsync(path, cancellationToken: Cancel);
        await Assert.ThrowsAsync<InvalidAclException>(
            () => client.CreateAsync(path, acl: AclRule.Creator, cancellationToken: Cancel).AsTask());
        Assert.Equal(["Create Unset", "Create Unset", "Delete Unset", "Create Error InvalidAcl"], activities);
        Assert.InRange(durations, 3, int.MaxValue);
    }
}
