namespace Quorate.Hosts.Tcp;

/// <summary>The resource whose exhaustion prevents the server from accepting another client.</summary>
internal enum ConnectionShortage
{
    None,
    Connections,
    Descriptors,
}

/// <summary>Enforces the limits on total connections (maxCnxns) and on connections per client address (maxClientCnxns).</summary>
internal sealed class ConnectionLimiter(int perAddressMax, int max)
{
    private const int ShortageMs = 10_000;

    private readonly object _gate = new();
    private readonly Dictionary<IPAddress, int> _byAddress = [];
    private int _count;
    private long _shortUntil;
    private long _affordable = long.MaxValue;

    public int Count => Volatile.Read(ref _count);

    public int Max => (int)Math.Min(max, Affordable);

    /// <summary>The maximum number of connections that the client memory budget currently allows.</summary>
    public long Affordable { get => Volatile.Read(ref _affordable); set => Volatile.Write(ref _affordable, value); }

    /// <summary>Whether the connection limit is reached, or file descriptors ran out recently.</summary>
    public ConnectionShortage Shortage
    {
        get
        {
            if (Count >= max)
                return ConnectionShortage.Connections;
            return Environment.TickCount64 < Volatile.Read(ref _shortUntil) ? ConnectionShortage.Descriptors : ConnectionShortage.None;
        }
    }

    /// <summary>Records that a connection was refused, or would be, for lack of descriptors.</summary>
    public void RecordShortage() => Volatile.Write(ref _shortUntil, Environment.TickCount64 + ShortageMs);

    /// <summary>
    /// Counts a new connection from the given address, and returns null. If a limit has been reached, returns the reason for rejecting the
    /// connection instead.
    /// </summary>
    public string? Enter(IPAddress address)
    {
        lock (_gate)
        {
            if (_count >= max)
                return $"the limit of {max} connections has been reached (maxCnxns)";
            if (_count >= Affordable)
                return "client memory is exhausted (quorate.maxClientBytes)";
            var ofAddress = _byAddress.GetValueOrDefault(address);
            if (perAddressMax > 0 && ofAddress >= perAddressMax)
                return $"the limit of {perAddressMax} connections from its address has been reached (maxClientCnxns)";
            _count++;
            _byAddress[address] = ofAddress + 1;
            return null;
        }
    }

    /// <summary>
    /// Removes a closed connection from the total immediately. It keeps counting against its address's limit for <paramref name="delay"/>,
    /// which penalizes failed TLS handshakes.
    /// </summary>
    public async Task Leave(IPAddress address, TimeSpan delay = default)
    {
        lock (_gate)
            _count--;
        await Task.Delay(delay);
        lock (_gate)
            if (--_byAddress[address] == 0)
                _byAddress.Remove(address);
    }
}
