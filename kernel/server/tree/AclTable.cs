namespace Quorate.Kernel.Trees;

/// <summary>The access control lists, each stored once, with a count of its references.</summary>
/// <remarks>
/// Most znodes are open to all: that list has the id 0, is never counted and never freed. A list that loses its last reference can be read
/// until the next <see cref="Sweep"/>. Watch events of the entry just applied are still filtered by it, and a transaction that is rolled
/// back takes its references again.
/// </remarks>
internal sealed partial class AclTable
{
    /// <summary>The id of the list with all permissions for world:anyone. It is never counted and never freed.</summary>
    public const int OpenToAll = 0;

    /// <summary>The owner number of ACL 0 in <see cref="Blobs"/>. Lower owner numbers are znode slots.</summary>
    public const int FirstOwner = 1 << 30;

    private const ulong DigestSalt = 0x6A09E667F3BCC908;

    /// <summary>The size above which a list has an index. A shorter list is read as fast without an index.</summary>
    private const int ShortBytes = 256;

    private struct Entry : IHashed
    {
        public Blob List;
        public int References;
        public uint Hash;
        public int Next;
        public int Snapshot;     // the last snapshot that has the list
        public int Number;       // the number of the list in that snapshot
        public bool Unreferenced;
        public ulong Serial;
        public ulong DigestKey;

        readonly uint IHashed.Hash => Hash;

        int ISlot.Next { readonly get => Next; set => Next = value; }
    }

    private readonly Slab<Entry> _entries = new();
    private readonly HashChains<Entry> _chains;
    private readonly Blobs _blobs;
    private readonly Dictionary<int, AclIndex> _indexes = [];
    private readonly List<int> _unreferenced = new(16);
    private ulong _lastSerial;
    private long _indexBytes;

    internal AclTable(Blobs blobs, ulong key)
    {
        _blobs = blobs;
        HashKey = key;
        _chains = new(_entries);
        var open = Add(AclList.Open, HashOf(AclList.Open));
        Invariant.Holds(open == OpenToAll);
    }

    private static ReadOnlySpan<byte> NullList => [0xff, 0xff, 0xff, 0xff];

    /// <summary>The key for hashes of lists and identities, which clients do not know.</summary>
    public ulong HashKey { get; }

    /// <summary>The size of all lists in bytes, each counted once.</summary>
    public long Bytes { get; private set; }

    /// <summary>The memory of the table and the indexes, without the lists, in bytes.</summary>
    public long RetainedBytes => _entries.RetainedBytes + _chains.RetainedBytes + _indexBytes;

    /// <summary>The list with an id, as a view that is valid until the next entry is applied.</summary>
    public AclList this[int id]
    {
        get
        {
            var reader = new JuteReader(BytesOf(id));
            return AclList.Read(ref reader);
        }
    }

    /// <summary>Returns the id of a list, and stores it if it is new. The caller gets a reference.</summary>
    public int Intern(AclList list) => InternBytes(list.Bytes.IsEmpty ? NullList : list.Bytes);

    /// <summary>Returns the id of an encoded list, and stores it if it is new. The caller gets a reference.</summary>
    internal int InternBytes(ReadOnlySpan<byte> list)
    {
        var hash = HashOf(list);
        var id = Find(list, hash);
        if (id == Tree.None)
            id = Add(list, hash);
        Retain(id);
        return id;
    }

    /// <summary>Whether a list is already stored, so that another reference takes no memory.</summary>
    public bool Has(ReadOnlySpan<byte> list) => Find(list, HashOf(list)) != Tree.None;

    /// <summary>Adds a reference to a list that has a reference, or had one since the last sweep.</summary>
    internal void Retain(int id)
    {
        if (id != OpenToAll)
            _entries[id].References++;
    }

    /// <summary>Removes a reference.</summary>
    public void Release(int id)
    {
        if (id == OpenToAll)
            return;
        ref var entry = ref _entries[id];
        Invariant.Holds(entry.References > 0);
        if (--entry.References > 0 || entry.Unreferenced)
            return;
        entry.Unreferenced = true;
        _unreferenced.Add(id);
    }

