namespace Quorate;

/// <summary>
/// Provides a znode's children when the application starts while no majority is available: first from the cache file, then from a read-only
/// member. Also keeps the cache file up to date.
/// </summary>
internal sealed class ListFallback : IDisposable
{
    /// <summary>
    /// How long to wait for a majority before falling back. Without this delay, every startup would begin with a stale list.
    /// </summary>
    private static readonly TimeSpan MajorityTimeout = TimeSpan.FromMilliseconds(500);

    private readonly Lock _gate = new();
    private readonly ServiceRegistry _registry;
    private readonly Action<Dictionary<string, byte[]>> _use;
    private readonly CancellationTokenSource _needless = new();
    private readonly CacheFile? _file;
    private bool _isConfirmed, _isRefused, _isDisposed;

    /// <param name="registry">The registry.</param>
    /// <param name="path">The path of the znode.</param>
    /// <param name="hasData">Whether the children's data is needed, or only their names.</param>
    /// <param name="use">Receives each fallback list. It is not called after <see cref="Confirmed"/> has returned.</param>
    /// <param name="isCurrent">Returns whether the last confirmed list is still being kept up to date.</param>
    public ListFallback(ServiceRegistry registry, string path, bool hasData, Action<Dictionary<string, byte[]>> use, Func<bool> isCurrent)
    {
        _registry = registry;
        _use = use;
        if (registry.CacheStore is { } store)
            _file = new(store, registry.Connection.Options.ConnectionString, path) { IsCurrent = isCurrent, Report = Report };
        _ = Search(path, hasData);
    }

    private TimeProvider Time => _registry.Connection.Time;

    /// <summary>Cancels the fallback, because a majority has answered, and saves its list in the background.</summary>
    /// <param name="list">An immutable list, which is enumerated only to save it.</param>
    public void Confirmed(IEnumerable<KeyValuePair<string, byte[]>> list)
    {
        lock (_gate)
            (_isConfirmed, _isRefused) = (true, false);
        _needless.Cancel();
        _file?.Confirmed(list);
    }

    /// <summary>Reports that a refresh was rejected and the last list stays in use. Reports only once until a refresh succeeds.</summary>
    public void Refused(QuorateException refusal)
    {
        if (!Interlocked.Exchange(ref _isRefused, true))
            Report($"{refusal.Message} Callers keep the last list until it can be read again.");
    }

    public void Dispose()
    {
        Volatile.Write(ref _isDisposed, true);
        _needless.Cancel();
        _file?.Dispose();
    }

    private async Task Search(string path, bool hasData)
    {
        try
        {
            await Task.Delay(MajorityTimeout, Time, _needless.Token).ConfigureAwait(IsSimulated);
            var saved = _file?.Load(static name => ZnodePath.NameFault(name) is null);
            if (saved is not null)
                Offer(saved);
            while (_registry.Connection.Current is { State: SessionState.Connected })
                await Task.Delay(MajorityTimeout, Time, _needless.Token).ConfigureAwait(IsSimulated);
            var list = await _registry.ReadOnlyMembers.List(path, hasData, _needless.Token).ConfigureAwait(IsSimulated);
            if (saved is null || list.Count > 0)
                Offer(list);
        }
        catch (Exception problem) when (problem is OperationCanceledException or QuorateException or ObjectDisposedException)
        {
            // Either the fallback is no longer needed, or the main connection will get the same error.
        }
    }

    private void Offer(Dictionary<string, byte[]> list)
    {
        lock (_gate)
            if (!_isConfirmed && !_isDisposed)
                _use(list);
    }

    private void Report(string message) => _registry.Connection.Callbacks.Call(_registry.CacheFailed, message);
}
