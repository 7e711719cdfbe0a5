using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using OpenTelemetry.Metrics;
using OpenTelemetry.Trace;

namespace Quorate;

/// <summary>The services of a connection. They read the options when they are resolved, so a test can still change the settings.</summary>
/// <param name="Key">The key of the services and the name of their options; null for the default connection.</param>
internal sealed record ConnectionRegistration(string? Key)
{
    /// <summary>Adds the services. Further calls for the same key only change the options.</summary>
    public void AddTo(IServiceCollection services, string connectionName, Action<QuorateClientOptions>? configure)
    {
        var options = services.AddOptions<QuorateClientOptions>(Key);
        if (!services.Any(service => !service.IsKeyedService && Equals(service.ImplementationInstance)))
        {
            options.Configure<IServiceProvider>((read, provider) => read.Read(provider.GetService<IConfiguration>(), connectionName))
                .ValidateOnStart();
            AddConnection(services.AddSingleton(this));
            AddDiagnostics(services);
        }
        if (configure is not null)
            options.Configure(configure);
    }

    public QuorateConnection Connection(IServiceProvider provider) => provider.GetKeyedService<QuorateConnection>(Key)
        ?? throw new InvalidOperationException(Key is null
            ? "The application has no connection to Quorate. Call builder.AddQuorateClient(\"quorate\")."
            : $"The application has no connection to Quorate with the key '{Key}'. Call builder.AddKeyedQuorateClient(\"{Key}\").");

    public QuorateClientOptions Options(IServiceProvider provider) =>
        provider.GetRequiredService<IOptionsMonitor<QuorateClientOptions>>().Get(Key);

    private void AddConnection(IServiceCollection services)
    {
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IValidateOptions<QuorateClientOptions>, QuorateClientValidation>());
        services.TryAddKeyedSingleton(Key, (provider, _) => Connect(provider));
        services.TryAddKeyedSingleton(Key, (provider, _) => Registry(provider));
        services.AddSingleton<IHostedService>(provider => new HostedConnection(Connection(provider)));
    }

    private void AddDiagnostics(IServiceCollection services)
    {
        services.AddLogging().AddHealthChecks();
        services.AddOptions<HealthCheckServiceOptions>().Configure<IServiceProvider>((health, provider) =>
        {
            if (!Options(provider).DisableHealthChecks)
                health.Registrations.Add(new(
                    Key is null ? "quorate" : $"quorate_{Key}", scope => new ConnectionHealthCheck(Connection(scope)), null,
                    ["ready", HealthProbe.QuorateTag]));
        });
        services.ConfigureOpenTelemetryTracerProvider((provider, tracing) =>
        {
            if (!Options(provider).DisableTracing)
                tracing.AddSource(ClientTelemetry.Name);
        });
        services.ConfigureOpenTelemetryMeterProvider((provider, metrics) =>
        {
            if (!Options(provider).DisableMetrics)
                metrics.AddMeter(ClientTelemetry.Name);
        });
    }

    private ServiceRegistry Registry(IServiceProvider provider)
    {
        var options = Options(provider);
        var logger = provider.GetRequiredService<ILogger<ServiceRegistry>>();
        return new(Connection(provider), options.ServicesRoot)
        {
            Layout = options.ServicesLayout,
            Zone = options.Zone,
            CacheDirectory = options.ServicesCacheDirectory,
            CacheMaxAge = options.ServicesCacheMaxAge,
            CacheFailed = message => ConnectionLog.CacheFailed(logger, message),
            EntryUnreadable = (path, reason) => ConnectionLog.EntryUnreadable(logger, path, reason),
        };
    }

    private QuorateConnection Connect(IServiceProvider provider)
    {
        var logger = provider.GetRequiredService<ILogger<QuorateConnection>>();
        var connection = Options(provider).Connect(
            provider.GetKeyedService<ClientTransport>(Key), problem => ConnectionLog.CallbackFailed(logger, problem));
        ConnectionLog.Attach(connection, logger);
        SettingsLog.Attach(provider.GetService<IConfiguration>(), logger);
        return connection;
    }
}
