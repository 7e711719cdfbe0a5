namespace Quorate.Cli.Chaos;

/// <summary>
/// The state that a healthy program must reach, as learned from the fault-free runs with the same number of live instances.
/// </summary>
/// <param name="Least">The minimum count of each kind of ephemeral and watch.</param>
/// <param name="MovingQueues">The parent path patterns under which no ephemeral is long-lived.</param>
/// <param name="MostPerInstance">The most ephemerals that one instance owns simultaneously, by parent path pattern.</param>
/// <param name="Acts">Whether some instance must print lines that match --acts.</param>
internal sealed record Expectation(
    IReadOnlyDictionary<Holding, int> Least, IReadOnlySet<string> MovingQueues, IReadOnlyDictionary<string, int> MostPerInstance,
    bool Acts)
{
    /// <summary>
    /// The path patterns of the lock queues in which instances repeatedly create ephemerals, each with the longest gap between two
    /// creations.
    /// </summary>
    public IReadOnlyDictionary<string, TimeSpan> RecurringQueues { get; init; } = new Dictionary<string, TimeSpan>();
}

/// <summary>
/// The program's normal behavior, learned from its fault-free runs. Only behavior common to all those runs counts, which filters out
/// coincidences and randomly generated znode names.
/// </summary>
/// <remarks>The constructor precomputes the results, because scanning a busy program's events later would delay the relays.</remarks>
internal sealed class Baseline
{
    private readonly List<Stage> _stages;
    private readonly ILookup<int, RequestPoint> _startPoints;
    private readonly Dictionary<string, int> _mostPerInstance;
    private readonly HashSet<int> _firstActors, _actors;
    private readonly Dictionary<string, TimeSpan> _recurringQueues;
    private readonly ILookup<string, int> _entrants;

    public Baseline(IReadOnlyList<CleanRun> runs)
    {
        List<T> Common<T>(Func<CleanRun, IEnumerable<T>> select) =>
            [.. runs.Select(select).Aggregate(static (common, next) => common.Intersect(next))];

        var stages = Enumerable.Range(0, runs[0].Stages.Count).ToList();
        _stages = stages.ConvertAll(stage => new Stage(
            [.. runs.Select(run => run.Kept(stage))], [.. Common(run => run.MovingQueues(stage).Union(run.ReleasedQueues()))],
            runs.All(run => run.Acts(stage))));
        _recurringQueues = runs.SelectMany(static run => run.RecurringQueues())
            .GroupBy(static queue => queue.Key, static queue => queue.Value)
            .Where(gaps => gaps.Count() == runs.Count)
            .ToDictionary(static gaps => gaps.Key, static gaps => gaps.Max());
        _entrants = Common(run => stages.SelectMany(run.During<RunEvent.Answered>)
            .SelectMany(static answer => answer.EnteredQueues, static (answer, queue) => (Queue: queue, answer.Instance)))
            .ToLookup(static entry => entry.Queue, static entry => entry.Instance);
        _startPoints = Common(static run => run.Points().Where(each => each.At < run.StartedBy(each.Point.Instance))
            .Select(static each => each.Point)).ToLookup(static point => point.Instance);
        _mostPerInstance = MostPerInstance(runs.SelectMany(static run => run.Stages).SelectMany(static samples => samples));
        _firstActors = [.. runs.SelectMany(static run => run.During<RunEvent.Acted>(0)).Select(static act => act.Instance)];
        _actors = [.. Common(static run => run.Events.OfType<RunEvent.Acted>().Select(static act => act.Instance))];
        Plans = [.. Plan.All(stages.Count, Common(static run => run.Points().Select(static each => (each.Point, each.IsWrite))))];
        if (runs.All(static run => run.Stages[0][^1].Watches.Any(static each => each.Watch.IsRewritable)))
            Plans.Add(Plan.Rewrite);
        SpentWatches = Common(static run => run.SpentWatches());
        LongestStart = runs.Max(static run => run.LongestStart());
        LongestCycle = runs.Select(static run => run.LongestHold()).Concat(_recurringQueues.Values).Max();
        LongestPause = runs.SelectMany(run => stages.Select(run.ActGap).Concat(stages.Select(run.LongestTurn))).Max();
        HasSubject = runs.All(static run => run.Acts(0) || run.Kept(0).Count > 0
            || run.Events.Any(static each => each is RunEvent.Sent { Request.CreatesEphemeral: true }));
    }

    public List<Plan> Plans { get; }

    /// <summary>The longest gap in the fault-free runs between two --acts lines, or between two handovers of a contended lock.</summary>
    public TimeSpan LongestPause { get; }

    /// <summary>
    /// The longest time in the fault-free runs that a lock was held, or that passed before a repeatedly acquired lock was requested again.
    /// </summary>
    public TimeSpan LongestCycle { get; }

    /// <summary>The longest time that an instance takes to start.</summary>
    public TimeSpan LongestStart { get; }

    /// <summary>The watches that fire even without a fault, and are not set again.</summary>
    public List<Holding> SpentWatches { get; }

    /// <summary>Whether there is anything to check: the program prints --acts lines, creates ephemerals or keeps watches set.</summary>
    public bool HasSubject { get; }

    /// <summary>Returns the requests that an instance sends while it starts.</summary>
    public IEnumerable<RequestPoint> StartPoints(int instance) => _startPoints[instance];

    /// <summary>Returns whether the given instance printed an --acts line in a fault-free run, before any instance was killed.</summary>
    public bool ActsAtFirst(int instance) => _firstActors.Contains(instance);

    /// <summary>Returns what to expect of the instances that have not been stopped.</summary>
    /// <remarks>
    /// The survivors and their roles may differ from the fault-free runs. An instance is never expected to have more ephemerals or watches
    /// than it had in those runs.
    /// </remarks>
    public Expectation Expect(IReadOnlyCollection<int> instances)
    {
        var stage = _stages[^instances.Count];
        int Usual(Holding holding) => stage.Kept.Min(kept => kept.Count(each => each.Holding == holding));
        int Ever(int instance, Holding holding) =>
            _stages.SelectMany(static any => any.Kept).Max(kept => kept.Count(each => each == (instance, holding)));
        var least = stage.Kept[0].Select(static each => each.Holding).Distinct()
            .Select(holding => KeyValuePair.Create(holding, Math.Min(Usual(holding), instances.Sum(instance => Ever(instance, holding)))))
            .Where(static each => each.Value > 0);
        return new(least.ToDictionary(), stage.MovingQueues, _mostPerInstance, stage.Acts && _actors.Overlaps(instances))
        {
            RecurringQueues = _recurringQueues.Where(queue => _entrants[queue.Key].Any(instances.Contains)).ToDictionary(),
        };
    }

    private static Dictionary<string, int> MostPerInstance(IEnumerable<Sample> samples) => samples
        .SelectMany(static sample => sample.Ephemerals.CountBy(static each => (each.Instance, Parent: Shapes.Parent(each.Path))))
        .GroupBy(static owned => Shapes.Of(owned.Key.Parent), static owned => owned.Value)
        .ToDictionary(static counts => counts.Key, static counts => counts.Max());

    /// <summary>
    /// What the fault-free runs observed with a particular number of live instances. <paramref name="Kept"/> lists the long-lived
    /// ephemerals and watches of each run.
    /// </summary>
    private sealed record Stage(List<List<(int Instance, Holding Holding)>> Kept, HashSet<string> MovingQueues, bool Acts);
}
