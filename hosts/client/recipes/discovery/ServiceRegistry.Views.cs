namespace Quorate;

// The caller's side: the shared views, and the names of the services.
public sealed partial class ServiceRegistry
{
    private static readonly TimeSpan OverloadPause = TimeSpan.FromMilliseconds(100);

    private readonly Lock _gate = new();
    private readonly Dictionary<string, SharedView> _views = [];
    private readonly ServiceNames _serviceNames = new();
    private Published<string[]?>? _names;   // null while the names are not followed
    private ReadOnlyMembers? _readOnlyMembers;
    private CacheStore? _cacheStore;

    /// <summary>The zone of this caller. <see cref="ServiceView.BeginCall"/> prefers its instances. Null for no preference.</summary>
    public string? Zone { get; init; }

    /// <summary>The longest time for which a view keeps one of its <see cref="ServiceView.Suspects"/>; zero for none.</summary>
    public TimeSpan SuspectTimeout
    {
        get;
        init => field = value >= TimeSpan.Zero && value.TotalDays <= 30 ? value
            : throw new ArgumentOutOfRangeException(nameof(SuspectTimeout), value, "Use a time from zero to 30 days.");
    } = new DiscoverySettings().SuspectTimeout;

    /// <summary>
    /// The directory for the last lists of instances and services, which the next start uses if no majority answers; null for none. A list
    /// counts only for a connection string with the same servers and chroot. A user who can write to the directory can redirect calls.
    /// </summary>
    public string? CacheDirectory { get; init; }

    /// <summary>How long a list in <see cref="CacheDirectory"/> is used and kept, from when it was last known to be current.</summary>
    public TimeSpan CacheMaxAge { get; init; } = TimeSpan.FromDays(1);

    /// <summary>
    /// The callback for a known list that a server refuses to update, or a file in <see cref="CacheDirectory"/> that cannot be read or
    /// written. It gets the message, and must be quick and thread-safe. The default writes to the standard error stream.
    /// </summary>
    public Action<string> CacheFailed { get; init; } = static message => Console.Error.WriteLine($"Quorate: {message}");

    internal QuorateConnection Connection => connection;

    internal CacheStore? CacheStore => CacheDirectory is { } directory
        ? LazyInitializer.EnsureInitialized(ref _cacheStore, () => new(directory, CacheMaxAge, connection.Time))
        : null;

    internal ReadOnlyMembers ReadOnlyMembers => LazyInitializer.EnsureInitialized(ref _readOnlyMembers, () => new(connection));

    /// <summary>
    /// Follows the instances of a service. There may be none yet. Returns when the view <see cref="ServiceView.IsKnown"/>: at once if the
    /// registry follows the service already.
    /// </summary>
    /// <exception cref="ArgumentException">The service name cannot be the name of a znode.</exception>
    /// <exception cref="ZooException">A server refused a request; the message says why.</exception>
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

    /// <summary>Follows the instances of a service, and does not wait for the first list.</summary>
    /// <exception cref="ArgumentException">The service name cannot be the name of a znode.</exception>
    public ServiceView GetView(string service)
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
    /// Returns the names of the services in ordinal order, and a task that completes when they change. Does not wait: the names are null
    /// until the first list is known. They stay known while no server answers. They include the services that have only suspects, and may
    /// include one whose last instance has just ended. The task fails if a server refuses the first list, or the connection is disposed.
    /// </summary>
    public (IReadOnlyList<string>? Names, Task Changed) WatchServices()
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
    /// Handles a change of a view or of its handles. A view without users stays while it has instances: it may be asked for again when no
    /// server answers.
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

    /// <summary>Tells the other views that new instances of a service have these addresses.</summary>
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
        ZooClient? followed = null;
        using var fallback = new ListFallback(
            this, _root, hasData: false, list => UseNames(list.Keys), () => followed is { State: SessionState.Connected });
        try
        {
            await foreach (var client in connection.GetSessionsAsync().ConfigureAwait(IsSimulated))
                while (!client.Ended.IsCompleted)
                    try
                    {
                        followed = null;
                        var (names, changed) = await client.WatchChildrenOrCreation(_root, scope: null, default)
                            .ConfigureAwait(IsSimulated);
                        followed = client;
                        fallback.Confirmed(names.ToDictionary(static name => name, static _ => Array.Empty<byte>()));
                        UseNames(names);
                        await changed.WaitForChange(CancellationToken.None).ConfigureAwait(IsSimulated);
                    }
                    catch (Exception problem) when (problem is ConnectionLossException or TooManyRequestsException)
                    {
                        await Task.Delay(OverloadPause, connection.Time).ConfigureAwait(IsSimulated);
                    }
                    catch (SessionExpiredException)
                    {
                        break;
                    }
                    catch (ZooException refusal) when (_names is { Value: not null })
                    {
                        fallback.Refused(refusal);
                        await Task.Delay(TreeCache.RefusalPause, connection.Time).ConfigureAwait(IsSimulated);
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

    /// <summary>Publishes the next value. After a failure it has the same failure.</summary>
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
