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

    private static readonly Comparer<Callee<T>> ById =
        Comparer<Callee<T>>.Create(static (a, b) => string.CompareOrdinal(a.Listing.Id, b.Listing.Id));

    private readonly List<Callee<T>> _listed = [];
    private readonly List<Callee<T>> _unlisted = [];
    private readonly Dictionary<string, Callee<T>> _byId = [];
    private readonly ListedAddresses _addresses = new();
    private List<Callee<T>>? _callees;

    /// <summary>
    /// The listed instances, sorted by id, then the unlisted ones. Draining instances are excluded. It is a different object after each
    /// change, so a reader can tell whether what it has derived is still valid.
    /// </summary>
    public IReadOnlyList<Callee<T>> Callees => _callees ??= [.. _listed, .. _unlisted];

    /// <summary>The instances that have left the registry, newest first.</summary>
    public IReadOnlyList<Callee<T>> Unlisted => _unlisted;

    public bool IsEmpty => _byId.Count == 0;

    /// <summary>When <see cref="UpdateUnlisted"/> is due.</summary>
    public Instant NextDeadline { get; private set; } = Instant.Never;

    public Callee<T>? Find(string id) => _byId.GetValueOrDefault(id);

    /// <summary>
    /// Updates the table from a change of the instance list, without visiting the other listed instances. Returns the addresses of newly
    /// added instances.
    /// </summary>
    /// <param name="changed">The new and the changed instances, including those that drain.</param>
    /// <param name="removed">The ids of the instances that have left the registry.</param>
    /// <param name="isConfirmed">False if the list may be stale, because it comes from the disk cache or from a read-only member.</param>
    /// <param name="now">The time.</param>
    public List<string> Update(IReadOnlyList<Listing<T>> changed, IReadOnlyList<string> removed, bool isConfirmed, Instant now)
    {
        var added = new List<string>();
        foreach (var listing in changed)
        {
            _addresses.Set(listing.Id, listing.Addresses);
            if (listing.Status == ServiceStatus.Draining)
                RemoveDrained(listing.Id);
            else if (AddOrUpdate(listing, isConfirmed))
                added.AddRange(listing.Addresses);
        }
        _unlisted.RemoveAll(static callee => callee.Presence == Presence.Listed);
        Unlist(removed, now);
        RemoveUnlisted(callee => !IsWorthKeeping(callee));
        while (_unlisted.Count > UnlistedMax)
        {
            _byId.Remove(_unlisted[^1].Listing.Id);
            _unlisted.RemoveAt(_unlisted.Count - 1);
        }
        UpdateUnlisted(now);
        return added;
    }

    /// <summary>Removes an instance that has shut down gracefully, even if the table never saw its Draining status.</summary>
    public void RemoveDrained(string id)
    {
        if (!_byId.Remove(id, out var callee))
            return;
        _callees = null;
        if (callee.Presence == Presence.Listed)
            _listed.RemoveAt(_listed.BinarySearch(callee, ById));
        else
            _unlisted.Remove(callee);
    }

    /// <summary>
    /// Removes the instances that have left the registry and whose address another service has since registered, so that calls do not reach
    /// the wrong service. Returns whether any were removed.
    /// </summary>
    public bool RemoveReused(HashSet<string> addresses) => RemoveUnlisted(callee => addresses.Overlaps(callee.Listing.Addresses));

    /// <summary>
    /// Reviews the instances that have left the registry: removes those that have timed out, and marks the rest as suspects (still
    /// callable) if too many have vanished. Call it at <see cref="NextDeadline"/>, and whenever an instance is ejected or restored.
    /// </summary>
    public void UpdateUnlisted(Instant now)
    {
        _callees = null;
        RemoveUnlisted(callee => EndOf(callee) <= now);
        var gone = 0;
        foreach (var callee in _unlisted)
            if (callee is { Presence: Presence.Vanished } or { Presence: Presence.Suspect, IsEjected: false })
                gone++;
        var haveTooManyGone = !HasWorking(2 * gone);
        NextDeadline = Instant.Never;
        foreach (var callee in _unlisted)
        {
            if (haveTooManyGone)
                callee.Presence = Presence.Suspect;
            NextDeadline = Instant.Earlier(NextDeadline, EndOf(callee));
        }
        Invariant.Holds(_byId.Count == _listed.Count + _unlisted.Count);
    }

    /// <summary>Lists an instance. Returns true if it was unknown.</summary>
    private bool AddOrUpdate(Listing<T> listing, bool isConfirmed)
    {
        var known = Find(listing.Id);
        var callee = known ?? (_byId[listing.Id] = new(listing));
        if (known is not { Presence: Presence.Listed })
            _listed.Insert(~_listed.BinarySearch(callee, ById), callee);
        if (callee.Listing.Created != listing.Created)
            callee.Restore();   // the znode was recreated, possibly by a new process, so forget the earlier failures
        callee.Listing = listing;
        callee.Presence = Presence.Listed;
        callee.IsConfirmed |= isConfirmed;
        return known is null;
    }

    private void Unlist(IReadOnlyList<string> ids, Instant now)
    {
        var vanished = new List<Callee<T>>();
        foreach (var id in ids)
        {
            _addresses.Remove(id);
            if (Find(id) is not { Presence: Presence.Listed } callee)
                continue;
            _listed.RemoveAt(_listed.BinarySearch(callee, ById));
            callee.Presence = Presence.Vanished;
            callee.VanishedAt = now;
            vanished.Add(callee);
        }
        _unlisted.InsertRange(0, vanished);
    }

    private bool IsWorthKeeping(Callee<T> unlisted) =>
        (unlisted.IsConfirmed || _listed.Count == 0) && !_addresses.ContainsAny(unlisted.Listing.Addresses);

    private bool RemoveUnlisted(Predicate<Callee<T>> isRemoved)
    {
        if (_unlisted.RemoveAll(callee => isRemoved(callee) && _byId.Remove(callee.Listing.Id)) == 0)
            return false;
        _callees = null;
        return true;
    }

    /// <summary>Whether at least the given number of listed instances are ready and not ejected.</summary>
    private bool HasWorking(int count)
    {
        for (var i = 0; i < _listed.Count && count > 0; i++)
            if (_listed[i] is { IsEjected: false, Listing.Status: ServiceStatus.Ready })
                count--;
        return count == 0;
    }

    private Instant EndOf(Callee<T> callee) => callee.Presence switch
    {
        Presence.Vanished when settings.VanishWindow < settings.SuspectTimeout => callee.VanishedAt + settings.VanishWindow,
        _ => callee.VanishedAt + settings.SuspectTimeout,
    };
}
