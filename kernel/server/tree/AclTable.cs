namespace Quorate.Kernel.Trees;

/// <summary>Stores each distinct ACL once, with a reference count.</summary>
/// <remarks>
/// Most znodes use the open ACL, which has id 0 and is never reference-counted or freed. Any other ACL that loses its last reference stays
/// readable until the next <see cref="Sweep"/>, because it may still be needed to filter watch events or to roll back the transaction.
/// </remarks>
internal sealed partial class AclTable
{
    /// <summary>The id of the ACL that grants all permissions to world:anyone. It is not reference-counted and is never freed.</summary>
    public const int OpenToAll = 0;

    /// <summary>
    /// The offset added to an ACL id to form its owner number in <see cref="Blobs"/>. Znodes use their slot numbers as owner numbers, so
    /// the offset keeps the two apart.
    /// </summary>
    public const int FirstOwner = 1 << 30;

    private const ulong DigestSalt = 0x6A09E667F3BCC908;

    /// <summary>ACLs larger than this many bytes get a hash index. Scanning a shorter ACL is just as fast.</summary>
    private const int ShortBytes = 256;

    private struct Entry : IHashed
    {
        public Blob List;
        public int References;
        public uint Hash;
        public int Next;
        public int Snapshot;     // the last snapshot to which this ACL was written
        public int Number;       // the number by which that snapshot's znodes refer to this ACL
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

    /// <summary>The seed for hashing ACLs and identities. It is secret, so that clients cannot cause hash collisions.</summary>
    public ulong HashKey { get; }

    /// <summary>The total size of all distinct ACLs, in bytes.</summary>
    public long Bytes { get; private set; }

    /// <summary>The memory used by the table and its indexes, in bytes. It excludes the encoded ACLs, which are stored as blobs.</summary>
    public long RetainedBytes => _entries.RetainedBytes + _chains.RetainedBytes + _indexBytes;

    /// <summary>The ACL with the given id, as a view that is valid until the next log entry is applied.</summary>
    public AclList this[int id]
    {
        get
        {
            var reader = new JuteReader(BytesOf(id));
            return AclList.Read(ref reader);
        }
    }

    /// <summary>Returns the id of the given ACL, storing it if it is new. Increments its reference count on behalf of the caller.</summary>
    public int Intern(AclList list) => InternBytes(list.Bytes.IsEmpty ? NullList : list.Bytes);

    /// <summary>
    /// Returns the id of the given encoded ACL, storing it if it is new. Increments its reference count on behalf of the caller.
    /// </summary>
    internal int InternBytes(ReadOnlySpan<byte> list)
    {
        var hash = HashOf(list);
        var id = Find(list, hash);
        if (id == Tree.None)
            id = Add(list, hash);
        Retain(id);
        return id;
    }

    /// <summary>Whether the given ACL is already stored, so that using it for another znode takes no extra memory.</summary>
    public bool Has(ReadOnlySpan<byte> list) => Find(list, HashOf(list)) != Tree.None;

    /// <summary>Increments an ACL's reference count. The count may be zero, as long as <c>Sweep</c> has not freed the ACL yet.</summary>
    internal void Retain(int id)
    {
        if (id != OpenToAll)
            _entries[id].References++;
    }

    /// <summary>Decrements an ACL's reference count. An unreferenced ACL is freed by the next <c>Sweep</c>.</summary>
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

    /// <summary>Frees all unreferenced ACLs. Must not be called inside a transaction, because a rollback may need them again.</summary>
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

    /// <summary>
    /// Returns a serial number that uniquely identifies the given ACL. Unlike its id, the serial number is never reused for another ACL.
    /// </summary>
    public ulong SerialOf(int id) => _entries[id].Serial;

    /// <summary>Whether the given ACL is long enough to have a hash index.</summary>
    public bool IsLong(int id) => id != OpenToAll && BytesOf(id).Length > ShortBytes;

    /// <summary>Returns the hash index of the given ACL, for which <c>IsLong</c> must be true.</summary>
    public AclIndex IndexOf(int id) => _indexes[id];

    internal ReadOnlySpan<byte> BytesOf(int id) => _blobs[_entries[id].List];

    /// <summary>
    /// Returns a reference to the blob of the ACL with the given owner number, so that <see cref="Blobs"/> can update it when compaction
    /// moves the bytes.
    /// </summary>
    internal ref Blob BlobOf(int owner) => ref _entries[owner - FirstOwner].List;

    /// <summary>
    /// Returns the hash of the ACL's content that goes into the tree digest. Unlike the ACL's id, it is the same on all members.
    /// </summary>
    internal ulong DigestKeyOf(int id) => _entries[id].DigestKey;

    /// <summary>
    /// Gets the number by which the given snapshot refers to an ACL, assigning one on first use. Returns true on first use, in which case
    /// the caller must write the ACL's record before the znode that uses it.
    /// </summary>
    /// <remarks>
    /// ACL ids can be reused while the snapshot is in progress. That is safe, because znodes that have not been written yet keep their ACLs
    /// alive.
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

    /// <summary>
    /// Checks the stored reference counts against <paramref name="references"/>, which holds the number of znodes that use each ACL id.
    /// </summary>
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
