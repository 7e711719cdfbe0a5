using System.Text.Json;
using Quorate.Mutation;

namespace Quorate.Tests.Repository.Mutations;

/// <summary>
/// Tests the mutation testing tool: when it counts a mutant as killed, and how it recovers from worker crashes and interrupted runs.
/// </summary>
public sealed class CampaignTests
{
    private static readonly int[] All = [.. Enumerable.Range(0, 8)];

    [Fact]
    public void A_mutant_counts_as_killed_only_if_it_causes_a_failure_on_its_own()
    {
        var search = Search(static run => run.Active.Contains(5) || run.Active.Length > 1);
        Assert.Equal([5], search.Try(new(1), All, new(1)).Kills.Keys);
    }

    [Fact]
    public void A_mutant_masked_by_another_is_killed_in_one_of_several_trials()
    {
        var search = Search(static run => run.Active.Contains(0) && !run.Active.Contains(1));
        Assert.Contains(Enumerable.Range(0, 20), trial => search.Try(new(1), All, new(trial)).Kills.ContainsKey(0));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void A_trial_that_also_fails_on_unmutated_code_kills_no_mutants(int passingRuns)
    {
        var runs = 0;
        var result = Search(_ => ++runs > passingRuns).Try(new(1), All, new(1));
        Assert.NotNull(result.OwnFailure);
        Assert.Empty(result.Kills);
    }

    [Fact]
    public void A_resumed_mutation_run_skips_completed_trials_and_already_killed_mutants()
    {
        using var folder = new TempFolder();
        var campaign = new Campaign([.. Enumerable.Range(0, 10).Select(static n => new Mutant($"m{n}", ""))], [new(1), new(Test: "test")]);
        var beginning = campaign with { Trials = campaign.Trials[..1] };
        beginning.Run(Search(static run => run.Active.Contains(0)), folder["journal"], TextWriter.Null);
        File.AppendAllText(folder["journal"], "{\"Trial\":");

        var results = campaign.Run(Search(static run => run.Active.Any(static it => it < 4)), folder["journal"], TextWriter.Null);

        Assert.Equal([1, 2, 3], results[1].Kills.Keys.Order());
        Assert.Equal(
            ["Killed by a seed: 1 (10.0 %)", "Killed by a test: 3 (30.0 %)", "Not reached: 2 (20.0 %)", "Survived: 4 (40.0 %)"],
            campaign.Report(results).Take(1..5));
    }

    [Theory, Slow]
    [InlineData("exit 1", RunResult.Crash)]
    [InlineData("while :; do :; done", RunResult.Hang)]
    public void A_worker_that_crashes_or_hangs_is_replaced(string fault, string failure)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "the worker is a shell script");
        var passed = JsonSerializer.Serialize(new RunResult(null, [], 0));
        var script = $"while read -r line; do case $line in *'[5]'*) {fault};; esac; echo '{passed}'; done";
        using var worker = new WorkerProcess(new("sh", ["-c", script]), processorLimit: TimeSpan.FromMilliseconds(500));
        Assert.Equal(failure, worker.Run(new(new(1), [5])).Failure);
        Assert.Null(worker.Run(new(new(1), [6])).Failure);
    }

    private static KillSearch Search(Predicate<RunRequest> fails) => new(run => new(fails(run) ? "Checker" : null, All, Iterations: 0));
}
