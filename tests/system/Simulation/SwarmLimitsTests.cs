using System.Reflection;
using Quorate.Kernel;
using Quorate.Simulation;

namespace Quorate.Tests.Simulation;

/// <summary>
/// The code that enforces a limit runs only if some seed lowers that limit. So the swarm must vary every limit that is not listed here with
/// a reason.
/// </summary>
public sealed class SwarmLimitsTests
{
    private static readonly string[] NotDrawn =
    [
        // Only the TCP host enforces these.
        nameof(Limits.ConnectionsPerAddress), nameof(Limits.TlsHandshakes), nameof(Limits.PeerHandshakes), nameof(Limits.SaslExchanges),
        nameof(Limits.HttpConnections), nameof(Limits.ReservedDescriptors), nameof(Limits.ConnectionBytes),
        // No simulated client sends four-letter words, and the guarantees assume forceSync.
        nameof(Limits.ListingLines), nameof(Limits.ListingBytes), nameof(Limits.UnflushedBytes),
        // This cannot be smaller than a frame, which the requests of a simulated client rarely fill.
        nameof(Limits.RequestBytesPerConnection),
        // Not a real limit: scenarios set it separately.
        nameof(Limits.FirstSequenceNumber),
    ];

    [Fact]
    public void Some_seed_lowers_each_limit()
    {
        var drawn = Enumerable.Range(1, 2000).Select(static seed => Swarm.Expand((ulong)seed).Limits).ToList();
        var limits = typeof(Limits).GetProperties(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic);
        var constant = limits.Where(limit => limit.CanWrite && !drawn.Exists(it => IsTighter(limit, it)));
        Assert.Empty(constant.Select(static limit => limit.Name).Except(NotDrawn));
    }

    private static bool IsTighter(PropertyInfo limit, Limits drawn)
    {
        var order = Comparer<object>.Default.Compare(limit.GetValue(drawn), limit.GetValue(Scenario.SmallLimits));
        return limit.PropertyType == typeof(bool) ? order > 0 : order < 0;
    }
}
