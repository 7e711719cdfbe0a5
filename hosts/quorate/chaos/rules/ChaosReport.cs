namespace Quorate.Cli.Chaos;

/// <summary>The result of quorate chaos, as --json prints it.</summary>
/// <param name="ExitCode">The exit code of the command.</param>
/// <param name="Runs">The total number of runs, including fault-free and disturbed ones.</param>
/// <param name="Expected">The state that the program had to restore after each fault.</param>
/// <param name="Findings">One entry for each kind of finding.</param>
/// <param name="Plans">The outcome of each plan.</param>
internal sealed record ChaosReport(int ExitCode, int Runs, List<string> Expected, List<ReportedFinding> Findings, List<ReportedPlan> Plans)
{
    /// <summary>Suspicious behavior that may be intentional. Notes do not change the exit code.</summary>
    public List<string> Notes { get; init; } = [];

    /// <summary>The session timeouts that the program requested and was granted; null if no fault-free run completed.</summary>
    public SessionTimeouts? SessionTimeout { get; init; }

    public static ChaosReport Of(List<Trial> trials, Expectation expected, int runs) => new(
        Trial.ExitCodeOf(trials), runs, [.. Describe(expected)], Summarize(trials),
        trials.ConvertAll(static trial => new ReportedPlan($"{trial.Plan}", trial.Outcome, trial.Reason)));

    /// <summary>Returns the report for a test that ended before its fault-free baseline runs completed.</summary>
    public static ChaosReport WithoutBaseline(TrialOutcome outcome, string reason, int runs) =>
        new(ChaosExit.Undecided, runs, [], [], [new("no fault", outcome, reason)]);

    /// <summary>Formats a run's timeline with one event per line, and no trailing newline.</summary>
    public static string Format(IEnumerable<StoryLine> story) => string.Join('\n', story.Select(static line =>
        $"  {line.Seconds,6:0.00} s  {(line.Instance == 0 ? "" : $"instance {line.Instance}"),-10}  {line.Text}"));

    /// <summary>Returns the human-readable report, without a trailing newline.</summary>
    public string Text() =>
        string.Join('\n', Findings.GroupBy(static finding => finding.Plan).SelectMany(static plan => Tell([.. plan])).Concat(Summary()));

    /// <summary>Formats one plan's findings, with the timeline that they share.</summary>
    private static IEnumerable<string> Tell(List<ReportedFinding> findings)
    {
        var first = findings[0];
        foreach (var finding in findings)
            yield return $"{finding.Title}. {finding.Detail}";
        yield return Format(first.Story);
        yield return $"Seen in {first.Seen} of {first.Runs} runs. Reproduce with: --only {Quote(first.Plan)}";
        foreach (var plan in findings.SelectMany(static finding => finding.OtherPlans).Distinct())
            yield return $"Also seen with: {Quote(plan)}";
        if (first.WaitedSeconds is { } seconds)
            yield return $"The run waited {seconds} s for the program to recover.";
        foreach (var finding in findings)
            yield return $"Usual cause: {finding.UsualCause}";
        foreach (var output in first.Output)
            yield return $"Last output from instance {output.Instance}:\n  {string.Join("\n  ", output.Lines)}";
        yield return "";
    }

    private IEnumerable<string> Summary()
    {
        foreach (var note in Notes)
            yield return $"Note: {note}";
        foreach (var plan in Plans.Where(static plan => plan.Reason is not null))
            yield return $"{plan.Outcome}: {Quote(plan.Plan)}. {plan.Reason}";
        if (SessionTimeout is var (asked, granted))
        {
            yield return $"The program requested a session timeout of {asked} s and was granted {granted} s.";
            if (asked > granted && Findings.Count > 0)
                yield return $"If it derives deadlines from the requested value, rerun the plan with --session-timeout {asked}.";
        }
        if (Expected.Count > 0)
            yield return $"Expected after each fault: {string.Join("; ", Expected)}.";
        else if (ExitCode == ChaosExit.Passed)
            yield return "The program has no long-lived ephemerals or watches, so little was checked. Use --acts.";
        var outcomes = Plans.CountBy(static plan => plan.Outcome).OrderBy(static count => count.Key)
            .Select(static count => $"{count.Value} {$"{count.Key}".ToLowerInvariant()}");
        yield return $"{Count(Plans.Count, "plan")} in {Count(Runs, "run")}: {string.Join(", ", outcomes)}. {Conclusion()}";
    }

