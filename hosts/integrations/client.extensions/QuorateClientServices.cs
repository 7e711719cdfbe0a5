using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Http;
using Microsoft.Extensions.ServiceDiscovery;
using Microsoft.Extensions.ServiceDiscovery.Http;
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
    /// Adds a job that runs on a schedule, on one instance of the application at a time. A run that is interrupted or fails is repeated,
    /// and the latest missed run is made up. The first start runs nothing from the past. No run begins before the host has started.
    /// </summary>
    /// <typeparam name="TJob">The job. Each attempt resolves it from a new scope.</typeparam>
    /// <param name="services">The services of the application.</param>
    /// <param name="path">The znode below which the job keeps its election and its record, the same for all instances.</param>
    /// <param name="schedule">
    /// A cron expression such as <c>0 2 * * *</c>: minute, hour, day of the month, month and day of the week. Six fields begin with the
    /// second. The time zone is UTC by default.
    /// </param>
    /// <param name="configure">Changes the options. It is called at once.</param>
    /// <exception cref="ArgumentException">The path, the schedule or an option is invalid, or another job has the path.</exception>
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
            throw new ArgumentException($"Another job has the path {path}. Give {job.Name} a path of its own.", nameof(path));

        var registration = new ConnectionRegistration(options.ConnectionKey);
        services.TryAddScoped<TJob>();
        services.AddKeyedSingleton(name, (provider, _) => new JobMonitor(job, registration.Connection(provider)));
        services.AddHostedCheck<JobMonitor>(name, key: name, registration);
        return services.AddCandidate(
            job.Name, Lead, job.ElectionPath, options.ConnectionKey, options.Lease, options.HealthCheck, isJob: true);

        JobLeader Lead(IServiceProvider scope) =>
            new(job, registration.Connection(scope).Time, scope, scope.GetRequiredService<ILogger<IScheduledJob>>());
    }

    /// <summary>
    /// Registers the application as an instance of a service when its health checks first pass, and marks it as not ready while they fail.
    /// At a stop it removes the instance, and keeps the web server open for <see cref="QuorateClientOptions.DrainTime"/>.
    /// </summary>
    /// <param name="services">The services of the application, with <see cref="AddQuorateClient"/>.</param>
    /// <param name="service">The name of the service.</param>
    /// <param name="weight">Its share of the calls, relative to other instances: 1 to 65535.</param>
    /// <param name="zone">Its zone; null for <see cref="QuorateClientOptions.Zone"/>.</param>
    /// <param name="metadata">Further data for callers.</param>
    /// <remarks>
    /// The endpoints are all ports of the web server, unless <see cref="QuorateClientOptions.ServiceEndpoint"/> is set. An application
    /// without a port, as under <c>WebApplicationFactory</c>, is not registered.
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
            var options = provider.GetRequiredService<IOptions<QuorateClientOptions>>().Value;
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

    /// <summary>Registers an instance that you describe. Readiness and the stop are as with the name of a service.</summary>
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
    /// Adds the registry to Microsoft.Extensions.ServiceDiscovery, for all its clients. Use it if your application has set up service
    /// discovery already, as Aspire's service defaults do, and for YARP.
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
    /// Lets an HttpClient or a gRPC client call registered services by name, as in <c>http://orderService</c>. Calls go to ready instances
    /// that answer, also while no server of Quorate can be reached. A call that could not connect goes to another instance.
    /// </summary>
    /// <remarks>
    /// The client does not replace its connections every two minutes, because only they reach a suspect. If it also calls hosts whose
    /// addresses change in DNS, call <c>SetHandlerLifetime</c> afterwards.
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
        var key = new object();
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
        return services.AddHostedCheck<HostedLeader>($"quorate_leader:{connectionKey}{path}", key, registration);
    }

    /// <summary>Adds a keyed singleton as a hosted service and as a health check.</summary>
    private static IServiceCollection AddHostedCheck<TService>(
        this IServiceCollection services, string name, object key, ConnectionRegistration registration)
        where TService : IHostedService, IHealthCheck
    {
        services.AddOptions<HealthCheckServiceOptions>().Configure<IServiceProvider>((health, provider) =>
        {
            if (!registration.Options(provider).DisableHealthChecks && health.Registrations.All(check => check.Name != name))
                health.Registrations.Add(new(name, scope => scope.GetRequiredKeyedService<TService>(key), null, [HealthProbe.QuorateTag]));
        });
        return services.AddSingleton<IHostedService>(provider => provider.GetRequiredKeyedService<TService>(key));
    }

    private static IServiceCollection AddRegisteredInstance(
        this IServiceCollection services, Func<IServiceProvider, CancellationToken, ValueTask<ServiceInstance?>> instance) =>
        services.AddSingleton<IHostedService>(provider => new RegisteredInstance(
            provider.GetRequiredService<ServiceRegistry>(), cancellation => instance(provider, cancellation),
            HealthProbe.Readiness(provider), provider.GetRequiredService<IOptions<QuorateClientOptions>>().Value,
            provider.GetRequiredService<ILogger<RegisteredInstance>>()));
}
