using System.Text.RegularExpressions;
using Quorate.Simulation;
using Quorate.Simulation.Checking;

namespace Quorate.Tests.Simulation;

/// <summary>
/// Tests that the list of planted bugs (tests/planted-bugs/catches.txt) is consistent with the simulator's checkers, worlds and scenario
/// files. These tests run no simulations.
/// </summary>
public sealed partial class PlantedBugRecordTests
{
    /// <summary>
    /// The checkers that have no planted bug to prove that they work, because they are never the first to report one. Do not add to this
    /// list.
    /// </summary>
    private static readonly string[] WithoutPlantedBug =
    [
        "CommittedHistory", "Durability", "WriteIdentities", "WingGong", "MonotonicReads", "SessionOrder", "EphemeralOwnership",
        "StaleMaster", "AuditSecrecy", "BoundedMemory", "Exception", "Protocol", "Determinism",
    ];

    /// <summary>
    /// Subclasses of <see cref="Checker"/> that never report a violation under their own name, and so need no planted bug.
    /// </summary>
    private static readonly string[] Helpers = ["DiagramData", "FaultAtlas", "Liveness", "TokenOrder", "UsefulWorkMeter"];

    private static readonly string ScenarioFolder = Path.Combine(DotnetCommand.Root, "tests", "system", "Simulation", "scenarios");

    [Fact]
    public void Every_checker_that_is_not_exempt_detects_at_least_one_planted_bug()
    {
        var table = Lines("simulation/README.md").SkipWhile(static line => line != "| name | property |")
            .TakeWhile(static line => line.Length > 0);
        var documented = table.SelectMany(static row => NamesIn(row.Split('|')[1])).ToList();
        Assert.NotEmpty(documented);
        var classes = typeof(Checker).Assembly.GetTypes().Where(static type => type.IsSubclassOf(typeof(Checker)) && !type.IsAbstract);
        string[] checkers = [.. documented, .. classes.Select(static type => type.Name).Except(Helpers), "operator", "CostSearch"];
        Assert.Empty(checkers.Except(WithoutPlantedBug).Except(Record().Select(static pin => pin.Checker)));
    }

    [Fact]
    public void The_world_recorded_for_each_planted_bug_exists_unless_a_scenario_file_exposes_the_bug()
    {
        var claimed = Scenarios().SelectMany(static it => it.Scenario.FailsWith).ToList();
        var pins = Record().Where(pin => pin.Checker != "CostSearch" && !(pin.World == "-" && claimed.Contains(pin.Bug)));
        Assert.All(pins, static pin => Assert.NotNull(WorldKinds.Find(pin.World)));
    }

    [Fact]
    public void Scenario_files_refer_only_to_known_planted_bugs() =>
        Assert.Empty(Scenarios().SelectMany(static it => it.Scenario.FailsWith).Except(Record().Select(static pin => pin.Bug)));

    [Fact]
    public void Scenarios_list_planted_bugs_in_the_fails_with_directive_rather_than_in_comments() => Assert.All(
        Directory.GetFiles(ScenarioFolder), static file => Assert.DoesNotMatch("#.*Fails (with|if) ", File.ReadAllText(file)));

    internal static IEnumerable<(string Name, Scenario Scenario)> Scenarios() => Directory.GetFiles(ScenarioFolder, "*.scenario")
        .Select(static file => (Path.GetFileNameWithoutExtension(file), ScenarioText.Parse(File.ReadAllText(file))));

    private static IEnumerable<(string Bug, string Checker, string World)> Record() =>
        from line in Lines("tests/planted-bugs/catches.txt").Skip(1)
        let words = line.Split(' ')
        select (words[0], words[1], words[2]);

    private static string[] Lines(string path) => File.ReadAllLines(Path.Combine(DotnetCommand.Root, path));

    private static IEnumerable<string> NamesIn(string cell) => QuotedName().Matches(cell).Select(static match => match.Groups[1].Value);

    [GeneratedRegex("`([^`]+)`")]
    private static partial Regex QuotedName();
}
