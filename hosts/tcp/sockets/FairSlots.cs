namespace Quorate.Hosts.Tcp;

/// <summary>A limited number of slots for HTTP connections, shared fairly among addresses. Thread-safe.</summary>
internal sealed class FairSlots<T>(int max) where T : class
{
    private readonly object _gate = new();
    private readonly AddressShares<T> _shares = new();

    /// <summary>Takes a slot. If none is free, evicts the oldest holder from the address that holds the most slots.</summary>
    /// <returns>The holder that has lost its slot, and that the caller must close; null for none.</returns>
    public T? Take(T holder, IPAddress address)
    {
        lock (_gate)
        {
            var evicted = _shares.Count >= max ? _shares.NextToEvict : null;
            if (evicted is not null)
                _shares.Remove(evicted);
            _shares.Add(holder, SocketListener.KeyOf(address));
            return evicted;
        }
    }

    /// <summary>Frees the slot of a holder; does nothing if it has none.</summary>
    public void Release(T holder)
    {
        lock (_gate)
            _shares.Remove(holder);
    }
}
