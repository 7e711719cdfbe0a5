namespace Quorate.Hosts.Tcp;

/// <summary>What a server lacks to accept another client.</summary>
internal enum ConnectionShortage
{
    None,
    Connections,
    Descriptors,
}

/// <summary>Counts connections, in all and per address, and refuses those above a limit (maxCnxns, maxClientCnxns).</summary>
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

    /// <summary>The number of connections for which there is memory.</summary>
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

    /// <summary>Counts a new connection. If a limit is reached, does not count it, and returns why.</summary>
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

    /// <summary>Removes a connection from the total immediately, and from the count of its address after a delay.</summary>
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
