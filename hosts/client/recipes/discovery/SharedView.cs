namespace Quorate;

/// <summary>An immutable snapshot of a view's instances and suspects.</summary>
internal sealed record ServiceLists(bool IsKnown, ServiceInstance[] Instances, ServiceInstance[] Suspects, bool IsEmpty)
{
    public ServiceInstance[] Usable { get; } = UsableOf(Instances);

    public static ServiceInstance[] UsableOf(ServiceInstance[] instances)
    {
        var ready = Prefer(instances, static instance => instance.Status == ServiceStatus.Ready);
        return Prefer(ready, static instance => instance.Weight > 0);
    }

    /// <summary>Returns the instances that meet a condition, or all if none does.</summary>
    private static ServiceInstance[] Prefer(ServiceInstance[] instances, Predicate<ServiceInstance> condition) =>
        Array.FindAll(instances, condition) is [_, ..] preferred ? preferred : instances;
}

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
    private Dictionary<string, (byte[] Data, Listing<ServiceInstance>? Listing)> _decoded = [];
    private Published<ServiceLists> _latest = new(new(IsKnown: false, [], [], IsEmpty: true));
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
        _fallback = new(_registry, _path, hasData: true, list => Use(list, snapshot: null), () => IsCurrent);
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

    void TreeCache.IObserver.Published(TreeSnapshot snapshot)
    {
        var list = snapshot.Paths.Where(path => path != _path).ToDictionary(ZnodePath.Name, path => snapshot[path]!);
        _fallback!.Confirmed(list);
        Use(list, snapshot);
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
            if (_table.Callees.Any(callee => callee.Listing.Id == id))
                _drained.Add(id);
    }

    private (ServiceInstance? Instance, string? Fault) Decode(string id, byte[] data) =>
        ServiceEntry.Decode(_registry.Layout, Service, id, data);

    /// <summary>
    /// Applies a new instance list. The snapshot is null for a fallback list, which no majority confirmed. Calls do not overlap.
    /// </summary>
    private void Use(Dictionary<string, byte[]> list, TreeSnapshot? snapshot)
    {
        _decoded = list.ToDictionary(static pair => pair.Key, pair =>
            _decoded.TryGetValue(pair.Key, out var known) && known.Data == pair.Value ? known
            : (pair.Value, ListingOf(pair.Key, pair.Value)));
        Listing<ServiceInstance>[] listings =
        [
            .. _decoded.Values.Select(static known => known.Listing).OfType<Listing<ServiceInstance>>()
                .OrderBy(static listing => listing.Id, StringComparer.Ordinal),
        ];
        List<string> added;
        lock (_gate)
        {
            foreach (var id in _drained)
                _table.RemoveDrained(id);
            _drained.Clear();
            added = _table.Update(listings, _isConfirmed = snapshot is not null, Now);
            Publish(isNewList: true);
        }
        if (snapshot is not null && added.Count > 0)
            _registry.Reused(this, [.. added]);
        _registry.UpdateView(this);

        Listing<ServiceInstance>? ListingOf(string id, byte[] data) => Decode(id, data).Instance is not { } instance ? null : new(
            id, snapshot is not null && snapshot.TryGet(ZnodePath.Child(_path, id), out var node) ? node.Stat.Czxid : default,
            [.. instance.AllEndpoints.Select(static endpoint => $"{endpoint.Uri.Host}:{endpoint.Uri.Port}")],
            instance.Status, instance.Weight, instance.Zone, instance);
    }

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
            Publish(isNewList: false);
        }
        _registry.UpdateView(this);
    }

    private void Publish(bool isNewList)
    {
        var lists = new ServiceLists(
            IsKnown: true, Where(static callee => callee.Presence == Presence.Listed),
            Where(static callee => callee is { Presence: Presence.Suspect, IsEjected: false }), _table.Callees.Count == 0);
        _hasUnlisted = _table.Callees.Count > lists.Instances.Length;
        if (isNewList || lists.IsEmpty != _latest.Value.IsEmpty || !lists.Suspects.SequenceEqual(_latest.Value.Suspects))
            Published<ServiceLists>.Replace(ref _latest, lists);
        // Timers count whole milliseconds.
        var due = Math.Max(1, Math.Ceiling((_table.NextDeadline - Now).TotalMilliseconds));
        _timer.Change(
            _table.NextDeadline == Instant.Never ? Timeout.InfiniteTimeSpan : TimeSpan.FromMilliseconds(due), Timeout.InfiniteTimeSpan);

        ServiceInstance[] Where(Func<Callee<ServiceInstance>, bool> holds) =>
            [.. _table.Callees.Where(holds).Select(static callee => callee.Listing.Value)];
    }
}
