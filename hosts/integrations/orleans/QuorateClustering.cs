using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Messaging;
using Quorate;

namespace Orleans.Hosting;

/// <summary>The clustering provider for silos and clients. It uses the <see cref="QuorateConnection"/> of the application.</summary>
public static class QuorateClustering
{
    private const string DefaultRoot = "/orleans";

    /// <summary>Keeps the membership table of the cluster in the znode <c>ROOT/CLUSTER-ID</c>.</summary>
    /// <param name="builder">The silo or client.</param>
    /// <param name="root">The znode below which the clusters are; the same for silos and clients.</param>
    /// <param name="connectionKey">The key of a keyed connection; null for the default connection.</param>
    public static ISiloBuilder UseQuorateClustering(this ISiloBuilder builder, string root = DefaultRoot, string? connectionKey = null) =>
        builder.ConfigureServices(services => services.AddSingleton<IMembershipTable>(provider => Table(provider, root, connectionKey)));

    /// <summary>Finds the gateways of the cluster in its membership table.</summary>
    /// <inheritdoc cref="UseQuorateClustering(ISiloBuilder, string, string?)"/>
    public static IClientBuilder UseQuorateClustering(
        this IClientBuilder builder, string root = DefaultRoot, string? connectionKey = null) =>
        builder.ConfigureServices(services => services.AddSingleton<IGatewayListProvider>(provider => new GatewayList(
            Table(provider, root, connectionKey), provider.GetRequiredService<IOptions<GatewayOptions>>().Value.GatewayListRefreshPeriod)));

    private static MembershipTable Table(IServiceProvider provider, string root, string? connectionKey) => new(
        provider.GetKeyedService<QuorateConnection>(connectionKey) ?? throw new InvalidOperationException(
            "Orleans has no connection to Quorate. Call builder."
            + (connectionKey is null ? "AddQuorateClient(\"quorate\")." : $"AddKeyedQuorateClient(\"{connectionKey}\").")),
        root,
        provider.GetRequiredService<IOptions<ClusterOptions>>().Value.ClusterId);
}
