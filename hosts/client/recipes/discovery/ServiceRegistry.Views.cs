namespace Quorate;

// Service discovery: the shared views and the list of service names.
public sealed partial class ServiceRegistry
{
    private static readonly TimeSpan OverloadPause = TimeSpan.FromMilliseconds(100);

    private readonly Lock _gate = new();
    private readonly Dictionary<string, SharedView> _views = [];
    private readonly ServiceNames _serviceNames = new();
    private Published<string[]?>? _names;   // null while the names are not followed
    private ReadOnlyMembers? _readOnlyMembers;
    private CacheStore? _cacheStore;

    /// <summary>
    /// Gets or sets the callback invoked when a server rejects a refresh of a known list, or a file in
    /// <see cref="QuorateOptions.CacheDirectory"/> cannot be read or written. It receives the error message and must be fast and
    /// thread-safe. The default writes to standard error; under the generic host, a warning is logged.
    /// </summary>
    public Action<string> CacheFailed { get; set; } = static message => Console.Error.WriteLine($"Quorate: {message}");

    /// <inheritdoc cref="QuorateOptions.Zone"/>
    internal string? Zone { get; init; }

    /// <inheritdoc cref="QuorateOptions.SuspectTimeout"/>
    internal TimeSpan SuspectTimeout { get; init; } = new DiscoverySettings().SuspectTimeout;

    /// <inheritdoc cref="QuorateOptions.CacheDirectory"/>
    internal string? CacheDirectory { get; init; }

    /// <inheritdoc cref="QuorateOptions.CacheMaxAge"/>
    internal TimeSpan CacheMaxAge { get; init; } = TimeSpan.FromDays(1);

    internal CacheStore? CacheStore => CacheDirectory is { } directory
        ? LazyInitializer.EnsureInitialized(ref _cacheStore, () => new(directory, CacheMaxAge, Connection.Time))
        : null;

    internal ReadOnlyMembers ReadOnlyMembers => LazyInitializer.EnsureInitialized(ref _readOnlyMembers, () => new(Connection));

    /// <summary>
    /// Starts tracking a service's instances, even if it has none yet. Completes when <see cref="ServiceView.IsKnown"/> becomes
    /// <see langword="true"/>, or immediately if the registry is already tracking the service.
    /// </summary>
    /// <exception cref="ArgumentException">The service name is not a valid znode name.</exception>
    /// <exception cref="QuorateException">A server rejected a request.</exception>
    public async ValueTask<ServiceView> DiscoverAsync(string service, CancellationToken cancellationToken = default)
    {
        var view = GetView(service);
        try
        {
            for (var changed = view.Watch().Changed; !view.IsKnown; changed = view.Watch().Changed)
                await changed.WaitFor(cancellationToken).ConfigureAwait(IsSimulated);
            return view;
        }
        catch
        {
            await view.DisposeAsync().ConfigureAwait(IsSimulated);
            throw;
        }
    }

    /// <summary>Starts tracking a service's instances without waiting for the initial list.</summary>
    /// <exception cref="ArgumentException">The service name is not a valid znode name.</exception>
    internal ServiceView GetView(string service)
    {
        var path = Layout == ServiceLayout.Dubbo ? ZnodePath.Child(PathOf(service), "providers") : PathOf(service);
        lock (_gate)
        {
            var isNew = !_views.TryGetValue(service, out var view);
            _views[service] = view ??= new(this, service, path);
            view.Handles++;
            if (isNew)
                view.Start();
            return new(this, view);
        }
    }

    /// <summary>
    /// Returns the service names in ordinal order, and a task that completes when they change. This method does not block; the names are
    /// <see langword="null"/> until the initial list is loaded, and then remain available while the servers are unreachable. They include
    /// services that have only suspects, and may include a service whose last instance has just gone away. The task faults if a server
    /// rejects the initial read or the connection is disposed.
    /// </summary>
    internal (IReadOnlyList<string>? Names, Task Changed) WatchServices()
    {
        lock (_gate)
        {
            if (_names is { } followed)
                return (followed.Value, followed.Changed);
            var names = _names = new(null);
            _ = FollowNames();
            return (names.Value, names.Changed);
        }
    }

