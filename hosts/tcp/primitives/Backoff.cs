namespace Quorate.Hosts.Tcp;

/// <summary>Exponential backoff with jitter, up to a maximum delay.</summary>
internal sealed class Backoff(TimeSpan first, TimeSpan longest)
{
    private TimeSpan? _next;

    /// <summary>
    /// Returns a random delay between 50% and 100% of the current backoff, and then doubles the backoff, up to the maximum.
    /// </summary>
    public TimeSpan Next()
    {
        var wait = _next ?? first;
        _next = wait * 2 < longest ? wait * 2 : longest;
        return wait * (0.5 + Random.Shared.NextDouble() / 2);
    }

    /// <summary>Resets the delay after a success.</summary>
    public void Reset() => _next = null;
}
