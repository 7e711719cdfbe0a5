using CsCheck;
using Quorate.Cli.Chaos;

namespace Quorate.Tests.Hosts.Command;

/// <summary>
/// Tests how the results of repeated runs determine the outcome of a fault plan and the exit code of <c>quorate chaos</c>.
/// </summary>
/// <remarks>
/// In the test data, each letter is one run: p passed, f had a finding, m never triggered its fault, d was disturbed (so its result is
/// unreliable), and x was disturbed and had a finding.
/// </remarks>
public sealed class TrialTests
{
    [Theory]
    [InlineData("p", "Passed"), InlineData("dxp", "Passed"), InlineData("mp", "Passed")]
    [InlineData("ff", "Failed"), InlineData("fpdpf", "Failed")]
    [InlineData("f", "Open"), InlineData("fx", "Open"), InlineData("fp", "Open"), InlineData("d", "Open")]
    [InlineData("fppp", "Undecided"), InlineData("dddd", "Undecided"), InlineData("xxxx", "Undecided"), InlineData("mm", "Skipped")]
    public void Run_results_decide_the_trial_outcome(string runs, string outcome) => Assert.Equal(outcome, $"{TrialOf(runs).Outcome}");

    [Fact]
    public void A_finding_that_another_plan_has_confirmed_needs_no_second_run() =>
        Assert.Equal(TrialOutcome.Failed, TrialOf("f", FindingKind.Orphan).Outcome);

    [Fact]
    public void Every_trial_reaches_an_outcome_and_passing_requires_an_undisturbed_run_without_findings() =>
        Gen.Char["pfmdx"].Array[12].Sample(static letters =>
        {
            var trial = TrialOf(new string(letters));
            Assert.NotEqual(TrialOutcome.Open, trial.Outcome);
            if (trial.Outcome == TrialOutcome.Passed)
                Assert.Equal('p', Array.Find(letters, static letter => letter is 'p' or 'f'));
        }, iter: 2000, threads: 1);

    [Theory, InlineData("p p", 0), InlineData("p mm", 0), InlineData("dddd ff", 1), InlineData("p dddd", 3), InlineData("mm", 3)]
    public void The_exit_code_is_0_only_if_a_trial_passed_and_none_failed_or_was_undecided(string trials, int code) =>
        Assert.Equal(code, Trial.ExitCodeOf([.. trials.Split(' ').Select(static runs => TrialOf(runs))]));

    private static Trial TrialOf(string runs, params FindingKind[] known)
    {
        var trial = new Trial(Plan.Outage);
        foreach (var run in runs.TakeWhile(_ => trial.Outcome == TrialOutcome.Open))
        {
            Finding[] findings = run is 'f' or 'x' ? [new(FindingKind.Orphan, "")] : [];
            trial.Add(new(findings, [], HasFault: run != 'm', run is 'd' or 'x' ? "late" : null), known);
        }
        return trial;
    }
}
