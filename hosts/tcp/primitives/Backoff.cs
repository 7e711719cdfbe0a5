namespace Quorate.Hosts.Tcp;

/// <summary>Exponential backoff with jitter, up to a maximum delay.</summary>
internal sealed class Backoff(TimeSpan first, TimeSpan longest)
{
    private TimeSpan? _next;

    /// <summary>Returns the next delay: a random time between half and all of the current one.</summary>
    public TimeSpan Next()
    {
        var wait = _next ?? first;
        _next = wait * 2 < longest ? wait * 2 : longest;
        return wait * (0.5 + Random.Shared.NextDouble() / 2);
    }

    /// <summary>Resets the delay after a success.</summary>
    public void Reset() => _next = null;
}
