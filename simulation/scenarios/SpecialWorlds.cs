using static Quorate.Simulation.Swarm;

namespace Quorate.Simulation;

/// <summary>
/// Generates scenarios that each target one specific situation. They use few random faults, because many would keep that situation from
/// arising.
/// </summary>
internal static partial class SpecialWorlds
{
    private static List<ClientPlan> Crowd(int count, string workload, TimeSpan thinkTime) =>
        [.. Enumerable.Range(1, count).Select(number => Endless(number, workload, thinkTime, TimeSpan.FromSeconds(8)))];

    /// <summary>
    /// Adds a few random faults to one scenario in four. These faults can invalidate the scenario's expectations and service guarantees, so
    /// both are removed and only the general invariants are checked.
    /// </summary>
    public static Scenario WithOrdinaryFaults(Scenario scenario)
    {
        var chance = scenario.Choice("swarm additional faults");
        if (chance.Below(4) > 0)
            return scenario;
        var faults = new SwarmFaults(scenario, budget: new(Patterns: Pick(ref chance, 1, 3, 6))).DrawAdditional();
        return scenario with
        {
            Faults = [.. scenario.Faults.Concat(faults).OrderBy(static fault => fault.At)],
            Clients = [.. scenario.Clients.Select(static plan => plan with { Promise = Promise.None })],
            Expectations = [],
        };
    }

    /// <summary>Returns a fault-free scenario with one steady writer, in which the journals are never compacted.</summary>
    public static Scenario Quiet(Scenario scenario) => new()
    {
        Seed = scenario.Seed,
        Members = scenario.Members,
        Core = scenario.Core,
        Limits = scenario.Limits with { ZxidCounter = uint.MaxValue },
        Disk = scenario.Disk with { Stalls = 0 },
        Clients = [new() { Number = 1, Workload = Writer.Name, ThinkTime = TimeSpan.FromMilliseconds(20) }],
        Storm = TimeSpan.FromSeconds(4),
    };
}
