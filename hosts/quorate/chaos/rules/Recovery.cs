namespace Quorate.Cli.Chaos;

/// <summary>Decides, from the samples taken after a fault, whether the program has returned to its baseline behavior.</summary>
/// <param name="expected">What is normal.</param>
/// <param name="window">For how long the stage must look normal. It is longer than the usual pause between two acts.</param>
/// <param name="patience">How long recovery may take. A problem is reported once it has persisted for half of this time.</param>
internal sealed class Recovery(Expectation expected, TimeSpan window, TimeSpan patience)
{
    private readonly List<Sample> _samples = [];
    private TimeSpan? _normalSince;

    /// <summary>The findings: empty if the program has recovered, and null while it is too early to tell.</summary>
    public IReadOnlyList<Finding>? Verdict { get; private set; }

    /// <summary>Takes the next sample.</summary>
    /// <param name="sample">The sample.</param>
    /// <param name="lastAct">When one of the instances that have not been stopped has last acted; null if none has.</param>
    public void Observe(Sample sample, TimeSpan? lastAct)
    {
        _samples.Add(sample);
        var elapsed = sample.At - _samples[0].At;
        var isNormal = elapsed >= window && !Missing([sample]).Any() && !Problems(window, lastAct).Any();
        _normalSince = isNormal ? _normalSince ?? sample.At : null;
        // An orphan is detected only after it has headed its queue for a whole window, so the state must stay normal for that long.
        if (sample.At - _normalSince >= window)
            Verdict = [];
        else if (elapsed >= patience && !isNormal)
            Verdict = DecideAfterPatience(elapsed, lastAct);
    }

    /// <summary>Reports persistent problems. Without any, waits up to twice the patience in case one began late, and then passes.</summary>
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
        // Report abandoned queues only if no missing actor or orphan already explains them.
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

    /// <summary>Finds ephemerals stuck at the head of a queue that normally advances, or that their owner has joined again.</summary>
    private IEnumerable<Finding> Orphans(List<Sample> samples)
    {
        foreach (var first in samples[0].Firsts())
        {
            if (!samples.TrueForAll(sample => sample.Ephemerals.Contains(first)))
                continue;
            var parent = Shapes.Parent(first.Path);
            var usual = expected.MostPerInstance.GetValueOrDefault(Shapes.Of(parent), int.MaxValue);
            // An owner that waits with a timeout leaves the queue periodically, so its extra znode need not be in every sample.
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
