namespace Quorate.Hosts;

/// <summary>The answer of another server, such as a name server. While that server is slow or down, its last answer is used.</summary>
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
                _ = _latest?.Exception;   // its callers may have given up
                _latest = Ask();
                _askedAt = now;
            }
            return (_latest, TimeSpan.FromMilliseconds(now - _askedAt));
        }
    }

    /// <summary>Returns the answer, and asks again if it is too old. Throws the error of the query only if there never was one.</summary>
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
