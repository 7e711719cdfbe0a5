using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Primitives;
using Microsoft.Extensions.ServiceDiscovery;

namespace Quorate;

/// <summary>The registry as a source for Microsoft.Extensions.ServiceDiscovery.</summary>
/// <remarks>That library disposes idle providers. The registry then keeps their view for as long as the service has instances.</remarks>
internal sealed partial class RegistryEndpoints(
    ServiceRegistry registry, IOptions<QuorateOptions> client, IOptions<ServiceDiscoveryOptions> discovery,
    ILogger<ServiceRegistry> logger) : IServiceEndpointProviderFactory, IHostedService
{
    /// <summary>How long lookups wait, in total, for the initial service list before a name is treated as an ordinary host.</summary>
    private static readonly TimeSpan Moment = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan RefusalPause = TimeSpan.FromSeconds(2);

    private readonly ConditionalWeakTable<Task, Task> _timeouts = [];   // keyed by the awaited task

    /// <summary>Begins to follow the listed services, so that they are known if an outage comes before their first call.</summary>
    public Task StartAsync(CancellationToken cancellationToken)
    {
        _ = registry.WatchServices();
        foreach (var service in client.Value.Services)
            _ = registry.GetView(service);   // never disposed, so it is followed even without instances
        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public bool TryCreateProvider(ServiceEndpointQuery query, [NotNullWhen(true)] out IServiceEndpointProvider? provider)
    {
        // Skip names that look like ordinary hosts unless they are configured. Otherwise anyone who can register a service could hijack
        // calls to a public host.
        var isHost = query.ServiceName == "localhost" || query.ServiceName.AsSpan().ContainsAny("./:");
        provider = isHost && Spelling(client.Value.Services, query) is null ? null : new Provider(this, registry, query);
        return provider is not null;
    }

    /// <summary>
    /// Finds a service name ignoring case, preferring an exact match. URI host names are case-insensitive, but znode names are not.
    /// </summary>
    private static string? Spelling(IEnumerable<string>? names, ServiceEndpointQuery query) =>
        names?.Where(name => string.Equals(name, query.ServiceName, StringComparison.OrdinalIgnoreCase))
            .MinBy(name => name != query.ServiceName);

    private async ValueTask Populate(
        Provider provider, ServiceEndpointQuery query, IServiceEndpointBuilder endpoints, CancellationToken cancellationToken)
    {
        var (names, changed) = registry.WatchServices();
        if (names is null)
        {
            await Await(Moment, changed, cancellationToken).ConfigureAwait(false);
            (names, changed) = registry.WatchServices();
        }
        var registered = Spelling(names, query);
        if (registered is null)
            endpoints.AddChangeToken(TokenOf(changed, cancellationToken));
        if ((registered ?? Spelling(client.Value.Services, query)) is not { } service)
            return;
        var view = await provider.Follow(service).ConfigureAwait(false);
        var first = view.Watch().Changed;
        if (!view.IsKnown)
            await Await(client.Value.SessionTimeout, first, cancellationToken).ConfigureAwait(false);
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

    /// <summary>
    /// Waits for an initial load. All callers share one timeout per task, so during an outage later calls do not wait again.
    /// </summary>
    private Task<Task> Await(TimeSpan limit, Task known, CancellationToken cancellationToken) =>
        Task.WhenAny(known, _timeouts.GetValue(known, _ => Task.Delay(limit))).WaitAsync(cancellationToken);

    /// <summary>Returns a change token that fires when a task has completed, or some time after it has failed.</summary>
    private CancellationChangeToken TokenOf(Task happening, CancellationToken disposing)
    {
        var source = new CancellationTokenSource();
        _ = Fire();
        return new(source.Token);

        async Task Fire()
        {
            await happening.WaitAsync(disposing).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (happening.Exception?.InnerException is QuorateException refusal)
                Refused(refusal.Message);
            if (!happening.IsCompletedSuccessfully)
                await Task.Delay(RefusalPause, disposing).ConfigureAwait(false);
            await source.CancelAsync().ConfigureAwait(false);
        }
    }

    [LoggerMessage(51, LogLevel.Warning, "Cannot read the registry, so calls fall back to DNS: {Reason}")]
    private partial void Refused(string reason);

    private sealed record ServiceHost(string HostName) : IHostNameFeature;

    private sealed class Provider(RegistryEndpoints source, ServiceRegistry registry, ServiceEndpointQuery query) : IServiceEndpointProvider
    {
        private readonly CancellationTokenSource _disposed = new();
        private ServiceView? _view;
        private CancellationTokenSource? _superseded;

        public async ValueTask PopulateAsync(IServiceEndpointBuilder endpoints, CancellationToken cancellationToken)
        {
            EndChangeTokens();
            if (endpoints.Endpoints.Count > 0)
                return;   // an earlier provider, such as the configuration, overrides the registry
            // Add a token that fires on disposal. The library's composite token stays registered with the configuration until one of its
            // parts fires, and would otherwise leak.
            endpoints.AddChangeToken(new CancellationChangeToken(_disposed.Token));
            _superseded = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            try
            {
                await source.Populate(this, query, endpoints, _superseded.Token).ConfigureAwait(false);
            }
            catch (ObjectDisposedException)
            {
                // The application stops and its connection is closed.
            }
        }

        /// <summary>
        /// Returns the service's view. Fetches it from the registry again until it has loaded, because a view whose initial read is
        /// rejected gets replaced.
        /// </summary>
        public async ValueTask<ServiceView> Follow(string service)
        {
            if (_view is { IsKnown: true } && _view.Service == service)
                return _view;
            var previous = _view;
            _view = registry.GetView(service);
            if (previous is not null)
                await previous.DisposeAsync().ConfigureAwait(false);
            return _view;
        }

        public ValueTask DisposeAsync()
        {
            EndChangeTokens();
            _disposed.Cancel();
            return _view?.DisposeAsync() ?? default;
        }

        /// <summary>
        /// Cancels the tasks that drive the previous result's change tokens, because tokens that have not fired might wait forever.
        /// </summary>
        private void EndChangeTokens()
        {
            _superseded?.Cancel();
            _superseded?.Dispose();
            _superseded = null;
        }
    }
}
