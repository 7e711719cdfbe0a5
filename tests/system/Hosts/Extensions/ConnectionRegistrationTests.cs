using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.ServiceDiscovery;
using Quorate.Hosts.Memory;

namespace Quorate.Tests.Hosts.Extensions;

/// <summary>
/// Tests how named and keyed connections are registered for dependency injection, and how their options are read from configuration.
/// </summary>
public sealed class ConnectionRegistrationTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public void Options_from_code_override_the_named_section_which_overrides_the_shared_section()
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.AddQuorateClient("main", static options => options.Credential = "from:code");
        builder.Services.AddQuorateClient();
        builder.Configuration.AddCommandLine([
            "QuorateClient:UseTls=true", "QuorateClient:ServicesRoot=/all", "QuorateClient:main:ServicesRoot=/main",
            "QuorateClient:main:ConnectionString=section", "QuorateClient:main:Credential=from:section", "ConnectionStrings:main=aspire"]);
        using var host = builder.Build();
        var read = host.Services.GetRequiredService<IOptions<QuorateOptions>>().Value;
        Assert.Equal((true, "/main", "aspire", "from:code"), (read.UseTls, read.ServicesRoot, read.ConnectionString, read.Credential));
    }

    [Fact]
    public async Task Keyed_connections_have_their_own_servers_and_health_checks()
    {
        using MemoryEnsemble east = MemoryEnsemble.Start(), west = MemoryEnsemble.Start();
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration.AddCommandLine([
            $"QuorateClient:ConnectionString={east.ConnectionString}", $"ConnectionStrings:west={west.ConnectionString}",
            "QuorateClient:east:DisableHealthChecks=true"]);
        builder.AddQuorateClient("quorate");
        builder.AddKeyedQuorateClient("east");
        builder.AddKeyedQuorateClient("west");
        using var host = builder.Build();
        await host.StartAsync(Cancel);
        await Counter(null).AddAsync(7, Cancel);
        Assert.Equal((7, 0), (await Counter("east").GetAsync(Cancel), await Counter("west").GetAsync(Cancel)));
        var health = await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync(Cancel);
        Assert.Equal(["quorate", "quorate_west"], health.Entries.Keys.Order());
        await host.StopAsync(Cancel);
        await Assert.ThrowsAsync<ObjectDisposedException>(() => Counter("west").GetAsync(Cancel).AsTask());

        SharedCounter Counter(string? key) => host.Services.GetRequiredKeyedService<QuorateConnection>(key).Counter("/count");
    }

    [Fact]
    public async Task A_missing_connection_string_is_reported_at_startup()
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.AddKeyedQuorateClient("west");
        using var host = builder.Build();
        var refusal = await Assert.ThrowsAsync<OptionsValidationException>(() => host.StartAsync(Cancel));
        Assert.Contains("ConnectionStrings:west is not set", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("http://orders", true)]
    [InlineData("https://api.example.com", false)]
    [InlineData("http://localhost", false)]
    [InlineData("http://[::1]:4317", false)]
    public void Service_discovery_resolves_service_names_but_not_host_names_or_IP_addresses(string address, bool isService)
    {
        Assert.True(ServiceEndpointQuery.TryParse(address, out var query));
        var source = new RegistryEndpoints(
            new QuorateConnection("unused").Registry, Options.Create(new QuorateOptions()), Options.Create(new ServiceDiscoveryOptions()),
            NullLogger<ServiceRegistry>.Instance);
        Assert.Equal(isService, source.TryCreateProvider(query, out _));
    }
}
