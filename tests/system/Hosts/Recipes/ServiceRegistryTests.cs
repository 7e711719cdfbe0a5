using Quorate.Tests.EndToEnd.Foreign;
using Quorate.Tests.Hosts.Clients;

namespace Quorate.Tests.Hosts.Recipes;

/// <summary>Tests service registration and discovery against both Quorate and ZooKeeper.</summary>
public abstract class ServiceRegistryTests : TwoServers
{
    private protected ServiceRegistryTests(IServerFixture fixture)
        : base(fixture) { }

    private static ServiceInstance Order(int port, string id = "") => new()
    {
        Service = "orderService",
        Id = id,
        Endpoint = new($"http://10.0.0.7:{port}"),
        Metadata = new Dictionary<string, string> { ["zone"] = "a" },
    };

    private static async Task<IReadOnlyList<ServiceInstance>> Until(ServiceView view, Func<IReadOnlyList<ServiceInstance>, bool> isReached)
    {
        await foreach (var instances in view.ReadChangesAsync(Cancel))
            if (isReached(instances))
                return instances;
        throw new InvalidOperationException("the view ended");
    }

    [Fact]
    public async Task Callers_see_instances_appear_and_disappear()
    {
        await using var callers = Connection();
        await using var view = await new ServiceRegistry(callers).DiscoverAsync("orderService", Cancel);
        Assert.Null(view.Pick());
        await using var connection = Connection();
        var registry = new ServiceRegistry(connection);
        var first = await registry.RegisterAsync(Order(1), Cancel);
        var seen = Assert.Single(await Until(view, instances => instances.Count == 1));
        Assert.Equal((first.Instance.Endpoint, "a", first.Instance.Id), (seen.Endpoint, seen.Metadata["zone"], seen.Id));
        await using var second = await registry.RegisterAsync(Order(2), Cancel);
        await Until(view, instances => instances.Count == 2);
        Assert.Equal(2, Enumerable.Range(0, 4).Select(_ => view.Pick()!.Endpoint).Distinct().Count());
        await first.DisposeAsync();
        Assert.Equal(2, Assert.Single(await Until(view, instances => instances.Count == 1)).Endpoint.Port);
    }

    [Fact]
    public async Task Closing_a_session_removes_the_service_instances_that_it_registered()
    {
        await using var callers = Connection();
        var connection = Connection();
        await using var registration = await new ServiceRegistry(connection).RegisterAsync(Order(1), Cancel);
        await using var view = await new ServiceRegistry(callers).DiscoverAsync("orderService", Cancel);
        Assert.Single(view.Instances);
        await connection.DisposeAsync();
        await Until(view, instances => instances.Count == 0);
    }

    [Theory]
    [InlineData(ServiceLayout.Quorate)]
    [InlineData(ServiceLayout.Curator)]
    public async Task A_service_view_sees_instance_updates_and_forgets_a_cleanly_stopped_instance_entirely(ServiceLayout layout)
    {
        await using var callers = Connection();
        await using var view = await new ServiceRegistry(callers).DiscoverAsync("orderService", Cancel);
        await using var connection = Connection();
        var registry = new ServiceRegistry(connection) { Layout = layout };
        NamedEndpoint admin = new("admin", new("https://10.0.0.7:9"));
        for (var round = 0; round < 10; round++)
        {
            var registration = await registry.RegisterAsync(Order(1), Cancel);
            await registration.UpdateAsync(
                Order(1) with { Status = ServiceStatus.NotReady, Weight = 7, Zone = "b", OtherEndpoints = [admin] }, Cancel);
            var seen = Assert.Single(await Until(view, instances => instances is [{ Status: ServiceStatus.NotReady }]));
            Assert.Equal((7, "b", admin), (seen.Weight, seen.Zone, Assert.Single(seen.OtherEndpoints)));
            Assert.Same(seen, view.Pick());
            await Assert.ThrowsAsync<ArgumentException>(async () => await registration.UpdateAsync(Order(1) with { Weight = 0 }, Cancel));
            await registration.DisposeAsync();
            await Until(view, instances => instances.Count == 0);
            Assert.Empty(view.Suspects);
        }
    }

    [Fact]
    public async Task After_a_reconnect_a_service_view_rereads_only_the_changed_instances()
    {
        await using var connection = Connection();
        var registry = new ServiceRegistry(connection);
        var registrations = await Task.WhenAll(Enumerable.Range(1, 300).Select(port =>
            registry.RegisterAsync(Order(port, $"{port:000}") with { Zone = new('z', 1000) }, Cancel).AsTask()));
        var wire = new BreakableTransport(new TcpTransport(null));
        await using var callers = new QuorateConnection(Options with { Transport = wire });
        await using var view = await new ServiceRegistry(callers).DiscoverAsync("orderService", Cancel);
        var whole = wire.BytesReceived;
        for (var round = 0; round < 2; round++)
        {
            wire.Cut();
            if (round == 1)
                await callers.Current!.DisposeAsync();   // close the session too, so that the view must catch up in a new one
            await registrations[round].UpdateAsync(Order(1000 + round), Cancel);
            await registrations[10 + round].DisposeAsync();
            await registry.RegisterAsync(Order(2000 + round, $"new{round}"), Cancel);
            wire.Heal();
            var instances = await Until(view, instances => instances[^1].Id == $"new{round}");
            Assert.Equal((300, 1000 + round), (instances.Count, instances[round].Endpoint.Port));
            Assert.DoesNotContain(instances, instance => instance.Id == registrations[10 + round].Instance.Id);
            Assert.InRange(wire.BytesReceived, 0, whole / 20);
        }
    }

