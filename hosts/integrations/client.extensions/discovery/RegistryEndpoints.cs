using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Net;
using Microsoft.Extensions.Primitives;
using Microsoft.Extensions.ServiceDiscovery;

namespace Quorate;

/// <summary>The registry as a source for Microsoft.Extensions.ServiceDiscovery. That disposes idle providers, so state is here.</summary>
internal sealed partial class RegistryEndpoints(
    ServiceRegistry registry, IOptions<QuorateClientOptions> client, IOptions<ServiceDiscoveryOptions> discovery,
    ILogger<ServiceRegistry> logger) : IServiceEndpointProviderFactory, IHostedService
{
    /// <summary>How long names that may be ordinary hosts wait for the first list of services, all together.</summary>
    private static readonly TimeSpan Moment = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan RefusalPause = TimeSpan.FromSeconds(2);

    private readonly ConcurrentDictionary<string, ServiceView> _views = new();
    private readonly ConcurrentDictionary<string, Task> _timeouts = new();   // by service; "" for the list of services

    /// <summary>Begins to follow the listed services, so that they are known if an outage comes before their first call.</summary>
    public Task StartAsync(CancellationToken cancellationToken)
    {
        _ = registry.WatchServices();
        foreach (var service in client.Value.Services)
            _views.GetOrAdd(service, registry.GetView);
        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public bool TryCreateProvider(ServiceEndpointQuery query, [NotNullWhen(true)] out IServiceEndpointProvider? provider)
    {
        // Whoever may register must not capture the calls to a public host.
        var isHost = query.ServiceName == "localhost" || query.ServiceName.AsSpan().ContainsAny("./:");
        provider = isHost && Spelling(client.Value.Services, query) is null ? null : new Provider(this, query);
        return provider is not null;
    }

    /// <summary>Host names in URIs are case-insensitive, names of znodes are not.</summary>
    private static string? Spelling(IEnumerable<string>? names, ServiceEndpointQuery query) =>
        names?.Where(name => string.Equals(name, query.ServiceName, StringComparison.OrdinalIgnoreCase))
            .MinBy(name => name != query.ServiceName);

    private async ValueTask Populate(ServiceEndpointQuery query, IServiceEndpointBuilder endpoints, CancellationToken cancellationToken)
    {
        var (names, changed) = registry.WatchServices();
        if (names is null)
        {
            await Await("", Moment, changed, cancellationToken).ConfigureAwait(false);
            (names, changed) = registry.WatchServices();
        }
        var registered = Spelling(names, query);
        if (registered is null)
            endpoints.AddChangeToken(TokenOf(changed, cancellationToken));
        if ((registered ?? Spelling(client.Value.Services, query)) is not { } service)
            return;
        var view = _views.GetOrAdd(service, registry.GetView);
        if (view.Watch().Changed.IsFaulted && !view.IsKnown)
            view = _views[service] = registry.GetView(service);   // a server has refused the first list
        var first = view.Watch().Changed;
        if (!view.IsKnown)
            await Await(service, client.Value.SessionTimeout, first, cancellationToken).ConfigureAwait(false);
        endpoints.AddChangeToken(TokenOf(view.Watch().Changed, cancellationToken));
        if (ServiceRoute.Of(view, query, discovery.Value) is { } route)
            Add(route, endpoints);
    }

    private void Add(ServiceRoute route, IServiceEndpointBuilder endpoints)
    {
        endpoints.Features.Set(route);
        var usable = route.View.GetUsable(client.Value.ConnectToSuspects);
        foreach (var uri in (usable.Any(route.Serves) ? usable : route.View.Instances).Select(route.EndpointOf).OfType<Uri>())
        {
            var endpoint = ServiceEndpoint.Create(uri.Scheme == "tcp" ? new DnsEndPoint(uri.Host, uri.Port) : new UriEndPoint(uri));
            if ((route.Scheme ?? uri.Scheme) == Uri.UriSchemeHttps && !client.Value.CertificatesNameInstances)
                endpoint.Features.Set<IHostNameFeature>(new ServiceHost(route.View.Service));
            endpoints.Endpoints.Add(endpoint);
        }
    }

    /// <summary>Waits for the first answer about something. The time runs once, so during an outage later calls do not wait.</summary>
    private Task<Task> Await(string subject, TimeSpan limit, Task known, CancellationToken cancellationToken) =>
        Task.WhenAny(known, _timeouts.GetOrAdd(subject, static (_, limit) => Task.Delay(limit), limit)).WaitAsync(cancellationToken);

    /// <summary>Returns a change token that fires when a task has completed, or some time after it has failed.</summary>
    private CancellationChangeToken TokenOf(Task happening, CancellationToken disposing)
    {
        var source = new CancellationTokenSource();
        _ = Fire();
        return new(source.Token);

        async Task Fire()
        {
            await happening.WaitAsync(disposing).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (happening.Exception?.InnerException is ZooException refusal)
                Refused(refusal.Message);
            if (!happening.IsCompletedSuccessfully)
                await Task.Delay(RefusalPause, disposing).ConfigureAwait(false);
            await source.CancelAsync().ConfigureAwait(false);
        }
    }

    [LoggerMessage(51, LogLevel.Warning, "Cannot read the registry, so calls go to DNS: {Reason}")]
    private partial void Refused(string reason);

    private sealed record ServiceHost(string HostName) : IHostNameFeature;

    private sealed class Provider(RegistryEndpoints source, ServiceEndpointQuery query) : IServiceEndpointProvider
    {
        public async ValueTask PopulateAsync(IServiceEndpointBuilder endpoints, CancellationToken cancellationToken)
        {
            try
            {
                if (endpoints.Endpoints.Count == 0)   // an earlier provider, such as the configuration, overrides the registry
                    await source.Populate(query, endpoints, cancellationToken).ConfigureAwait(false);
            }
            catch (ObjectDisposedException)
            {
                // The application stops and its connection is closed.
            }
        }

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
