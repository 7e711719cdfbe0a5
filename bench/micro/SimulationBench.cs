using BenchmarkDotNet.Attributes;
using Quorate.Simulation;

namespace Quorate.Bench;

/// <summary>
/// Measures the simulator's speed on one core with all checkers enabled, for a fault storm and for an hour of normal operation.
/// </summary>
public class SimulationBench
{
    private ulong _seed;

    [Benchmark]
    public long Storm() => Run(BenchmarkScenarios.Storm(NextSeed()));

    [Benchmark]
    public long OrdinaryHour() => Run(BenchmarkScenarios.Ordinary(NextSeed(), TimeSpan.FromHours(1)));

    private ulong NextSeed() => _seed = _seed % BenchmarkScenarios.Seeds + 1;

    private static long Run(Scenario scenario)
    {
        var outcome = Outcome.Of(scenario);
        return outcome.Violation is null ? outcome.Events : throw new InvalidOperationException(outcome.Violation.ToString());
    }
}
