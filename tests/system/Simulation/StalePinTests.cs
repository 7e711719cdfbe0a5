namespace Quorate.Tests.Simulation;

/// <summary>
/// Tests that the planted-bugs program fails when catches.txt, its record of which seed and checker catch each bug, is out of date. They
/// run a copy of the program.
/// </summary>
[Slow]
public sealed class StalePinTests
{
    [Fact]
    public async Task Replaying_planted_bugs_fails_if_a_checker_no_longer_catches_any_bug()
    {
        var (code, output, _) = await Replay("RepliesBeforeFlush HerdEffect growth 1 1");
        Assert.Equal(1, code);
        Assert.Contains("The checker of RepliesBeforeFlush has changed from HerdEffect to ", output, StringComparison.Ordinal);
        Assert.Contains("The checker HerdEffect has lost its last planted bug.", output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Replaying_planted_bugs_fails_if_one_of_them_goes_undetected()
    {
        var (code, output, _) = await Replay("None HerdEffect growth 1 1");
        Assert.Equal(1, code);
        Assert.StartsWith("None survived ", output, StringComparison.Ordinal);
    }

    private static async Task<(int Code, string Output, string Errors)> Replay(string pin)
    {
        using var repository = new TempFolder();
        repository.Write("Kernel.sln", "");
        var folder = Directory.CreateDirectory(Path.Combine(repository["tests"], "planted-bugs")).FullName;
        foreach (var file in Directory.GetFiles(PlantedBugTests.ProgramFolder()))
            File.Copy(file, Path.Combine(folder, Path.GetFileName(file)));
        await File.WriteAllTextAsync(Path.Combine(folder, "catches.txt"), pin, TestContext.Current.CancellationToken);
        return await PlantedBugTests.RunIn(folder, "--replay", "--seeds", "2");
    }
}
