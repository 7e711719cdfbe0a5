using System.Globalization;
using Quorate.Simulation;
using Quorate.Tests.Simulation.ChaosKit;

namespace Quorate.Tests.Simulation;

/// <summary>
/// Runs each scenario file as a test. Every fault must have an effect, and every expectation must be met.
/// </summary>
[Slow]
public class ScenarioFiles
{
    /// <summary>
    /// The numbers of the real-world incidents that have no S-nn scenario, because they cannot be reproduced: Quorate has no local
    /// sessions, and the simulated network has no ports.
    /// </summary>
    private static readonly int[] LeftOut = [15, 65];

    private static readonly string Folder = Path.Combine(AppContext.BaseDirectory, "Simulation", "scenarios");

    public static TheoryData<string> All =>
        [.. Directory.EnumerateFiles(Folder, "*.scenario").Select(static file => Path.GetFileNameWithoutExtension(file))
            .Order(StringComparer.Ordinal)];

    [Theory]
    [MemberData(nameof(All))]
    public void A_scenario_meets_its_expectations_and_breaks_no_property(string name)
    {
        var outcome = Outcome.Of(ScenarioText.Parse(Text(name)));
        Assert.True(outcome.Violation is null, $"{outcome.Violation}\n{string.Join('\n', outcome.Log.TakeLast(40))}");
        Assert.Empty(outcome.IneffectiveFaults.Select(FaultText.Print));
    }

    [Fact]
    public void Every_numbered_incident_is_covered_by_a_scenario_file_or_a_chaos_test()
    {
        var numbers = Enumerable.Range(1, 75).Except(LeftOut);
        var worlds = typeof(IncidentTests).GetMethods().Where(static method => method.IsDefined(typeof(FactAttribute), false))
            .Select(static method => method.Name[..4].Replace('_', '-'));
        Assert.Equal(
            numbers.Select(static number => string.Create(CultureInfo.InvariantCulture, $"S-{number:00}")),
            Incidents().Select(static name => name[..4]).Concat(worlds).Distinct().Order(StringComparer.Ordinal));
    }

    [Fact]
    public void An_incident_scenario_starts_with_a_comment_that_identifies_the_incident() =>
        Assert.All(Incidents(), static name => Assert.StartsWith($"# {name[..4]}, ", Text(name), StringComparison.Ordinal));

    private static IEnumerable<string> Incidents() =>
        All.Select(static row => row.Data).Where(static name => name.StartsWith("S-", StringComparison.Ordinal));

    private static string Text(string name) => File.ReadAllText(Path.Combine(Folder, name + ".scenario"));
}
