using System.Globalization;
using Quorate.Simulation;
using Quorate.Simulation.Times;

namespace Quorate.Bench;

/// <summary>
/// Simulates 1,000 to 10,000 client sessions, each with one ephemeral znode and one watch, and prints the cluster's load per session.
/// </summary>
internal static class FleetCosts
{
    private static readonly int[] Sizes = [1000, 2000, 5000, 10_000];

    /// <summary>The phases of a run, each with its end time in seconds. No client connects before the first phase.</summary>
    private static readonly (string Name, int End)[] Parts =
        [("all connect within 5 s", 8), ("an idle minute", 68), ("a minute in which the leader is killed", 128)];

    public static int Run()
    {
        var runs = Sizes.Select(Measure).ToList();
        Console.WriteLine("\n| for each session | sessions | messages | bytes | flushes | work |");
        Console.WriteLine("|---|--:|--:|--:|--:|--:|");
        for (var part = 0; part < Parts.Length; part++)
            for (var run = 0; run < Sizes.Length; run++)
                Print(run == 0 ? Parts[part].Name : "", Sizes[run], runs[run][part]);
        return 0;
    }

    private static void Print(string name, double sessions, Load load) => Console.WriteLine(string.Create(CultureInfo.InvariantCulture,
        $"| {name} | {sessions:N0} | {load.Messages / sessions:0.0} | {load.Bytes / sessions:N0} "
        + $"| {load.Flushes / sessions:0.000} | {load.Work / sessions:N0} |"));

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
