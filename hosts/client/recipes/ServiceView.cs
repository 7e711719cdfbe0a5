using System.Runtime.CompilerServices;

namespace Quorate;

/// <summary>The live instances of a service, updated by watches. While the connection is lost, it has the last known instances.</summary>
public sealed class ServiceView : IAsyncDisposable
{
    private readonly ServiceLayout _layout;
    private readonly TreeCache _cache;
    private readonly SeededRandom _random;
    private readonly Lock _gate = new();
    private (TreeSnapshot Snapshot, IReadOnlyList<ServiceInstance> Instances) _read;
    private ulong _nextIndex;

    internal ServiceView(string service, ServiceLayout layout, TreeCache cache, SeededRandom random)
    {
        (Service, _layout, _cache, _random) = (service, layout, cache, random);
        _read = (TreeSnapshot.Empty, []);
        _nextIndex = random.Below(1 << 16);
    }

    /// <summary>The name of the service.</summary>
    public string Service { get; }

    /// <summary>Whether the view is up to date and follows changes.</summary>
    public bool IsCurrent => _cache.IsCurrent;

    /// <summary>The registered instances, sorted by id.</summary>
    public IReadOnlyList<ServiceInstance> Instances
    {
        get
        {
            lock (_gate)
            {
                if (_cache.Snapshot is var snapshot && snapshot != _read.Snapshot)
                    _read = (snapshot, Read(snapshot));
                return _read.Instances;
            }
        }
    }

    /// <summary>Returns the next instance, round robin; null if there is none.</summary>
    public ServiceInstance? Pick()
    {
        var instances = Instances;
        return instances.Count == 0 ? null : instances[(int)(Interlocked.Increment(ref _nextIndex) % (ulong)instances.Count)];
    }

    /// <summary>Returns a random instance; null if there is none.</summary>
    public ServiceInstance? PickRandom()
    {
        var instances = Instances;
        if (instances.Count == 0)
            return null;
        lock (_gate)
            return instances[(int)_random.Below((ulong)instances.Count)];
    }

    /// <summary>
    /// Returns the current instances, then the new list after each change. A slow reader may miss intermediate lists, but always gets the
    /// latest.
    /// </summary>
    public async IAsyncEnumerable<IReadOnlyList<ServiceInstance>> ReadChangesAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        await foreach (var snapshot in _cache.ReadSnapshotsAsync(cancellationToken).ConfigureAwait(IsSimulated))
            yield return Read(snapshot);
    }

    /// <summary>Returns the current instances, and a task that completes when they may have changed or the view has ended.</summary>
    public (IReadOnlyList<ServiceInstance> Instances, Task Changed) Watch()
    {
        var (snapshot, changed) = _cache.Watch();
        return (Read(snapshot), changed);
    }

    /// <summary>Ends the view.</summary>
    public ValueTask DisposeAsync() => _cache.DisposeAsync();

    private List<ServiceInstance> Read(TreeSnapshot snapshot)
    {
        var instances = new List<ServiceInstance>();
        foreach (var path in snapshot.Paths)
            if (path != _cache.Path && snapshot.TryGet(path, out var node)
                && ServiceEntry.Decode(_layout, Service, path, node.Data).Instance is { } instance)
                instances.Add(instance);
        return instances;
    }
}
