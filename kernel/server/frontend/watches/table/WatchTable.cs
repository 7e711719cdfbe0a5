using Quorate.Kernel.Trees;

namespace Quorate.Kernel.Frontend;

/// <summary>The kinds of watches. As in ZooKeeper 3.9, a connection can have several kinds on the same path.</summary>
[Flags]
internal enum WatchKinds : byte
{
    None = 0,
    /// <summary>One-shot, set by getData and exists.</summary>
    Data = 1,
    /// <summary>One-shot, set by getChildren.</summary>
    Child = 2,
    /// <summary>addWatch mode 0: a persistent watch on the data and children of the path.</summary>
    Persistent = 4,
    /// <summary>addWatch mode 1: a persistent watch on the path and everything below it.</summary>
    Recursive = 8,
    OneShot = Data | Child,
    Lasting = Persistent | Recursive,
    All = Data | Child | Persistent | Recursive,
}

/// <summary>Stores all watches, as one entry per (path, connection) pair with a bit for each kind of watch.</summary>
/// <remarks>
/// Each entry is linked into three lists: the watches of its path (persistent ones first), the watches of its connection, and a hash
/// bucket. So closing a connection visits only its own watches. Entries are structs, and all tables grow in small steps.
/// </remarks>
internal sealed partial class WatchTable
{
    public const int None = Tree.None;

    /// <summary>The size of a watch's slot and hash bucket, in bytes.</summary>
    public const int WatchBytes = 36;

    private struct ConnectionWatches
    {
        public int First;
        public int Count;
        public int DataCount;
        public long Bytes;
    }

    private readonly WatchPaths _paths;
    private readonly ShrinkingSlab<Watch> _watches = new();
    private readonly HashChains<Watch> _chains;
    private ConnectionWatches[] _connections = [];

    public WatchTable(ulong hashKey) => (_paths, _chains) = (new(hashKey), new(_watches.Slots));

    /// <summary>The number of (path, connection) pairs that have a watch.</summary>
    public int Count => _chains.Count;

    /// <summary>The number of (path, connection) pairs that watch for data events, as all kinds but one-shot child watches do.</summary>
    public int DataCount { get; private set; }

    /// <summary>The number of connections that have a watch for data events.</summary>
    public int ConnectionsWithData { get; private set; }

    /// <summary>The number of paths that have a watch for data events.</summary>
    public int PathsWithData { get; private set; }

    /// <summary>The number of (path, connection) pairs that watch for child events.</summary>
    public int ChildCount { get; private set; }

    /// <summary>The number of recursive watches. While it is 0, firing an event can skip the znode's ancestors.</summary>
    public int RecursiveCount { get; private set; }

    public WorkMeter Work => _paths.Work;

    /// <summary>The initial hash state for <see cref="FirstAbove"/>.</summary>
    public Hash64.Prefixes PathHash => _paths.Hash;

    public int PathCount => _paths.Count;

    /// <summary>The memory charged to the client budget: each watched path once, and <see cref="WatchBytes"/> for each watch.</summary>
    public long Bytes => _paths.UsedBytes + (long)Count * WatchBytes;

    /// <summary>The memory of the free slots, in bytes.</summary>
    public long FreeBytes => _paths.FreeBytes + (long)_watches.Free * WatchBytes;

    /// <summary>Whether <see cref="Shrink"/> can release free slots.</summary>
    public bool CanShrink => _watches.CanShrink || _paths.CanShrink;

    /// <summary>The memory of the watches, in bytes, with free slots and free blocks.</summary>
    public long RetainedBytes => _paths.RetainedBytes + _watches.Slots.RetainedBytes + _chains.RetainedBytes;

    /// <summary>Returns the number of paths that a connection watches.</summary>
    public int CountOf(int connection) => connection < _connections.Length ? _connections[connection].Count : 0;

    /// <summary>Sets watches of the given kinds for a connection on a path, in addition to any that it already has there.</summary>
    public void Set(int connection, ReadOnlySpan<byte> path, WatchKinds kinds)
    {
        var number = _paths.Intern(path);
        var watch = Find(number, connection);
        if (watch == None)
            watch = Add(number, connection);
        SetKinds(watch, _watches[watch].Kinds | kinds);
        _paths[number].OneShots |= kinds & WatchKinds.OneShot;
    }

    /// <summary>Returns the kinds of watches that a connection has on exactly this path.</summary>
    public WatchKinds KindsOf(int connection, ReadOnlySpan<byte> path)
    {
        var watch = Find(_paths.Find(path), connection);
        return watch == None ? WatchKinds.None : _watches[watch].Kinds;
    }

    /// <summary>Returns the number of connections that have a one-shot child watch on a path.</summary>
    public int OneShotChildWatchesOn(ReadOnlySpan<byte> path) =>
        _paths.Find(path) is var number and not WatchPaths.None ? _paths[number].OneShotChildWatches : 0;

