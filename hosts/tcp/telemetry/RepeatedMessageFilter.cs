namespace Quorate.Hosts.Tcp;

/// <summary>Limits how often the same message is logged.</summary>
internal sealed class RepeatedMessageFilter(TimeSpan interval)
{
    /// <summary>
    /// The limit on remembered messages. It bounds memory use, because unauthenticated peers can trigger any number of distinct messages.
    /// </summary>
    private const int RememberedMax = 256;

    private readonly object _gate = new();
    private readonly Dictionary<string, Instant> _lastWritten = new(StringComparer.Ordinal);

    /// <summary>Whether a message about <paramref name="matter"/> may be logged now.</summary>
    public bool Allows(string matter)
    {
        var now = SystemClock.Instant();
        lock (_gate)
        {
            if (_lastWritten.TryGetValue(matter, out var last) && now - last < interval)
                return false;
            if (_lastWritten.Count >= RememberedMax)
                _lastWritten.Clear();
            _lastWritten[matter] = now;
            return true;
        }
    }
}
