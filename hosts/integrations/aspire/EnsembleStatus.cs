using Aspire.Hosting.ApplicationModel;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using static Aspire.Hosting.QuorateResourceBuilder;

namespace Aspire.Hosting;

/// <summary>The state, health and console link of a cluster, derived from its members.</summary>
internal sealed class EnsembleStatus(QuorateResource ensemble) : IHealthCheck
{
    private volatile int _ready;

    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken)
    {
        var ready = _ready;
        var all = ensemble.Members.Count;
        return Task.FromResult(new HealthCheckResult(
            ready > all / 2 ? HealthStatus.Healthy : HealthStatus.Unhealthy, $"{ready} of {all} members are serving clients."));
    }

    /// <summary>Updates the cluster resource whenever a member's state changes, until the app host stops.</summary>
    public async Task FollowMembers(InitializeResourceEvent host, CancellationToken cancellationToken)
    {
        // Wait until the members' ports are allocated, then publish ConnectionStringAvailableEvent manually. Aspire raises it only for
        // resources that it starts itself, and the cluster resource is not one of them.
        await ensemble.ConnectionStringExpression.GetValueAsync(cancellationToken);
        await host.Eventing.PublishAsync(new ConnectionStringAvailableEvent(ensemble, host.Services), cancellationToken);
        var members = ensemble.Members.ToDictionary(static member => member, static CustomResourceSnapshot? (_) => null);
        await foreach (var change in host.Notifications.WatchAsync(cancellationToken))
        {
            if (change.Resource is not ExecutableResource changed || !members.ContainsKey(changed))
                continue;
            members[changed] = change.Snapshot;
            _ready = members.Values.Count(static member => member?.HealthStatus == HealthStatus.Healthy);
            var running = ensemble.Members.FirstOrDefault(member => members[member]?.State?.Text == KnownResourceStates.Running);
            // If all members have exited, for example because quorate is not installed, give the cluster a terminal state too. Resources
            // that wait for the cluster then fail instead of waiting forever.
            var hasEnded = members.Values.All(static member => KnownResourceStates.TerminalStates.Contains(member?.State?.Text));
            await host.Notifications.PublishUpdateAsync(ensemble, snapshot => snapshot with
            {
                State = running is not null ? KnownResourceStates.Running : hasEnded ? change.Snapshot.State : KnownResourceStates.Starting,
                Urls = running is null
                    ? []
                    : [new(null, running.GetEndpoint(HttpEndpoint).Url, IsInternal: false) { DisplayProperties = new(ConsoleText) }],
            });
        }
    }
}
