using System.Buffers;
using System.Net;
using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using ARSoft.Tools.Net;
using ARSoft.Tools.Net.Dns;

namespace Quorate.Cli.NameServer;

/// <summary>A host and port that a name resolves to.</summary>
/// <param name="Host">An IP address or a host name.</param>
/// <param name="Port">The port; negative if there is none.</param>
/// <param name="Weight">The load-balancing weight.</param>
internal readonly record struct DnsTarget(string Host, int Port = -1, int Weight = 1);

/// <summary>Resolves names in the .quorate zone.</summary>
internal sealed partial class DnsZone(ServiceDirectory directory)
{
    private const string Addresses = "addr", Tcp = "_tcp";

    private readonly ConditionalWeakTable<IReadOnlyList<ServiceInstance>, InstanceTargets> _targets = [];

    public static DomainName Origin { get; } = new(["quorate"]);

    /// <summary>Whether text is a valid host name. DNS allows more characters, but resolvers do not.</summary>
    public static bool IsName(string text) => text.Length <= 253 && Name().IsMatch(text);

    /// <summary>
    /// Encodes the given IP address as a name under addr.quorate, because the target of an SRV record must be a name, not an address.
    /// </summary>
    public static DomainName NameOf(IPAddress address) =>
        new([Convert.ToHexStringLower(address.GetAddressBytes()), Addresses, .. Origin.Labels]);

    /// <summary>Looks a name up.</summary>
    /// <param name="labels">The labels before .quorate, in lower case.</param>
    public async Task<(ReturnCode Code, IReadOnlyList<DnsTarget> Targets)> Find(string[] labels) => labels switch
    {
        [] or [Addresses or "service" or "leader"] => (ReturnCode.NoError, []),
        [{ Length: 8 or 32 } hex, Addresses] when AddressOf(hex) is { } address => (ReturnCode.NoError, [new(address.ToString())]),
        [.. var name, "service"] => await Find(name, directory.Services, directory.Usable),
        [.. var name, "leader"] => await Find(name, directory.Elections, directory.Leader),
        _ => (ReturnCode.NxDomain, []),
    };

    private async Task<(ReturnCode, IReadOnlyList<DnsTarget>)> Find(
        string[] labels, NameIndex? names, Func<string, Task<IReadOnlyList<ServiceInstance>?>> read)
    {
        if (names is null)
            return (ReturnCode.ServerFailure, []);
        var (wanted, endpoint) = labels switch
        {
            [['_', .. var service], Tcp] => (service, null),                                // Consul style: _SERVICE._tcp
            [['_', .. var port], Tcp, .. var service] => (string.Join('.', service), port), // Kubernetes style: _PORT._tcp.SERVICE
            _ => (string.Join('.', labels), (string?)null),
        };
        // If several names differ only in case, prefer the lowercase one, which sorts last.
        if (names.Spellings(wanted).LastOrDefault() is { } found)
            return await read(found) is { } instances
                ? (ReturnCode.NoError, _targets.GetValue(instances, static all => new(all)).Of(endpoint))
                : (ReturnCode.ServerFailure, []);
        // Return NOERROR for a name that exists only as the parent of other names. NXDOMAIN would also deny all its subdomains (RFC 8020),
        // which breaks resolvers that query one label at a time.
        var isParent = labels[0] == Tcp || names.IsParent(wanted);
        return (isParent ? ReturnCode.NoError : ReturnCode.NxDomain, []);
    }

    private static IPAddress? AddressOf(string hex)
    {
        var bytes = new byte[hex.Length / 2];
        return Convert.FromHexString(hex, bytes, out _, out _) == OperationStatus.Done ? new(bytes) : null;
    }

    [GeneratedRegex(@"\A[A-Za-z0-9_-]{1,63}(\.[A-Za-z0-9_-]{1,63})*\z")]
    private static partial Regex Name();

    /// <summary>The targets of a list of instances, by endpoint name.</summary>
    private sealed class InstanceTargets(IReadOnlyList<ServiceInstance> instances)
    {
        private DnsTarget[] Main => field ??= [.. instances.Select(static instance => TargetOf(instance, instance.Endpoint))];

        private Dictionary<string, DnsTarget[]> Named => field ??= instances
            .SelectMany(
                static instance => instance.AllEndpoints.DistinctBy(NameOf, StringComparer.OrdinalIgnoreCase),
                static (instance, endpoint) => (Name: NameOf(endpoint), Target: TargetOf(instance, endpoint.Uri)))
            .GroupBy(static named => named.Name, static named => named.Target, StringComparer.OrdinalIgnoreCase)
            .ToDictionary(static group => group.Key, static group => group.ToArray(), StringComparer.OrdinalIgnoreCase);

        public DnsTarget[] Of(string? endpoint) => endpoint is null ? Main : Named.GetValueOrDefault(endpoint, []);

        private static string NameOf(NamedEndpoint endpoint) => endpoint.Name.Length > 0 ? endpoint.Name : endpoint.Uri.Scheme;

        // Raise weight 0 to 1. Such an instance is listed only as a last resort, and with weight 0 HAProxy would never send traffic to it.
        private static DnsTarget TargetOf(ServiceInstance instance, Uri uri) =>
            new(uri.Host == "localhost" ? "127.0.0.1" : uri.DnsSafeHost, uri.Port, Math.Max(1, instance.Weight));
    }
}
