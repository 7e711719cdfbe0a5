using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Http;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.ServiceDiscovery;
using Quorate.Hosts.Memory;
using static Quorate.Tests.Integrations.Discovery.Deployment;

namespace Quorate.Tests.Integrations.Discovery;

/// <summary>Tests that calls between services keep working while the service registry is unavailable.</summary>
public sealed class OutageTests
{
    [Fact]
    public async Task New_HTTP_clients_use_the_last_known_instances_while_the_cluster_is_down()
    {
        await using var world = new Deployment();
        await world.Instance("a");
        var caller = await world.Caller();
        await Sees(caller, static view => view.Instances.Count == 1);
        world.Ensemble.Members[0].Kill();
        Assert.Equal("a", await Get(caller));
        Assert.Equal("a", await Get(caller, "https+http://ORDERS:81/", client: "other"));
    }

    [Fact]
    public async Task Resolving_an_ordinary_host_name_works_while_the_cluster_is_down()
    {
        await using var world = new Deployment();
        world.Ensemble.Members[0].Kill();
        var caller = await world.Caller(static options => options.ConnectTimeout = options.SessionTimeout = TimeSpan.FromDays(1));
        var resolver = caller.Services.GetRequiredService<ServiceEndpointResolver>();
        var found = await resolver.GetEndpointsAsync("http://elasticsearch:9200", Cancel).AsTask().WaitAsync(HangTimeout, Cancel);
        Assert.Equal(new DnsEndPoint("elasticsearch", 9200), Assert.Single(found.Endpoints).EndPoint);
        Assert.Equal("plain", await Get(caller, (await world.Instance("plain", static _ => { })).Urls.Single()));
    }

    [Fact]
    public async Task A_dotted_host_name_resolves_through_the_registry_only_if_listed_in_the_Services_option()
    {
        await using var world = new Deployment();
        await world.Instance("a", static builder => builder.Services.AddQuorateServiceInstance("shop.example"));
        var (listing, other) = (await world.Caller(static options => options.Services.Add("shop.example")), await world.Caller());
        foreach (var caller in (WebApplication[])[listing, other])
            await Sees(caller, static view => view.Instances.Count == 1, "shop.example");
        Assert.Equal("a", await Get(listing, "http://shop.example/"));
        var found = await other.Services.GetRequiredService<ServiceEndpointResolver>().GetEndpointsAsync("http://shop.example", Cancel);
        Assert.Equal("shop.example", Assert.IsType<DnsEndPoint>(Assert.Single(found.Endpoints).EndPoint).Host);
    }

    [Fact]
    public async Task An_application_that_starts_during_an_outage_uses_the_instance_list_cached_on_disk()
    {
        using var folder = new TempFolder();
        await using var world = new Deployment();
        await world.Instance("a");
        var first = await world.Caller(options => options.CacheDirectory = folder.Path);
        await Sees(first, static view => view.Instances.Count == 1);
        await Until(() => Directory.GetFiles(folder.Path, "*.json")
            // One cache file holds the service names, and the other holds the instances.
            .Count(static file => !TempFolder.ReadShared(file).Contains("{}", StringComparison.Ordinal)) == 2);
        await first.StopAsync(Cancel);
        world.Ensemble.Members[0].Kill();
        Assert.Equal("a", await Get(await world.Caller(options => options.CacheDirectory = folder.Path)));
    }

    [Theory]
    [InlineData(Http, false, false)]
    [InlineData(Http, true, true)]
    [InlineData(Https, false, true)]
    public async Task A_suspect_instance_gets_new_connections_only_with_TLS_or_ConnectToSuspects(string url, bool isChosen, bool connects)
    {
        await using var world = new Deployment();
        var (network, calls, uri) = (new MemoryTransport(world.Ensemble), 0, $"{new Uri(url).Scheme}://orders/");
        var instance = await world.Instance(
            "a", builder => builder.Services.AddQuorateServiceInstance("orders").UseTransport(network),
            _ => Task.FromResult(Interlocked.Increment(ref calls)), url);
        var caller = await world.Caller(options => options.ConnectToSuspects = isChosen);
        await Sees(caller, static view => view.Instances.Count == 1);
        await Get(caller, uri);
        network.CutOff();
        world.Ensemble.ExpireSession(instance.Services.GetRequiredService<QuorateConnection>().Current!.Id);
        await Sees(caller, static view => view is { Instances: [], Suspects: [_] });
        var unconnected = Get(caller, uri, client: "other");
        Assert.All(await Task.WhenAll(Enumerable.Range(0, 20).Select(_ => Get(caller, uri))), static answer => Assert.Equal("a", answer));
        if (!connects)
        {
            Assert.Equal((21, false), (calls, unconnected.IsCompleted));
            network.Heal();
        }
        Assert.Equal("a", await unconnected);
    }

    [Fact]
    public async Task Discovery_makes_the_handler_lifetime_infinite_unless_the_application_sets_it()
    {
        await using var world = new Deployment();
        var caller = await world.Caller(client: static http =>
            (http.Name == "other" ? http.SetHandlerLifetime(TimeSpan.FromHours(1)) : http).AddQuorateServiceDiscovery());
        var clients = caller.Services.GetRequiredService<IOptionsMonitor<HttpClientFactoryOptions>>();
        Assert.Equal(Timeout.InfiniteTimeSpan, clients.Get("orders").HandlerLifetime);
        Assert.Equal(TimeSpan.FromHours(1), clients.Get("other").HandlerLifetime);
    }

    [Fact]
    public async Task Discovery_retries_listing_a_services_instances_after_an_ACL_denied_the_first_attempt()
    {
        await using var world = new Deployment();
        await Sees(await world.Instance("a"), static view => view.Instances.Count == 1);
        await using var owner = MemoryConnections.Over(new(world.Ensemble), credential: "me:secret");
        var client = await owner.GetSessionAsync(Cancel);
        await client.SetAclAsync("/services/orders", AclRule.Creator, cancellationToken: Cancel);
        var caller = await world.Caller();
        var resolver = caller.Services.GetRequiredService<ServiceEndpointResolver>();
        Assert.IsType<DnsEndPoint>(await Resolved());
        await client.SetAclAsync("/services/orders", AclRule.Open, cancellationToken: Cancel);
        await Until(async () => await Resolved() is not DnsEndPoint);
        Assert.Equal("a", await Get(caller));

        async Task<EndPoint> Resolved() => Assert.Single((await resolver.GetEndpointsAsync("http://orders", Cancel)).Endpoints).EndPoint;
    }
}
