namespace Quorate.Cli.Chaos;

/// <summary>The record of a run without a fault.</summary>
/// <param name="Events">Its events, in their order.</param>
/// <param name="Stages">For each stage, a few seconds of steady-state samples. In stage n, n instances have been stopped.</param>
internal sealed record CleanRun(IReadOnlyList<RunEvent> Events, IReadOnlyList<IReadOnlyList<Sample>> Stages)
{
    /// <summary>The number of --acts lines needed to show that the line repeats, and at what interval.</summary>
    public const int ActsNeeded = 3;

    /// <summary>The time from the first sample of the first stage to the last sample of the last stage.</summary>
    public TimeSpan ObservedTime => Stages[^1][^1].At - Stages[0][0].At;

    /// <summary>Returns the events between the first and the last sample of a stage.</summary>
    public IEnumerable<T> During<T>(int stage) where T : RunEvent =>
        Events.OfType<T>().Where(each => each.At >= Stages[stage][0].At && each.At <= Stages[stage][^1].At);

    public bool Acts(int stage) => During<RunEvent.Acted>(stage).Count() >= ActsNeeded;

    /// <summary>
    /// Returns the longest time in the given stage during which no instance printed an --acts line. The time before the first such line is
    /// ignored.
    /// </summary>
    public TimeSpan ActGap(int stage)
    {
        List<TimeSpan> times = [.. During<RunEvent.Acted>(stage).Select(static act => act.At), Stages[stage][^1].At];
        return Acts(stage) ? LongestGap(times) : TimeSpan.Zero;
    }

    /// <summary>Returns the longest time that one ephemeral stayed at the head of an advancing queue during a stage.</summary>
    public TimeSpan LongestTurn(int stage)
    {
        var moving = MovingQueues(stage).ToHashSet();
        return Stages[stage]
            .SelectMany(static sample => sample.Firsts(), static (sample, first) => (sample.At, First: first))
            .Where(each => moving.Contains(Shapes.OfParent(each.First.Path)))
            .GroupBy(static each => each.First, static each => each.At)
            .Select(static times => times.Max() - times.Min()).DefaultIfEmpty().Max();
    }

    /// <summary>
    /// Returns the points at which a fault can be injected: the first request of each kind, per instance and stage, with the time it was
    /// sent.
    /// </summary>
    public IEnumerable<(RequestPoint Point, bool IsWrite, TimeSpan At)> Points()
    {
        HashSet<RequestPoint> seen = [];
        var stage = 0;
        foreach (var happened in Events)
        {
            if (happened is RunEvent.Killed { IsForGood: true })
                stage++;
            if (happened is not RunEvent.Sent { Request: { Path: ['/', ..] } request } || Shapes.IsSystem(request.Path))
                continue;
            var point = RequestPoint.Of(happened.Instance, stage, request);
            if (seen.Add(point))
                yield return (point, request.IsWrite, happened.At);
        }
    }

    /// <summary>
    /// Returns when the given instance finished starting. Instances start one at a time, so this is when the next one was launched or, for
    /// the last instance, when the first stage began.
    /// </summary>
    public TimeSpan StartedBy(int instance) =>
        Events.FirstOrDefault(each => each is RunEvent.Started && each.Instance == instance + 1)?.At ?? Stages[0][0].At;

    /// <summary>Returns the ephemerals and watches held throughout a stage, except those that the program gives up voluntarily.</summary>
    public List<(int Instance, Holding Holding)> Kept(int stage)
    {
        var samples = Stages[stage];
        var deleted = Events.OfType<RunEvent.Sent>().Where(sent => sent.At >= samples[0].At)
            .SelectMany(static sent => sent.Request.Operations).Where(static operation => operation.Op == OpCode.Delete)
            .Select(static operation => operation.Path).ToHashSet();
        var oneOff = OneOffWatches();
        var watches = samples[0].Watches.Where(each => samples.All(sample => sample.Watches.Contains(each)))
            .Where(each => each.Watch.CanBeExpected && !oneOff.Contains(Holding.Of(each.Watch)));
        return [.. new Sample(default, [.. Lasting(stage).Where(each => !deleted.Contains(each.Path))], [.. watches]).Holdings()];
    }

