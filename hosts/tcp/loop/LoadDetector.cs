namespace Quorate.Hosts.Tcp;

/// <summary>Detects when requests arrive so fast that batching them is faster than running one batch per request.</summary>
/// <remarks>
/// A client that waits for each reply gains nothing from batches, however fast it is. So a request does not count if it is the first of its
/// batch, and the previous one came from the same connection.
/// </remarks>
internal sealed class LoadDetector
{
    /// <summary>
    /// The number of requests per <see cref="Window"/> that counts as high load. That rate uses about a fifth of a CPU core.
    /// </summary>
    public const int HighRequests = 200;

    /// <summary>The length of the interval over which requests are counted.</summary>
    public static readonly TimeSpan Window = TimeSpan.FromMilliseconds(10);

    private Instant _windowEnd = Instant.Origin;
    private int _requests;
    private bool _wasHigh;
    private bool _isFirstOfBatch;
    private ConnectionId _previous;

    /// <summary>Whether the load is high in this window, or was in the one before.</summary>
    public bool IsHigh => _wasHigh || _requests >= HighRequests;

    public void BeginBatch(Instant now)
    {
        _isFirstOfBatch = true;
        if (now < _windowEnd)
            return;
        _wasHigh = _requests >= HighRequests && now < _windowEnd + Window;
        _requests = 0;
        _windowEnd = now + Window;
    }

    public void Count(ConnectionId from)
    {
        if (!_isFirstOfBatch || from != _previous)
            _requests++;
        _isFirstOfBatch = false;
        _previous = from;
    }
}
