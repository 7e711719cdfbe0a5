using Quorate.Kernel;
using Quorate.Kernel.Consensus;
using Quorate.Tests.Kits;
using static Quorate.Tests.Kits.Zones;

namespace Quorate.Tests.Members;

/// <summary>
/// Tests that the replication window adapts to the link's bandwidth when bursts of writes are sent to a distant follower, member 3
/// (kernel/docs/design/consensus.md#the-replication-window).
/// </summary>
public class ReplicationWindowTests
{
    private const double Wide = 100_000_000;

    /// <summary>
    /// A first burst on a fast link grows the replication window, and then the bandwidth drops. In the case with a 5 MiB in-memory log, the
    /// leader has to read most entries back from disk.
    /// </summary>
    [Theory]
    [InlineData(2_500_000, 1_000_000, 16), InlineData(2_500_000, 50_000, 5), InlineData(500_000, 20_000, 16)]
    public void A_burst_on_a_low_bandwidth_link_does_not_delay_pongs_for_long(double bytesPerSecond, int entryBytes, int ringMiB)
    {
        const int LinkSeconds = 4;
        var zones = Start(new() { LogRingBytes = ringMiB << 20 });
        Replicate(zones, megabytes: 12, entryBytes: 1_000_000);
        zones.FarBytesPerSecond = bytesPerSecond;
        zones.Run(5 * Second);
        zones.World.Connect("idle", 3);
        var (pings, longest) = (new Queue<Instant>(), TimeSpan.Zero);
        zones.Replied = line =>
        {
            if (line.StartsWith("idle", StringComparison.Ordinal))
                longest = new(Math.Max(longest.Ticks, (zones.World.Now - pings.Dequeue()).Ticks));
        };
        var start = zones.World.Now;
        Write(zones, megabytes: (int)(LinkSeconds * bytesPerSecond / 1_000_000), entryBytes);
        while (!HasCaughtUp(zones))
        {
            Assert.True(zones.World.Now - start < 1.5 * LinkSeconds * Second);
            pings.Enqueue(zones.World.Now);
            zones.World.Client("idle").Ping();
            zones.World.Client("writer").Ping();
            zones.Run(Second / 10);
        }
        zones.Until(() => pings.Count == 0);
        Assert.InRange(longest.TotalSeconds, 0.15, 1.5);
    }

    /// <summary>
    /// With the replication window at its maximum of 8 MiB per round trip, a 24 MB burst takes about 0.5 s. The first burst takes longer,
    /// because the window has to grow to that size.
    /// </summary>
    [Theory]
    [InlineData(1_000_000), InlineData(100_000)]
    public void Replication_over_a_high_latency_high_bandwidth_link_reaches_full_speed(int entryBytes)
    {
        var zones = Start(new() { LogRingBytes = 64 << 20 });
        Assert.InRange(Replicate(zones, megabytes: 24, entryBytes).TotalSeconds, 0.4, 1.3);
        Assert.InRange(Replicate(zones, megabytes: 24, entryBytes).TotalSeconds, 0.4, 0.7);
    }

    [Fact]
    public void The_replication_window_returns_to_its_maximum_after_the_round_trip_time_jumps_under_load()
    {
        var limits = new Limits();
        var (window, now) = (new ReplicationWindow(new(), limits), Instant.Origin);
        foreach (var roundTrip in (TimeSpan[])[Second / 1000, Second / 2])
        {
            for (var i = 0; i < 30; i++)
            {
                now += roundTrip;
                window.Measure(load: window.Bytes, roundTrip, now);
            }
            Assert.Equal(limits.InflightBytes, window.Bytes);
        }
    }

    private static Zones Start(Limits limits)
    {
        var zones = new Zones([0, 0, 0], limits: limits) { BytesPerSecond = Wide };
        zones.World[3].Step(InputKind.Operator, (ulong)OperatorRequest.MoveLeadership, [1]);
        zones.World.Run(Second);
        zones.World.Connect("writer", 1);
        zones.World.Client("writer").Create("/a", "");
        zones.Run(Second);
        Assert.Equal(1, zones.Leader);
        return zones;
    }

    private static void Write(Zones zones, int megabytes, int entryBytes)
    {
        var data = new string('x', entryBytes);
        for (var i = 0; i < megabytes * 1_000_000 / entryBytes; i++)
            zones.World.Client("writer").Set("/a", data);
        zones.World.Client("writer").Create($"/{zones.World.Now.Ticks}", "");
    }

    /// <summary>Sends a burst of writes, and returns how long it takes until the distant member 3 has applied them all.</summary>
    private static TimeSpan Replicate(Zones zones, int megabytes, int entryBytes)
    {
        var before = zones.World[3].Server.ZnodeCount;
        Write(zones, megabytes, entryBytes);
        return zones.Until(() => zones.World[3].Server.ZnodeCount > before);
    }

    private static bool HasCaughtUp(Zones zones) => zones.World[3].Server.Raft.Applied == zones.World[1].Server.Raft.Log.Last;
}