    /// <summary>
    /// Returns the path patterns of the lock queues that kept advancing during the given stage: parent znodes under which ephemerals were
    /// repeatedly created and deleted, and none lasted the whole stage.
    /// </summary>
    public IEnumerable<string> MovingQueues(int stage) => During<RunEvent.Answered>(stage)
        .SelectMany(static answer => answer.EnteredQueues)
        .CountBy(static shape => shape)
        .Where(created => created.Value > 1 && created.Value > Growth(stage, created.Key))
        .Select(static created => created.Key)
        .Except(Lasting(stage).Select(static ephemeral => Shapes.OfParent(ephemeral.Path)));

    /// <summary>
    /// Returns the path patterns of the locks that the program releases on its own: parent znodes under which an ephemeral was deleted
    /// before any instance was killed, and none lasted a whole stage.
    /// </summary>
    /// <remarks>Unlike <c>MovingQueues</c>, this includes a lock that is acquired too rarely to be seen during a stage.</remarks>
    public IEnumerable<string> ReleasedQueues()
    {
        var last = Stages[0][^1];
        return Events.OfType<RunEvent.Answered>().Where(answer => answer.At <= last.At)
            .SelectMany(static answer => answer.EnteredQueues)
            .CountBy(static shape => shape)
            .Where(created => created.Value > last.Ephemerals.Count(each => Shapes.OfParent(each.Path) == created.Key))
            .Select(static created => created.Key)
            .Except(Enumerable.Range(0, Stages.Count).SelectMany(Lasting).Select(static ephemeral => Shapes.OfParent(ephemeral.Path)));
    }

    /// <summary>
    /// Returns the lock queues in which some instance repeatedly created ephemerals in every stage, each with the longest gap between two
    /// creations.
    /// </summary>
    public Dictionary<string, TimeSpan> RecurringQueues()
    {
        var stages = Enumerable.Range(0, Stages.Count).Select(EntryGaps).ToList();
        return ReleasedQueues().Where(queue => stages.TrueForAll(gaps => gaps.Contains(queue)))
            .ToDictionary(static queue => queue, queue => stages.Max(gaps => gaps[queue].Max()));
    }

    /// <summary>
    /// Returns whether the latest stage should be observed for longer, because a lock that was used earlier has not yet been seen to be
    /// acquired repeatedly in it.
    /// </summary>
    public bool MayShowMoreQueues()
    {
        var candidates = Stages.Count == 1 ? ReleasedQueues() : new CleanRun(Events, [.. Stages.SkipLast(1)]).RecurringQueues().Keys;
        return candidates.Except(RecurringQueues().Keys).Any();
    }

    /// <summary>Returns the longest lifetime of an ephemeral in <see cref="ReleasedQueues"/>, including during startup.</summary>
    public TimeSpan LongestHold()
    {
        var queues = ReleasedQueues().ToHashSet();
        Dictionary<string, TimeSpan> createdAt = [];
        List<TimeSpan> holds = [TimeSpan.Zero];
        foreach (var answer in Events.OfType<RunEvent.Answered>())
        {
            if (answer.EnteredQueues.Any(queues.Contains))
                createdAt[answer.Reply.Created[^1]] = answer.At;
            else if (answer.Request.Op == OpCode.Delete && createdAt.Remove(answer.Request.Path, out var created))
                holds.Add(answer.At - created);
        }
        return holds.Max();
    }

    /// <summary>Returns the watches that have fired and were not set again.</summary>
    public IEnumerable<Holding> SpentWatches()
    {
        var spent = new SpentWatches();
        foreach (var happened in Events)
            spent.Observe(happened);
        return spent.OverdueAt(Stages[^1][^1].At);
    }

