namespace Quorate.Kernel.Admission;

/// <summary>The holders of a limited resource, by address. Each operation takes constant time.</summary>
internal sealed class AddressShares<T> where T : class
{
    private sealed class Share(ulong address) : LinkedList<T>
    {
        public ulong Address => address;
    }

    private readonly Dictionary<T, LinkedListNode<T>> _holders = new(ReferenceEqualityComparer.Instance);
    private readonly Dictionary<ulong, LinkedListNode<Share>> _shares = [];
    private readonly List<LinkedList<Share>> _bySize = [];   // from size 1 to the largest

    public int Count => _holders.Count;

    /// <summary>
    /// The oldest holder of the address with the most holders, so that an attacker with many connections evicts only its own.
    /// </summary>
    public T NextToEvict => _bySize[^1].First!.Value.First!.Value;

    public int CountOf(ulong address) => _shares.TryGetValue(address, out var share) ? share.Value.Count : 0;

    public T? OldestOf(ulong address) => _shares.TryGetValue(address, out var share) ? share.Value.First!.Value : null;

    /// <summary>Returns whether some other address would still have more holders if this address gained one.</summary>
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
