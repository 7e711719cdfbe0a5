namespace Quorate.Hosts;

/// <summary>
/// Caches the result of a remote lookup, such as a DNS query. While the remote server is slow or down, the last result is used.
/// </summary>
/// <remarks>One query runs at a time. It continues when its caller gives up, so that the next caller has the answer.</remarks>
/// <param name="query">Asks the server.</param>
/// <param name="timeout">How long a caller waits for a new answer if there is an older one.</param>
internal sealed class CachedLookup<T>(Func<Task<T>> query, TimeSpan timeout)
    where T : class
{
    private readonly Lock _gate = new();
    private Task<T>? _latest;
    private long _askedAt;
    private volatile T? _answer;

    /// <summary>The last answer; null if there never was one.</summary>
    public T? Last => _answer;

    /// <summary>Asks again if the last query has failed or is too old. Returns the latest query, and how long ago it began.</summary>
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
