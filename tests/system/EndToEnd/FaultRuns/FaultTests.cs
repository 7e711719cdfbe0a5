namespace Quorate.Tests.EndToEnd.FaultRuns;

/// <summary>Fault-injection tests with real server processes. The guarantees that they check hold however slow the machine is.</summary>
[Slow]
public sealed class FaultTests
{
    [Fact(Timeout = 900_000)]
    public async Task Three_members_keep_their_guarantees_under_each_kind_of_fault()
    {
        // Even with a duration of zero, each kind of fault is injected once, which takes about a minute.
        var options = new FaultOptions { Duration = TimeSpan.Zero, Seed = TestSeed.Value };
        await AssertClean(options, TestContext.Current.CancellationToken);
        Directory.Delete(options.Output, recursive: true);
    }

    /// <summary>
    /// The entry point for the <c>run</c> script in this directory. The script passes its working directory and its arguments in
    /// FAULT_ARGUMENTS, one per line.
    /// </summary>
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
