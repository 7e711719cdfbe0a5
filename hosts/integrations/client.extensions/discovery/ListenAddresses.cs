using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Http.Features;

namespace Quorate;

/// <summary>Converts a web server's listen addresses, which may be wildcards, into URIs that remote callers can connect to.</summary>
internal static class ListenAddresses
{
    /// <summary>Returns the addresses on which the application's web server listens; none if it has no web server.</summary>
    /// <remarks>
    /// The ASP.NET Core types are accessed by reflection, so that worker services can use this package without the ASP.NET Core runtime.
    /// </remarks>
    public static string[] Of(IServiceProvider services)
    {
        const string Namespace = "Microsoft.AspNetCore.Hosting.Server", Assembly = Namespace + ".Abstractions";
        var server = Type.GetType($"{Namespace}.IServer, {Assembly}");
        var feature = Type.GetType($"{Namespace}.Features.IServerAddressesFeature, {Assembly}");
        return server is not null && feature is not null && services.GetService(server) is { } running
            && server.GetProperty("Features")?.GetValue(running) is IFeatureCollection features && features[feature] is { } listening
            && feature.GetProperty("Addresses")?.GetValue(listening) is IEnumerable<string> addresses
            ? [.. addresses]
            : [];
    }

    /// <summary>
    /// Returns a reachable URI for each port that the web server listens on. Default (unnamed) endpoints come first, with HTTPS before
    /// HTTP.
    /// </summary>
    /// <param name="addresses">
    /// The addresses of the web server: <c>http://localhost:5000</c>, <c>http://[::]:8080</c>, <c>http://*:80</c>.
    /// </param>
    /// <param name="local">The local address of the connection to the cluster; null if it is unknown.</param>
    /// <param name="settings">The application's settings. <c>Kestrel:Endpoints</c> gives the endpoints their names.</param>
    /// <returns>The explicitly bound addresses, plus the remaining ports with <paramref name="local"/> as the host.</returns>
    public static List<NamedEndpoint> Reachable(IEnumerable<string> addresses, IPAddress? local, IConfiguration? settings)
    {
        Uri[] ports = [.. addresses.Select(Parse).OfType<Uri>()];
        var reachable = ports.Where(static port => !port.IsLoopback && !IsUnspecified(port))
            .Concat(ports.Select(port => AtLocal(port, local)).OfType<Uri>()).DistinctBy(static port => port.Port);
        var configured = settings?.GetSection("Kestrel:Endpoints").GetChildren().ToList() ?? [];
        return [.. (reachable.Any() ? reachable : ports.Take(1))
            .Select(port => new NamedEndpoint(configured.Find(named => Parse(named["Url"] ?? "")?.Port == port.Port)?.Key ?? "", port))
            .OrderBy(static endpoint => ServiceRoute.IsDefault(endpoint) ? 0 : endpoint.Uri.Port)
            .ThenBy(static endpoint => endpoint.Uri.Scheme != Uri.UriSchemeHttps)];
    }

    /// <summary>Maps a wildcard or loopback listen address to one that the cluster's machines can reach; null if there is none.</summary>
    private static Uri? AtLocal(Uri port, IPAddress? local) => local switch
    {
        null => null,
        { AddressFamily: AddressFamily.InterNetworkV6 } when port.Host == "0.0.0.0" =>
            IPAddress.IsLoopback(local) ? At(port, IPAddress.Loopback) : null,
        _ when IsUnspecified(port) => At(port, local),
        _ when !IPAddress.IsLoopback(local) => null,
        _ => port.HostNameType is UriHostNameType.IPv4 or UriHostNameType.IPv6 ? port : At(port, local),
    };

    private static bool IsUnspecified(Uri port) =>
        IPAddress.TryParse(port.DnsSafeHost, out var address) && (address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any));

    private static Uri At(Uri port, IPAddress local) => new UriBuilder(port) { Host = local.ToString() }.Uri;

    /// <summary>Parses a Kestrel listen address as a URI. Returns null for a Unix socket or a named pipe.</summary>
    private static Uri? Parse(string address)
    {
        var text = address.Replace("://*", "://[::]", StringComparison.Ordinal).Replace("://+", "://[::]", StringComparison.Ordinal);
        return Uri.TryCreate(text, UriKind.Absolute, out var port) && port.Host is not ("unix" or "pipe") ? port : null;
    }
}
