using System.Collections.Concurrent;
using Quorate.Hosts.Memory;

namespace Quorate.Tests.Hosts.Recipes;

/// <summary>Tests service registration and discovery while sessions expire and servers are killed, paused or isolated.</summary>
[Slow]
public class ServiceRegistryUnderFaults
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private static QuorateOptions At(MemoryEnsemble ensemble) => new()
    {
        ConnectionString = "member-1,member-2,member-3",
        Transport = new MemoryTransport(ensemble),
        SessionTimeout = TimeSpan.FromSeconds(4),
    };

    private static ServiceInstance Order(int port) =>
        new() { Service = "orderService", Id = $"copy-{port}", Endpoint = new($"http://10.0.0.7:{port}") };

    private static async Task Until(ServiceView view, params int[] ports)
    {
        await foreach (var instances in view.ReadChangesAsync(Cancel))
            if (instances.Select(instance => instance.Endpoint.Port).SequenceEqual(ports))
                return;
    }

    [Fact]
    public async Task A_service_instance_registers_again_after_each_session_expiry()
    {
        using var ensemble = MemoryEnsemble.Start(members: 3);
        var wire = new BreakableTransport(new MemoryTransport(ensemble));
        await using var connection = new QuorateConnection(At(ensemble) with { Transport = wire });
        await using var callers = new QuorateConnection(At(ensemble));
        await using var registration = await new ServiceRegistry(connection).RegisterAsync(Order(1), Cancel);
        await using var view = await new ServiceRegistry(callers).DiscoverAsync("orderService", Cancel);
        for (var round = 0; round < 3; round++)
        {
            var former = await connection.GetSessionAsync(Cancel);
            wire.Cut();   // keeps the instance from registering again before the view has seen it disappear
            ensemble.ExpireSession(former.Id);
            await Until(view);
            wire.Heal();
            await Until(view, 1);
            var owner = (await (await callers.GetSessionAsync(Cancel)).ExistsAsync(registration.Path, Cancel))!.Value.EphemeralOwner;
            Assert.NotEqual(former.Id, owner);
        }
    }

    [Fact]
    public async Task A_registration_survives_a_callback_that_throws()
    {
        using var ensemble = MemoryEnsemble.Start(members: 3);
        var reported = new ConcurrentQueue<string>();
        var wire = new BreakableTransport(new MemoryTransport(ensemble));
        await using var connection = new QuorateConnection(
            At(ensemble) with { Transport = wire, CallbackFailed = problem => reported.Enqueue(problem.Message) });
        await using var callers = new QuorateConnection(At(ensemble));
        await using var registration = await new ServiceRegistry(connection).RegisterAsync(Order(1), Cancel);
        await using var view = await new ServiceRegistry(callers).DiscoverAsync("orderService", Cancel);
        registration.StateChanged += state => throw new InvalidDataException(state.ToString());
        wire.Cut();   // keeps the instance from registering again before the view has seen it disappear
        ensemble.ExpireSession(connection.Current!.Id);
        await Until(view);
        wire.Heal();
        await Until(view, 1);
        while (reported.Count < 2)
            await Task.Delay(5, Cancel);
        Assert.Equal(["Seeking", "Registered"], reported);
    }

    [Fact]
    public async Task A_registration_rejected_by_MaxOutstandingRequests_is_retried()
    {
        using var ensemble = MemoryEnsemble.Start();
        await using var connection = new QuorateConnection(At(ensemble) with { MaxOutstandingRequests = 1 });
        var client = await connection.GetSessionAsync(Cancel);
        ensemble.Members[0].Pause();
        var other = client.ExistsAsync("/", Cancel).AsTask();
        await Assert.ThrowsAsync<TooManyRequestsException>(async () => await client.ExistsAsync("/", Cancel));
        var registering = new ServiceRegistry(connection).RegisterAsync(Order(1), Cancel);
        Assert.False(registering.IsCompleted);
        ensemble.Members[0].Resume();
        await other;
        await using var registration = await registering;
        Assert.NotNull(await client.ExistsAsync(registration.Path, Cancel));
    }

    [Fact]
    public async Task A_service_view_keeps_following_changes_after_its_session_expires()
    {
        using var ensemble = MemoryEnsemble.Start(members: 3);
        await using var connection = new QuorateConnection(At(ensemble));
        await using var callers = new QuorateConnection(At(ensemble));
        var registry = new ServiceRegistry(connection);
        var first = await registry.RegisterAsync(Order(1), Cancel);
        await using var view = await new ServiceRegistry(callers).DiscoverAsync("orderService", Cancel);
        ensemble.ExpireSession((await callers.GetSessionAsync(Cancel)).Id);
        await first.DisposeAsync();
        await using var second = await registry.RegisterAsync(Order(2), Cancel);
        await Until(view, 2);
    }

    [Fact]
    public async Task A_registration_survives_server_failures()
    {
        using var ensemble = MemoryEnsemble.Start(members: 3);
        await using var connection = new QuorateConnection(At(ensemble));
        await using var callers = new QuorateConnection(At(ensemble));
        var registry = new ServiceRegistry(connection);
        await using var lasting = await registry.RegisterAsync(Order(1), Cancel);
        await using var view = await new ServiceRegistry(callers).DiscoverAsync("orderService", Cancel);
        for (var round = 2; round < 5; round++)
        {
            var member = ensemble.Members[round % 3];
            member.Kill();
            var passing = await registry.RegisterAsync(Order(round), Cancel);
            await Until(view, 1, round);
            member.Restart();
            await passing.DisposeAsync();
            await Until(view, 1);
        }
    }

    [Fact]
    public async Task A_registration_survives_a_paused_or_partitioned_server()
    {
        using var ensemble = MemoryEnsemble.Start(members: 3);
        await using var connection = new QuorateConnection(At(ensemble) with { SessionTimeout = TimeSpan.FromSeconds(30) });
        await using var callers = new QuorateConnection(At(ensemble));
        var registry = new ServiceRegistry(connection);
        await using var lasting = await registry.RegisterAsync(Order(1), Cancel);
        await using var view = await new ServiceRegistry(callers).DiscoverAsync("orderService", Cancel);
        var session = connection.Current!.Id;
        ensemble.Members[0].Pause();
        ensemble.Partition(2);
        ensemble.Members[0].Resume();
        ensemble.Heal();
        ensemble.Partition(3);
        await using var second = await new ServiceRegistry(callers).RegisterAsync(Order(2), Cancel);
        await Until(view, 1, 2);
        ensemble.Heal();
        Assert.Equal(session, (await connection.GetSessionAsync(Cancel)).Id);
    }

    [Fact]
    public async Task Disposing_a_registration_during_an_outage_does_not_hang_and_the_instance_is_removed_later()
    {
        using var ensemble = MemoryEnsemble.Start(members: 3);
        await using var connection = new QuorateConnection(At(ensemble));
        var registry = new ServiceRegistry(connection);
        var registration = await registry.RegisterAsync(Order(1), Cancel);
        foreach (var member in ensemble.Members)
            member.Kill();
        await registration.DisposeAsync();
        using var timeout = new CancellationTokenSource();
        var waiting = registry.RegisterAsync(Order(2), timeout.Token);
        await timeout.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting.AsTask());
        foreach (var member in ensemble.Members)
            member.Restart();
        await using var callers = new QuorateConnection(At(ensemble));
        await using var view = await new ServiceRegistry(callers).DiscoverAsync("orderService", Cancel);
        await Until(view);
    }
}
