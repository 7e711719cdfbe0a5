namespace Quorate.Tests.Simulation;

/// <summary>
/// Tests that each scenario fails with every planted bug that its <c>fails-with</c> line lists, and passes without the bug.
/// </summary>
[Slow]
public sealed class ScenarioClaimTests
{
    private const string Small = "members 1\nclient 1\nwarm-up 1s\nstorm 1s\n";

    [Fact]
    public async Task Each_scenario_fails_with_every_planted_bug_in_its_fails_with_line()
    {
        var (code, output, errors) = await PlantedBugTests.Run("claims", "--jobs", "2");
        var holds = output.Split('\n').ToLookup(static line => line.Contains(" fails with ", StringComparison.Ordinal));
        Assert.True(code == 0, string.Join('\n', holds[false]) + errors);
        Assert.Equal(PlantedBugRecordTests.Scenarios().Sum(static it => it.Scenario.FailsWith.Count), holds[true].Count());
    }

    [Theory]
    [InlineData("fails-with Unheard", "is not a planted bug")]
    [InlineData("fails-with RepliesBeforeFlush TokensIgnored", "does not reveal TokensIgnored")]
    // This scenario fails even without the planted bug, so its failure does not count as revealing the bug.
    [InlineData("expect elections 100\nfails-with TokensIgnored", "does not reveal TokensIgnored")]
    public async Task A_fails_with_line_that_the_scenario_does_not_satisfy_is_reported(string lines, string message)
    {
        using var folder = new TempFolder();
        var (code, output, _) = await PlantedBugTests.Run("claims", folder.Write("false.scenario", Small + lines));
        Assert.Equal(1, code);
        Assert.Contains(message, output, StringComparison.Ordinal);
    }
}
