using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Http;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;

namespace Quorate.Simulation.Applications;

/// <summary>
/// Adapts a process's generic host to the simulation. It finds the host through the same diagnostic events as WebApplicationFactory.
/// </summary>
internal sealed class HostInterceptor(ApplicationProcess process, Action<IServiceCollection>? overrides, Action<IServiceProvider>? built)
{
    private static readonly Lazy<IDisposable> Subscription =
        new(static () => DiagnosticListener.AllListeners.Subscribe(new Observer<DiagnosticListener>(ListenerCreated)));

    private readonly List<IServiceScopeFactory> _containers = [];
    private Task? _failedService;

    public bool IsConfigured { get; private set; }

    public Times.TrueTime? StartedAt { get; private set; }

    public bool HasStarted => StartedAt is not null;

    /// <summary>The most recently started host, which receives the shutdown signal; null once it begins to stop.</summary>
    public RunningHost? Running { get; private set; }

    public static void Subscribe() => _ = Subscription.Value;

    /// <summary>
    /// Rethrows the exception of a background service whose failure stopped the generic host. The host itself would only log it.
    /// </summary>
    public void ThrowIfServiceFailed() => _failedService?.GetAwaiter().GetResult();

    /// <summary>
    /// Disposes the singletons after the run. Otherwise static lists of meters and listeners would keep the simulated world in memory.
    /// </summary>
    /// <remarks>
    /// Disposing the container would stop at the first service that throws or waits, as many do once the simulation has ended.
    /// </remarks>
    public void DisposeServices()
    {
        foreach (var service in _containers.SelectMany(ServiceContainer.DisposablesOf))
            try
            {
                if (service is IDisposable disposable)
                    disposable.Dispose();
                else
                    _ = ((IAsyncDisposable)service).DisposeAsync().AsTask();
            }
            catch (Exception)
            {
                // Ignore disposal errors, because the run's result is already decided.
            }
    }

    private static void ListenerCreated(DiagnosticListener listener)
    {
        if (listener.Name == "Microsoft.Extensions.Hosting" && ApplicationProcess.Current is { } current)
            listener.Subscribe(new Observer<KeyValuePair<string, object?>>(current.Host.Handle));
    }

    private void Handle(KeyValuePair<string, object?> hostEvent)
    {
        if (hostEvent.Value is IHostBuilder builder)
            builder.ConfigureServices(Configure);
        else if (hostEvent.Value is IHost host)
            Follow(host.Services);
    }

    private void Configure(IServiceCollection services)
    {
        IsConfigured = true;
        services.RemoveAll<IConnectionListenerFactory>().AddSingleton<IConnectionListenerFactory>(process.Sockets);
        services.RemoveAll<ILoggerProvider>();
        services.RemoveAll<IHostLifetime>().AddSingleton<IHostLifetime, LifetimeWithoutSignals>();
        // Never expire handlers: garbage collection decides when an expired handler closes its connections, which is not deterministic.
        services.PostConfigureAll<HttpClientFactoryOptions>(static options => options.HandlerLifetime = Timeout.InfiniteTimeSpan);
        // Keep data protection keys in memory. They are derived from the seed and thus predictable, so they must never reach a real key
        // ring.
        services.PostConfigure<KeyManagementOptions>(options => options.XmlRepository = KeyRing.Of(process.Computer.World));
        overrides?.Invoke(services);
        // Register this startup filter first, so that its middleware wraps the whole pipeline and sees the final status code.
        services.Insert(0, ServiceDescriptor.Singleton<IStartupFilter>(new ServerErrorFilter(process)));
        // Restore the standard logger factory, which libraries such as Serilog replace. The hooks observe its loggers regardless of
        // filters.
        services.RemoveAll<ILoggerFactory>().RemoveAll(typeof(ILogger<>))
            .AddLogging(static logging => logging.AddProvider(NullLoggerProvider.Instance));
    }

    private void Follow(IServiceProvider services)
    {
        _containers.Add(services.GetRequiredService<IServiceScopeFactory>());
        process.Errors.RequireVisible(services.GetRequiredService<ILoggerFactory>().CreateLogger(nameof(Quorate)));
        process.Errors.RequireVisible(services.GetRequiredService<ILogger<IHost>>());
        var lifetime = services.GetRequiredService<IHostApplicationLifetime>();
        lifetime.ApplicationStarted.Register(() =>
        {
            StartedAt = process.Computer.World.Now;
            Running = new(lifetime, services.GetRequiredService<IOptions<HostOptions>>().Value.ShutdownTimeout);
        });
        lifetime.ApplicationStopping.Register(() => Running = Running?.Lifetime == lifetime ? null : Running);
        // When ApplicationStopping fires, the host has not yet cancelled its background services. A service whose task is already cancelled
        // has therefore failed, for example because an HttpClient timed out.
        lifetime.ApplicationStopping.Register(() => _failedService = services.GetServices<IHostedService>().OfType<BackgroundService>()
            .Select(static service => service.ExecuteTask)
            .FirstOrDefault(static task => task is { IsFaulted: true } or { IsCanceled: true }));
        built?.Invoke(services);
    }

    /// <summary>A started generic host: the lifetime used to stop it, and its shutdown timeout.</summary>
    public sealed record RunningHost(IHostApplicationLifetime Lifetime, TimeSpan ShutdownTimeout);

    private sealed class LifetimeWithoutSignals : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }

    private sealed class Observer<T>(Action<T> next) : IObserver<T>
    {
        public void OnNext(T value) => next(value);

        public void OnError(Exception error) { }

        public void OnCompleted() { }
    }
}
