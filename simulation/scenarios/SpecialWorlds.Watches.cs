using static Quorate.Simulation.FaultText;
using static Quorate.Simulation.SwarmWorlds;

namespace Quorate.Simulation;

// Scenario generators that test watch events across broken connections and snapshot installs.
internal static partial class SpecialWorlds
{
    /// <summary>
    /// Breaks the connection after each watch event with a probability of 50 %. A client then often receives only some of the events that
    /// one write triggered.
    /// </summary>
    public static Scenario WithBreaksBetweenEvents(Scenario scenario) =>
        WithClients(WithClients(scenario with { Network = new() { EventBreaks = 500_000 } }, "watchers", 4), "sleepers", 2);

    /// <summary>
    /// Partitions each member in turn, for long enough that it must catch up by snapshot, but briefly enough that its idle, watching
    /// clients stay connected.
    /// </summary>
    public static Scenario WithSnapshotsUnderListeners(Scenario scenario) => scenario with
    {
        Storm = TimeSpan.FromSeconds(6),
        Settings = scenario.Settings with { SnapshotEveryEntries = 3, SnapshotsKept = 1, SegmentBytes = 4096 },
        Limits = scenario.Limits with { LogRingEntries = 16 },
        Clients =
        [
            .. Crowd(9, "sleepers", TimeSpan.FromMilliseconds(20))
                .Select(static plan => plan.Number > 3 ? plan : plan with { Workload = "watchers" }),
        ],
        Faults = [.. Enumerable.Range(1, 3).Select(static id => Parse($"at {1500 + id * 1500}ms cut {id} | others for 1s"))],
    };

    /// <summary>
    /// Partitions members very briefly, so that they install a snapshot while they still hold back rate-limited watch events.
    /// </summary>
    public static Scenario WithSnapshotsUnderDelayedEvents(Scenario scenario) => scenario with
    {
        Network = new() { Datagrams = true },
        Limits = scenario.Limits with { PacedListBytes = 1, PacedWatchers = 1, PacedBytesPerSecond = 1 },
        Clients = [.. Crowd(24, "listers", TimeSpan.FromMilliseconds(150))
            .Select(static plan => plan.Number > 3 ? plan : plan with { Workload = "watchers", ThinkTime = TimeSpan.FromMilliseconds(8) })],
        Faults = [.. Enumerable.Range(0, 9).Select(static i => Parse($"at {2200 + i * 650}ms cut {1 + i % 3} | others for 250ms"))],
    };
}
