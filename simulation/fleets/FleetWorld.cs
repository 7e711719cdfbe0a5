using static Quorate.Simulation.Swarm;

namespace Quorate.Simulation;

/// <summary>
/// Generates random scenarios with large numbers of lightweight clients: service providers, service consumers and lock waiters.
/// </summary>
internal static class FleetWorld
{
    /// <summary>One in this many fleet scenarios is large, with 1,000 to 10,000 clients instead of 40 to 160.</summary>
    private const int LargeEvery = 64;

    /// <summary>
    /// Derives a fleet scenario from the given fault-free scenario. The result has either a single outage or the usual random faults.
    /// </summary>
    public static Scenario Draw(Scenario scenario)
    {
        var chance = scenario.Choice("swarm fleets");
        var isLarge = chance.Below(LargeEvery) == 0;
        var size = isLarge ? Pick(ref chance, 1000, 1000, 3000, 10_000) : Pick(ref chance, 40, 80, 160);
        var fleet = new ClientPlan
        {
            Number = 0,
            SessionTimeout = TimeSpan.FromSeconds(Pick(ref chance, 6, 10)),
            ThinkTime = TimeSpan.FromMilliseconds(Pick(ref chance, 100, 1000)),
            Spread = TimeSpan.FromMilliseconds(Pick(ref chance, 50, 2000)),
        };
        // Keep the child lists short, because listing them costs readers times children. A large scenario therefore mainly adds consumers.
        var (providers, waiters) = (2 + chance.Below(8), Math.Min(size / 4, 200));
        scenario = scenario with
        {
            Clients =
            [
                fleet with { Number = 1, Workload = FleetClient.Consumer, Count = size - providers - waiters },
                fleet with { Number = 2, Workload = FleetClient.Provider, Count = providers, Start = chance.Below(3) * scenario.WarmUp },
                fleet with { Number = 3, Workload = FleetClient.Waiter, Count = waiters },
            ],
            Storm = TimeSpan.FromSeconds(12),
            // Give each term enough zxids to expire the sessions of all crashed clients. Running out of zxids forces a new term, whose
            // leader measures session silence anew.
            Limits = scenario.Limits with { ZxidCounter = Math.Max(scenario.Limits.ZxidCounter, 8 * (uint)size) },
        };
        // Large fleets use the default settings. Randomized ones, such as a 16-entry log or a snapshot every third entry, are unrealistic
        // for thousands of clients.
        if (isLarge)
            scenario = scenario with { Limits = new(), Settings = new(), Network = new(), Disk = new(), BatchInputs = 256 };
        else if (chance.Below(2) == 0)
            return scenario with { Faults = new SwarmFaults(scenario).Draw() };
        var what = Pick(ref chance, "kill leader", "pause leader", "crash 1 lose", "cut clients | others", "cut c1,c2 | 1", "kill c1,c3");
        var (at, duration) = (3000 + chance.Below(3000), 1 + chance.Below(Pick(ref chance, 1000, 8000)));
        return scenario with { Faults = [FaultText.Parse($"at {at}ms {what} for {duration}ms")] };
    }
}
