namespace Quorate.Tests.EndToEnd.FaultRuns;

/// <summary>The checker of locks and elections. Both grant leases, so the same rules hold for them.</summary>
internal static class LeaseChecker
{
    /// <param name="history">The observations in the order of their calls.</param>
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
