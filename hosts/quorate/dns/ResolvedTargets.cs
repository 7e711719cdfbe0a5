using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using ARSoft.Tools.Net;

namespace Quorate.Cli.NameServer;

/// <summary>A target with its preferred address, or with its host name if it has no address.</summary>
internal readonly record struct ResolvedTarget(IPAddress? Address, string? Host, int Port, int Weight)
{
    /// <summary>
    /// The name for an SRV or CNAME record. An address gets a synthetic name under .quorate, because clients look up SRV targets on this
    /// same server, which would refuse the instance's real host name.
    /// </summary>
    public DomainName Name => Address is { } address ? DnsZone.NameOf(address) : new(Host!.Split('.'));
}

/// <summary>
/// The distinct addresses and ports behind a name. They are computed once for each list of targets, so that a query only samples them.
/// </summary>
internal sealed class ResolvedTargets
{
    private long _validUntil = long.MaxValue;

    public List<IPAddress> Addresses { get; } = [];

    public List<IPAddress> IPv4 { get; } = [];

    public List<IPAddress> IPv6 { get; } = [];

    /// <summary>The targets that have a port.</summary>
    public List<ResolvedTarget> Endpoints { get; } = [];

    /// <summary>The targets whose host name has no address.</summary>
    public List<ResolvedTarget> Unresolved { get; } = [];

    /// <summary>The highest weight of the <see cref="Endpoints"/>.</summary>
    public int WeightMax { get; private set; }

    /// <summary>Whether the addresses of a host name may have changed.</summary>
    public bool IsStale => Stopwatch.GetTimestamp() >= _validUntil;

    public static async Task<ResolvedTargets> Of(IReadOnlyList<DnsTarget> targets, HostAddresses hosts)
    {
        var resolved = new ResolvedTargets();
        var literals = targets.Select(static target => AddressOf(target.Host)).ToArray();
        // Start all lookups before awaiting any, so that their timeouts overlap.
        var lookups = targets.Where((target, i) => literals[i] is null && DnsZone.IsName(target.Host.TrimEnd('.')))
            .Select(static target => target.Host).Distinct().ToDictionary(static host => host, hosts.Of);
        HashSet<IPAddress> addresses = [];
        HashSet<ResolvedTarget> endpoints = [];
        foreach (var (target, literal) in targets.Zip(literals))
        {
            if (literal is not null)
                resolved.Add(target, [literal], addresses, endpoints);
            else if (lookups.TryGetValue(target.Host, out var lookup))
            {
                var (found, validUntil) = await lookup;
                resolved._validUntil = Math.Min(resolved._validUntil, validUntil);
                resolved.Add(target, Ordered(found), addresses, endpoints);
            }
        }
        return resolved;
    }

    private void Add(DnsTarget target, ReadOnlySpan<IPAddress> found, HashSet<IPAddress> addresses, HashSet<ResolvedTarget> endpoints)
    {
        foreach (var address in found)
        {
            if (!addresses.Add(address))
                continue;
            Addresses.Add(address);
            (address.AddressFamily == AddressFamily.InterNetwork ? IPv4 : IPv6).Add(address);
        }
        var resolved = found is [var first, ..]
            ? new ResolvedTarget(first, Host: null, target.Port, target.Weight)
            : new ResolvedTarget(Address: null, target.Host.TrimEnd('.'), target.Port, target.Weight);
        if (found.IsEmpty)
            Unresolved.Add(resolved);
        if (target.Port < 0 || !endpoints.Add(resolved with { Weight = 0 }))
            return;
        Endpoints.Add(resolved);
        WeightMax = Math.Max(WeightMax, target.Weight);
    }

    /// <summary>Sorts addresses, so that an SRV record prefers IPv4 and every lookup picks the same address for it.</summary>
    private static IPAddress[] Ordered(IPAddress[] addresses) =>
        [.. addresses.OrderBy(static it => it.AddressFamily).ThenBy(static it => it.ToString(), StringComparer.Ordinal)];

    private static IPAddress? AddressOf(string host)
    {
        if (!IPAddress.TryParse(host, out var address))
            return null;
        return address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;
    }
}
