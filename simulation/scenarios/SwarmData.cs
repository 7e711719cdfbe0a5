using static Quorate.Simulation.Swarm;

namespace Quorate.Simulation;

/// <summary>
/// Adds writers that build up data in a scenario. The random workloads do not: their requests conflict so often that most writes fail.
/// </summary>
internal static class SwarmData
{
    /// <summary>The number of requests that the steady writer sends during the storm phase if no fault delays it.</summary>
    private const int SteadyRequests = 160;

    /// <summary>The size of a large tree. Deleting most of it frees enough memory to trigger compaction.</summary>
    private const int LargeTreeBytes = 6 << 20, LargeTreeZnodes = 6000;

    /// <summary>
    /// Adds a steady writer to most scenarios, and a large tree to a few. The rest are unchanged, so idle periods still occur.
    /// </summary>
    public static Scenario Vary(Scenario scenario)
    {
        var chance = scenario.Choice("swarm data");
        var admitsAnyClient = scenario.Settings is { RequiredSchemes.Count: 0, ClosedRoot: false }
            && Math.Min(scenario.Limits.Sessions, scenario.Limits.Connections) > 100;
        if (!admitsAnyClient || chance.Below(8) == 0)
            return scenario;
        var writer = FillerOf(scenario, scenario.Storm / SteadyRequests) with
        {
            NameCount = Pick(ref chance, 4, 16, 64),
            WriteBytes = Pick(ref chance, 8, 60, 500),
        };
        scenario = scenario with { Clients = [.. scenario.Clients, writer] };
        return chance.Below(24) == 0 ? WithLargeTree(scenario) : scenario;
    }

    /// <summary>Adds a client that stores megabytes or thousands of znodes, and deletes most of them again.</summary>
    private static Scenario WithLargeTree(Scenario scenario)
    {
        var chance = scenario.Choice("swarm large tree");
        var nearPowerOfTwo = (1 << Pick(ref chance, 4, 10, 11, 12, 13, 14)) + chance.Below(3) - 1;
        var bytes = chance.Below(4) > 0 ? nearPowerOfTwo : 1 + chance.Below(30_000);
        var filler = FillerOf(scenario, TimeSpan.FromMilliseconds(Pick(ref chance, 3, 8))) with
        {
            NameCount = Math.Min(LargeTreeZnodes, LargeTreeBytes / bytes),
            WriteBytes = bytes,
        };
        // Reset the limits, snapshot interval, network and CPU speed. Tiny buffers, constant snapshots or slow hardware would keep the tree
        // from reaching its size before the storm phase ends.
        var limits = Scenario.SmallLimits with { ZxidCounter = scenario.Limits.ZxidCounter, HoldsOneState = scenario.Limits.HoldsOneState };
        return scenario with
        {
            Clients = [.. scenario.Clients, filler with { Operations = Filler.RequestsPerCycle(filler, limits.FrameBytes) }],
            Settings = scenario.Settings with { SnapshotEveryEntries = Pick(ref chance, 400, 100_000), SegmentBytes = 262_144 },
            Limits = limits,
            NextSettings = null,
            NextLimits = null,
            Network = new() { Datagrams = scenario.Network.Datagrams },
            Links = [],
            Slowdown = 1,
        };
    }

    private static ClientPlan FillerOf(Scenario scenario, TimeSpan thinkTime) =>
        Endless(scenario.Clients.Count + 1, Filler.Name, thinkTime, TimeSpan.FromSeconds(8));
}