    /// <summary>Removes a connection's watches of the given kinds from a path. Returns false if it had no such watch.</summary>
    public bool TryRemove(int connection, ReadOnlySpan<byte> path, WatchKinds kinds)
    {
        var watch = Find(_paths.Find(path), connection);
        if (watch == None || (_watches[watch].Kinds & kinds) == 0)
            return false;
        RemoveKinds(watch, kinds);
        return true;
    }

    /// <summary>Removes up to <paramref name="max"/> watches of the given connection.</summary>
    /// <returns>How many were removed.</returns>
    public int RemoveAll(int connection, int max)
    {
        var count = Math.Min(CountOf(connection), max);
        for (var i = 0; i < count; i++)
            RemoveKinds(_connections[connection].First, WatchKinds.All);
        return count;
    }

    /// <summary>
    /// Returns the head of the path's watch list, and marks the path as having no one-shot watches of the given kinds. The caller must
    /// remove those watches as it fires them.
    /// </summary>
    /// <param name="path">The path.</param>
    /// <param name="kinds">The kinds that the event matches.</param>
    /// <param name="onlyLasting">
    /// Whether no one-shot watch can match. Then only the persistent watches, which come first, need to be visited. So the cost of an event
    /// depends on the watches that it triggers, not on other watches of the path.
    /// </param>
    public int BeginFiring(ReadOnlySpan<byte> path, WatchKinds kinds, out bool onlyLasting)
    {
        var number = _paths.Find(path);
        onlyLasting = true;
        if (number == WatchPaths.None)
            return None;
        ref var watched = ref _paths[number];
        onlyLasting = (kinds & watched.OneShots) == 0;
        watched.OneShots &= ~kinds;
        return watched.First;
    }

    /// <summary>
    /// Returns the first watch on the ancestor path <paramref name="level"/>, or <c>None</c> if that path has no recursive watches.
    /// <paramref name="hash"/> carries the path hash over from the previous, shorter ancestor.
    /// </summary>
    public int FirstAbove(ReadOnlySpan<byte> level, ref Hash64.Prefixes hash) =>
        _paths.FindRecursive(level, ref hash) is var number && number == WatchPaths.None ? None : _paths[number].First;

    /// <summary>Returns the memory that one watch needs, including its path, if no other connection watches that path.</summary>
    public static long BytesFor(int pathLength) => pathLength + WatchPaths.SlotBytes + WatchBytes;

    /// <summary>Returns the memory used by a connection's watches, counting each path in full even if others watch it too.</summary>
    public long BytesOf(int connection) => connection < _connections.Length ? _connections[connection].Bytes : 0;

    /// <summary>
    /// Releases about a thousand free slots. This may change the slot numbers of watches, but not their order in any list.
    /// </summary>
    public void Shrink()
    {
        if (!_watches.CanShrink)
        {
            _paths.Shrink(RenumberPath);
            return;
        }
        _watches.Shrink(RenumberWatch);
        _chains.Shrink(_watches.Slots.HighWater);
    }

    /// <summary>Returns the first watch of a connection, or <see cref="None"/>.</summary>
    public int FirstOf(int connection) => CountOf(connection) == 0 ? None : _connections[connection].First;

    /// <summary>A watch, valid until it is removed or the table shrinks.</summary>
    public ref readonly Watch this[int watch] => ref _watches[watch];

    public ReadOnlySpan<byte> PathOf(int watch) => _paths.Bytes(_watches[watch].Path);

    /// <summary>Clears the given kinds from a watch entry, and removes the entry if no kind is left.</summary>
    public void RemoveKinds(int watch, WatchKinds kinds)
    {
        SetKinds(watch, _watches[watch].Kinds & ~kinds);
        if (_watches[watch].Kinds == WatchKinds.None)
            Remove(watch);
    }

    private void SetKinds(int watch, WatchKinds kinds)
    {
        const WatchKinds data = WatchKinds.All & ~WatchKinds.Child;
        const WatchKinds child = WatchKinds.Child | WatchKinds.Persistent;
        var old = _watches[watch].Kinds;
        if (Has(kinds, data) != Has(old, data))
            CountData(_watches[watch], Has(kinds, data) - Has(old, data));
        ChildCount += Has(kinds, child) - Has(old, child);
        var recursive = Has(kinds, WatchKinds.Recursive) - Has(old, WatchKinds.Recursive);
        RecursiveCount += recursive;
        _paths[_watches[watch].Path].RecursiveWatches += recursive;
        _paths[_watches[watch].Path].OneShotChildWatches += Has(kinds, WatchKinds.Child) - Has(old, WatchKinds.Child);
        Work.Visit();
        _watches[watch].Kinds = kinds;
        if (Has(kinds, WatchKinds.Lasting) != Has(old, WatchKinds.Lasting))
            Move(watch, toFront: Has(kinds, WatchKinds.Lasting) == 1);
    }

    private void CountData(in Watch watch, int change)
    {
        ref var ofConnection = ref _connections[watch.Connection].DataCount;
        ref var ofPath = ref _paths[watch.Path].DataWatches;
        (DataCount, ofConnection, ofPath) = (DataCount + change, ofConnection + change, ofPath + change);
        if (ofConnection == Math.Max(change, 0))   // the count went from 0 to 1, or from 1 to 0
            ConnectionsWithData += change;
        if (ofPath == Math.Max(change, 0))
            PathsWithData += change;
    }

