namespace Quorate.Kernel.Trees;

/// <summary>The tree of znodes: slots in chunked arrays, with an index by full path, and children in the order of their creation.</summary>
/// <remarks>
/// A change calls <see cref="BeforeChange"/> for the znodes that exist before it, and <see cref="AfterChange"/> for those that exist
/// afterwards. In these hooks, the snapshot in progress writes the old state, the transaction records how to undo the change, and the
/// digest is updated. The tree checks no permissions or limits; its caller does. Reads change nothing. Spans refer to the tree's own memory
/// and are valid until the next change.
/// </remarks>
internal sealed partial class Tree : IBlobOwners
{
    /// <summary>The slot number that means "none", like a null pointer.</summary>
    public const int None = -1;

    public const int Root = 0;

    private readonly Slab<Znode> _slots = new();
    private readonly Blobs _blobs = new();
    private readonly PathIndex _index;
    private readonly Siblings _siblings;
    private readonly Ephemerals _ephemerals;
    private readonly SlotSet _containersAndTtls = new();
    private readonly UndoLog _undo = new();
    private readonly List<Blob> _dropped = [];   // deleted or replaced paths and data, to be freed by the next Sweep

    /// <summary>Creates a tree that has only the system znodes.</summary>
    /// <param name="hashKey">The seed for all hash tables. Each server has its own, and no observable behavior depends on it.</param>
    public Tree(ulong hashKey)
    {
        _index = new(_slots, _blobs, hashKey);
        _siblings = new(_slots, Work);
        _ephemerals = new(_slots, hashKey);
        Acls = new(_blobs, hashKey);
        Quotas = new(this, hashKey);
        var root = Insert(new() { Parent = None, Acl = AclTable.OpenToAll }, default, default, dataIsNull: false);
        Invariant.Holds(root == Root);
        SystemNodes.CreateIn(this);
    }

    /// <summary>The number of znodes, including the root and the system znodes.</summary>
    public int Count => _slots.Live;

    /// <summary>The size of all paths and data, in bytes.</summary>
    public long Bytes { get; private set; }

    /// <summary>The memory allocated for znodes, paths, data and ACLs, in bytes, including unused capacity.</summary>
    public long RetainedBytes =>
        _slots.RetainedBytes + _blobs.RetainedBytes + _index.RetainedBytes + _siblings.RetainedBytes
        + _ephemerals.RetainedBytes + _dataDigests.RetainedBytes + _quotaValues.RetainedBytes + Acls.RetainedBytes;

    /// <summary>
    /// A checksum of the whole tree, maintained incrementally as the sum of all znodes' digests. Equal trees have equal digests.
    /// </summary>
    public Digest Digest { get; private set; }

    /// <summary>
    /// Measures the cost of writes and snapshots, in bytes touched. Reads do not update it, so callers account for those themselves.
    /// </summary>
    public WorkMeter Work { get; } = new();

    public AclTable Acls { get; }

    public Quotas Quotas { get; }

    /// <summary>Finds the slot of a path, or <see cref="None"/>; "" and "/" are the root.</summary>
    public int Find(ReadOnlySpan<byte> path) => path.IsEmpty || (path.Length == 1 && path[0] == '/') ? Root : _index.Find(path);

    /// <summary>
    /// Finds a child of <paramref name="parent"/> by its full path. <paramref name="hash"/> must be that path's hash, computed with the
    /// tree's hash key. The parent is known, so only the last path component is compared.
    /// </summary>
    internal int FindChild(int parent, ReadOnlySpan<byte> path, uint hash) => _index.FindChild(parent, path, hash);

    public ReadOnlySpan<byte> PathOf(int slot) => slot == Root ? "/"u8 : _blobs[_slots[slot].Path];

    /// <summary>
    /// Returns a handle to a znode's stored path. It stays valid until the next <see cref="Sweep"/>, even if the znode is deleted.
    /// </summary>
    public Blob StoredPathOf(int slot) => _slots[slot].Path;

    /// <summary>Returns the path for a handle from <see cref="StoredPathOf"/>. An empty handle denotes the root.</summary>
    public ReadOnlySpan<byte> PathAt(Blob stored) => stored.Length == 0 ? "/"u8 : _blobs[stored];

    public ReadOnlySpan<byte> NameOf(int slot) => Paths.Name(PathOf(slot));

    public ReadOnlySpan<byte> DataOf(int slot, out bool isNull)
    {
        ref readonly var znode = ref _slots[slot];
        isNull = znode.Data.IsNull;
        return _blobs[znode.Data];
    }

    /// <summary>Returns the Stat that clients see. Container and TTL znodes report an ephemeralOwner of 0.</summary>
    /// <remarks>
    /// The cversion that clients see counts both child creates and deletes, but only creates are stored. Deletes equal creates minus the
    /// remaining children, so the total is 2 × creates − children.
    /// </remarks>
    public Stat StatOf(int slot)
    {
        ref readonly var znode = ref _slots[slot];
        var children = _siblings.CountOf(slot);
        return new()
        {
            Czxid = znode.Czxid,
            Mzxid = znode.Mzxid,
            Ctime = znode.Ctime,
            Mtime = znode.Mtime,
            Version = znode.Version,
            Cversion = unchecked(2 * znode.Cversion - children),
            Aversion = znode.Aversion,
            EphemeralOwner = znode.EphemeralOwner,
            DataLength = znode.Data.Size,
            NumChildren = children,
            Pzxid = znode.Pzxid,
        };
    }

