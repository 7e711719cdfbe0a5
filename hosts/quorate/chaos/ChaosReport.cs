using System.Text.Json.Serialization;

namespace Quorate.Cli.Chaos;

/// <summary>The result of quorate chaos, as --json prints it.</summary>
/// <param name="ExitCode">The exit code of the command.</param>
/// <param name="Runs">The number of all runs, also of the clean and the disturbed ones.</param>
/// <param name="Expected">What had to come back after each fault.</param>
/// <param name="Findings">One entry for each kind of finding.</param>
/// <param name="Plans">The outcome of each plan.</param>
internal sealed record ChaosReport(int ExitCode, int Runs, List<string> Expected, List<ReportedFinding> Findings, List<ReportedPlan> Plans)
{
    public static ChaosReport Of(List<Trial> trials, Expectation expected, int runs) => new(
        Trial.ExitCodeOf(trials), runs, [.. Describe(expected)],
        [.. trials.SelectMany(static trial => trial.Confirmed).Distinct().Order().Select(kind => Summarize(kind, trials))],
        trials.ConvertAll(static trial =>
            new ReportedPlan($"{trial.Plan}", trial.Outcome, trial.Outcome == TrialOutcome.Undecided ? trial.Doubt : null)));

    /// <summary>Returns the report of a sweep whose clean runs were all disturbed.</summary>
    public static ChaosReport WithoutBaseline(string disturbance, int runs) => new(
        ChaosExit.Undecided, runs, [], [],
        [new("no fault", TrialOutcome.Undecided, $"{Trial.RunsMax} runs were disturbed. In the last one, {disturbance}.")]);

    /// <summary>Returns the lines of a story, without a line break at the end.</summary>
    public static string Format(IEnumerable<StoryLine> story) => string.Join('\n', story.Select(static line =>
        $"  {line.Seconds,6:0.00} s  {(line.Instance == 0 ? "" : $"instance {line.Instance}"),-10}  {line.Text}"));

    public void PrintJson() => Console.WriteLine(JsonSerializer.Serialize(this, ChaosJson.Default.ChaosReport));

    public void Print()
    {
        foreach (var finding in Findings)
        {
            Console.WriteLine($"{finding.Title}. {finding.Detail}");
            Console.Out.WriteLines(Format(finding.Story));
            var others = finding.OtherPlans.Count == 0 ? "" : $", and with {Count(finding.OtherPlans.Count, "other plan")}";
            Console.WriteLine($"Seen in {finding.Seen} of {finding.Runs} runs{others}. Repeat it with: --only {Quote(finding.Plan)}");
            Console.WriteLine();
        }
        foreach (var plan in Plans)
            if (plan.Outcome == TrialOutcome.Undecided)
                Console.WriteLine($"Undecided: {Quote(plan.Plan)}. {plan.Reason}");
            else if (plan.Outcome == TrialOutcome.Skipped)
                Console.WriteLine($"Skipped: {Quote(plan.Plan)}. The program did not send that request.");
        if (Expected.Count > 0)
            Console.WriteLine($"Expected after each fault: {string.Join("; ", Expected)}.");
        else if (ExitCode == ChaosExit.Passed)
            Console.WriteLine("The program keeps no ephemeral and no watch for long, so only orphans could show. Give --acts.");
        var outcomes = Plans.CountBy(static plan => plan.Outcome).OrderBy(static count => count.Key)
            .Select(static count => $"{count.Value} {$"{count.Key}".ToLowerInvariant()}");
        Console.WriteLine($"{Count(Plans.Count, "plan")} in {Runs} runs: {string.Join(", ", outcomes)}. {Conclusion()}");
    }

    private static string Count(int count, string noun) => count == 1 ? $"1 {noun}" : $"{count} {noun}s";

    private static string Quote(string plan) => $"'{plan.Replace("'", @"'\''", StringComparison.Ordinal)}'";

    private static IEnumerable<string> Describe(Expectation expected) => expected.Least
        .Select(static least => least.Key.Describe(least.Value))
        .Concat(expected.MovingQueues.Select(static shape => $"a moving queue in {shape}"))
        .Concat(expected.Acts ? ["one instance at a time that acts"] : []);

    private static ReportedFinding Summarize(FindingKind kind, List<Trial> trials)
    {
        var best = trials.Where(trial => trial.Confirmed.Contains(kind)).MinBy(static trial => trial.Counted.Count)!;
        var run = best.Counted.Where(each => each.Shows(kind)).MinBy(static each => each.Story.Count)!;
        var finding = run.Findings.First(each => each.Kind == kind);
        return new(
            kind, finding.Title, Story.Shorten(finding.Detail), $"{best.Plan}", best.Seen(kind), best.Counted.Count,
            [.. trials.Where(trial => trial != best && trial.Seen(kind) > 0).Select(static trial => $"{trial.Plan}")], run.Story);
    }

    private string Conclusion() => ExitCode switch
    {
        ChaosExit.Passed => "Nothing was found.",
        ChaosExit.Found => $"{Count(Findings.Count, "finding")}.",
        _ => "That is no pass. On a busy machine, try a longer --session-timeout.",
    };
}

/// <summary>A kind of finding, with the plan that has shown it in <paramref name="Seen"/> of <paramref name="Runs"/> runs.</summary>
internal sealed record ReportedFinding(
    FindingKind Kind, string Title, string Detail, string Plan, int Seen, int Runs, List<string> OtherPlans,
    IReadOnlyList<StoryLine> Story);

/// <summary>The outcome of a plan. Only an undecided one has a reason.</summary>
internal sealed record ReportedPlan(string Plan, TrialOutcome Outcome, string? Reason);

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, UseStringEnumConverter = true,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(ChaosReport))]
internal sealed partial class ChaosJson : JsonSerializerContext;
