using System.Reflection;
using Quorate.Kernel;
using Quorate.Simulation;

namespace Quorate.Tests.Simulation;

/// <summary>
/// Tests that randomly generated scenarios lower every server limit, except those that <c>NotDrawn</c> lists with a reason. The simulator
/// exercises the code that enforces a limit only if some seed lowers that limit.
/// </summary>
public sealed class SwarmLimitsTests
{
    private static readonly string[] NotDrawn =
    [
        // Only the TCP host enforces these limits, and the simulator does not run it.
        nameof(Limits.ConnectionsPerAddress), nameof(Limits.TlsHandshakes), nameof(Limits.PeerHandshakes), nameof(Limits.SaslExchanges),
        nameof(Limits.HttpConnections), nameof(Limits.ReservedDescriptors), nameof(Limits.ConnectionBytes),
        // The listing limits apply to four-letter words, which no simulated client sends. UnflushedBytes applies only with forceSync off,
        // but the guarantees that the simulator checks assume that it is on.
        nameof(Limits.ListingLines), nameof(Limits.ListingBytes), nameof(Limits.UnflushedBytes),
        // This limit cannot be set below the maximum frame size, and a simulated client rarely has that many request bytes outstanding.
        nameof(Limits.RequestBytesPerConnection),
        // Not a real limit: scenarios set it separately.
        nameof(Limits.FirstSequenceNumber),
    ];

    [Fact]
    public void Each_server_limit_is_lowered_by_at_least_one_generated_scenario()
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