    [Fact]
    public async Task A_deleted_instance_is_registered_again()
    {
        await using var connection = Connection();
        await using var registration = await new ServiceRegistry(connection).RegisterAsync(Order(1, "one"), Cancel);
        await using var other = await Connect();
        var before = (await other.ExistsAsync("/services/orderService/one", Cancel))!.Value;
        var (_, deleted) = await other.WatchExistsAsync("/services/orderService/one", Cancel);
        await other.DeleteAsync("/services/orderService/one", cancellationToken: Cancel);
        await deleted;
        for (var stat = (Stat?)null; stat is null || stat.Value.Czxid == before.Czxid;)
        {
            (stat, var changed) = await other.WatchExistsAsync("/services/orderService/one", Cancel);
            if (stat is null)
                await changed;
        }
    }

    [Fact]
    public async Task A_restarted_instance_takes_over_its_registration_from_a_session_that_is_still_open()
    {
        await using var former = Connection();
        await using var left = await new ServiceRegistry(former).RegisterAsync(Order(1, "one"), Cancel);
        await using var restarted = Connection();
        await using var registration = await new ServiceRegistry(restarted).RegisterAsync(Order(1, "one"), Cancel);
        var stat = (await restarted.Current!.ExistsAsync(registration.Path, Cancel))!.Value;
        Assert.Equal(restarted.Current.Id, stat.EphemeralOwner);
        Assert.Equal(RegistrationState.Registered, registration.State);
    }

    [Fact]
    public async Task A_second_instance_with_the_same_id_waits_until_the_first_is_gone()
    {
        await using var one = Connection();
        await using var other = Connection();
        var first = await new ServiceRegistry(one).RegisterAsync(Order(1, "same"), Cancel);
        var waiting = new ServiceRegistry(other).RegisterAsync(Order(2, "same"), Cancel);
        await using var view = await new ServiceRegistry(other).DiscoverAsync("orderService", Cancel);
        Assert.Equal(1, Assert.Single(view.Instances).Endpoint.Port);
        Assert.False(waiting.IsCompleted);
        await first.DisposeAsync();
        await using var second = await waiting;
        Assert.Equal(2, Assert.Single(await Until(view, instances => instances is [{ Endpoint.Port: 2 }])).Endpoint.Port);
    }

    [Fact]
    public async Task Discovery_accepts_plain_text_addresses_and_ignores_unparsable_instance_data()
    {
        await using var client = await Connect();
        foreach (var path in (string[])["/services", "/services/s"])
            await client.CreateAsync(path, cancellationToken: Cancel);
        await client.CreateAsync("/services/s/a", "10.0.0.7:8080"u8.ToArray(), cancellationToken: Cancel);
        await client.CreateAsync("/services/s/b", "https://b.example"u8.ToArray(), cancellationToken: Cancel);
        await client.CreateAsync("/services/s/c", "{ not json"u8.ToArray(), cancellationToken: Cancel);
        await client.CreateAsync("/services/s/d", cancellationToken: Cancel);
        await using var connection = Connection();
        await using var view = await new ServiceRegistry(connection).DiscoverAsync("s", Cancel);
        Assert.Equal(["tcp://10.0.0.7:8080/", "https://b.example/"], view.Instances.Select(instance => instance.Endpoint.AbsoluteUri));
    }

    [Fact]
    public async Task The_registry_throws_on_an_invalid_service_name_a_relative_endpoint_or_a_missing_permission()
    {
        await using var connection = Connection();
        var registry = new ServiceRegistry(connection);
        Assert.Contains(
            "a/b", (await Assert.ThrowsAsync<ArgumentException>(() => registry.DiscoverAsync("a/b", Cancel).AsTask())).Message,
            StringComparison.Ordinal);
        var relative = Order(1) with { Endpoint = new("/here", UriKind.Relative) };
        Assert.Contains("relative",
            (await Assert.ThrowsAsync<ArgumentException>(() => registry.RegisterAsync(relative, Cancel).AsTask())).Message,
            StringComparison.Ordinal);
        await using var client = await Connect();
        await client.CreateAsync("/services", acl: AclRule.ReadOnly, cancellationToken: Cancel);
        await Assert.ThrowsAsync<NoAuthException>(() => registry.RegisterAsync(Order(1), Cancel).AsTask());
    }
}

[Slow]
public sealed class ServiceRegistryAtQuorate(QuorateFixture fixture) : ServiceRegistryTests(fixture), IClassFixture<QuorateFixture>;

[Slow]
public sealed class ServiceRegistryAtZooKeeper(ZooKeeperFixture fixture) : ServiceRegistryTests(fixture), IClassFixture<ZooKeeperFixture>;
