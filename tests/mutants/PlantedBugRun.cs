using System.Globalization;
using Quorate.Simulation;
using Quorate.Simulation.Drawing;
using Quorate.Simulation.Shrinking;

namespace Quorate.Planted;

/// <summary>
/// Shrinks and draws the scenario in which a seed reveals a planted bug: <c>quorate-mutants shrink NAME SEED MEMBERS RUNS [SCENARIO
/// [PAGE]]</c>. With MEMBERS 0, the seed determines their number. With RUNS 0, the scenario is not shrunk. Prints both violations. Exit
/// code 0: the bug was found. 1: it was not.
/// </summary>
internal static class PlantedBugRun
{
    private const int Caught = 0, Survived = 1;

    public static int Run(ReadOnlySpan<string> arguments)
    {
        Mutant.Activate(Enum.Parse<Mutants>(arguments[0]));
        var members = Number(arguments[2]);
        var scenario = Swarm.Expand((ulong)Number(arguments[1]), members == 0 ? null : members);
        if (Outcome.Of(scenario).Violation is not { } violation)
            return Survived;
        Console.WriteLine($"{violation.Checker}: {violation.Text}");
        var shrinker = new Shrinker(scenario, violation, new Trials(Number(arguments[3])), Console.WriteLine);
        shrinker.Run();
        Console.WriteLine($"{shrinker.Violation.Checker}: {shrinker.Violation.Text}");
        if (arguments.Length > 4)
            System.IO.File.WriteAllText(arguments[4], ScenarioText.Print(shrinker.Scenario));
        if (arguments.Length > 5)
            System.IO.File.WriteAllText(arguments[5], SpaceTimeDiagram.Draw(shrinker.Scenario, shrinker.Violation,
                $"quorate-mutants shrink {string.Join(' ', arguments!)}").Page);
        return Caught;
    }

    /// <summary>
    /// Runs and draws a scenario with a planted bug: <c>quorate-mutants play NAME SCENARIO [PAGE]</c>. Exit code 0: the bug was found. 1:
    /// it was not.
    /// </summary>
    public static int Play(string name, string file, string? page)
    {
        Mutant.Activate(Enum.Parse<Mutants>(name));
        var scenario = ScenarioText.Parse(System.IO.File.ReadAllText(file));
        var outcome = Outcome.Of(scenario);
        if (page is not null)
            System.IO.File.WriteAllText(
                page, SpaceTimeDiagram.Draw(scenario, outcome.Violation, $"quorate-mutants play {name} {file}").Page);
        foreach (var line in outcome.Log)
            Console.WriteLine(line);
        foreach (var idle in outcome.IneffectiveFaults)
            Console.WriteLine($"Without effect: {FaultText.Print(idle)}");
        Console.WriteLine(outcome.Violation?.ToString() ?? "in order");
        return outcome.Violation is null ? Survived : Caught;
    }

    private static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);
}
