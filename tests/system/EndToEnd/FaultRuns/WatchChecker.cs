namespace Quorate.Tests.EndToEnd.FaultRuns;

/// <summary>
/// The checker of watches. An event arrives before any reply that shows its change, and after all replies that do not. So the version in a
/// reply determines the number of events before it.
/// </summary>
internal static class WatchChecker
{
    /// <param name="history">The observations in the order of their calls. A watch is set at the first read of its session.</param>
    public static IEnumerable<Anomaly> Check(IReadOnlyList<Observation> history)
    {
        foreach (var reads in history.OfType<WatchedRead>().GroupBy(read => read.Session))
        {
            var first = reads.First();
            if (reads.FirstOrDefault(read => read.Events != Due(first, read)) is { } wrong)
                yield return new(
                    wrong.Events < Due(first, wrong) ? "A change is visible before its event." : "A watch has too many events.",
                    first, wrong);
        }
    }

    private static int Due(WatchedRead first, WatchedRead read) =>
        first.IsPersistent ? first.Events + read.Version - first.Version : Math.Min(1, read.Version - first.Version);
}
