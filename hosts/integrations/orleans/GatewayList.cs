using Orleans.Messaging;

namespace Quorate;

/// <summary>The gateways of the active silos in a membership table.</summary>
internal sealed class GatewayList(MembershipTable table, TimeSpan refreshPeriod) : IGatewayListProvider
{
    public TimeSpan MaxStaleness => refreshPeriod;

    public bool IsUpdatable => true;

    public Task InitializeGatewayListProvider() => Task.CompletedTask;

    public Task<IList<Uri>> GetGateways() => GetGatewaysAsync(default);

    public async Task<IList<Uri>> GetGatewaysAsync(CancellationToken cancellationToken)
    {
        try
        {
            return [.. (await table.ReadAllAsync(cancellationToken)).Members
                .Select(static row => row.Item1)
                .Where(static silo => silo is { Status: SiloStatus.Active, ProxyPort: > 0 })
                .Select(static silo => SiloAddress.New(silo.SiloAddress.Endpoint.Address, silo.ProxyPort, silo.SiloAddress.Generation))
                .Select(static gateway => gateway.ToGatewayUri())];
        }
        catch (NoNodeException)
        {
            return [];   // no silo has started yet
        }
    }
}
