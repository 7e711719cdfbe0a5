using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Http;
using Microsoft.Extensions.ServiceDiscovery;
using Microsoft.Extensions.ServiceDiscovery.Http;
using Quorate;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Provides extension methods for registering the client and related services.</summary>
public static class QuorateClientServices
{
    /// <summary>
    /// Registers the same services as <see cref="QuorateClientHosting.AddQuorateClient"/>, using the <c>quorate</c> connection string. Use
    /// this method when no <see cref="IHostApplicationBuilder"/> is available, such as in a Startup class.
    /// </summary>
    public static IServiceCollection AddQuorateClient(this IServiceCollection services, Action<QuorateOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        new ConnectionRegistration(Key: null).AddTo(services, OptionsBinding.DefaultConnectionName, configure);
        return services;
    }

    /// <summary>
    /// Adds a background service that runs on one application instance at a time. The instance remains a candidate until the host shuts
    /// down, even if its session expires or the servers are unreachable.
    /// </summary>
    /// <typeparam name="TService">The service type. It is resolved from a new scope each time the instance becomes the leader.</typeparam>
    /// <param name="services">The service collection.</param>
    /// <param name="path">
    /// The election path, which must be the same on all instances. An invalid path prevents the application from starting.
    /// </param>
    /// <param name="connectionKey">The service key of a keyed connection, or <see langword="null"/> for the default connection.</param>
    /// <param name="options">The election queue options.</param>
    /// <param name="healthCheck">
    /// The name of an application health check. While it reports unhealthy, the instance does not become the leader, and resigns if it
    /// already is.
    /// </param>
    /// <exception cref="ArgumentException">Another leader service or a job already uses the election.</exception>
    public static IServiceCollection AddLeaderService<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TService>(
        this IServiceCollection services, string path, string? connectionKey = null, LeaseOptions? options = null,
        string? healthCheck = null)
        where TService : class, ILeaderService
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentException.ThrowIfNullOrEmpty(path);
        services.TryAddScoped<TService>();
        return services.AddCandidate(
            typeof(TService).Name, static scope => scope.GetRequiredService<TService>(), path, connectionKey, options, healthCheck);
    }

    /// <summary>
    /// Adds a job that runs on a schedule, on one application instance at a time. Interrupted or failed runs are retried, and the most
    /// recent missed run is backfilled. Nothing is backfilled the first time the job starts. No run begins until the host has started.
    /// </summary>
    /// <typeparam name="TJob">The job type. It is resolved from a new scope for each attempt.</typeparam>
    /// <param name="services">The service collection.</param>
    /// <param name="path">The znode under which the job stores its election and run record. It must be the same on all instances.</param>
    /// <param name="schedule">
    /// A cron expression such as <c>0 2 * * *</c>: minute, hour, day of month, month and day of week. In a six-field expression, the first
    /// field is seconds. The default time zone is UTC.
    /// </param>
    /// <param name="configure">A delegate that configures the options. It is invoked immediately.</param>
    /// <exception cref="ArgumentException">
    /// The path, the schedule or an option is invalid, or another job already uses the path.
    /// </exception>
    public static IServiceCollection AddScheduledJob<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TJob>(
        this IServiceCollection services, string path, string schedule, Action<ScheduledJobOptions>? configure = null)
        where TJob : class, IScheduledJob
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(schedule);
        var options = new ScheduledJobOptions();
        configure?.Invoke(options);
        var job = new JobDefinition(typeof(TJob), path, schedule, options);
        var name = $"quorate_job:{options.ConnectionKey}{path}";
        if (services.Any(service => service.ServiceType == typeof(JobMonitor) && name.Equals(service.ServiceKey)))
            throw new ArgumentException($"Another job already uses the path {path}. Give {job.Name} its own path.", nameof(path));

        var registration = new ConnectionRegistration(options.ConnectionKey);
        services.TryAddScoped<TJob>();
        services.AddKeyedSingleton(name, (provider, _) =>
            new JobMonitor(job, registration.Connection(provider), provider.GetService<IHostApplicationLifetime>()));
        services.AddHostedCheck<JobMonitor>(name, registration);
        return services.AddCandidate(
            job.Name, Lead, job.ElectionPath, options.ConnectionKey, options.Lease, options.HealthCheck, isJob: true);

        JobLeader Lead(IServiceProvider scope) =>
            new(job, registration.Connection(scope).Time, scope, scope.GetRequiredService<ILogger<IScheduledJob>>());
    }

    /// <summary>
    /// Registers the application as a service instance once its health checks pass, and marks it as not ready while they fail. On shutdown,
    /// the instance is deregistered and the web server keeps running for <see cref="QuorateOptions.DrainTime"/>.
    /// </summary>
    /// <param name="services">The service collection, which must also be configured with <see cref="AddQuorateClient"/>.</param>
    /// <param name="service">The name of the service.</param>
    /// <param name="weight">The load-balancing weight relative to other instances, from 1 to 65,535.</param>
    /// <param name="zone">The instance's zone, or <see langword="null"/> to use <see cref="QuorateOptions.Zone"/>.</param>
    /// <param name="metadata">Additional information for callers.</param>
    /// <remarks>
    /// All of the web server's ports are registered as endpoints unless <see cref="QuorateOptions.ServiceEndpoint"/> is set. An
    /// application that does not listen on a port, such as one hosted by <c>WebApplicationFactory</c>, is not registered.
    /// </remarks>
    public static IServiceCollection AddQuorateServiceInstance(
        this IServiceCollection services, string service, int weight = 1, string? zone = null,
        IReadOnlyDictionary<string, string>? metadata = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentException.ThrowIfNullOrEmpty(service);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(weight);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(weight, ushort.MaxValue);
        return services.AddRegisteredInstance(async (provider, cancellation) =>
        {
            var options = provider.GetRequiredService<IOptions<QuorateOptions>>().Value;
            List<NamedEndpoint> endpoints = options.ServiceEndpoint is { } configured ? [new("", configured)] : [];
            if (endpoints.Count == 0 && ListenAddresses.Of(provider) is { Length: > 0 } listening)
                await foreach (
                    var client in provider.GetRequiredService<QuorateConnection>().GetSessionsAsync(cancellation).ConfigureAwait(false))
                {
                    endpoints = ListenAddresses.Reachable(listening, client.LocalAddress, provider.GetService<IConfiguration>());
                    break;
                }
            return endpoints is not [var main, ..] ? null : new()
            {
                Service = service,
                Endpoint = main.Uri,
                OtherEndpoints = [.. endpoints.Skip(ServiceRoute.IsDefault(main) ? 1 : 0)],
                Weight = weight,
                Zone = zone ?? options.Zone,
                Metadata = metadata ?? new Dictionary<string, string>(),
            };
        });
    }

    /// <summary>Registers a custom service instance. Readiness and shutdown work as in the overload that takes a service name.</summary>
    /// <param name="services">The service collection, which must also be configured with <see cref="AddQuorateClient"/>.</param>
    /// <param name="instance">A factory for the instance. It is invoked after startup, once the application's addresses are known.</param>
    public static IServiceCollection AddQuorateServiceInstance(
        this IServiceCollection services, Func<IServiceProvider, ServiceInstance> instance)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(instance);
        return services.AddRegisteredInstance((provider, _) => ValueTask.FromResult<ServiceInstance?>(instance(provider)));
    }

    /// <summary>
    /// Makes the registry available to all Microsoft.Extensions.ServiceDiscovery clients. Use this method with YARP, or if your application
    /// already configures service discovery, as Aspire's service defaults do.
    /// </summary>
    public static IServiceCollection AddQuorateServiceEndpointProvider(this IServiceCollection services)
    {
        ArgumentNullException.ThrowIfNull(services);
        if (services.Any(static service => service.ServiceType == typeof(RegistryEndpoints)))
            return services;
        var handlers = services.AddServiceDiscovery()
            .Last(static service => service.ServiceType == typeof(IServiceDiscoveryHttpMessageHandlerFactory));
        services.TryAddSingleton(handlers.ImplementationType!);
        return services.AddSingleton<RegistryEndpoints>()
            .AddSingleton<IServiceEndpointProviderFactory>(static provider => provider.GetRequiredService<RegistryEndpoints>())
            .AddHostedService(static provider => provider.GetRequiredService<RegistryEndpoints>())
            .AddSingleton<IHttpMessageHandlerBuilderFilter>(Setup).AddSingleton<IServiceDiscoveryHttpMessageHandlerFactory>(Setup);

        BalancingSetup Setup(IServiceProvider provider) =>
            new(provider, (IServiceDiscoveryHttpMessageHandlerFactory)provider.GetRequiredService(handlers.ImplementationType!));
    }

    /// <summary>
    /// Enables an HttpClient or gRPC client to call registered services by name, as in <c>http://orderService</c>. Calls are routed to
    /// ready, responsive instances, even while Quorate is unreachable. A call that fails to connect is retried on another instance.
    /// </summary>
    /// <remarks>
    /// The client does not recycle its connections every two minutes, because suspects (instances that are no longer registered but may
    /// still be running) are reachable only over existing connections. If the client also calls hosts whose DNS records change, call
    /// <c>SetHandlerLifetime</c> after this method.
    /// </remarks>
    public static IHttpClientBuilder AddQuorateServiceDiscovery(this IHttpClientBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.Services.AddQuorateServiceEndpointProvider();
        if (builder.Name is not null)
            builder.Services.Configure<HttpClientFactoryOptions>(builder.Name, static client =>
            {
                if (client.HandlerLifetime == new HttpClientFactoryOptions().HandlerLifetime)
                    client.HandlerLifetime = Timeout.InfiniteTimeSpan;
            });
        return builder.AddServiceDiscovery();
    }

    private static IServiceCollection AddCandidate(
        this IServiceCollection services, string name, Func<IServiceProvider, ILeaderService> resolve, string path, string? connectionKey,
        LeaseOptions? options, string? healthCheck, bool isJob = false)
    {
        var key = $"quorate_leader:{connectionKey}{path}";
        // Reject a second service with the same election path. The two would compete with each other, so only one of them could run at a
        // time.
        if (services.Any(service => service.ServiceType == typeof(HostedLeader) && key.Equals(service.ServiceKey)))
            throw new ArgumentException(
                $"Another leader service or job already uses the election {path}, and only one of them could run. " +
                $"Give {name} its own path, or run both from one service.", nameof(path));

        var registration = new ConnectionRegistration(connectionKey);
        services.AddKeyedSingleton(key, (provider, _) =>
        {
            var connection = registration.Connection(provider);
            return new HostedLeader(
                name, resolve, connection.Election(path, options),
                healthCheck is null ? null : HealthProbe.Named(healthCheck, provider, connection.Time),
                registration.Options(provider).HealthCheckPeriod, connection.Time, provider,
                provider.GetRequiredService<ILogger<LeaderElection>>())
            {
                IsJob = isJob,
            };
        });
        return services.AddHostedCheck<HostedLeader>(key, registration);
    }

    /// <summary>Adds a keyed singleton as a hosted service, and as a health check that is named after its key.</summary>
    private static IServiceCollection AddHostedCheck<TService>(
        this IServiceCollection services, string name, ConnectionRegistration registration)
        where TService : IHostedService, IHealthCheck
    {
        services.AddOptions<HealthCheckServiceOptions>().Configure<IServiceProvider>((health, provider) =>
        {
            if (!registration.Options(provider).DisableHealthChecks && health.Registrations.All(check => check.Name != name))
                health.Registrations.Add(new(name, scope => scope.GetRequiredKeyedService<TService>(name), null, [HealthProbe.QuorateTag]));
        });
        return services.AddSingleton<IHostedService>(provider => provider.GetRequiredKeyedService<TService>(name));
    }

    private static IServiceCollection AddRegisteredInstance(
        this IServiceCollection services, Func<IServiceProvider, CancellationToken, ValueTask<ServiceInstance?>> instance)
    {
        var number = services.Count(static service => service.ServiceType == typeof(RegisteredInstance)) + 1;
        var name = number == 1 ? "quorate_instance" : $"quorate_instance:{number}";
        services.AddKeyedSingleton(name, (provider, _) => new RegisteredInstance(
            provider.GetRequiredService<ServiceRegistry>(), cancellation => instance(provider, cancellation),
            HealthProbe.Readiness(provider), provider.GetRequiredService<IOptions<QuorateOptions>>().Value,
            provider.GetRequiredService<ILogger<RegisteredInstance>>()));
        return services.AddHostedCheck<RegisteredInstance>(name, new(Key: null));
    }
}
