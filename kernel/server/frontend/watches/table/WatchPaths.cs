using Quorate.Kernel.Trees;

namespace Quorate.Kernel.Frontend;

/// <summary>
/// Interns the watched paths: each is stored once and identified by a slot number, which only <see cref="Shrink"/> changes.
/// </summary>
/// <remarks>The key is the path and not the znode, since a watch may be set before its znode exists.</remarks>
internal sealed partial class WatchPaths : IBlobOwners
{
    public const int None = Tree.None;

    /// <summary>The size of a path's slot and hash bucket, in bytes.</summary>
    public const int SlotBytes = 44;

    /// <summary>The maximum allocation overhead of a short path, in bytes.</summary>
    private const int BlockBytes = 11;

    private readonly ShrinkingSlab<WatchedPath> _paths = new();
    private readonly HashChains<WatchedPath> _chains;
    private readonly Blobs _blobs = new();
    private readonly ulong _hashKey;

    public WatchPaths(ulong hashKey) => (_hashKey, _chains) = (hashKey, new(_paths.Slots));

    public WorkMeter Work { get; } = new();

    /// <summary>The initial state of the incremental path hash.</summary>
    public Hash64.Prefixes Hash => new(_hashKey);

    public int Count => _chains.Count;

    /// <summary>The memory of the watched paths, in bytes, without free slots and <see cref="Blobs.SpareBytes"/>.</summary>
    public long UsedBytes => (long)Count * SlotBytes + Math.Min(_blobs.RetainedBytes, (_blobs.Bytes + (long)Count * BlockBytes) * 6 / 5);

    /// <summary>The memory of the free slots, in bytes.</summary>
    public long FreeBytes => (long)_paths.Free * SlotBytes;

    public bool CanShrink => _paths.CanShrink;

    /// <summary>The memory of the paths, in bytes, with free slots and free blocks.</summary>
    public long RetainedBytes => _paths.Slots.RetainedBytes + _chains.RetainedBytes + _blobs.RetainedBytes;

    public ref WatchedPath this[int path] => ref _paths[path];

    /// <summary>Returns the bytes of a path, valid until the next <see cref="Free"/> or <see cref="Shrink"/>.</summary>
    public ReadOnlySpan<byte> Bytes(int path) => _blobs[_paths[path].Bytes];

    /// <summary>Returns the slot number of the given path, or <see cref="None"/> if it is not watched.</summary>
    public int Find(ReadOnlySpan<byte> bytes) => Count == 0 ? None : Find(bytes, HashOf(bytes));

    /// <summary>
    /// Returns the slot number of the given path if it has recursive watches, or else <see cref="None"/>. <paramref name="hash"/> holds the
    /// hash state of an ancestor's path, so only the remaining bytes are hashed.
    /// </summary>
    public int FindRecursive(ReadOnlySpan<byte> bytes, ref Hash64.Prefixes hash) =>
        Find(bytes, HashOf(bytes, ref hash), onlyRecursive: true);

    /// <summary>Returns the slot number of the given path, and adds the path if it is new.</summary>
    public int Intern(ReadOnlySpan<byte> bytes)
    {
        var hash = HashOf(bytes);
        var path = Find(bytes, hash);
        if (path != None)
            return path;
        path = _paths.Take();
        _paths[path] = new()
        {
            Hash = hash,
            Bytes = _blobs.Store(path, bytes),
            First = WatchTable.None,
            Last = WatchTable.None,
        };
        _chains.Add(path);
        return path;
    }

    /// <summary>Frees the slot and bytes of a path that is no longer watched.</summary>
    public void Free(int path)
    {
        Invariant.Holds(_paths[path].First == WatchTable.None && _paths[path].DataWatches == 0);
        _chains.Remove(path);
        _blobs.Free(_paths[path].Bytes);
        _paths.Return(path);
        _blobs.Compact(this);
    }

    /// <summary>Releases the memory of some free slots, which may move paths to other slots.</summary>
    /// <param name="renumbered">Called with the new slot number of each moved path.</param>
    public void Shrink(Action<int> renumbered)
    {
        _paths.Shrink((from, to) =>
        {
            _chains.Remove(from);
            // A blob records its owner's slot number, so the path's bytes must be stored again under the new number.
            _paths[to] = _paths[from] with { Bytes = _blobs.Store(to, Bytes(from)) };
            _blobs.Free(_paths[from].Bytes);
            _chains.Add(to);
            Work.Visit(_paths[to].Bytes.Length);
            renumbered(to);
        });
        _chains.Shrink(_paths.Slots.HighWater);
        _blobs.Compact(this);
    }

    ref Blob IBlobOwners.ReferenceTo(uint place, int owner) => ref _paths[owner].Bytes;

    private int Find(ReadOnlySpan<byte> bytes, uint hash, bool onlyRecursive = false)
    {
        for (var path = _chains.First(hash); path != None; path = _paths[path].Next)
        {
            ref readonly var found = ref _paths[path];
            if (found.Hash != hash || found.Bytes.Length != bytes.Length || (onlyRecursive && found.RecursiveWatches == 0))
                continue;
            Work.Touch(bytes.Length);
            if (Bytes(path).SequenceEqual(bytes))
                return path;
        }
        return None;
    }

    private uint HashOf(ReadOnlySpan<byte> bytes)
    {
        var hash = Hash;
        return HashOf(bytes, ref hash);
    }

    private uint HashOf(ReadOnlySpan<byte> bytes, ref Hash64.Prefixes hash)
    {
        Work.Visit(bytes.Length - hash.Consumed);
        return hash.Of(bytes);
    }
}

/// <summary>A watched path, with the head and tail of its linked list of watches.</summary>
internal struct WatchedPath : IHashed
{
    public uint Hash;
    public Blob Bytes;
    public int First, Last;
    public int DataWatches, RecursiveWatches, OneShotChildWatches;
    public int Next;
    public WatchKinds OneShots;   // a superset of the kinds of one-shot watches that are set on this path

    readonly uint IHashed.Hash => Hash;

    int ISlot.Next { readonly get => Next; set => Next = value; }
}
