namespace Quorate.Hosts;

/// <summary>
/// Caches the result of a remote lookup, such as a DNS query. While the remote server is slow or down, the last result is used.
/// </summary>
/// <remarks>
/// Only one query runs at a time. It keeps running if its caller stops waiting, so that the next caller can use its result.
/// </remarks>
/// <param name="query">Asks the server.</param>
/// <param name="timeout">How long a caller waits for a fresh result before falling back to the cached one.</param>
internal sealed class CachedLookup<T>(Func<Task<T>> query, TimeSpan timeout)
    where T : class
{
    private readonly Lock _gate = new();
    private Task<T>? _latest;
    private long _askedAt;
    private volatile T? _answer;

    /// <summary>The result of the last successful query; null if none has succeeded.</summary>
    public T? Last => _answer;

    /// <summary>
    /// Starts a new query if the last one failed, or completed and is older than <paramref name="ageMax"/>. Returns the latest query and
    /// the time since it started.
    /// </summary>
    public (Task<T> Query, TimeSpan Age) Refresh(TimeSpan ageMax)
    {
        lock (_gate)
        {
            var now = Environment.TickCount64;
            if (_latest is null or { IsFaulted: true } or { IsCanceled: true }
                || (_latest.IsCompleted && now - _askedAt >= ageMax.TotalMilliseconds))
            {
                _ = _latest?.Exception;   // mark the exception as observed, since all callers may have stopped waiting
                _latest = Ask();
                _askedAt = now;
            }
            return (_latest, TimeSpan.FromMilliseconds(now - _askedAt));
        }
    }

    /// <summary>Returns the result, refreshing it if it is too old. A failed query throws only if there is no earlier result.</summary>
    public async Task<T> Get(TimeSpan ageMax, CancellationToken cancel)
    {
        var latest = Refresh(ageMax).Query;
        if (_answer is null)
            return await latest.WaitAsync(cancel).ConfigureAwait(false);
        await ((Task)latest.WaitAsync(timeout, cancel)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return _answer;
    }

    private async Task<T> Ask() => _answer = await query().ConfigureAwait(false);
}
