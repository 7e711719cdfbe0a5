namespace Quorate.Simulation;

/// <summary>
/// Configures random fault injection: the allowed fault classes, and the intervals and durations to choose from, in milliseconds.
/// </summary>
/// <param name="Classes">The classes of faults that may occur.</param>
/// <param name="Intervals">The choices for the mean time between two faults of a kind.</param>
/// <param name="Durations">The choices for the longest duration of a fault.</param>
internal sealed record FaultRates(Faults Classes, int[] Intervals, int[] Durations)
{
    /// <summary>The rates for the simulator's own random scenarios, which have short session timeouts and a short fault phase.</summary>
    public static FaultRates ForSwarm { get; } = new(Faults.All, [1000, 3000, 8000, 15_000], [20, 400, 400, 2000, 8000]);

    /// <summary>
    /// Returns the rates for testing user applications, whose session timeouts are ten seconds and whose fault phase lasts minutes. Faults
    /// are rarer than in <c>ForSwarm</c>, which leaves time to recover, and some outlast any session timeout.
    /// </summary>
    public static FaultRates ForApplications(Faults classes) =>
        new(classes, [8000, 20_000, 40_000, 80_000], [50, 1000, 5000, 15_000, 45_000]);
}
