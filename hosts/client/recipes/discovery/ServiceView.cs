namespace Quorate;

/// <summary>
/// Provides a view of a service's instances that is kept up to date by watches. While the servers are unreachable, it retains the last
/// known instances.
/// </summary>
/// <remarks>
/// All views of a service from the same registry share their instance lists, suspects, ejections and outstanding call counts.
/// </remarks>
public sealed class ServiceView : IAsyncDisposable
{
    private readonly ServiceRegistry _registry;
    private readonly SharedView _shared;
    private readonly CancellationTokenSource _disposing = new();
    private ulong _nextIndex;
    private bool _isDisposed;

    internal ServiceView(ServiceRegistry registry, SharedView shared) =>
        (_registry, _shared, _nextIndex) = (registry, shared, (ulong)shared.Draw(1 << 16));

    /// <summary>Gets the name of the service.</summary>
    public string Service => _shared.Service;

    /// <summary>
    /// Gets a value indicating whether the view has loaded a list from a majority, a read-only member, or the disk cache.
    /// </summary>
    public bool IsKnown => Lists.IsKnown;

    /// <summary>Gets a value indicating whether the list came from a majority, is up to date, and is tracking changes.</summary>
    public bool IsCurrent => _shared.IsCurrent;

    /// <summary>Gets the registered instances that are not draining, sorted by ID.</summary>
    public IReadOnlyList<ServiceInstance> Instances => Lists.Instances;

    /// <summary>
    /// Gets the instances that may merely have lost contact with the cluster. Instances become suspects when more than a third disappear
    /// within a minute without draining. A suspect is dropped when it is ejected, when another instance registers its address, or after
    /// <see cref="QuorateOptions.SuspectTimeout"/>.
    /// </summary>
    public IReadOnlyList<ServiceInstance> Suspects => Lists.Suspects;

    private ServiceLists Lists => _shared.Latest.Value;

    /// <summary>
    /// Returns the ready instances, falling back to those that are not ready if there are none. It is the same object until the view
    /// changes.
    /// </summary>
    internal IReadOnlyList<ServiceInstance> GetUsable(bool includeSuspects = false) =>
        includeSuspects ? Lists.UsableWithSuspects : Lists.Usable;

    /// <summary>
    /// Returns the next usable instance in round-robin order, or <see langword="null"/> if there is none. Suspects and ejections are
    /// ignored.
    /// </summary>
    public ServiceInstance? Pick() =>
        Lists.Usable is [_, ..] usable ? usable[(int)(Interlocked.Increment(ref _nextIndex) % (ulong)usable.Count)] : null;

    /// <summary>
    /// Selects an instance for a call. Narrows the candidates by ejection, status and zone, then picks the less loaded of two weighted
    /// random choices. Returns <see langword="null"/> only if no instance passes the filters, which run under a lock. Report the outcome on
    /// the returned call, then dispose it.
    /// </summary>
    /// <param name="filter">
    /// A predicate that selects eligible instances, such as those not yet tried, or <see langword="null"/> to allow all.
    /// </param>
    /// <param name="suspectFilter">
    /// A predicate that selects eligible suspects, or <see langword="null"/> to allow none. See <see cref="ServiceCall.IsSuspect"/>.
    /// </param>
    public ServiceCall? BeginCall(Func<ServiceInstance, bool>? filter = null, Func<ServiceInstance, bool>? suspectFilter = null) =>
        _shared.Begin(filter, suspectFilter);

    /// <summary>
    /// Yields the current instances, followed by the updated list whenever the instances or suspects change. A slow consumer may skip
    /// intermediate lists but always receives the latest.
    /// </summary>
    /// <exception cref="QuorateException">A server rejected the initial read.</exception>
    public async IAsyncEnumerable<IReadOnlyList<ServiceInstance>> ReadChangesAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _disposing.Token);
        do
        {
            var latest = _shared.Latest;
            if (latest.Value.IsKnown)
                yield return latest.Value.Instances;
            try
            {
                await latest.Changed.WaitFor(ending.Token).ConfigureAwait(IsSimulated);
            }
            catch (OperationCanceledException) when (_disposing.IsCancellationRequested)
            {
                // Disposed, which ends the loop.
            }
        }
        while (!_disposing.IsCancellationRequested);
    }

    /// <summary>
    /// Returns the current instances, and a task that completes when the instances or suspects may have changed. The task faults if the
    /// connection is disposed or a server rejects the initial read; in that case, get a new view from the registry.
    /// </summary>
    internal (IReadOnlyList<ServiceInstance> Instances, Task Changed) Watch()
    {
        var latest = _shared.Latest;
        return (latest.Value.Instances, latest.Changed);
    }

    /// <summary>Completes all change enumerations. The registry keeps tracking the service as long as it has instances.</summary>
    public ValueTask DisposeAsync()
    {
        if (!Interlocked.Exchange(ref _isDisposed, true))
        {
            _disposing.Cancel();
            _registry.UpdateView(_shared, handlesEnded: 1);
        }
        return default;
    }
}
