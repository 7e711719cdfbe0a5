namespace Quorate.Tests.EndToEnd.FaultRuns;

/// <summary>
/// Checks that watch events are ordered correctly relative to replies. An event must arrive before any reply that reflects its change, and
/// after every reply that does not. The znode version in a reply therefore determines how many events the client must have received by
/// then.
/// </summary>
internal static class WatchChecker
{
    /// <param name="history">
    /// The recorded client operations, sorted by start time. Each session has its watch in place from its first read onward.
    /// </param>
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