    /// <summary>
    /// Called when a view changes or one of its handles is disposed. An unused view is kept while it has instances, because it may be
    /// needed again during an outage.
    /// </summary>
    internal void UpdateView(SharedView view, int handlesEnded = 0)
    {
        lock (_gate)
        {
            view.Handles -= handlesEnded;
            var isOver = view.Latest.Changed.IsFaulted || (view.Handles == 0 && view.Latest.Value is { IsKnown: true, IsEmpty: true });
            if (isOver && _views.GetValueOrDefault(view.Service) == view && _views.Remove(view.Service))
                view.Dispose();
            var isInUse = _views.GetValueOrDefault(view.Service) is { Latest.Value.IsEmpty: false };
            if (_serviceNames.SetInUse(view.Service, isInUse) && _names is { Value: not null })
                Published<string[]?>.Replace(ref _names, _serviceNames.ToArray());
        }
    }

    /// <summary>
    /// Tells the other services' views that new instances have taken these addresses, so that they drop their suspects there.
    /// </summary>
    internal void Reused(SharedView by, HashSet<string> addresses)
    {
        SharedView[] others;
        lock (_gate)
            others = [.. _views.Values.Where(view => view.HasUnlisted && view != by)];
        foreach (var view in others)
            view.Reused(addresses);
    }

    private async Task FollowNames()
    {
        Activity.Current = null;   // the list outlives the operation that first asked for it
        QuorateSession? followed = null;
        using var fallback = new ListFallback(
            this, _root, hasData: false, list => UseNames(list.Keys), () => followed is { State: SessionState.Connected });
        try
        {
            await foreach (var session in Connection.GetSessionsAsync().ConfigureAwait(IsSimulated))
                while (!session.Ended.IsCompleted)
                    try
                    {
                        followed = null;
                        var (names, changed) = await session.WatchChildrenOrCreation(_root, scope: null, default)
                            .ConfigureAwait(IsSimulated);
                        followed = session;
                        fallback.Confirmed(names.ToDictionary(static name => name, static _ => Array.Empty<byte>()));
                        UseNames(names);
                        await changed.WaitForChange(CancellationToken.None).ConfigureAwait(IsSimulated);
                    }
                    catch (Exception problem) when (problem is ConnectionLossException or TooManyRequestsException)
                    {
                        await Task.Delay(OverloadPause, Connection.Time).ConfigureAwait(IsSimulated);
                    }
                    catch (SessionExpiredException)
                    {
                        break;
                    }
                    catch (QuorateException refusal) when (_names is { Value: not null })
                    {
                        fallback.Refused(refusal);
                        await Task.Delay(TreeCache.RefusalPause, Connection.Time).ConfigureAwait(IsSimulated);
                    }
        }
        catch (Exception problem)
        {
            lock (_gate)
            {
                _names!.Fail(problem);
                _names = null;
            }
        }
    }

    private void UseNames(IEnumerable<string> names)
    {
        lock (_gate)
        {
            var hasChanged = _serviceNames.SetListed(names);
            if (_names is not null && (hasChanged || _names.Value is null))
                Published<string[]?>.Replace(ref _names, _serviceNames.ToArray());
        }
    }
}

/// <summary>A value, and a task that completes when a newer one has replaced it.</summary>
internal sealed class Published<T>(T value)
{
    private readonly TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public T Value => value;

    public Task Changed => _changed.Task;

    /// <summary>Publishes the next value. If the previous value's task has faulted, the new one faults with the same exception.</summary>
    public static void Replace(ref Published<T> latest, T value)
    {
        var former = latest;
        var next = new Published<T>(value);
        if (former.Changed.Exception?.InnerException is { } problem)
            next.Fail(problem);
        Volatile.Write(ref latest, next);
        former._changed.TrySetResult();
    }

    public void Fail(Exception problem)
    {
        _changed.TrySetException(problem);
        _ = Changed.Exception;   // mark the exception as observed
    }
}