    /// <summary>Returns the stored fields of a znode.</summary>
    internal Znode ZnodeOf(int slot) => _slots[slot];

    public int AclOf(int slot) => _slots[slot].Acl;

    public int ParentOf(int slot) => _slots[slot].Parent;

    public int ChildCountOf(int slot) => _siblings.CountOf(slot);

    /// <summary>Returns the total length of the names of a znode's children, in constant time.</summary>
    public long NameBytesOf(int slot) => _siblings.NameBytesOf(slot);

    /// <summary>Returns the encoded size of a znode's child list in a getChildren reply, in constant time.</summary>
    public long ListBytesOf(int slot) => sizeof(int) * (ChildCountOf(slot) + 1L) + NameBytesOf(slot);

    public int VersionOf(int slot) => _slots[slot].Version;

    public int AversionOf(int slot) => _slots[slot].Aversion;

    /// <summary>Returns the stored cversion: the number of children ever created, which is the next sequential suffix.</summary>
    public int ChildrenCreatedOf(int slot) => _slots[slot].Cversion;

    /// <summary>
    /// Returns a znode's raw ephemeralOwner value, which also encodes containers and TTLs; see <see cref="EphemeralType"/>.
    /// </summary>
    public long OwnerOf(int slot) => IsExpiredContainer(slot) ? EphemeralType.Container : _slots[slot].Owner;

    /// <summary>
    /// Whether <see cref="MarkExpired"/> has marked the given container because its last child expired. Setting its data or creating a
    /// child clears the mark.
    /// </summary>
    public bool IsExpiredContainer(int slot) => _slots[slot].Owner == EphemeralType.ExpiredContainer;

    /// <summary>Whether a znode is ephemeral and has a sequence suffix, like the znodes in a lock's queue.</summary>
    public bool IsContender(int slot) => _slots[slot].IsEphemeral && Paths.HasSuffix(PathOf(slot));

    public Zxid CzxidOf(int slot) => _slots[slot].Czxid;

    public Zxid MzxidOf(int slot) => _slots[slot].Mzxid;

    public Zxid PzxidOf(int slot) => _slots[slot].Pzxid;

    public long MtimeOf(int slot) => _slots[slot].Mtime;

    /// <summary>Returns the oldest child, or <see cref="None"/>.</summary>
    public int FirstChild(int slot) => _siblings.FirstOf(slot);

    /// <summary>Returns the next child of the same parent in the order of creation, or <see cref="None"/>.</summary>
    public int NextSibling(int slot) => _slots[slot].NextSibling;

    /// <summary>Returns the number of znodes below a znode, at any depth, and the size of their data, without visiting them.</summary>
    public (int Znodes, long DataBytes) TotalsBelow(int slot) => _siblings.TotalsBelow(slot);

    /// <summary>
    /// Returns the znode after <paramref name="slot"/> in a pre-order traversal of the subtree rooted at <paramref name="top"/>, or
    /// <see cref="None"/> at the end.
    /// </summary>
    internal int NextInSubtree(int slot, int top) => _siblings.NextInSubtree(slot, top);

    /// <summary>Returns the oldest ephemeral of a session, or <see cref="None"/>.</summary>
    public int FirstEphemeral(SessionId session) => _ephemerals.First(session);

    public int NextEphemeral(int slot) => _ephemerals.Next(slot);

    public int EphemeralCountOf(SessionId session) => _ephemerals.CountOf(session);

    public int EphemeralCount => _ephemerals.Count;

    public IEnumerable<SessionId> EphemeralOwners() => _ephemerals.Owners();

    /// <summary>The slots of all containers and TTL znodes. Callers must not modify the set.</summary>
    public SlotSet ContainersAndTtls => _containersAndTtls;

    /// <summary>
    /// Frees the paths, data and ACLs that are no longer used, and compacts memory. Freeing is deferred until now so that watch events and
    /// a snapshot in progress can read them without copying (docs/design/limits.md#memory). Any znodes still queued for the snapshot are
    /// therefore written first. Must not be called inside a transaction.
    /// </summary>
    public void Sweep()
    {
        _cursor?.WritePostponed(evenIfFull: true);
        foreach (var blob in _dropped)
            _blobs.Free(blob);
        _dropped.Clear();
        Acls.Sweep();
        _blobs.Compact(this);
        _index.Compact();
        _siblings.Compact();
        _ephemerals.Compact();
    }

    ref Blob IBlobOwners.ReferenceTo(uint place, int owner)
    {
        if (owner >= AclTable.FirstOwner)
            return ref Acls.BlobOf(owner);
        ref var znode = ref _slots[owner];
        var isData = znode.Data.Length > 0 && znode.Data.Place == place;
        return ref isData ? ref znode.Data : ref znode.Path;
    }
}