    /// <summary>Returns the longest time that an instance has taken to start.</summary>
    public TimeSpan LongestStart() => Events.OfType<RunEvent.Started>().DistinctBy(static start => start.Instance)
        .Max(start => StartedBy(start.Instance) - start.At);

    /// <summary>Returns whether the program may still have been starting during the first stage, leaving the baseline incomplete.</summary>
    /// <remarks>
    /// This is assumed if an instance gained an ephemeral or watch during the first stage, or if the run ends with a kind of ephemeral or
    /// watch that the first sample lacked.
    /// </remarks>
    public bool MayHaveStartedLate()
    {
        var atFirst = SteadyHoldings(Stages[0][0]);
        var hasGained = SteadyHoldings(Stages[0][^1]).Except(atFirst).Any();
        var endsWithNew = SteadyHoldings(Stages[^1][^1]).Exists(last => !atFirst.Exists(first => first.Holding == last.Holding));
        return hasGained || endsWithNew;
    }

    /// <summary>
    /// For each lock queue, returns each instance's longest gap between creating two ephemerals in it during the given stage. Instances
    /// that had stopped using the queue by the end of the stage are omitted.
    /// </summary>
    private ILookup<string, TimeSpan> EntryGaps(int stage) => During<RunEvent.Answered>(stage)
        .SelectMany(static answer => answer.EnteredQueues, static (answer, queue) => (Queue: queue, answer.Instance, answer.At))
        .GroupBy(static entry => (entry.Queue, entry.Instance), static entry => entry.At)
        .Where(static times => times.Count() > 1)
        .Select(static times => (times.Key.Queue, Gap: LongestGap([.. times]), Last: times.Last()))
        .Where(each => Stages[stage][^1].At - each.Last <= each.Gap * 2)
        .ToLookup(static each => each.Queue, static each => each.Gap);

    private static TimeSpan LongestGap(List<TimeSpan> times) => times.Zip(times.Skip(1), static (earlier, later) => later - earlier).Max();

    /// <summary>Returns a sample's ephemerals and watches, except the short-lived ones that belong to a queue.</summary>
    private List<(int Instance, Holding Holding)> SteadyHoldings(Sample sample)
    {
        var moving = MovingQueues(0).ToHashSet();
        var ephemerals = sample.Ephemerals.Where(each => !moving.Contains(Shapes.OfParent(each.Path)));
        var watches = sample.Watches.Where(static each => each.Watch.CanBeExpected);
        return [.. new Sample(sample.At, [.. ephemerals], [.. watches]).Holdings()];
    }

    /// <summary>Returns the net change, during a stage, in the number of ephemerals under parents that match a pattern.</summary>
    private int Growth(int stage, string shape)
    {
        int Count(Sample sample) => sample.Ephemerals.Count(each => Shapes.OfParent(each.Path) == shape);
        return Count(Stages[stage][^1]) - Count(Stages[stage][0]);
    }

    private IEnumerable<Ephemeral> Lasting(int stage) => Stages[stage][0].Ephemerals.Intersect(Stages[stage][^1].Ephemerals);

    /// <summary>
    /// Returns the watches that some instance did not set again after they fired or were removed. The program evidently does not need them
    /// permanently, so they are not required after a fault.
    /// </summary>
    private HashSet<Holding> OneOffWatches()
    {
        HashSet<(int Instance, Holding Holding)> ended = [];
        foreach (var happened in Events)
            if (happened is RunEvent.Notified notified)
                ended.UnionWith(notified.Ended.Select(watch => (happened.Instance, Holding.Of(watch))));
            else if (happened is RunEvent.Sent { Request: { Op: OpCode.RemoveWatches } removal })
                ended.UnionWith(removal.Watches.Select(watch => (happened.Instance, Holding.Of(watch))));
            else if (happened is RunEvent.Sent sent)
                ended.ExceptWith(sent.Request.Watches.Select(watch => (happened.Instance, Holding.Of(watch))));
        return [.. ended.Select(static each => each.Holding)];
    }
}
