using System.Net;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Messaging;
using Quorate.Hosts.Memory;

namespace Quorate.Tests.Integrations.Clustering;

/// <summary>A grain that reports which silo hosts it.</summary>
public interface ILocatedGrain : IGrainWithIntegerKey
{
    Task<SiloAddress> Silo();
}

public sealed class LocatedGrain(ILocalSiloDetails silo) : Grain, ILocatedGrain
{
    public Task<SiloAddress> Silo() => Task.FromResult(silo.SiloAddress);
}

/// <summary>
/// Tests Orleans clustering end to end: real silos and a client communicate over TCP, and keep their membership in a three-member Quorate
/// cluster.
/// </summary>
public sealed class SiloTests
{
    [Fact]
    public async Task Grains_move_to_the_surviving_silo_after_a_silo_and_the_Quorate_leader_crash()
    {
        using var ensemble = MemoryEnsemble.Start(members: 3);
        using var survivor = await StartSilo(new(ensemble));
        using var lost = await StartSilo(new(ensemble));
        using var client = await Start(new(ensemble), static host => host.UseOrleansClient(static client => client.UseQuorateClustering()));
        var gateways = client.Services.GetRequiredService<IGatewayListProvider>();
        Assert.Equal(2, (await gateways.GetGatewaysAsync(Cancel)).Count);
        var (grains, key) = (client.Services.GetRequiredService<IGrainFactory>(), 0);
        await Until(async () => AddressOf(lost).Equals(await grains.GetGrain<ILocatedGrain>(++key).Silo()));

        // The crashed silo cannot mark itself dead. The surviving silo must detect the crash and vote it dead in the membership table, even
        // though Quorate's leader has crashed too.
        await Until(() => ensemble.Leader is not null);
        ensemble.Leader!.Kill();
        ((CrashingTable)lost.Services.GetRequiredService<IMembershipTable>()).HasCrashed = true;
        lost.Services.GetRequiredService<IOptions<ClusterMembershipOptions>>().Value.UseLivenessGossip = false;
        await lost.Services.GetRequiredService<Silo>().StopAsync(new(canceled: true));
        await Until(async () => (await gateways.GetGatewaysAsync(Cancel)).Count == 1);
        var table = await survivor.Services.GetRequiredService<IMembershipTable>().ReadAllAsync(Cancel);
        var row = table.TryGet(AddressOf(lost))!.Item1;
        Assert.Equal(SiloStatus.Dead, row.Status);
        Assert.Contains(AddressOf(survivor), row.SuspectTimes!.Select(static vote => vote.Item1));

        // Grain calls fail until the client and the grain directory learn that the silo is dead.
        var grain = grains.GetGrain<ILocatedGrain>(key);
        await Until(async () => await Record.ExceptionAsync(grain.Silo) is null);
        Assert.Equal(AddressOf(survivor), await grain.Silo());
        await client.StopAsync(Cancel);
        await survivor.StopAsync(Cancel);
    }

    private static SiloAddress AddressOf(IHost silo) => silo.Services.GetRequiredService<ILocalSiloDetails>().SiloAddress;

    private static Task<IHost> StartSilo(MemoryTransport network) => Start(network, static host => host.UseOrleans(static silo => silo
        .UseQuorateClustering()
        .ConfigureServices(AllowCrashes)
        .ConfigureEndpoints(IPAddress.Loopback, ServerProcess.FreePort(), ServerProcess.FreePort())));

    private static void AllowCrashes(IServiceCollection services)
    {
        var createReal = services.Last(static service => service.ServiceType == typeof(IMembershipTable)).ImplementationFactory!;
        services.AddSingleton(provider =>
        {
            var table = DispatchProxy.Create<IMembershipTable, CrashingTable>();
            ((CrashingTable)table).Real = (IMembershipTable)createReal(provider);
            return table;
        });
    }

    private static async Task<IHost> Start(MemoryTransport network, Action<HostApplicationBuilder> addOrleans)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new() { Args = ["--ConnectionStrings:quorate=member-1,member-2,member-3"] });
        builder.Services.UseTransport(network);
        builder.AddQuorateClient("quorate");
        addOrleans(builder);
        var host = builder.Build();
        await host.StartAsync(Cancel);
        return host;
    }
}
