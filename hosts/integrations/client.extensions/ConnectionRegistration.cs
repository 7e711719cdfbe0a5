using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using OpenTelemetry.Metrics;
using OpenTelemetry.Trace;

namespace Quorate;

/// <summary>
/// Registers a connection's services for dependency injection. The services read their options when they are resolved rather than now, so a
/// test can still override the configuration after registration.
/// </summary>
/// <param name="Key">The key of the services and the name of their options; null for the default connection.</param>
internal sealed record ConnectionRegistration(string? Key)
{
    /// <summary>Adds the services. Further calls for the same key only change the options.</summary>
    public void AddTo(IServiceCollection services, string connectionName, Action<QuorateOptions>? configure)
    {
        var options = services.AddOptions<QuorateOptions>(Key);
        if (!services.Any(service => !service.IsKeyedService && Equals(service.ImplementationInstance)))
        {
            options.ValidateOnStart().Configure<IServiceProvider>(
                (bound, provider) => OptionsBinding.Bind(bound, provider.GetService<IConfiguration>(), connectionName));
            if (Key is not null)
                options.PostConfigure<IServiceProvider>(ConfineCredential);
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

    public QuorateOptions Options(IServiceProvider provider) =>
        provider.GetRequiredService<IOptionsMonitor<QuorateOptions>>().Get(Key);

    private static void ConfineCredential(QuorateOptions options, IServiceProvider provider)
    {
        if (!options.IsCredentialInherited)
            return;
        var all = provider.GetServices<ConnectionRegistration>().ToList();
        var unkeyed = all.Find(static it => it.Key is null)?.Options(provider).ConnectionString;
        var keys = all.Select(static it => it.Key).OfType<string>();
        SharedCredential.Confine(options, provider.GetRequiredService<IConfiguration>(), unkeyed, keys);
    }

    private void AddConnection(IServiceCollection services)
    {
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IValidateOptions<QuorateOptions>, OptionsValidation>());
        services.TryAddKeyedSingleton(Key, (provider, _) => Connect(provider));
        services.TryAddKeyedSingleton(Key, (provider, _) => Connection(provider).Registry);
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

    private QuorateConnection Connect(IServiceProvider provider)
    {
        var options = Options(provider);
        var logger = provider.GetRequiredService<ILogger<QuorateConnection>>();
        var connection = new QuorateConnection(options with
        {
            CallbackFailed = options.CallbackFailed ?? (problem => ConnectionLog.CallbackFailed(logger, problem)),
        });
        ConnectionLog.Attach(connection, logger);
        ConnectionLog.Attach(connection.Registry, provider.GetRequiredService<ILogger<ServiceRegistry>>());
        SettingsLog.Attach(provider.GetService<IConfiguration>(), logger);
        return connection;
    }
}
