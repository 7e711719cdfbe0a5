using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Primitives;
using Microsoft.Extensions.ServiceDiscovery;

namespace Quorate;

/// <summary>Supplies the instances in the Quorate service registry as endpoints to Microsoft.Extensions.ServiceDiscovery.</summary>
/// <remarks>
/// That library disposes endpoint providers that are idle. The instance list is not lost then, because the registry keeps a service's
/// <c>ServiceView</c> for as long as the service has instances.
/// </remarks>
internal sealed partial class RegistryEndpoints(
    ServiceRegistry registry, IOptions<QuorateOptions> client, IOptions<ServiceDiscoveryOptions> discovery,
    ILogger<ServiceRegistry> logger) : IServiceEndpointProviderFactory, IHostedService
{
    /// <summary>How long lookups wait, in total, for the initial service list before a name is treated as an ordinary host.</summary>
    private static readonly TimeSpan Moment = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan RefusalPause = TimeSpan.FromSeconds(2);

    // Maps each awaited load task to its timeout task, so that all callers share one timeout.
    private readonly ConditionalWeakTable<Task, Task> _timeouts = [];

    /// <summary>
    /// Starts watching the services listed in <c>QuorateOptions.Services</c>, so that their instances are already known if Quorate becomes
    /// unreachable before they are first called.
    /// </summary>
    public Task StartAsync(CancellationToken cancellationToken)
    {
        _ = registry.WatchServices();
        foreach (var service in client.Value.Services)
            // The view is deliberately never disposed, so the service stays watched even while it has no instances.
            _ = registry.GetView(service);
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
            Add(route, provider.Reusable, endpoints);
    }

    private void Add(ServiceRoute route, ReusableEndpoints reusable, IServiceEndpointBuilder endpoints)
    {
        endpoints.Features.Set(route);
        var usable = route.View.GetUsable(client.Value.ConnectToSuspects);
        var instances = usable.Any(route.Serves) ? usable : route.View.Instances;
        var known = reusable.For(route, instances.Count);
        foreach (var instance in instances)
            if (route.EndpointOf(instance) is { } uri)
                endpoints.Endpoints.Add(known.GetValueOrDefault(uri) ?? (known[uri] = NewEndpoint(route, uri)));
    }

    private ServiceEndpoint NewEndpoint(ServiceRoute route, Uri uri)
    {
        var endpoint = ServiceEndpoint.Create(uri.Scheme == "tcp" ? new DnsEndPoint(uri.Host, uri.Port) : new UriEndPoint(uri));
        if ((route.Scheme ?? uri.Scheme) == Uri.UriSchemeHttps && !client.Value.CertificatesNameInstances)
            endpoint.Features.Set<IHostNameFeature>(new ServiceHost(route.View.Service));
        return endpoint;
    }

    /// <summary>
    /// Waits up to <paramref name="limit"/> for an initial load from the registry. All callers that wait for the same task share one
    /// timeout, so during an outage only the first calls are delayed.
    /// </summary>
    private Task<Task> Await(TimeSpan limit, Task known, CancellationToken cancellationToken) =>
        Task.WhenAny(known, _timeouts.GetValue(known, _ => Task.Delay(limit))).WaitAsync(cancellationToken);

    /// <summary>
    /// Returns a change token that fires when the given task completes. If the task fails, the token fires after a pause, so that the
    /// lookup is not retried in a tight loop.
    /// </summary>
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

    /// <summary>A route's endpoints by instance address. The library asks for the whole list after each change.</summary>
    private sealed class ReusableEndpoints
    {
        private readonly Dictionary<Uri, ServiceEndpoint> _byAddress = new(ReferenceEqualityComparer.Instance);
        private ServiceRoute? _route;

        /// <summary>Returns the endpoints to reuse. It starts over once half of them belong to instances that have left.</summary>
        public Dictionary<Uri, ServiceEndpoint> For(ServiceRoute route, int instances)
        {
            if (route != _route || _byAddress.Count > 2 * instances)
                _byAddress.Clear();
            _route = route;
            return _byAddress;
        }
    }

    private sealed class Provider(RegistryEndpoints source, ServiceRegistry registry, ServiceEndpointQuery query) : IServiceEndpointProvider
    {
        private readonly CancellationTokenSource _disposed = new();
        private ServiceView? _view;
        private CancellationTokenSource? _superseded;

        public ReusableEndpoints Reusable { get; } = new();

        public async ValueTask PopulateAsync(IServiceEndpointBuilder endpoints, CancellationToken cancellationToken)
        {
            EndChangeTokens();
            if (endpoints.Endpoints.Count > 0)
                return;   // Endpoints from an earlier provider, such as the configuration-based one, take precedence over the registry.
            // Add a change token that fires when this provider is disposed, to avoid a leak. The service discovery library combines all
            // change tokens into one, which stays subscribed to IConfiguration until one of them fires.
            endpoints.AddChangeToken(new CancellationChangeToken(_disposed.Token));
            _superseded = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            try
            {
                await source.Populate(this, query, endpoints, _superseded.Token).ConfigureAwait(false);
            }
            catch (ObjectDisposedException)
            {
                // The application is shutting down, and its Quorate connection has been disposed.
            }
        }

        /// <summary>
        /// Returns the view of the given service. A view is reused only once it has loaded, because the registry replaces a view whose
        /// initial read the server rejects.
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
        /// Cancels the background tasks behind the change tokens of the previous <c>PopulateAsync</c> call. Otherwise they would leak,
        /// waiting for a change that may never come.
        /// </summary>
        private void EndChangeTokens()
        {
            _superseded?.Cancel();
            _superseded?.Dispose();
            _superseded = null;
        }
    }
}
