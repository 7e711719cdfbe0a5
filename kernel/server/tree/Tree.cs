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
    /// <summary>The value for no slot.</summary>
    public const int None = -1;

    public const int Root = 0;

    private readonly Slab<Znode> _slots = new();
    private readonly Blobs _blobs = new();
    private readonly PathIndex _index;
    private readonly Siblings _siblings;
    private readonly Ephemerals _ephemerals;
    private readonly SlotSet _containersAndTtls = new();
    private readonly UndoLog _undo = new();
    private readonly List<Blob> _dropped = [];   // paths and data that are freed at the next sweep

    /// <summary>Creates a tree that has only the system znodes.</summary>
    /// <param name="hashKey">The key of all hash tables. Each server has its own, and nothing observable depends on it.</param>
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

    /// <summary>The memory of znodes, paths, data and ACLs, in bytes, with free slots and free blocks.</summary>
    public long RetainedBytes =>
        _slots.RetainedBytes + _blobs.RetainedBytes + _index.RetainedBytes + _siblings.RetainedBytes
        + _ephemerals.RetainedBytes + _dataDigests.RetainedBytes + _quotaValues.RetainedBytes + Acls.RetainedBytes;

    /// <summary>The sum of the contributions of all znodes. Equal trees have equal digests.</summary>
    public Digest Digest { get; private set; }

    /// <summary>The work of changes and snapshots. Reads change nothing, so their callers count their work.</summary>
    public WorkMeter Work { get; } = new();

    public AclTable Acls { get; }

    public Quotas Quotas { get; }

    /// <summary>Finds the slot of a path, or <see cref="None"/>; "" and "/" are the root.</summary>
    public int Find(ReadOnlySpan<byte> path) => path.IsEmpty || (path.Length == 1 && path[0] == '/') ? Root : _index.Find(path);

    /// <summary>Finds a child by its path and the hash of that path under the tree's hash key. Compares only the name.</summary>
    internal int FindChild(int parent, ReadOnlySpan<byte> path, uint hash) => _index.FindChild(parent, path, hash);

    public ReadOnlySpan<byte> PathOf(int slot) => slot == Root ? "/"u8 : _blobs[_slots[slot].Path];

    /// <summary>
    /// Returns where a znode's path is stored. The path stays there after a deletion, until the next <see cref="Sweep"/>.
    /// </summary>
    public Blob StoredPathOf(int slot) => _slots[slot].Path;

    /// <summary>Returns a path from <see cref="StoredPathOf"/>; the root has the empty blob.</summary>
    public ReadOnlySpan<byte> PathAt(Blob stored) => stored.Length == 0 ? "/"u8 : _blobs[stored];

    public ReadOnlySpan<byte> NameOf(int slot) => Paths.Name(PathOf(slot));

    public ReadOnlySpan<byte> DataOf(int slot, out bool isNull)
    {
        ref readonly var znode = ref _slots[slot];
        isNull = znode.Data.IsNull;
        return _blobs[znode.Data];
    }

    /// <summary>Returns the Stat that clients see. Container and TTL znodes report an ephemeralOwner of 0.</summary>
    /// <remarks>Its cversion counts creates and deletes, which is twice the creates less the remaining children.</remarks>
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

    /// <summary>Returns the size of the names of all children, without visiting them.</summary>
    public long NameBytesOf(int slot) => _siblings.NameBytesOf(slot);

    /// <summary>Returns the size of the list of children in a reply, without visiting them.</summary>
    public long ListBytesOf(int slot) => sizeof(int) * (ChildCountOf(slot) + 1L) + NameBytesOf(slot);

    public int VersionOf(int slot) => _slots[slot].Version;

    public int AversionOf(int slot) => _slots[slot].Aversion;

    /// <summary>Returns the stored cversion: the number of children ever created, which is the next sequential suffix.</summary>
    public int ChildrenCreatedOf(int slot) => _slots[slot].Cversion;

    /// <summary>Returns the stored owner; see <see cref="EphemeralType"/>.</summary>
    public long OwnerOf(int slot) => IsExpiredContainer(slot) ? EphemeralType.Container : _slots[slot].Owner;

    /// <summary>Whether a container has had no new data and no new child since <see cref="MarkExpired"/>.</summary>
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
    /// Returns the slot after <paramref name="slot"/> in a walk through <paramref name="top"/> and everything below it, or
    /// <see cref="None"/>.
    /// </summary>
    internal int NextInSubtree(int slot, int top) => _siblings.NextInSubtree(slot, top);

    /// <summary>Returns the oldest ephemeral of a session, or <see cref="None"/>.</summary>
    public int FirstEphemeral(SessionId session) => _ephemerals.First(session);

    public int NextEphemeral(int slot) => _ephemerals.Next(slot);

    public int EphemeralCountOf(SessionId session) => _ephemerals.CountOf(session);

    public int EphemeralCount => _ephemerals.Count;

    public IEnumerable<SessionId> EphemeralOwners() => _ephemerals.Owners();

    /// <summary>The slots of all containers and TTL znodes. Only the tree changes the set.</summary>
    public SlotSet ContainersAndTtls => _containersAndTtls;

    /// <summary>
    /// Frees the paths, data and ACLs that changes have left unused, and compacts the rest. Until then, watch events and the snapshot in
    /// progress read them without a copy (docs/design/limits.md#memory). So the sweep first writes what that snapshot has postponed.
    /// It must not be called inside a transaction.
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
