namespace Quorate;

/// <summary>
/// The one view of a service in a registry. An <see cref="InstanceTable{T}"/> and a <see cref="Balancer{T}"/> decide; this class passes
/// lists, calls and the time to them.
/// </summary>
/// <remarks>Lock order: the registry's lock, then the view's. So the view never calls the registry while holding its own lock.</remarks>
internal sealed class SharedView : TreeCache.IObserver, IDisposable
{
    private readonly Lock _gate = new();
    private readonly ServiceRegistry _registry;
    private readonly string _path;
    private readonly InstanceTable<ServiceInstance> _table;
    private readonly Balancer<ServiceInstance> _balancer;
    private readonly SeededRandom _random;
    private readonly ITimer _timer;
    private readonly HashSet<string> _drained = [];
    private HashSet<string> _fallbackIds = [];
    private Published<ServiceLists> _latest = new(ServiceLists.Unknown);
    private TreeCache? _cache;
    private ListFallback? _fallback;
    private volatile bool _isConfirmed, _hasUnlisted;

    public SharedView(ServiceRegistry registry, string service, string path)
    {
        _registry = registry;
        Service = service;
        _path = path;
        _random = registry.Connection.NewRandom();
        var settings = new DiscoverySettings { Zone = registry.Zone, SuspectTimeout = registry.SuspectTimeout };
        _table = new(settings);
        _balancer = new(_table, settings, _random);
        _timer = registry.Connection.Time.CreateTimer(_ => Expire(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    public string Service { get; }

    /// <summary>The number of handles that are not disposed. The registry's lock guards it.</summary>
    public int Handles { get; set; }

    public Published<ServiceLists> Latest => Volatile.Read(ref _latest);

    public bool IsCurrent => _isConfirmed && _cache is { IsCurrent: true };

    /// <summary>Whether the view remembers instances that have vanished. Only these are affected by <see cref="Reused"/>.</summary>
    public bool HasUnlisted => _hasUnlisted;

    private Instant Now => QuorateSession.NowOf(_registry.Connection.Time);

    public void Start()
    {
        _fallback = new(_registry, _path, hasData: true, UseFallback, () => IsCurrent);
        _cache = new(_registry.Connection, _path, depth: 1, this);
    }

    public void Dispose()
    {
        _fallback?.Dispose();
        _ = _cache?.DisposeAsync().AsTask();
    }

    public int Draw(int bound)
    {
        lock (_gate)
            return (int)_random.Below((ulong)bound);
    }

    public ServiceCall? Begin(Func<ServiceInstance, bool>? filter, Func<ServiceInstance, bool>? suspectFilter)
    {
        lock (_gate)
            return _balancer.Begin(Now, filter, suspectFilter) is { } call ? new(this, call) : null;
    }

    public void Report(Call<ServiceInstance> call, CallOutcome outcome) => Change(() => _balancer.Report(call, outcome, Now));

    public void End(Call<ServiceInstance> call)
    {
        lock (_gate)
            _balancer.End(call);
    }

    public void Reused(HashSet<string> addresses) => Change(() => _table.RemoveReused(addresses));

    void TreeCache.IObserver.Read(string path, byte[]? data)
    {
        if (path == _path)
            return;
        var (instance, fault) = data is null ? (null, "Its ACL does not let this client read it.") : Decode(ZnodePath.Name(path), data);
        if (instance?.Status == ServiceStatus.Draining)
            Drained(path);   // it may be deleted before the next snapshot
        if (fault is not null)
            _registry.Connection.Callbacks.Call(reason => _registry.EntryUnreadable(path, reason), fault);
    }

    // A session expires only after a period of silence, so a write just before the deletion indicates a graceful shutdown.
    void TreeCache.IObserver.Missed(string path) => Drained(path);

    void TreeCache.IObserver.Published(TreeSnapshot snapshot, IReadOnlyList<TreeChange> changes)
    {
        _fallback!.Confirmed(snapshot.Paths.Where(IsInstance).Select(path => KeyValuePair.Create(ZnodePath.Name(path), snapshot[path]!)));
        Use(changes.Select(static change => change.Path).Where(IsInstance).Select(ZnodePath.Name), Read, isConfirmed: true);

        bool IsInstance(string path) => path != _path;

        Listing<ServiceInstance>? Read(string id) =>
            snapshot.TryGet(ZnodePath.Child(_path, id), out var node) ? ListingOf(id, node.Data, node.Stat.Czxid) : null;
    }

    bool TreeCache.IObserver.Tolerates(QuorateException refusal)
    {
        if (!Latest.Value.IsKnown)
            return false;
        _fallback!.Refused(refusal);
        return true;
    }

    void TreeCache.IObserver.Failed(Exception problem)
    {
        lock (_gate)
            _latest.Fail(problem);
        _registry.UpdateView(this);
    }

    private void Drained(string path)
    {
        // Record only known instances. One that came and went between two snapshots triggers no new list, so its entry in _drained would
        // leak.
        var id = ZnodePath.Name(path);
        lock (_gate)
            if (_table.Find(id) is not null)
                _drained.Add(id);
    }

    private (ServiceInstance? Instance, string? Fault) Decode(string id, byte[] data) =>
        ServiceEntry.Decode(_registry.Layout, Service, id, data);

    private Listing<ServiceInstance>? ListingOf(string id, byte[] data, Zxid created) => Decode(id, data).Instance is not { } instance
        ? null
        : new(
            id, created, [.. instance.AllEndpoints.Select(static endpoint => $"{endpoint.Uri.Host}:{endpoint.Uri.Port}")], instance.Status,
            instance.Weight, instance.Zone, instance);

    private void UseFallback(Dictionary<string, byte[]> list)
    {
        Use(list.Keys, id => list.TryGetValue(id, out var data) ? ListingOf(id, data, created: default) : null, isConfirmed: false);
        _fallbackIds = [.. list.Keys];
    }

    /// <summary>Applies a new instance list. Calls do not overlap.</summary>
    /// <param name="changedIds">The instances that differ from the previous snapshot; all of them for a fallback list.</param>
    /// <param name="read">Returns an instance of the new list; null if it is missing or unreadable.</param>
    /// <param name="isConfirmed">False for a fallback list, which no majority confirmed.</param>
    private void Use(IEnumerable<string> changedIds, Func<string, Listing<ServiceInstance>?> read, bool isConfirmed)
    {
        string[] drained;
        lock (_gate)
        {
            drained = [.. _drained];
            _drained.Clear();
        }
        string[] ids = [.. changedIds.Union(_fallbackIds).Union(drained).Order(StringComparer.Ordinal)];
        _fallbackIds = [];
        var listings = Array.ConvertAll(ids, id => read(id));
        List<string> newAddresses;
        lock (_gate)
        {
            var before = Listed(ids);
            foreach (var id in drained)
                _table.RemoveDrained(id);
            newAddresses = _table.Update(
                [.. listings.OfType<Listing<ServiceInstance>>()], [.. ids.Where((_, i) => listings[i] is null)], isConfirmed, Now);
            _isConfirmed = isConfirmed;
            Publish(removed: before, added: Listed(ids), isNewList: true);
        }
        if (isConfirmed && newAddresses.Count > 0)
            _registry.Reused(this, [.. newAddresses]);
        _registry.UpdateView(this);
    }

    private ServiceInstance[] Listed(string[] ids) =>
        [.. ids.Select(_table.Find).Where(static callee => callee?.Presence == Presence.Listed).Select(ValueOf!)];

    private static ServiceInstance ValueOf(Callee<ServiceInstance> callee) => callee.Listing.Value;

    private void Expire() => Change(() =>
    {
        _table.UpdateUnlisted(Now);
        return true;
    });

    /// <summary>
    /// Runs a change under the lock, and republishes the lists if it returns true, meaning that the suspects may have changed.
    /// </summary>
    private void Change(Func<bool> change)
    {
        lock (_gate)
        {
            if (!change())
                return;
            Publish(removed: [], added: [], isNewList: false);
        }
        _registry.UpdateView(this);
    }

    private void Publish(ServiceInstance[] removed, ServiceInstance[] added, bool isNewList)
    {
        ServiceInstance[] suspects =
            [.. _table.Unlisted.Where(static callee => callee is { Presence: Presence.Suspect, IsEjected: false }).Select(ValueOf)];
        var lists = _latest.Value;
        _hasUnlisted = _table.Unlisted.Count > 0;
        if (isNewList || _table.IsEmpty != lists.IsEmpty || !suspects.SequenceEqual(lists.Suspects))
            Published<ServiceLists>.Replace(ref _latest, lists.With(removed, added, suspects, _table.IsEmpty));
        // Timers count whole milliseconds.
        var due = Math.Max(1, Math.Ceiling((_table.NextDeadline - Now).TotalMilliseconds));
        _timer.Change(
            _table.NextDeadline == Instant.Never ? Timeout.InfiniteTimeSpan : TimeSpan.FromMilliseconds(due), Timeout.InfiniteTimeSpan);
    }
}
