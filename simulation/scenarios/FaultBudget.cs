using static Quorate.Simulation.Swarm;

namespace Quorate.Simulation;

/// <summary>Limits a seed's faults. Without a budget, faults are so dense that the cluster gets little work done.</summary>
/// <param name="Patterns">The maximum total number of common fault patterns. Rare patterns and failpoints do not count.</param>
/// <param name="LullAt">The time at which a lull (a fault-free period) is inserted: later faults are postponed. Null for no lull.</param>
internal sealed record FaultBudget(int Patterns, TimeSpan? LullAt = null)
{
    /// <summary>Draws the fault budget of an ordinary seed. Returns null for one seed in five, whose faults are then unlimited.</summary>
    public static FaultBudget? Draw(Scenario plain)
    {
        var chance = plain.Choice("swarm fault limit");
        if (chance.Below(5) == 0)
            return null;
        var patterns = Pick(ref chance, 1, 2, 3) * (int)plain.Storm.TotalSeconds;
        return new(patterns, plain.WarmUp + plain.Storm / 100 * (25 + chance.Below(50)));
    }

    /// <summary>
    /// Inserts a lull, a period without faults. Faults that begin before <see cref="LullAt"/> run their course, and later faults are
    /// postponed until after the lull.
    /// </summary>
    /// <remarks>A fault that waits for a failpoint or a flush can still begin in the lull.</remarks>
    public Scenario WithLull(Scenario scenario)
    {
        if (LullAt is not { } divide)
            return scenario;
        var disruptions = scenario.Faults.Where(fault => fault.At < divide && fault.Kind is not (FaultKind.Downgrade or FaultKind.Enable));
        var lastEnd = disruptions.Select(EndOf).Append(divide).Max();
        var lullBegins = Earlier(lastEnd, scenario.WarmUp + scenario.Storm);
        var delay = lullBegins + LullOf(scenario) - divide;
        return scenario with
        {
            Storm = scenario.Storm + delay,
            Faults = [.. scenario.Faults.SelectMany(AroundLull).OrderBy(static fault => fault.At)],
        };

        Fault[] AroundLull(Fault fault)
        {
            if (fault.At >= divide)
                return [fault with { At = fault.At + delay }];
            if (EndOf(fault) <= divide)
                return [fault];
            // Running the previous release does not disrupt a member, so a downgrade continues through the lull.
            if (fault.Kind == FaultKind.Downgrade)
                return [fault with { Duration = fault.Duration + delay }];
            var before = fault with { Duration = Earlier(EndOf(fault), lullBegins) - fault.At };
            if (fault is not { Kind: FaultKind.Enable, Trigger: null })
                return [before];
            return [before, fault with { At = divide + delay, Duration = EndOf(fault) - divide }];
        }
    }

    /// <summary>
    /// Draws the length of the lull. A long lull lets the checkers detect a starved client even at the maximum election timeout. A short
    /// lull is cheaper, and suffices for an election and some work.
    /// </summary>
    private static TimeSpan LullOf(Scenario scenario) => scenario.Choice("swarm lull").Below(3) == 0
        ? 2 * scenario.Settings.ElectionTimeoutMax + TimeSpan.FromSeconds(4)
        : 4 * scenario.Settings.ElectionTimeout + TimeSpan.FromSeconds(2);

    private static TimeSpan EndOf(Fault fault) => fault.At + fault.Duration;

    private static TimeSpan Earlier(TimeSpan a, TimeSpan b) => a < b ? a : b;
}
