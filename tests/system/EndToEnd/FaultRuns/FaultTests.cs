namespace Quorate.Tests.EndToEnd.FaultRuns;

/// <summary>Real processes under faults. No rule depends on the speed of the machine.</summary>
[Slow]
public sealed class FaultTests
{
    [Fact(Timeout = 900_000)]
    public async Task Three_members_keep_their_guarantees_under_each_kind_of_fault()
    {
        // Each kind of fault happens at least once, which takes about a minute.
        var options = new FaultOptions { Duration = TimeSpan.Zero, Seed = TestSeed.Value };
        await AssertClean(options, TestContext.Current.CancellationToken);
        Directory.Delete(options.Output, recursive: true);
    }

    /// <summary>The entry point for the <c>run</c> script, which passes its working directory and arguments, one per line.</summary>
    [Fact(Explicit = true)]
    public Task Command()
    {
        var lines = (Environment.GetEnvironmentVariable("FAULT_ARGUMENTS") ?? Environment.CurrentDirectory).Split('\n');
        return AssertClean(FaultOptions.Parse(lines[1..], lines[0]), TestContext.Current.CancellationToken);
    }

    private static async Task AssertClean(FaultOptions options, CancellationToken cancel)
    {
        var output = TestContext.Current.TestOutputHelper!;
        var findings = await Task.Run(() => FaultRun.Run(options, output.WriteLine, cancel), cancel);
        Assert.True(findings.Count == 0, string.Join("\n\n", findings));
    }
}