    /// <summary>Frees the lists without references. Must not be called inside a transaction.</summary>
    public void Sweep()
    {
        for (; _unreferenced.Count > 0; _unreferenced.RemoveAt(_unreferenced.Count - 1))
        {
            var id = _unreferenced[^1];
            ref var entry = ref _entries[id];
            entry.Unreferenced = false;
            if (entry.References > 0)
                continue;
            _chains.Remove(id);
            Bytes -= entry.List.Length;
            if (IsLong(id) && _indexes.Remove(id, out var index))
                _indexBytes -= index.RetainedBytes;
            _blobs.Free(entry.List);
            _entries.Return(id);
        }
        _chains.Compact();
    }

    /// <summary>Returns the serial number of a list. It is never reused, unlike ids.</summary>
    public ulong SerialOf(int id) => _entries[id].Serial;

    /// <summary>Whether a list is so long that it has an index.</summary>
    public bool IsLong(int id) => id != OpenToAll && BytesOf(id).Length > ShortBytes;

    /// <summary>Returns the index of a long list.</summary>
    public AclIndex IndexOf(int id) => _indexes[id];

    internal ReadOnlySpan<byte> BytesOf(int id) => _blobs[_entries[id].List];

    /// <summary>Returns the reference to the blob of a list, by its owner in <see cref="Blobs"/>.</summary>
    internal ref Blob BlobOf(int owner) => ref _entries[owner - FirstOwner].List;

    /// <summary>Returns the key for the list's content in digests. It is equal on all members.</summary>
    internal ulong DigestKeyOf(int id) => _entries[id].DigestKey;

    /// <summary>
    /// Gives a list its number within a snapshot, unless it has a number already. Returns true if the number is new: then the list itself
    /// must be written first.
    /// </summary>
    /// <remarks>
    /// An id may be reused for another list while the snapshot runs, but not if the snapshot still has to write the list, because znodes
    /// not yet written keep their references.
    /// </remarks>
    internal bool AssignNumber(int snapshot, int id, ref int lastNumber, out int number)
    {
        ref var entry = ref _entries[id];
        var isNew = id != OpenToAll && entry.Snapshot != snapshot;
        if (isNew)
        {
            entry.Snapshot = snapshot;
            entry.Number = ++lastNumber;
        }
        number = entry.Number;
        return isNew;
    }

    /// <summary>Checks the reference counts. <paramref name="references"/> has the number of znodes for each id.</summary>
    internal void CheckInvariants(ReadOnlySpan<int> references, out int lists, out long bytes)
    {
        lists = 0;
        bytes = 0;
        var indexes = 0;
        for (var at = 0; at < _entries.HighWater; at++)
        {
            var id = Tree.None;
            for (var other = _chains.First(_entries[at].Hash); other != Tree.None; other = _entries[other].Next)
                if (other == at)
                    id = at;
            if (id == Tree.None)
                continue;
            lists++;
            indexes += IsLong(id) ? 1 : 0;
            bytes += _entries[id].List.Length;
            Invariant.Holds(id == OpenToAll || _entries[id].References == references[id]);
            Invariant.Holds(id == OpenToAll || _entries[id].References > 0 || _entries[id].Unreferenced);
        }
        Invariant.Holds(lists == _chains.Count && lists == _entries.Live);
        Invariant.Holds(indexes == _indexes.Count);
    }

    /// <summary>The highest id ever used, plus 1.</summary>
    internal int HighWater => _entries.HighWater;

    private int Find(ReadOnlySpan<byte> list, uint hash)
    {
        var id = _chains.First(hash);
        while (id != Tree.None && !(_entries[id].Hash == hash && BytesOf(id).SequenceEqual(list)))
            id = _entries[id].Next;
        return id;
    }

    private int Add(ReadOnlySpan<byte> list, uint hash)
    {
        var id = _entries.Take();
        var stored = _blobs.Store(FirstOwner + id, list);
        _entries[id] = new() { List = stored, Hash = hash, DigestKey = Hash64.Bytes(list, DigestSalt), Serial = ++_lastSerial };
        Bytes += list.Length;
        _chains.Add(id);
        if (IsLong(id))
        {
            var index = new AclIndex(this[id], HashKey);
            _indexes[id] = index;
            _indexBytes += index.RetainedBytes;
        }
        return id;
    }

    private uint HashOf(ReadOnlySpan<byte> list) => (uint)Hash64.Bytes(list, HashKey);
}
