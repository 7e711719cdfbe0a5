using System.Diagnostics;
using System.Globalization;
using System.Runtime;
using Quorate.Simulation;

namespace Quorate.Bench;

/// <summary>Measures how much faster than real time the simulator runs on one core, over several seeds and after a warm-up.</summary>
/// <remarks>
/// Measures the CPU time of the process, which hardly depends on other processes, and also the wall-clock time. With one thread and
/// without concurrent garbage collection, both are equal on an idle machine.
/// </remarks>
internal static class SimulationSpeed
{
    /// <summary>The time of JIT compilation in a round below which the warm-up ends.</summary>
    private static readonly TimeSpan CompilationMax = TimeSpan.FromMilliseconds(100);

    public static int Run(string[] arguments)
    {
        var rounds = arguments.Length > 0 ? int.Parse(arguments[0], CultureInfo.InvariantCulture) : 3;
        Console.WriteLine("| world | virtual s | CPU ms for 60 | times real time | wall clock "
            + "| answered/s | events/s | µs/event | KB/virtual s | collections |");
        Console.WriteLine("|---|---:|---:|---:|---:|---:|---:|---:|---:|---:|");
        foreach (var think in (int[])[100, 20, 5])
            Measure($"storm, 5 members, 10 clients that pause {think} ms", rounds, seed => BenchmarkScenarios.Storm(seed, think));
        Measure("ordinary day, 3 members, 6 clients", rounds, static seed => BenchmarkScenarios.Ordinary(seed, TimeSpan.FromDays(1)));
        return 0;
    }

    private static void Measure(string name, int rounds, Func<ulong, Scenario> world)
    {
        TimeSpan compiled;
        do
        {
            compiled = JitInfo.GetCompilationTime();
            for (ulong seed = 1; seed <= BenchmarkScenarios.Seeds; seed++)
                Run(world(seed));
        }
        while (JitInfo.GetCompilationTime() - compiled > CompilationMax);
        var spans = new TimeSpan[rounds];
        var (clock, simulated, events, answered) = (TimeSpan.Zero, TimeSpan.Zero, 0L, 0L);
        var allocated = GC.GetTotalAllocatedBytes(precise: true);
        var collections = Collections();
        for (var round = 0; round < rounds; round++)
        {
            var (begun, used) = (Stopwatch.GetTimestamp(), Environment.CpuUsage.TotalTime);
            for (ulong seed = 1; seed <= BenchmarkScenarios.Seeds; seed++)
            {
                var (outcome, replies) = Run(world(seed));
                simulated += outcome.Simulated;
                events += outcome.Events;
                answered += replies;
            }
            spans[round] = Environment.CpuUsage.TotalTime - used;
            clock += Stopwatch.GetElapsedTime(begun);
        }
        allocated = GC.GetTotalAllocatedBytes(precise: true) - allocated;
        Array.Sort(spans);
        var seconds = simulated.TotalSeconds / rounds;
        var used60 = spans[rounds / 2].TotalMilliseconds / seconds * 60;
        Console.WriteLine(string.Create(CultureInfo.InvariantCulture,
            $"| {name} | {seconds / BenchmarkScenarios.Seeds:0} | {used60:0.0} | **{60_000 / used60:0}** | {simulated / clock:0} " +
            $"| {answered / simulated.TotalSeconds:0} | {events / simulated.TotalSeconds:0} | "
            + $"{used60 * 1000 / 60 * simulated.TotalSeconds / events:0.00} " +
            $"| {allocated / 1024.0 / simulated.TotalSeconds:0} | {Collections() - collections} |"));
    }

    private static (Outcome Outcome, long Answered) Run(Scenario scenario)
    {
        var world = new World(scenario);
        var outcome = world.Run();
        if (outcome.Violation is { } violation)
            throw new InvalidOperationException($"seed {scenario.Seed}: {violation}");
        return (outcome, world.HistoryCheckers.History.Operations.Count(static operation => operation.Answer is not null));
    }

    private static int Collections() => GC.CollectionCount(0);
}
