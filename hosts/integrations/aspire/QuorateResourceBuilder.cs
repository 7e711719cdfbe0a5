using System.Globalization;
using Aspire.Hosting.ApplicationModel;
using Microsoft.Extensions.DependencyInjection;

namespace Aspire.Hosting;

/// <summary>Provides extension methods for adding Quorate resources to an app host.</summary>
public static class QuorateResourceBuilder
{
    internal const string HttpEndpoint = "http", ReadyPath = "/readyz", ConsoleText = "Console";

    private const string ClientEndpoint = "client", PeerEndpoint = "peer", Loopback = "127.0.0.1";
    private const int MembersMax = 9;

    /// <summary>
    /// Adds a cluster whose members run as local processes. The cluster is empty each time the app host starts. In publish mode, nothing is
    /// deployed, and the connection string comes from the <c>NAME-servers</c> parameter.
    /// </summary>
    /// <param name="builder">The app host builder.</param>
    /// <param name="name">The name of the resource and its connection string. Members are named <c>NAME-1</c> and so on.</param>
    /// <param name="members">The number of members, 1 to 9.</param>
    /// <param name="port">
    /// The first member's client port, or <see langword="null"/> to pick free ports. The other members use consecutive ports.
    /// </param>
    /// <param name="command">The <c>quorate</c> binary, as a name on the PATH or an absolute path.</param>
    /// <exception cref="ArgumentOutOfRangeException">The number of members is out of range.</exception>
    public static IResourceBuilder<QuorateResource> AddQuorate(
        this IDistributedApplicationBuilder builder, [ResourceName] string name, int members = 3, int? port = null,
        string command = "quorate")
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentOutOfRangeException.ThrowIfLessThan(members, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(members, MembersMax);
        if (builder.ExecutionContext.IsPublishMode)
            return builder.AddResource(
                new QuorateResource(name, [], ReferenceExpression.Create($"{builder.AddParameter($"{name}-servers").Resource}")));

        var processes = Enumerable.Range(1, members).Select(id => AddMember(builder, $"{name}-{id}", command, port + id - 1)).ToList();
        var ensemble = new QuorateResource(name, processes.ConvertAll(static member => member.Resource), Servers(processes));
        builder.Services.AddKeyedSingleton<EnsembleFolder>(name);
        foreach (var (index, member) in processes.Index())
            member.WithParentRelationship(ensemble).WithEnvironment(context => Configure(context, ensemble, index));

        var status = new EnsembleStatus(ensemble);
        builder.Services.AddHealthChecks().AddCheck($"{name}_check", status);
        return builder.AddResource(ensemble)
            .WithInitialState(new() { ResourceType = "Quorate", State = KnownResourceStates.Starting, Properties = [] })
            .WithHealthCheck($"{name}_check")
            .OnInitializeResource((_, initializing, cancellationToken) => status.FollowMembers(initializing, cancellationToken));
    }

    // Endpoints are not proxied: a proxy would accept connections for a stopped member, and so delay client failover.
    private static IResourceBuilder<ExecutableResource> AddMember(
        IDistributedApplicationBuilder builder, string name, string command, int? port) =>
        builder.AddExecutable(name, command, builder.AppHostDirectory, "serve")
            .WithEndpoint(port, name: ClientEndpoint, isProxied: false)
            .WithEndpoint(name: PeerEndpoint, isProxied: false)
            .WithHttpEndpoint(name: HttpEndpoint, env: "QUORATE_ADMIN_SERVER_PORT", isProxied: false)
            .WithHttpHealthCheck(ReadyPath, endpointName: HttpEndpoint)
            .WithUrlForEndpoint(HttpEndpoint, static url => url.DisplayText = ConsoleText)
            .WithUrlForEndpoint(PeerEndpoint, static url => url.DisplayLocation = UrlDisplayLocation.DetailsOnly);

    private static ReferenceExpression Servers(List<IResourceBuilder<ExecutableResource>> members)
    {
        var servers = new ReferenceExpressionBuilder();
        foreach (var member in members)
        {
            var client = member.GetEndpoint(ClientEndpoint);
            servers.AppendLiteral(servers.IsEmpty ? "" : ",");
            servers.Append($"{client.Property(EndpointProperty.IPV4Host)}:{client.Property(EndpointProperty.Port)}");
        }
        return servers.Build();
    }

    private static void Configure(EnvironmentCallbackContext context, QuorateResource ensemble, int ownIndex)
    {
        var folder = context.ExecutionContext.Services.GetRequiredKeyedService<EnsembleFolder>(ensemble.Name);
        context.EnvironmentVariables["QUORATE_DATA_DIR"] = folder.CreateDataDir(ownIndex + 1);
        context.EnvironmentVariables["QUORATE_CLIENT_PORT_ADDRESS"] = Loopback;
        context.EnvironmentVariables["QUORATE_CLIENT_PORT"] =
            ReferenceExpression.Create($"{ensemble.Members[ownIndex].GetEndpoint(ClientEndpoint).Property(EndpointProperty.Port)}");
        // Use a peer secret only on Linux, because it requires TLS between the members, which is tested only there. Going without it
        // elsewhere is acceptable, since the members listen only on loopback.
        if (OperatingSystem.IsLinux())
            context.EnvironmentVariables["QUORATE_PEER_SECRET_FILE"] = folder.SecretFile;
        foreach (var (index, member) in ensemble.Members.Index())
        {
            var peer = member.GetEndpoint(PeerEndpoint).Property(EndpointProperty.Port);
            // ZooKeeper's server.N syntax requires an election port. Quorate never opens that port, so a placeholder is enough.
            var election = (index + 1).ToString(CultureInfo.InvariantCulture);
            context.EnvironmentVariables[$"QUORATE_SERVER_{index + 1}"] = ReferenceExpression.Create($"{Loopback}:{peer}:{election}");
        }
    }
}
