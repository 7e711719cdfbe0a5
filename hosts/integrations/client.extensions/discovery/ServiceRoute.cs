using System.Runtime.CompilerServices;
using Microsoft.Extensions.ServiceDiscovery;

namespace Quorate;

/// <summary>
/// Selects a service's endpoints by endpoint name and scheme, as specified by a service discovery URI such as
/// <c>https+http://_admin.orders</c>.
/// </summary>
/// <param name="View">The service.</param>
/// <param name="Name">The name of the endpoint; null for the default endpoint.</param>
/// <param name="Scheme">The scheme of the calls; null for any.</param>
internal sealed record ServiceRoute(ServiceView View, string? Name, string? Scheme)
{
    // Uri formats its authority anew each time that it is asked.
    private static readonly ConditionalWeakTable<Uri, string> Bases = [];

    /// <summary>
    /// Returns the route for the given query. Like Microsoft's configuration-based provider, it uses only the first allowed scheme that any
    /// instance offers. Returns null if no instance has a matching endpoint.
    /// </summary>
    public static ServiceRoute? Of(ServiceView view, ServiceEndpointQuery query, ServiceDiscoveryOptions options)
    {
        IEnumerable<string?> schemes = query.IncludedSchemes.Count == 0
            ? options.AllowAllSchemes ? new string?[] { null } : options.AllowedSchemes.AsEnumerable<string?>()
            : query.IncludedSchemes.Where(scheme => options.AllowAllSchemes || options.AllowedSchemes.Any(one => Same(one, scheme)));
        var routes = schemes.Select(scheme => new ServiceRoute(view, query.EndpointName, scheme)).ToList();
        IReadOnlyList<ServiceInstance>[] tiers = [view.GetUsable(), view.Instances, view.Suspects];
        return tiers.SelectMany(instances => routes.Where(route => instances.Any(route.Serves))).FirstOrDefault();
    }

    /// <summary>
    /// Returns whether the given endpoint is a default endpoint, which receives the calls whose URI does not specify an endpoint name.
    /// </summary>
    public static bool IsDefault(NamedEndpoint endpoint) => IsDefault(endpoint.Name, endpoint.Uri);

    public bool Serves(ServiceInstance instance) => EndpointOf(instance) is not null;

    /// <summary>
    /// Returns the instance's endpoint that matches this route. An endpoint registered without a scheme matches any scheme.
    /// </summary>
    public Uri? EndpointOf(ServiceInstance instance)
    {
        if (Matches("", instance.Endpoint))
            return instance.Endpoint;
        for (var i = 0; i < instance.OtherEndpoints.Count; i++)
            if (instance.OtherEndpoints[i] is var (name, uri) && Matches(name, uri))
                return uri;
        return null;
    }

    public Uri Target(Uri call, ServiceInstance instance)
    {
        var endpoint = EndpointOf(instance)!;
        var scheme = endpoint.Scheme == "tcp" ? Scheme : endpoint.Scheme;
        return new(
            string.Concat(scheme, "://", Bases.GetValue(endpoint, BaseOf), call.PathAndQuery),
            new UriCreationOptions { DangerousDisablePathAndQueryCanonicalization = true });   // keep the caller's path and query verbatim
    }

    private static string BaseOf(Uri endpoint) => endpoint.Authority + endpoint.AbsolutePath.TrimEnd('/');

    private bool Matches(string name, Uri uri)
    {
        var hasScheme = Scheme is null || uri.Scheme == "tcp" || Same(uri.Scheme, Scheme);
        return hasScheme && (Same(name, Name) || (IsDefault(name, uri) && IsDefault(Name ?? "", uri)));
    }

    private static bool IsDefault(string name, Uri uri) => name.Length == 0 || Same(name, "default") || Same(name, uri.Scheme);

    private static bool Same(string one, string? other) => string.Equals(one, other, StringComparison.OrdinalIgnoreCase);
}
