namespace Quorate.Cli.Chaos;

/// <summary>The result of running a fault plan once.</summary>
/// <param name="Findings">What the program has done wrong.</param>
/// <param name="Story">The timeline that led to the findings.</param>
/// <param name="HasFault">Whether the fault was actually injected.</param>
/// <param name="Disturbance">The unplanned event, such as a server stall, that invalidated the run; null if there was none.</param>
internal sealed record RunResult(IReadOnlyList<Finding> Findings, IReadOnlyList<StoryLine> Story, bool HasFault, string? Disturbance)
{
    /// <summary>The last output of the instances that have printed something.</summary>
    public IReadOnlyList<InstanceOutput> Output { get; init; } = [];

    /// <summary>How long the run waited for recovery before giving up; null if it did not give up.</summary>
    public TimeSpan? Waited { get; init; }

    /// <summary>The watches that fired when the test rewrote their znodes, and that the program did not set again.</summary>
    public IReadOnlyList<Holding> SpentWatches { get; init; } = [];

    public bool Counts => Disturbance is null && (HasFault || Findings.Count > 0);

    public bool Shows(FindingKind kind) => Findings.Any(finding => finding.Kind == kind);
}

/// <summary>The combined verdict of a plan's runs.</summary>
internal enum TrialOutcome
{
    /// <summary>The plan needs another run.</summary>
    Open,

    Passed,

    Failed,

    /// <summary>The user excluded the plan, or its fault was never triggered.</summary>
    Skipped,

    /// <summary>
    /// Too many runs were invalidated by unplanned events such as stalls, or a problem appeared once and could not be reproduced.
    /// </summary>
    Undecided,
}

/// <summary>
/// Combines the repeated runs of one fault plan into a verdict. Runs invalidated by unplanned events such as stalls are ignored, and a
/// problem must be reproduced to count.
/// </summary>
/// <param name="plan">The plan.</param>
/// <param name="isExcluded">Whether --skip names the plan.</param>
internal sealed class Trial(Plan plan, bool isExcluded = false)
{
    /// <summary>
    /// A plan is given up as undecided after this many valid runs, or this many invalid ones. Several attempts are allowed, because a real
    /// race may not reproduce every time.
    /// </summary>
    public const int RunsMax = 4;

    private const int MissesMax = 2;

    private readonly List<RunResult> _runs = [];

    public Plan Plan => plan;

    public TrialOutcome Outcome { get; private set; } = isExcluded ? TrialOutcome.Skipped : TrialOutcome.Open;

    public List<RunResult> Counted => _runs.FindAll(static run => run.Counts);

    /// <summary>The kinds of problems that appeared in at least two valid runs of this plan.</summary>
    public IEnumerable<FindingKind> Confirmed => Enum.GetValues<FindingKind>().Where(kind => Seen(kind) > 1);

    /// <summary>
    /// Explains why the plan was skipped or has no verdict. Null if the plan passed or failed, or is still running without any finding.
    /// </summary>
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

    /// <summary>Returns the exit code of <c>quorate chaos</c>, given the outcomes of all its plans.</summary>
    public static int ExitCodeOf(IReadOnlyList<Trial> trials)
    {
        if (trials.Any(static trial => trial.Outcome == TrialOutcome.Failed))
            return ChaosExit.Found;
        var isDecided = trials.All(static trial => trial.Outcome is TrialOutcome.Passed or TrialOutcome.Skipped);
        return isDecided && trials.Any(static trial => trial.Outcome == TrialOutcome.Passed) ? ChaosExit.Passed : ChaosExit.Undecided;
    }

    /// <summary>Returns the number of valid runs that had this kind of finding.</summary>
    public int Seen(FindingKind kind) => Counted.Count(run => run.Shows(kind));

    /// <summary>Records the result of one more run, and updates <c>Outcome</c>.</summary>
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
