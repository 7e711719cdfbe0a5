using Quorate.Kernel.Discovery;

namespace Quorate.Simulation.Checking;

/// <summary>
/// Checks one service discovery client (the caller): its calls to a reachable service instance must keep succeeding, whatever happens to
/// the registry. The checker sees the instance lists that the caller reads, the calls that it makes, and whether each instance would
/// answer, but none of the caller's internal state.
/// </summary>
/// <param name="settings">The settings of the caller. All times are by its clock.</param>
/// <param name="answers">Returns whether the instance with a number would answer now.</param>
/// <param name="report">Reports a violation.</param>
internal sealed class CallContinuity(DiscoverySettings settings, Func<int, bool> answers, Action<string> report)
{
    /// <summary>
    /// How many consecutive calls may skip a healthy instance before that is a violation. It is high enough to outlast the load balancer's
    /// longest ejection of an instance, and to rule out bad luck in random selection.
    /// </summary>
    private const int PassesMax = 400;

    private readonly SortedDictionary<int, Known> _known = [];

    private sealed class Known
    {
        public required Listing<int> Listing { get; set; }

        public Instant VanishedAt { get; set; } = Instant.Never;

        public bool IsListed => VanishedAt == Instant.Never;

        /// <summary>
        /// Whether the caller has had to fall back on this instance since it vanished from the registry. If so, the caller must remember it
        /// for longer.
        /// </summary>
        public bool IsNeeded { get; set; }

        /// <summary>When the last call to the instance failed; null if the last call succeeded.</summary>
        public Instant? FailedAt { get; set; }

        public int Passes { get; set; }
    }

    /// <summary>Updates the known service instances from an instance list that the caller has read from the registry.</summary>
    public void Listed(IReadOnlyList<Listing<int>> listings, Instant now)
    {
        foreach (var (number, known) in _known)
            if (known.IsListed && listings.All(listing => listing.Value != number))
                (known.VanishedAt, known.IsNeeded) = (now, listings.Count == 0);
        foreach (var listing in listings)
            if (listing.Status == ServiceStatus.Draining)
                Drained(listing.Value);
            else if (_known.TryGetValue(listing.Value, out var known) && known.IsListed && known.Listing.Created == listing.Created)
                known.Listing = listing;
            else
                _known[listing.Value] = new() { Listing = listing };
    }

    /// <summary>Forgets an instance once the caller has learned of its graceful shutdown.</summary>
    public void Drained(int number) => _known.Remove(number);

    /// <summary>
    /// Checks the caller's choice of instances for one service call. <paramref name="tried"/> lists them in the order tried.
    /// </summary>
    public void Called(List<int> tried, bool isAnswered, Instant now)
    {
        foreach (var (number, known) in _known)
        {
            var isOwed = now < known.VanishedAt + (known.IsNeeded ? settings.SuspectTimeout : settings.VanishWindow);
            if (!isAnswered && isOwed && answers(number))
                report($"failed a call, although client {number} would have answered.");
            known.Passes = IsPreferred(known) && answers(number) && !tried.Contains(number) ? known.Passes + 1 : 0;
            if (known.Passes > PassesMax)
                report($"has passed over client {number} in {PassesMax} calls, although it is listed and would have answered.");
        }
        foreach (var number in tried)
            if (!_known.TryGetValue(number, out var known) || now >= known.VanishedAt + settings.SuspectTimeout)
                report($"called client {number}, which has drained or vanished long ago.");
            else
            {
                if (number == tried[0] && IsAvoided(known, now)
                    && _known.Values.Any(static other => IsReady(other) && other.FailedAt is null))
                    report($"called client {number}, which is not ready or has just failed, although another one works.");
                (known.FailedAt, known.IsNeeded) = (isAnswered && number == tried[^1] ? null : now, !known.IsListed);
            }
    }

    private static bool IsReady(Known known) => known is { IsListed: true, Listing.Status: ServiceStatus.Ready };

    private bool IsPreferred(Known known) => IsReady(known) && (settings.Zone is null || settings.Zone == known.Listing.Zone);

    private bool IsAvoided(Known known, Instant now) =>
        known.Listing.Status != ServiceStatus.Ready || now < known.FailedAt + settings.EjectionTime;
}
