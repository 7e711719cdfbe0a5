namespace Quorate.Kernel.Discovery;

/// <summary>
/// The service instances that a caller may use: those in the registry, and those that have left it but may still be running.
/// </summary>
/// <remarks>
/// An instance's znode vanishes when the instance dies, but also when it merely loses contact with the cluster. The caller cannot tell the
/// two apart. If at most a third of the usable instances vanish, the caller trusts the registry and stops calling them. If more vanish,
/// they become suspects: the caller keeps calling them, and the outcomes show whether they are alive.
/// </remarks>
internal sealed class InstanceTable<T>(DiscoverySettings settings)
{
    /// <summary>
    /// The maximum number of instances to remember after they have left the registry. A limit is needed because a crash-looping service
    /// registers under a new id on each restart.
    /// </summary>
    public const int UnlistedMax = 10_000;

    private List<Callee<T>> _callees = [];

    /// <summary>The listed instances in registry order, then the unlisted ones, newest first. Draining instances are excluded.</summary>
    public IReadOnlyList<Callee<T>> Callees => _callees;

    /// <summary>When <see cref="UpdateUnlisted"/> is due.</summary>
    public Instant NextDeadline { get; private set; } = Instant.Never;

    /// <summary>Updates the table from the registry's current instance list. Returns the addresses of newly added instances.</summary>
    /// <param name="listings">All instances, including those that drain.</param>
    /// <param name="isConfirmed">False if the list may be stale, because it comes from the disk cache or from a read-only member.</param>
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
                callee.Restore();   // the znode was recreated, possibly by a new process, so forget the earlier failures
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

    /// <summary>Removes an instance that has shut down gracefully, for the case that <c>Update</c> never saw its Draining status.</summary>
    public void RemoveDrained(string id) => _callees.RemoveAll(callee => callee.Listing.Id == id);

    /// <summary>
    /// Removes the instances that have left the registry and whose address another service has since registered, so that calls do not reach
    /// the wrong service. Returns whether any were removed.
    /// </summary>
    public bool RemoveReused(HashSet<string> addresses) =>
        _callees.RemoveAll(callee => callee.Presence != Presence.Listed && addresses.Overlaps(callee.Listing.Addresses)) > 0;

    /// <summary>
    /// Reviews the instances that have left the registry: removes those that have timed out, and marks the rest as suspects (still
    /// callable) if too many have vanished. Call it at <see cref="NextDeadline"/>, and whenever an instance is ejected or restored.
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
