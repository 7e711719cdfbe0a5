namespace Quorate.Kernel.Discovery;

/// <summary>The instances of a service that a caller may use: those that the registry lists, and the suspects.</summary>
/// <remarks>
/// A znode vanishes when its instance dies, but also when the instance merely loses contact with the cluster. The caller cannot tell the
/// two apart. So it trusts the registry as long as the vanished instances are at most a third of those that it could call. Beyond that they
/// become suspects, and the caller's own calls show whether they are alive.
/// </remarks>
internal sealed class InstanceTable<T>(DiscoverySettings settings)
{
    /// <summary>The maximum number of unlisted instances to keep. A crash-looping service leaves a new id behind on each restart.</summary>
    public const int UnlistedMax = 10_000;

    private List<Callee<T>> _callees = [];

    /// <summary>The listed instances in registry order, then the unlisted ones, newest first. Draining instances are excluded.</summary>
    public IReadOnlyList<Callee<T>> Callees => _callees;

    /// <summary>When <see cref="UpdateUnlisted"/> is due.</summary>
    public Instant NextDeadline { get; private set; } = Instant.Never;

    /// <summary>Replaces the list. Returns the addresses of the instances that are new.</summary>
    /// <param name="listings">All instances, including those that drain.</param>
    /// <param name="isConfirmed">False for a list from the disk or from a read-only member.</param>
    /// <param name="now">The time.</param>
    public List<string> Update(IReadOnlyList<Listing<T>> listings, bool isConfirmed, Instant now)
    {
        var former = _callees;
        var unlisted = new Dictionary<string, Callee<T>>();
        var listedAddresses = new HashSet<string>();
        var added = new List<string>();
        foreach (var callee in former)
            unlisted.Add(callee.Listing.Id, callee);
        _callees = new(listings.Count);
        foreach (var listing in listings)
        {
            listedAddresses.UnionWith(listing.Addresses);
            unlisted.Remove(listing.Id, out var callee);
            if (listing.Status == ServiceStatus.Draining)
                continue;
            if (callee is null)
                added.AddRange(listing.Addresses);
            else if (callee.Listing.Created != listing.Created)
                callee.Restore();   // it may be a new process
            callee ??= new(listing);
            callee.Listing = listing;
            callee.Presence = Presence.Listed;
            callee.IsConfirmed = callee.IsConfirmed || isConfirmed;
            _callees.Add(callee);
        }
        var listed = _callees.Count;
        foreach (var callee in former)
        {
            if (!unlisted.ContainsKey(callee.Listing.Id) || listedAddresses.Overlaps(callee.Listing.Addresses))
                continue;
            var isWorthKeeping = callee.IsConfirmed || listed == 0;
            if (!isWorthKeeping || _callees.Count - listed >= UnlistedMax)
                continue;
            if (callee.Presence == Presence.Listed)
            {
                callee.Presence = Presence.Vanished;
                callee.VanishedAt = now;
            }
            _callees.Add(callee);
        }
        Invariant.Holds(_callees.Count - listed <= UnlistedMax);
        UpdateUnlisted(now);
        return added;
    }

    /// <summary>Forgets an instance that has shut down gracefully, although no list has shown it as draining.</summary>
    public void RemoveDrained(string id) => _callees.RemoveAll(callee => callee.Listing.Id == id);

    /// <summary>Forgets the unlisted instances at addresses that another service has registered. Returns whether there were any.</summary>
    public bool RemoveReused(HashSet<string> addresses) =>
        _callees.RemoveAll(callee => callee.Presence != Presence.Listed && addresses.Overlaps(callee.Listing.Addresses)) > 0;

    /// <summary>
    /// Forgets the unlisted instances that have timed out, and decides which of the rest are suspects. Call it at
    /// <see cref="NextDeadline"/>, and when an ejection begins or ends.
    /// </summary>
    public void UpdateUnlisted(Instant now)
    {
        _callees.RemoveAll(callee => EndOf(callee) <= now);
        var gone = 0;
        var working = 0;
        foreach (var callee in _callees)
            if (callee is { Presence: Presence.Vanished } or { Presence: Presence.Suspect, IsEjected: false })
                gone++;
            else if (callee is { IsEjected: false, Listing.Status: ServiceStatus.Ready })
                working++;
        NextDeadline = Instant.Never;
        foreach (var callee in _callees)
        {
            if (callee.Presence == Presence.Vanished && 2 * gone > working)
                callee.Presence = Presence.Suspect;
            Invariant.Holds(callee.Listing.Status != ServiceStatus.Draining);
            NextDeadline = Instant.Earlier(NextDeadline, EndOf(callee));
        }
    }

    private Instant EndOf(Callee<T> callee) => callee.Presence switch
    {
        Presence.Listed => Instant.Never,
        Presence.Vanished when settings.VanishWindow < settings.SuspectTimeout => callee.VanishedAt + settings.VanishWindow,
        _ => callee.VanishedAt + settings.SuspectTimeout,
    };
}
