namespace Quorate.Cli.Chaos;

/// <summary>The result of one run with a plan.</summary>
/// <param name="Findings">What the program has done wrong.</param>
/// <param name="Story">What has led to the findings.</param>
/// <param name="HasFault">Whether the run has come to the place of its fault.</param>
/// <param name="Disturbance">Why the run proves nothing; null if it was not disturbed.</param>
internal sealed record RunResult(IReadOnlyList<Finding> Findings, IReadOnlyList<StoryLine> Story, bool HasFault, string? Disturbance)
{
    /// <summary>The last output of the instances that have printed something.</summary>
    public IReadOnlyList<InstanceOutput> Output { get; init; } = [];

    /// <summary>For how long the run has waited in vain for the program to recover; null if it has not.</summary>
    public TimeSpan? Waited { get; init; }

    /// <summary>The watches that a rewrite has fired, and that were not set again.</summary>
    public IReadOnlyList<Holding> SpentWatches { get; init; } = [];

    public bool Counts => Disturbance is null && (HasFault || Findings.Count > 0);

    public bool Shows(FindingKind kind) => Findings.Any(finding => finding.Kind == kind);
}

/// <summary>What the runs of a plan add up to.</summary>
internal enum TrialOutcome
{
    /// <summary>The plan needs another run.</summary>
    Open,

    Passed,

    Failed,

    /// <summary>The user has excluded the plan, or the place of its fault did not come.</summary>
    Skipped,

    /// <summary>The runs were disturbed, or a finding did not repeat.</summary>
    Undecided,
}

/// <summary>The runs of one plan. A disturbed run counts for nothing, and a finding only if it repeats.</summary>
/// <param name="plan">The plan.</param>
/// <param name="isExcluded">Whether --skip names the plan.</param>
internal sealed class Trial(Plan plan, bool isExcluded = false)
{
    /// <summary>The most runs that count, and the most that are disturbed. A true race may show in only some of them.</summary>
    public const int RunsMax = 4;

    private const int MissesMax = 2;

    private readonly List<RunResult> _runs = [];

    public Plan Plan => plan;

    public TrialOutcome Outcome { get; private set; } = isExcluded ? TrialOutcome.Skipped : TrialOutcome.Open;

    public List<RunResult> Counted => _runs.FindAll(static run => run.Counts);

    /// <summary>The kinds of findings that have repeated.</summary>
    public IEnumerable<FindingKind> Confirmed => Enum.GetValues<FindingKind>().Where(kind => Seen(kind) > 1);

    /// <summary>Why the plan has neither passed nor failed; null if it has, or if it is open and has shown nothing yet.</summary>
    public string? Reason => Outcome switch
    {
        TrialOutcome.Passed or TrialOutcome.Failed => null,
        TrialOutcome.Skipped when isExcluded => "Excluded by --skip.",
        TrialOutcome.Skipped when plan == Plan.Rewrite => "None of the watched znodes exists and is writable.",
        TrialOutcome.Skipped => "The program did not send that request.",
        _ when Counted is [{ Findings: [var finding, ..] }, ..] =>
            $"In 1 of {Counted.Count} undisturbed runs: {finding.Title}. {finding.Detail}",
        TrialOutcome.Undecided => $"{RunsMax} runs were disturbed. In the last one, {_runs[^1].Disturbance}.",
        _ => null,
    };

    /// <summary>Returns the exit code of a sweep.</summary>
    public static int ExitCodeOf(IReadOnlyList<Trial> trials)
    {
        if (trials.Any(static trial => trial.Outcome == TrialOutcome.Failed))
            return ChaosExit.Found;
        var isDecided = trials.All(static trial => trial.Outcome is TrialOutcome.Passed or TrialOutcome.Skipped);
        return isDecided && trials.Any(static trial => trial.Outcome == TrialOutcome.Passed) ? ChaosExit.Passed : ChaosExit.Undecided;
    }

    /// <summary>Returns in how many of the runs that count a kind of finding has shown.</summary>
    public int Seen(FindingKind kind) => Counted.Count(run => run.Shows(kind));

    /// <summary>Takes the result of another run.</summary>
    /// <param name="run">The result.</param>
    /// <param name="known">The kinds of findings that other plans have confirmed. They need no further proof.</param>
    public void Add(RunResult run, IReadOnlyCollection<FindingKind> known)
    {
        _runs.Add(run);
        Outcome = Decide(known);
    }

    private TrialOutcome Decide(IReadOnlyCollection<FindingKind> known)
    {
        var counted = Counted;
        if (counted is [{ Findings: [] }])
            return TrialOutcome.Passed;
        var isKnown = counted is [var first, ..] && first.Findings.All(finding => known.Contains(finding.Kind));
        if (isKnown || Confirmed.Any())
            return TrialOutcome.Failed;
        var disturbed = _runs.Count(static run => run.Disturbance is not null);
        if (counted.Count == RunsMax || disturbed == RunsMax)
            return TrialOutcome.Undecided;
        var misses = _runs.Count - counted.Count - disturbed;
        if (counted.Count == 0)
            return misses == MissesMax ? TrialOutcome.Skipped : TrialOutcome.Open;
        return misses == RunsMax ? TrialOutcome.Undecided : TrialOutcome.Open;
    }
}

/// <summary>The exit codes of quorate chaos.</summary>
internal static class ChaosExit
{
    public const int Passed = 0, Found = 1, Refused = 2, Undecided = 3;
}