    private static int Has(WatchKinds kinds, WatchKinds any) => (kinds & any) != 0 ? 1 : 0;

    private int Find(int path, int connection)
    {
        if (path == WatchPaths.None || _paths[path].First == None)
            return None;
        var watch = _chains.First(Watch.HashOf(path, connection));
        while (watch != None && !(_watches[watch].Path == path && _watches[watch].Connection == connection))
            watch = _watches[watch].Next;
        return watch;
    }

    private int Add(int path, int connection)
    {
        if (connection >= _connections.Length)
            Array.Resize(ref _connections, Math.Max(16, Math.Max(connection + 1, _connections.Length * 2)));
        var watch = _watches.Take();
        ref var ofConnection = ref _connections[connection];
        _watches[watch] = new()
        {
            Path = path,
            Connection = connection,
            PreviousOfConnection = None,
            NextOfConnection = ofConnection.Count == 0 ? None : ofConnection.First,
        };
        JoinPath(watch, atFront: false);
        if (ofConnection.Count > 0)
            _watches[ofConnection.First].PreviousOfConnection = watch;
        (ofConnection.First, ofConnection.Count, ofConnection.Bytes) = (watch, ofConnection.Count + 1, ofConnection.Bytes + WeightOf(path));
        _chains.Add(watch);
        return watch;
    }

    private void Remove(int watch)
    {
        ref readonly var gone = ref _watches[watch];
        _chains.Remove(watch);
        LeavePath(gone);
        LeaveConnection(gone);
        if (_paths[gone.Path].First == None)
            _paths.Free(gone.Path);
        _watches.Return(watch);
    }

    private void Move(int watch, bool toFront)
    {
        LeavePath(_watches[watch]);
        JoinPath(watch, toFront);
    }

    private void JoinPath(int watch, bool atFront)
    {
        ref var joining = ref _watches[watch];
        ref var path = ref _paths[joining.Path];
        (joining.PreviousOfPath, joining.NextOfPath) = atFront ? (None, path.First) : (path.Last, None);
        LinkIntoPath(watch);
    }

    private void LinkIntoPath(int watch)
    {
        ref readonly var joining = ref _watches[watch];
        ref var path = ref _paths[joining.Path];
        if (joining.PreviousOfPath == None)
            path.First = watch;
        else
            _watches[joining.PreviousOfPath].NextOfPath = watch;
        if (joining.NextOfPath == None)
            path.Last = watch;
        else
            _watches[joining.NextOfPath].PreviousOfPath = watch;
    }

    private void LeavePath(in Watch leaving)
    {
        ref var path = ref _paths[leaving.Path];
        if (leaving.PreviousOfPath == None)
            path.First = leaving.NextOfPath;
        else
            _watches[leaving.PreviousOfPath].NextOfPath = leaving.NextOfPath;
        if (leaving.NextOfPath == None)
            path.Last = leaving.PreviousOfPath;
        else
            _watches[leaving.NextOfPath].PreviousOfPath = leaving.PreviousOfPath;
    }

    private void LeaveConnection(in Watch gone)
    {
        ref var connection = ref _connections[gone.Connection];
        connection.Count--;
        connection.Bytes -= WeightOf(gone.Path);
        if (gone.PreviousOfConnection == None)
            connection.First = gone.NextOfConnection;
        else
            _watches[gone.PreviousOfConnection].NextOfConnection = gone.NextOfConnection;
        if (gone.NextOfConnection != None)
            _watches[gone.NextOfConnection].PreviousOfConnection = gone.PreviousOfConnection;
    }

    private void RenumberPath(int path)
    {
        for (var watch = _paths[path].First; watch != None; watch = _watches[watch].NextOfPath)
        {
            _chains.Remove(watch);
            _watches[watch].Path = path;
            _chains.Add(watch);
            Work.Visit();
        }
    }

    private void RenumberWatch(int from, int to)
    {
        _chains.Remove(from);
        var moved = _watches[to] = _watches[from];
        _chains.Add(to);
        LinkIntoPath(to);
        if (moved.PreviousOfConnection == None)
            _connections[moved.Connection].First = to;
        else
            _watches[moved.PreviousOfConnection].NextOfConnection = to;
        if (moved.NextOfConnection != None)
            _watches[moved.NextOfConnection].PreviousOfConnection = to;
        Work.Visit();
    }

    private long WeightOf(int path) => BytesFor(_paths[path].Bytes.Length);
}

/// <summary>The watches of a connection on a path.</summary>
internal struct Watch : IHashed
{
    public int Path;
    public int Connection;
    public int NextOfPath, PreviousOfPath;
    public int NextOfConnection, PreviousOfConnection;
    public int Next;
    public WatchKinds Kinds;

    readonly uint IHashed.Hash => HashOf(Path, Connection);

    int ISlot.Next { readonly get => Next; set => Next = value; }

    public static uint HashOf(int path, int connection) => (uint)Hash64.Bits(((ulong)(uint)path << 32) | (uint)connection);
}
