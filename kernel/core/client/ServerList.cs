namespace Quorate.Kernel.Clients;

/// <summary>The order in which the client tries the servers, and the pauses between attempts.</summary>
/// <remarks>
/// Each client has its own random order, so that the clients of a failed server spread over the others. A pause is random between zero and
/// its maximum, so that a thousand clients that lost the same server do not reconnect at the same instant (S-64). The maximum grows with
/// each round in which no server could be reached.
/// </remarks>
internal sealed class ServerList
{
    /// <summary>
    /// The upper bound of the random reconnect delay starts at <c>Backoff</c>, and doubles after each failed pass through the server list,
    /// up to <c>BackoffMax</c>.
    /// </summary>
    public static readonly TimeSpan Backoff = TimeSpan.FromMilliseconds(100), BackoffMax = TimeSpan.FromSeconds(2);

    private readonly int[] _order;
    private readonly SeededRandom _random;
    private readonly Predicate<int> _hasAddress;
    private int _next;
    private int _failures;

    public ServerList(ClientSettings settings, SeededRandom random)
    {
        _hasAddress = settings.HasAddress;
        _random = random;
        _order = new int[settings.Servers];
        for (var i = 0; i < _order.Length; i++)
        {
            var place = (int)random.Below((ulong)i + 1);
            _order[i] = _order[place];
            _order[place] = i;
        }
    }

    /// <summary>The index of the server that the client most recently tried to connect to.</summary>
    public int Last { get; private set; }

    /// <summary>Returns the server for the next attempt.</summary>
    /// <remarks>
    /// After a failure, servers whose DNS lookup is still pending are skipped, because waiting for one could waste a whole connection
    /// attempt. The first attempt does not skip them: if it did, all clients would connect to the server whose name resolves fastest.
    /// </remarks>
    public int Next()
    {
        for (var skipped = 0; _failures > 0 && skipped < _order.Length && !_hasAddress(_order[_next]); skipped++)
            _next = (_next + 1) % _order.Length;
        Last = _order[_next];
        _next = (_next + 1) % _order.Length;
        return Last;
    }

    /// <summary>Resets the reconnect backoff after a successful handshake.</summary>
    public void Succeeded() => _failures = 0;

    /// <summary>Records a failed attempt or a lost connection, and returns the pause before the next attempt.</summary>
    public TimeSpan RecordFailure()
    {
        var bound = Backoff;
        for (var round = _failures / _order.Length; round > 0 && bound < BackoffMax; round--)
            bound *= 2;
        _failures++;
        return _random.Between(TimeSpan.Zero, bound < BackoffMax ? bound : BackoffMax);
    }
}
