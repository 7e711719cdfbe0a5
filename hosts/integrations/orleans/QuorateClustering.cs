using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Messaging;
using Quorate;

namespace Orleans.Hosting;

/// <summary>Provides clustering for Orleans silos and clients, using the application's <see cref="QuorateConnection"/>.</summary>
public static class QuorateClustering
{
    private const string DefaultRoot = "/orleans";

    /// <summary>Stores the Orleans membership table in the <c>ROOT/CLUSTER-ID</c> znode.</summary>
    /// <param name="builder">The silo or client builder.</param>
    /// <param name="root">The znode under which Orleans clusters are stored. Silos and clients must use the same value.</param>
    /// <param name="connectionKey">The service key of a keyed connection, or <see langword="null"/> for the default connection.</param>
    public static ISiloBuilder UseQuorateClustering(this ISiloBuilder builder, string root = DefaultRoot, string? connectionKey = null) =>
        builder.ConfigureServices(services => services.AddSingleton<IMembershipTable>(provider => Table(provider, root, connectionKey)));

    /// <summary>Discovers gateways from the Orleans membership table.</summary>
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
