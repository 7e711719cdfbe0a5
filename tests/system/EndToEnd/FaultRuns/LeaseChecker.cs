namespace Quorate.Tests.EndToEnd.FaultRuns;

/// <summary>
/// Checks that the holders of a lock or leadership never overlap, that their fencing tokens increase, and that their writes are neither
/// lost nor applied out of token order.
/// </summary>
internal static class LeaseChecker
{
    /// <param name="history">The recorded client operations, sorted by start time.</param>
    public static IEnumerable<Anomaly> Check(IReadOnlyList<Observation> history)
    {
        foreach (var tenures in history.OfType<Tenure>().GroupBy(tenure => tenure.Path))
            foreach (var (earlier, later) in tenures.Zip(tenures.Skip(1)))
                if (later.Call < earlier.Return)
                    yield return new($"Two clients hold {tenures.Key} at the same time.", earlier, later);
                else if (later.Token <= earlier.Token)
                    yield return new($"The fencing token of {tenures.Key} does not grow.", earlier, later);

        foreach (var writes in history.OfType<GuardedWrite>().OrderBy(write => write.Version).GroupBy(write => write.Path))
            foreach (var (earlier, later) in writes.Zip(writes.Skip(1)))
                if (later.Version == earlier.Version)
                    yield return new($"A write of a holder of {writes.Key} is lost.", earlier, later);
                else if (later.Token < earlier.Token)
                    yield return new($"A former holder of {writes.Key} writes after its successor.", earlier, later);
    }
}
