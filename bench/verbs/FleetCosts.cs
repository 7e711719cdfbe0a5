using System.Globalization;
using Quorate.Simulation;
using Quorate.Simulation.Times;

namespace Quorate.Bench;

/// <summary>
/// Simulates fleets of 1,000 to 10,000 sessions with an ephemeral znode and a watch each, and extrapolates their load to a million.
/// </summary>
/// <remarks>
/// The prediction continues the line through the two largest fleets. Members batch more at a higher rate, so it errs on the high side.
/// </remarks>
internal static class FleetCosts
{
    private const int Million = 1_000_000;

    private static readonly int[] Sizes = [1000, 2000, 5000, 10_000];

    /// <summary>The parts of a run, each with the second at which it ends. The run before the first has no clients.</summary>
    private static readonly (string Name, int End)[] Parts =
        [("all connect within 5 s", 8), ("an idle minute", 68), ("a minute in which the leader is killed", 128)];

    public static int Run()
    {
        var runs = Sizes.Select(Measure).ToList();
        Console.WriteLine("\n| for each session | sessions | messages | bytes | flushes | work |");
        Console.WriteLine("|---|--:|--:|--:|--:|--:|");
        for (var part = 0; part < Parts.Length; part++)
        {
            for (var run = 0; run < Sizes.Length; run++)
                Print(run == 0 ? Parts[part].Name : "", Sizes[run], count => count(runs[run][part]));
            var (last, before) = (runs[^1][part], runs[^2][part]);
            Print("*predicted*", Million, count =>
                count(last) + Math.Max(0, count(last) - count(before)) * (double)(Million - Sizes[^1]) / (Sizes[^1] - Sizes[^2]));
        }
        return 0;
    }

    private static void Print(string name, int sessions, Func<Func<Load, long>, double> total) =>
        Console.WriteLine(string.Create(CultureInfo.InvariantCulture,
            $"| {name} | {sessions:N0} | {total(static load => load.Messages) / sessions:0.0} "
            + $"| {total(static load => load.Bytes) / sessions:N0} | {total(static load => load.Flushes) / sessions:0.000} "
            + $"| {total(static load => load.Work) / sessions:N0} |"));

    private static List<Load> Measure(int sessions)
    {
        var used = Environment.CpuUsage.TotalTime;
        var world = new World(ScenarioText.Parse(string.Create(CultureInfo.InvariantCulture, $"""
            members 3
            client 1 workload=consumer count={sessions} session=30s start=2s spread=5s
            at {Parts[1].End}.001s kill leader for 10s
            """)) with { Limits = new() });
        world.Start();
        world.Enter(Phase.Storm);
        var before = LoadAt(world, 2);
        var loads = new List<Load>();
        foreach (var (_, end) in Parts)
        {
            loads.Add(LoadAt(world, end) - before);
            before = world.Load;
        }
        var outcome = world.Finish();
        if (outcome.Violation is { } violation)
            throw new InvalidOperationException($"{sessions} sessions: {violation}");
        Console.WriteLine(string.Create(CultureInfo.InvariantCulture,
            $"{sessions:N0} sessions: {outcome.Simulated.TotalSeconds:0} s with all checkers took "
            + $"{(Environment.CpuUsage.TotalTime - used).TotalSeconds:0.0} s of CPU time."));
        return loads;
    }

    private static Load LoadAt(World world, int second)
    {
        world.RunUntil(TrueTime.Start + TimeSpan.FromSeconds(second));
        return world.Load;
    }
}
