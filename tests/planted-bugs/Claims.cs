using System.IO;
using Quorate.Simulation;

namespace Quorate.PlantedBugs;

/// <summary>Verifies that each scenario file really fails with the planted bugs named in its <c>fails-with</c> lines.</summary>
internal static class Claims
{
    /// <summary>
    /// How many consecutive seeds to try, starting at the scenario's own. With a single seed, any unrelated timing change could stop the
    /// scenario from exposing its bug.
    /// </summary>
    private const ulong Seeds = 20;

    /// <summary>
    /// How many seeds must fail on an unmet scenario expectation before that counts as exposing the bug. One such failure could be a
    /// coincidence, because activating any bug shifts the timing.
    /// </summary>
    private const int MissedExpectationsMin = 3;

    private static string Folder => Path.Combine(CatchRecord.Root, "tests", "system", "Simulation", "scenarios");

    /// <summary>Returns the paths of all scenario files of the tests.</summary>
    public static string[] AllFiles() => [.. Directory.GetFiles(Folder, "*.scenario").Order()];

    /// <summary>Reads the scenario file of the tests that has the given name.</summary>
    public static Scenario Read(string name) => ScenarioText.Parse(File.ReadAllText(Path.Combine(Folder, name + ".scenario")));

    /// <summary>
    /// Runs the given scenario file with each bug in its <c>fails-with</c> lines, and prints the results. Returns whether every bug makes
    /// the scenario fail.
    /// </summary>
    public static bool Check(string file)
    {
        var name = Path.GetFileNameWithoutExtension(file);
        var scenario = ScenarioText.Parse(File.ReadAllText(file));
        return scenario.FailsWith.Count(bug => Check(name, scenario, bug)) == scenario.FailsWith.Count;
    }

    private static bool Check(string name, Scenario scenario, string bugName)
    {
        if (!Enum.IsDefined(typeof(Bug), bugName))
        {
            Console.WriteLine($"{name} names {bugName}, which is not a planted bug");
            return false;
        }
        var missedExpectations = 0;
        for (ulong offset = 0; offset < Seeds; offset++)
        {
            var trial = scenario with { Seed = scenario.Seed + offset };
            if (Hunt.Run(trial, [Enum.Parse<Bug>(bugName)]).Violation is not { } violation || Hunt.Run(trial, []).Violation is not null)
                continue;
            if (violation.Checker == nameof(Expectations) && ++missedExpectations < MissedExpectationsMin)
                continue;
            Console.WriteLine($"{name} fails with {bugName} at seed {trial.Seed}: {violation.Checker}: {violation.Text}");
            return true;
        }
        Console.WriteLine($"{name} does not reveal {bugName} in {Seeds} seeds. Repair the scenario, or withdraw its claim.");
        return false;
    }
}
