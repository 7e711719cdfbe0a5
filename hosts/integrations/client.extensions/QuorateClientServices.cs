using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.ServiceDiscovery;
using Quorate;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds the client and its services to an application.</summary>
public static class QuorateClientServices
{
    /// <summary>
    /// Adds the services of <see cref="QuorateClientHosting.AddQuorateClient"/> for the connection string <c>quorate</c>. Use it where you
    /// have no <see cref="IHostApplicationBuilder"/>, as in a Startup class.
    /// </summary>
    public static IServiceCollection AddQuorateClient(this IServiceCollection services, Action<QuorateClientOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        new ConnectionRegistration(Key: null).AddTo(services, QuorateClientOptions.DefaultConnectionName, configure);
        return services;
    }

    /// <summary>
    /// Adds a background service that runs on one instance of the application at a time. The instance is a candidate until the host stops,
    /// also after expired sessions and while no server can be reached.
    /// </summary>
    /// <typeparam name="TService">The service. Each leadership resolves it from a new scope.</typeparam>
    /// <param name="services">The services of the application.</param>
    /// <param name="path">The znode of the election, the same for all instances. If it is invalid, the application does not start.</param>
    /// <param name="connectionKey">The key of a keyed connection; null for the default connection.</param>
    /// <param name="options">The options of the election's queue.</param>
    /// <param name="healthCheck">
    /// The name of a health check of the application. While it is unhealthy, the instance does not lead, and a leader resigns.
    /// </param>
    public static IServiceCollection AddLeaderService<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TService>(
        this IServiceCollection services, string path, string? connectionKey = null, QueueOptions? options = null,
        string? healthCheck = null)
        where TService : class, ILeaderService
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentException.ThrowIfNullOrEmpty(path);
        services.TryAddScoped<TService>();
        var (key, registration) = (new object(), new ConnectionRegistration(connectionKey));
        services.AddKeyedSingleton(key, (provider, _) =>
        {
            var connection = registration.Connection(provider);
            return new HostedLeader(
                typeof(TService), connection.Election(path, options),
                healthCheck is null ? null : HealthProbe.Named(healthCheck, provider, connection.Time),
                registration.Options(provider).HealthCheckPeriod, connection.Time, provider,
                provider.GetRequiredService<ILogger<LeaderElection>>());
        });
        services.AddOptions<HealthCheckServiceOptions>().Configure<IServiceProvider>((health, provider) =>
        {
            var name = $"quorate_leader:{connectionKey}{path}";
            if (!registration.Options(provider).DisableHealthChecks && health.Registrations.All(check => check.Name != name))
                health.Registrations.Add(new(name, scope => scope.GetRequiredKeyedService<HostedLeader>(key), null, tags: null));
        });
        return services.AddSingleton<IHostedService>(provider => provider.GetRequiredKeyedService<HostedLeader>(key));
    }

    /// <summary>
    /// Registers the application as an instance of a service after it has started, and removes it before it stops. The instance has the URI
    /// <see cref="QuorateClientOptions.ServiceEndpoint"/>. If that is not set, the URI consists of the web server's port and the local
    /// address of the connection to the ensemble.
    /// </summary>
    /// <param name="services">The services of the application, with <see cref="AddQuorateClient"/>.</param>
    /// <param name="service">The name of the service.</param>
    /// <remarks>An application without a port, as under <c>WebApplicationFactory</c>, is not registered.</remarks>
    public static IServiceCollection AddQuorateServiceInstance(this IServiceCollection services, string service)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentException.ThrowIfNullOrEmpty(service);
        return services.AddRegisteredInstance(async (provider, cancellation) =>
        {
            var endpoint = provider.GetRequiredService<IOptions<QuorateClientOptions>>().Value.ServiceEndpoint;
            if (endpoint is null && ListenAddresses.Of(provider) is { Length: > 0 } listening)
                await foreach (
                    var client in provider.GetRequiredService<QuorateConnection>().GetSessionsAsync(cancellation).ConfigureAwait(false))
                {
                    endpoint = ListenAddresses.Reachable(listening, client.LocalAddress);
                    break;
                }
            return endpoint is null ? null : new() { Service = service, Endpoint = endpoint };
        });
    }

    /// <summary>
    /// Registers an instance of a service after the application has started, and removes it before the application stops.
    /// </summary>
    /// <param name="services">The services of the application, with <see cref="AddQuorateClient"/>.</param>
    /// <param name="instance">Returns the instance; called after the application has started, when its addresses are known.</param>
    public static IServiceCollection AddQuorateServiceInstance(
        this IServiceCollection services, Func<IServiceProvider, ServiceInstance> instance)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(instance);
        return services.AddRegisteredInstance((provider, _) => ValueTask.FromResult<ServiceInstance?>(instance(provider)));
    }

    /// <summary>
    /// Adds the registry to Microsoft.Extensions.ServiceDiscovery. Use it if your application has set up service discovery already, as
    /// Aspire's service defaults do.
    /// </summary>
    public static IServiceCollection AddQuorateServiceEndpointProvider(this IServiceCollection services)
    {
        ArgumentNullException.ThrowIfNull(services);
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IServiceEndpointProviderFactory, RegistryEndpoints>());
        return services;
    }

    /// <summary>
    /// Lets an HttpClient call registered services by name, as in <c>http://orderService</c>. Calls go to the live instances in turn.
    /// </summary>
    public static IHttpClientBuilder AddQuorateServiceDiscovery(this IHttpClientBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.Services.AddServiceDiscovery().AddQuorateServiceEndpointProvider();
        return builder.AddServiceDiscovery();
    }

    private static IServiceCollection AddRegisteredInstance(
        this IServiceCollection services, Func<IServiceProvider, CancellationToken, ValueTask<ServiceInstance?>> instance) =>
        services.AddSingleton<IHostedService>(provider => new RegisteredInstance(
            provider.GetRequiredService<ServiceRegistry>(), cancellation => instance(provider, cancellation),
            provider.GetRequiredService<ILogger<RegisteredInstance>>()));
}
