using System.Diagnostics.CodeAnalysis;
using System.Net;
using Microsoft.Extensions.Primitives;
using Microsoft.Extensions.ServiceDiscovery;

namespace Quorate;

/// <summary>A provider for Microsoft.Extensions.ServiceDiscovery that finds the live instances of a service in the registry.</summary>
internal sealed class RegistryEndpoints(ServiceRegistry registry) : IServiceEndpointProviderFactory
{
    public bool TryCreateProvider(ServiceEndpointQuery query, [NotNullWhen(true)] out IServiceEndpointProvider? provider)
    {
        // Calls to ordinary hosts must not wait for the ensemble.
        var isHost = query.ServiceName == "localhost" || query.ServiceName.AsSpan().ContainsAny("./:");
        provider = isHost ? null : new Service(registry, query);
        return provider is not null;
    }

    /// <summary>
    /// A service. Host names in URIs are case-insensitive, names of znodes are not. So the name is looked up in the list of services first.
    /// </summary>
    private sealed class Service(ServiceRegistry registry, ServiceEndpointQuery query) : IServiceEndpointProvider
    {
        private readonly SemaphoreSlim _oneAtATime = new(1);
        private ServiceView? _view;

        public async ValueTask PopulateAsync(IServiceEndpointBuilder endpoints, CancellationToken cancellationToken)
        {
            await _oneAtATime.WaitAsync(cancellationToken).ConfigureAwait(false);
            try
            {
                if (endpoints.Endpoints.Count > 0)
                    return;   // another provider has found endpoints
                await LeaveIfEnded().ConfigureAwait(false);
                if (_view is null && await Find(endpoints, cancellationToken).ConfigureAwait(false) is { } name)
                    _view = await registry.DiscoverAsync(name, cancellationToken).ConfigureAwait(false);
                if (_view is not null)
                    Add(_view, endpoints);
            }
            catch (ObjectDisposedException)
            {
                // The application stops and its connection is closed.
            }
            finally
            {
                _oneAtATime.Release();
            }
        }

        public async ValueTask DisposeAsync()
        {
            if (_view is not null)
                await _view.DisposeAsync().ConfigureAwait(false);
            _oneAtATime.Dispose();
        }

        /// <summary>
        /// Disposes a view that has ended. It would always return its last instances, and signal a change at once. The next call opens a
        /// new view, or fails with the reason.
        /// </summary>
        private async Task LeaveIfEnded()
        {
            if (_view is not { } view || view.Watch().Changed is not ({ IsFaulted: true } or { IsCanceled: true }))
                return;
            _view = null;
            await view.DisposeAsync().ConfigureAwait(false);
        }

        /// <summary>
        /// Returns the registered name of the service; null if there is none. Then the list of services is watched for changes.
        /// </summary>
        private async Task<string?> Find(IServiceEndpointBuilder endpoints, CancellationToken cancellationToken)
        {
            var (names, changed) = await registry.WatchServicesAsync(cancellationToken).ConfigureAwait(false);
            var name = names.Contains(query.ServiceName)
                ? query.ServiceName
                : names.Order(StringComparer.Ordinal)
                    .FirstOrDefault(name => string.Equals(name, query.ServiceName, StringComparison.OrdinalIgnoreCase));
            if (name is null)
                endpoints.AddChangeToken(TokenOf(changed));
            return name;
        }

        private void Add(ServiceView view, IServiceEndpointBuilder endpoints)
        {
            var (instances, changed) = view.Watch();
            endpoints.AddChangeToken(TokenOf(changed));
            foreach (var instance in instances)
                if (query.IncludedSchemes.Count == 0 || instance.Endpoint.Scheme == "tcp"
                    || query.IncludedSchemes.Contains(instance.Endpoint.Scheme))
                    endpoints.Endpoints.Add(ServiceEndpoint.Create(EndPointOf(instance.Endpoint)));
        }

        private static EndPoint EndPointOf(Uri endpoint) => endpoint.Scheme == "tcp"
            ? new DnsEndPoint(endpoint.Host, endpoint.Port)
            : new UriEndPoint(endpoint);

        /// <summary>Returns a change token that fires when a task has ended in any way.</summary>
        private static CancellationChangeToken TokenOf(Task happening)
        {
            var source = new CancellationTokenSource();
            _ = Fire(happening, source);
            return new(source.Token);
        }

        private static async Task Fire(Task happening, CancellationTokenSource source)
        {
            await happening.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await source.CancelAsync().ConfigureAwait(false);
        }
    }
}
