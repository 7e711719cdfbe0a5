namespace Quorate.Kernel.Trees;

/// <summary>
/// A hash index of znodes by full path. The root is not indexed, because the caller handles both of its spellings, "" and "/".
/// </summary>
/// <remarks>
/// Each server chooses its own hash seed, so that clients cannot construct colliding paths. No observable behavior depends on the seed.
/// </remarks>
internal sealed class PathIndex(Slab<Znode> slots, Blobs blobs, ulong key)
{
    private readonly HashChains<Znode> _chains = new(slots);

    public int Count => _chains.Count;

    /// <summary>The memory used by the index, in bytes.</summary>
    public long RetainedBytes => _chains.RetainedBytes;

    /// <summary>Finds the slot of a path, or <see cref="Tree.None"/>.</summary>
    public int Find(ReadOnlySpan<byte> path) => Find(path, HashOf(path));

    private int Find(ReadOnlySpan<byte> path, uint hash)
    {
        for (var slot = _chains.First(hash); slot != Tree.None; slot = slots[slot].Next)
        {
            ref readonly var znode = ref slots[slot];
            if (znode.Hash == hash && znode.Path.Length == path.Length && blobs[znode.Path].SequenceEqual(path))
                return slot;
        }
        return Tree.None;
    }

    /// <summary>Finds the slot of a path whose parent is known, or <see cref="Tree.None"/>.</summary>
    public int FindChild(int parent, ReadOnlySpan<byte> path, uint hash)
    {
        var name = slots[parent].Path.Length;
        for (var slot = _chains.First(hash); slot != Tree.None; slot = slots[slot].Next)
        {
            ref readonly var znode = ref slots[slot];
            if (znode.Hash == hash && znode.Parent == parent && blobs[znode.Path][name..].SequenceEqual(path[name..]))
                return slot;
        }
        return Tree.None;
    }

    public void Add(int slot)
    {
        ref var znode = ref slots[slot];
        znode.Hash = HashOf(blobs[znode.Path]);
        _chains.Add(slot);
    }

    /// <summary>Adds a znode, unless the index has its path already. Returns whether it was added.</summary>
    public bool TryAdd(int slot)
    {
        ref var znode = ref slots[slot];
        var path = blobs[znode.Path];
        znode.Hash = HashOf(path);
        if (Find(path, znode.Hash) != Tree.None)
            return false;
        _chains.Add(slot);
        return true;
    }

    public void Reserve(int count) => _chains.Reserve(count);

    public void Remove(int slot) => _chains.Remove(slot);

    /// <summary>Releases the memory of unused znode slots, and shrinks the index to match.</summary>
    public void Compact() => _chains.Compact();

    private uint HashOf(ReadOnlySpan<byte> path) => new Hash64.Prefixes(key).Of(path);
}