    private static string Count(int count, string noun) => count == 1 ? $"1 {noun}" : $"{count} {noun}s";

    private static string Quote(string plan) => $"'{plan.Replace("'", @"'\''", StringComparison.Ordinal)}'";

    private static IEnumerable<string> Describe(Expectation expected) => expected.Least
        .Select(static least => least.Key.Describe(least.Value))
        .Concat(expected.RecurringQueues.Keys.Select(static shape => $"an advancing queue in {shape}"))
        .Concat(expected.MovingQueues.Except(expected.RecurringQueues.Keys).Select(static shape => $"no orphan in {shape}"))
        .Concat(expected.Acts ? ["one instance acting at a time"] : []);

    private static List<ReportedFinding> Summarize(List<Trial> trials) =>
        [.. trials.SelectMany(static trial => trial.Confirmed).Distinct().Order().Select(kind => Summarize(kind, trials))];

    /// <summary>
    /// Summarizes one kind of finding. Its example is the plan and run with the most findings, so that several symptoms of one bug are
    /// reported with a single timeline.
    /// </summary>
    private static ReportedFinding Summarize(FindingKind kind, List<Trial> trials)
    {
        var best = trials.Where(trial => trial.Confirmed.Contains(kind))
            .OrderByDescending(static trial => trial.Confirmed.Count()).ThenBy(static trial => trial.Counted.Count).First();
        var run = best.Counted.Where(each => each.Shows(kind))
            .OrderByDescending(static each => each.Findings.Count).ThenBy(static each => each.Story.Count).First();
        var finding = run.Findings.First(each => each.Kind == kind);
        return new(
            kind, finding.Title, Story.Shorten(finding.Detail), finding.UsualCause, $"{best.Plan}", best.Seen(kind), best.Counted.Count,
            [.. trials.Where(trial => trial != best && trial.Seen(kind) > 0).Select(static trial => $"{trial.Plan}")], run.Story,
            (int?)run.Waited?.TotalSeconds, run.Output);
    }

    private string Conclusion() => ExitCode switch
    {
        ChaosExit.Passed when Notes.Count > 0 => $"No problems found, but see {Count(Notes.Count, "note")} above.",
        ChaosExit.Passed => "No problems found.",
        ChaosExit.Found => $"{Count(Findings.Count, "finding")}.",
        ChaosExit.Undecided => "The result is inconclusive. On a busy machine, try fewer --jobs or a longer --session-timeout.",
        _ => $"Interrupted, with {Count(Findings.Count, "finding")} so far.",
    };
}

/// <summary>
/// A problem listed in the report. The fault plan <paramref name="Plan"/> reproduced it in <paramref name="Seen"/> out of
/// <paramref name="Runs"/> runs.
/// </summary>
internal sealed record ReportedFinding(
    FindingKind Kind, string Title, string Detail, string UsualCause, string Plan, int Seen, int Runs, List<string> OtherPlans,
    IReadOnlyList<StoryLine> Story, int? WaitedSeconds, IReadOnlyList<InstanceOutput> Output);

/// <summary>The session timeout that the program has asked for, and the one that the server has granted.</summary>
internal sealed record SessionTimeouts(double AskedSeconds, double GrantedSeconds);

/// <summary>
/// The outcome of one fault plan. <paramref name="Reason"/> explains why the plan has no verdict, and is null if the plan passed or failed.
/// </summary>
internal sealed record ReportedPlan(string Plan, TrialOutcome Outcome, string? Reason);
