using System.Globalization;
using Aspire.Hosting.ApplicationModel;
using Microsoft.Extensions.DependencyInjection;

namespace Aspire.Hosting;

/// <summary>The Quorate resources of an app host.</summary>
public static class QuorateResourceBuilder
{
    internal const string HttpEndpoint = "http", ReadyPath = "/readyz", ConsoleText = "Console";

    private const string ClientEndpoint = "client", PeerEndpoint = "peer", Loopback = "127.0.0.1";
    private const int MembersMax = 9;

    /// <summary>
    /// Adds an ensemble whose members are processes on this machine. It is empty at each start of the app host. When you publish, nothing
    /// is deployed: the connection string is the parameter <c>NAME-servers</c>.
    /// </summary>
    /// <param name="builder">The app host.</param>
    /// <param name="name">The name of the resource and of its connection string. The members are <c>NAME-1</c> and so on.</param>
    /// <param name="members">The number of members, 1 to 9.</param>
    /// <param name="port">The client port of the first member; the others use the next ports. Null for free ports.</param>
    /// <param name="command">The program <c>quorate</c>: a name on the PATH, or an absolute path.</param>
    /// <exception cref="ArgumentOutOfRangeException">The number of members is not allowed.</exception>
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

    // A proxy would accept the connections of a stopped member, and so delay the failover of clients.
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
        context.EnvironmentVariables["QUORATE_PEER_SECRET_FILE"] = folder.SecretFile;
        foreach (var (index, member) in ensemble.Members.Index())
        {
            var peer = member.GetEndpoint(PeerEndpoint).Property(EndpointProperty.Port);
            var client = member.GetEndpoint(ClientEndpoint).Property(EndpointProperty.Port);
            // A server line must have an election port, which is never opened.
            var election = (index + 1).ToString(CultureInfo.InvariantCulture);
            context.EnvironmentVariables[$"QUORATE_SERVER_{index + 1}"] =
                ReferenceExpression.Create($"{Loopback}:{peer}:{election};{Loopback}:{client}");
        }
    }
}
