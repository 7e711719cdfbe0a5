using Quorate.Hosts.Memory;

namespace Quorate.Tests.Hosts.Recipes;

/// <summary>
/// Tests the cost of a lookup in a registry with many services. Cost is measured in allocated bytes, which unlike time do not depend on the
/// machine.
/// </summary>
public sealed class ManyServicesTests
{
    [Fact]
    public async Task The_cost_of_looking_up_one_service_does_not_grow_with_the_number_of_services()
    {
        const int Services = 1000;
        var cancel = TestContext.Current.CancellationToken;
        using var ensemble = MemoryEnsemble.Start(new() { Time = new ManualTime(DateTimeOffset.UnixEpoch) });
        await using var connection = new QuorateConnection(ensemble.ConnectionString);
        var creating = connection.Transaction().Create("/services");
        for (var n = 0; n < Services; n++)
            creating.Create($"/services/s{n}");
        await creating.CommitAsync(cancel);
        var registry = new ServiceRegistry(connection);
        await using var followed = await registry.DiscoverAsync("s1", cancel);
        while (registry.WatchServices() is (null, var changed))
            await changed.WaitAsync(cancel);

        Assert.InRange(Allocated.By(() => _ = registry.GetView("s1").DisposeAsync().AsTask()), 0, Services);
    }
}
