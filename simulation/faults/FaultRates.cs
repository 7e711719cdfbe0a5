namespace Quorate.Simulation;

/// <summary>The fault rates of a storm: the possible classes of faults, their intervals and their durations in milliseconds.</summary>
/// <param name="Classes">The classes of faults that may occur.</param>
/// <param name="Intervals">The choices for the mean time between two faults of a kind.</param>
/// <param name="Durations">The choices for the longest duration of a fault.</param>
internal sealed record FaultRates(Faults Classes, int[] Intervals, int[] Durations)
{
    /// <summary>The rates for the swarm, with short sessions and short storms.</summary>
    public static FaultRates ForSwarm { get; } = new(Faults.All, [1000, 3000, 8000, 15_000], [20, 400, 400, 2000, 8000]);

    /// <summary>
    /// Returns the rates for user code, with sessions of ten seconds and storms of minutes. Faults are rarer, with time to recover between
    /// them, and some last longer than any session.
    /// </summary>
    public static FaultRates ForApplications(Faults classes) =>
        new(classes, [8000, 20_000, 40_000, 80_000], [50, 1000, 5000, 15_000, 45_000]);
}
