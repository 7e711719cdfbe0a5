namespace Quorate.Kernel.Admission;

/// <summary>
/// Tracks which connections hold a limited resource, such as handshake slots, grouped by client address so that eviction is fair. Each
/// operation takes constant time.
/// </summary>
internal sealed class AddressShares<T> where T : class
{
    private sealed class Share(ulong address) : LinkedList<T>
    {
        public ulong Address => address;
    }

    private readonly Dictionary<T, LinkedListNode<T>> _holders = new(ReferenceEqualityComparer.Instance);
    private readonly Dictionary<ulong, LinkedListNode<Share>> _shares = [];
    private readonly List<LinkedList<Share>> _bySize = [];   // _bySize[n - 1] lists the addresses that have exactly n holders

    public int Count => _holders.Count;

    /// <summary>
    /// The connection to evict next: the oldest one from the address that has the most. An attacker who opens many connections therefore
    /// evicts only its own.
    /// </summary>
    public T NextToEvict => _bySize[^1].First!.Value.First!.Value;

    public int CountOf(ulong address) => _shares.TryGetValue(address, out var share) ? share.Value.Count : 0;

    public T? OldestOf(ulong address) => _shares.TryGetValue(address, out var share) ? share.Value.First!.Value : null;

    /// <summary>
    /// Returns whether the given address is below its fair share: even with one more connection, it would have fewer than the address with
    /// the most.
    /// </summary>
    public bool IsBelowItsShare(ulong address) => CountOf(address) + 1 < _bySize.Count;

    public void Add(T holder, ulong address)
    {
        if (!_shares.TryGetValue(address, out var share))
            _shares.Add(address, share = new(new(address)));
        _holders.Add(holder, share.Value.AddLast(holder));
        Resized(share);
    }

    /// <summary>Removes a holder, if present.</summary>
    public void Remove(T holder)
    {
        if (!_holders.Remove(holder, out var place))
            return;
        var share = (Share)place.List!;
        share.Remove(place);
        Resized(_shares[share.Address]);
    }

    private void Resized(LinkedListNode<Share> share)
    {
        share.List?.Remove(share);
        var size = share.Value.Count;
        if (size > _bySize.Count)
            _bySize.Add([]);
        if (size == 0)
            _shares.Remove(share.Value.Address);
        else
            _bySize[size - 1].AddLast(share);
        if (_bySize[^1].Count == 0)
            _bySize.RemoveAt(_bySize.Count - 1);
    }
}
