namespace Quorate;

/// <summary>The instances of a service, updated by watches. While no server answers, it has the last known instances.</summary>
/// <remarks>All views of a service from one registry share their lists, suspects, ejections and counts of outstanding calls.</remarks>
public sealed class ServiceView : IAsyncDisposable
{
    private readonly ServiceRegistry _registry;
    private readonly SharedView _shared;
    private readonly CancellationTokenSource _disposing = new();
    private ulong _nextIndex;
    private bool _isDisposed;

    internal ServiceView(ServiceRegistry registry, SharedView shared) =>
        (_registry, _shared, _nextIndex) = (registry, shared, (ulong)shared.Draw(1 << 16));

    /// <summary>The name of the service.</summary>
    public string Service => _shared.Service;

    /// <summary>Whether the view has a list: from a majority, from a read-only member, or from the disk.</summary>
    public bool IsKnown => Lists.IsKnown;

    /// <summary>Whether the list is from a majority, is up to date, and follows changes.</summary>
    public bool IsCurrent => _shared.IsCurrent;

    /// <summary>The registered instances that do not drain, sorted by id.</summary>
    public IReadOnlyList<ServiceInstance> Instances => Lists.Instances;

    /// <summary>
    /// The instances that may have lost only the ensemble: more than a third have vanished within a minute, without draining. A suspect
    /// goes when it is ejected, when another instance registers its address, or after <see cref="ServiceRegistry.SuspectTimeout"/>.
    /// </summary>
    public IReadOnlyList<ServiceInstance> Suspects => Lists.Suspects;

    private ServiceLists Lists => _shared.Latest.Value;

    /// <summary>Returns the instances that are ready; if none is, those that are not.</summary>
    public IReadOnlyList<ServiceInstance> GetUsable(bool includeSuspects = false)
    {
        var lists = Lists;
        return includeSuspects ? ServiceLists.UsableOf([.. lists.Instances, .. lists.Suspects]) : lists.Usable;
    }

    /// <summary>Returns the next usable instance, round robin; null if there is none. It ignores suspects and ejections.</summary>
    public ServiceInstance? Pick() =>
        Lists.Usable is [_, ..] usable ? usable[(int)(Interlocked.Increment(ref _nextIndex) % (ulong)usable.Length)] : null;

    /// <summary>
    /// Chooses the instance for a call: by ejection, status and zone, then the less loaded of two that are drawn by weight. Returns null
    /// only if no instance passes the filters. Report the outcome to the call, and dispose it. The filters run under a lock.
    /// </summary>
    /// <param name="filter">Which instances can take the call, for example those not tried yet; null for all.</param>
    /// <param name="suspectFilter">Which suspects may take it; null for none. See <see cref="ServiceCall.IsSuspect"/>.</param>
    public ServiceCall? BeginCall(Func<ServiceInstance, bool>? filter = null, Func<ServiceInstance, bool>? suspectFilter = null) =>
        _shared.Begin(filter, suspectFilter);

    /// <summary>
    /// Returns the current instances, then the list after each change, also of the suspects. A slow reader may miss intermediate lists, but
    /// always gets the latest.
    /// </summary>
    /// <exception cref="ZooException">A server has refused the first list; the message says why.</exception>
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
    /// Returns the current instances, and a task that completes when they or the suspects may have changed. The task fails if the
    /// connection is disposed, or a server refuses the first list; then ask the registry for a new view.
    /// </summary>
    public (IReadOnlyList<ServiceInstance> Instances, Task Changed) Watch()
    {
        var latest = _shared.Latest;
        return (latest.Value.Instances, latest.Changed);
    }

    /// <summary>Ends the loops that read changes. The registry follows the service for as long as it has instances.</summary>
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
