namespace Quorate.Tests.EndToEnd.FaultRuns;

/// <summary>
/// Checks the session guarantees: a session's reads never go back in time, and an ephemeral znode exists exactly as long as its session.
/// </summary>
internal static class SessionChecker
{
    /// <param name="history">
    /// The recorded client operations, sorted by start time. Each session has only one request in flight, so this is also the order within
    /// a session.
    /// </param>
    public static IEnumerable<Anomaly> Check(IReadOnlyList<Observation> history)
    {
        var results = history.OfType<Access>().Where(access => access.Kind is not (AccessKind.Unknown or AccessKind.Refused)).ToList();
        foreach (var session in results.GroupBy(access => (access.Session, access.Path)))
            foreach (var (earlier, later) in session.Zip(session.Skip(1)))
                if (later.Version < earlier.Version)
                    yield return new("A session sees an older version than before.", earlier, later);

        var versions = results.ToLookup(access => (access.Path, access.Version));
        foreach (var read in results.Where(access => access.Kind == AccessKind.LocalRead))
            if (versions[(read.Path, read.Version)].FirstOrDefault(access => access.Value != read.Value) is { } other)
                yield return new("A version has two values.", read, other);

        var listings = history.OfType<Listing>().ToList();
        foreach (var ephemeral in history.OfType<Ephemeral>())
            if (CheckLifetime(ephemeral, listings) is { } anomaly)
                yield return anomaly;
    }

    private static Anomaly? CheckLifetime(Ephemeral ephemeral, List<Listing> listings)
    {
        Listing? gone = null;
        foreach (var listing in listings.Where(listing => listing.Call > ephemeral.Return))
            if (!listing.Names.Contains(ephemeral.Name))
            {
                if (listing.Return < ephemeral.AliveUntil)
                    return new("An ephemeral znode is missing while its session must be alive.", ephemeral, listing);
                if (gone is null || listing.Return < gone.Return)
                    gone = listing;
            }
            else if (listing.Call > ephemeral.ClosedAt)
                return new("An ephemeral znode outlives its session.", ephemeral, listing);
            else if (listing.Call > gone?.Return)
                return new("An ephemeral znode returns after its deletion.", ephemeral, gone!, listing);
        return null;
    }
}
