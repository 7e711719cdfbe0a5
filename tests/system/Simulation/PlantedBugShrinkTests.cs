using Quorate.Simulation;

namespace Quorate.Tests.Simulation;

/// <summary>
/// Tests that the shrinker reduces a scenario that exposes a planted bug to a readable size, and that the HTML diagram shows the violation.
/// </summary>
[Slow]
public sealed class PlantedBugShrinkTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("quorate-shrinks-");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task The_scenario_for_the_SnapshotNotFlushed_bug_shrinks_to_one_crash_and_a_few_clients()
    {
        var (file, page) = (Path.Combine(_folder.FullName, "small.scenario"), Path.Combine(_folder.FullName, "small.html"));
        var (code, output, _) = await PlantedBugTests.Run("shrink", "SnapshotNotFlushed", "ordinary", "8", "1", "150", file, page);
        Assert.True(code == 0, output);
        var lines = output.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.StartsWith("SpuriousFailure: Member 1 ", lines[0], StringComparison.Ordinal);
        Assert.StartsWith("SpuriousFailure: Member 1 ", lines[^1], StringComparison.Ordinal);

        var cancel = TestContext.Current.CancellationToken;
        var before = WorldKinds.Ordinary.Expand(8, members: 1);
        var small = ScenarioText.Parse(await File.ReadAllTextAsync(file, cancel));
        Assert.True(before.Faults.Count > 20 && before.Clients.Count > 6);
        Assert.Equal(FaultKind.Crash, Assert.Single(small.Faults).Kind);
        Assert.InRange(small.Clients.Count, 1, 3);
        Assert.True(small.Storm < before.Storm);
        // The same scenario passes with the production kernel, which has no planted bug.
        Assert.Null(Outcome.Of(small).Violation);

        var drawn = await File.ReadAllTextAsync(page, cancel);
        Assert.Contains("\"checker\":\"SpuriousFailure\"", drawn, StringComparison.Ordinal);
    }
}
