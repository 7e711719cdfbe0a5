namespace Quorate.Cli.Chaos;

/// <summary>Decides, from the samples taken after a fault, whether the program has returned to its baseline behavior.</summary>
/// <param name="expected">The baseline behavior.</param>
/// <param name="window">
/// How long the program must behave normally to count as recovered. It exceeds the usual gap between two --acts lines.
/// </param>
/// <param name="patience">How long recovery may take. A problem is reported once it has persisted for half of this time.</param>
internal sealed class Recovery(Expectation expected, TimeSpan window, TimeSpan patience)
{
    private readonly List<Sample> _samples = [];
    private TimeSpan? _normalSince;

    /// <summary>The findings: empty if the program has recovered, and null while it is too early to tell.</summary>
    public IReadOnlyList<Finding>? Verdict { get; private set; }

    /// <summary>Processes the next sample, and sets <c>Verdict</c> once the outcome is clear.</summary>
    /// <param name="sample">The sample.</param>
    /// <param name="lastAct">When a live instance last printed an --acts line; null if none has.</param>
    public void Observe(Sample sample, TimeSpan? lastAct)
    {
        _samples.Add(sample);
        var elapsed = sample.At - _samples[0].At;
        var isNormal = elapsed >= window && !Missing([sample]).Any() && !Problems(window, lastAct).Any();
        _normalSince = isNormal ? _normalSince ?? sample.At : null;
        // Declare recovery only after a full window of normal samples, because an orphaned lock znode is not detected until it has been at
        // the head of its queue for that long.
        if (sample.At - _normalSince >= window)
            Verdict = [];
        else if (elapsed >= patience && !isNormal)
            Verdict = DecideAfterPatience(elapsed, lastAct);
    }

    /// <summary>
    /// Decides the verdict once the recovery timeout (<c>patience</c>) has passed, by returning the problems that have lasted for half of
    /// it. If there are none, returns null to keep observing, since a problem may have begun late. After twice the timeout, the run passes.
    /// </summary>
    private List<Finding>? DecideAfterPatience(TimeSpan elapsed, TimeSpan? lastAct)
    {
        List<Finding> lasting = [.. Problems(patience / 2, lastAct)];
        return lasting.Count > 0 || elapsed >= patience * 2 ? lasting : null;
    }

    /// <summary>Returns the problems that persisted throughout the last <paramref name="time"/>.</summary>
    private IEnumerable<Finding> Problems(TimeSpan time, TimeSpan? lastAct)
    {
        var since = _samples[^1].At - time;
        var samples = _samples[Math.Max(0, _samples.FindLastIndex(sample => sample.At <= since))..];
        var hasActed = lastAct >= since;
        List<Finding> stalls = [];
        if (expected.Acts && !hasActed)
            stalls.Add(new(FindingKind.NobodyActs, "No instance prints a line matching --acts anymore."));
        stalls.AddRange(Orphans(samples));
        // Report an abandoned lock queue only if neither finding above applies, because it would merely be a symptom of them.
        if (stalls.Count == 0)
            stalls.AddRange(AbandonedQueues(since));
        return stalls.Concat(Missing(samples));
    }

    private IEnumerable<Finding> AbandonedQueues(TimeSpan since)
    {
        var latest = _samples[^1];
        foreach (var (queue, gap) in expected.RecurringQueues)
        {
            var entered = latest.LastEntries.GetValueOrDefault(queue);
            var isAfterFault = entered > _samples[0].At;
            var isRecent = entered >= since || entered >= latest.At - gap * 2;
            if (!isAfterFault || !isRecent)
                yield return new(
                    FindingKind.QueueAbandoned,
                    $"No instance creates an ephemeral in {queue}. Without a fault, one does at least every {gap.TotalSeconds:0.0#} s.");
        }
    }

    private IEnumerable<Finding> Missing(List<Sample> samples)
    {
        foreach (var (holding, least) in expected.Least)
        {
            var most = samples.Max(sample => sample.Holdings().Count(each => each.Holding == holding));
            if (most < least)
                yield return new(
                    holding.Watch is null ? FindingKind.EphemeralMissing : FindingKind.WatchMissing,
                    $"The run ended with {holding.Describe(most)}, compared with {least} without a fault.");
        }
    }

    /// <summary>
    /// Finds orphaned lock znodes. An ephemeral is an orphan if it stays at the head of its queue although the queue normally advances, or
    /// although its owner has queued another znode behind it.
    /// </summary>
    private IEnumerable<Finding> Orphans(List<Sample> samples)
    {
        foreach (var first in samples[0].Firsts())
        {
            if (!samples.TrueForAll(sample => sample.Ephemerals.Contains(first)))
                continue;
            var parent = Shapes.Parent(first.Path);
            var usual = expected.MostPerInstance.GetValueOrDefault(Shapes.Of(parent), int.MaxValue);
            // Count the samples in which the owner has more znodes in this queue than usual. Not all samples need to show that, because an
            // owner that acquires with a timeout periodically deletes and recreates its waiting znode.
            var surplus = samples.Count(sample =>
                sample.Ephemerals.Count(each => each.Instance == first.Instance && Shapes.Parent(each.Path) == parent) > usual);
            var orphan = $"{first.Path} (owned by instance {first.Instance})";
            if (Shapes.IsSequential(first.Path) && surplus * 3 > samples.Count)
                yield return new(FindingKind.Orphan, $"{orphan} is stuck at the head of the queue, and its owner is waiting behind it.");
            else if (expected.MovingQueues.Contains(Shapes.Of(parent)))
                yield return new(FindingKind.Orphan, $"{orphan} was left behind. Without a fault, no znode remains there.");
        }
    }
}
