namespace Quorate.Kernel.Clients;

/// <summary>
/// The client's active watches. The client uses the table to match incoming events, and to re-register its watches after a reconnect.
/// </summary>
/// <remarks>
/// The table has one entry per watched path, with the kinds as bits, in an array chained by hash. It always matches the server's table,
/// because both process the same requests and events in the same order. An entry is added when a reply confirms a watch, and a one-shot
/// watch is removed by the first event that triggers it. Free entries keep their arrays, so a steady load allocates nothing.
/// </remarks>
internal sealed partial class ClientWatchTable(ulong hashKey)
{
    private const int None = -1;
    private const ClientWatchKinds OneShot = ClientWatchKinds.Data | ClientWatchKinds.Exist | ClientWatchKinds.Child;

    private Entry[] _entries = [];
    private int[] _buckets = [];   // the index of each bucket's first entry plus 1; 0 for an empty bucket
    private int _free = None;      // the head of the free list, which is linked through Entry.Next
    private int _recursiveCount;

    private struct Entry
    {
        public byte[] Path;
        public int Length;
        public int Next;
        public ClientWatchKinds Kinds;

        public readonly ReadOnlySpan<byte> Text => Path.AsSpan(0, Length);
    }

    public int Count { get; private set; }

    /// <summary>The number of entries, including free ones.</summary>
    public int Entries { get; private set; }

    public ClientWatchKinds KindsAt(int entry) => _entries[entry].Kinds;

    public ReadOnlySpan<byte> PathAt(int entry) => _entries[entry].Text;

    public ClientWatchKinds KindsOf(ReadOnlySpan<byte> path)
    {
        var entry = Find(path);
        return entry == None ? ClientWatchKinds.None : _entries[entry].Kinds;
    }

    public void Add(ReadOnlySpan<byte> path, ClientWatchKinds kind)
    {
        var number = Find(path);
        if (number == None)
            number = Insert(path);
        ref var entry = ref _entries[number];
        if ((kind & ~entry.Kinds & ClientWatchKinds.Recursive) != 0)
            _recursiveCount++;
        entry.Kinds |= kind;
    }

    public void Remove(ReadOnlySpan<byte> path, ClientWatchKinds kinds)
    {
        var number = Find(path);
        if (number == None)
            return;
        ref var entry = ref _entries[number];
        if ((entry.Kinds & kinds & ClientWatchKinds.Recursive) != 0)
            _recursiveCount--;
        entry.Kinds &= ~kinds;
        if (entry.Kinds == ClientWatchKinds.None)
            Free(number);
    }

    /// <summary>Returns the watches triggered by an event, and removes the one-shot watches among them.</summary>
    public ClientWatchKinds Fire(WatchEvent what, ReadOnlySpan<byte> path)
    {
        var oneShotKinds = what switch
        {
            WatchEvent.NodeDeleted => OneShot,
            WatchEvent.NodeChildrenChanged => ClientWatchKinds.Child,
            _ => ClientWatchKinds.Data | ClientWatchKinds.Exist,
        };
        var matched = KindsOf(path) & (oneShotKinds | ClientWatchKinds.Persistent);
        if ((matched & OneShot) != 0)
            Remove(path, matched & OneShot);
        var triggersRecursive = _recursiveCount > 0 && what != WatchEvent.NodeChildrenChanged && IsBelowRecursive(path);
        return triggersRecursive ? matched | ClientWatchKinds.Recursive : matched;
    }

    private bool IsBelowRecursive(ReadOnlySpan<byte> path)
    {
        while ((KindsOf(path) & ClientWatchKinds.Recursive) == 0)
        {
            if (path.Length <= 1)
                return false;
            path = path[..Math.Max(1, path.LastIndexOf((byte)'/'))];
        }
        return true;
    }

    private int Find(ReadOnlySpan<byte> path)
    {
        if (Count == 0)
            return None;
        var entry = _buckets[BucketOf(path)] - 1;
        while (entry != None && !_entries[entry].Text.SequenceEqual(path))
            entry = _entries[entry].Next;
        return entry;
    }

    private int Insert(ReadOnlySpan<byte> path)
    {
        var number = _free;
        if (number != None)
            _free = _entries[number].Next;
        else
        {
            if (Entries == _entries.Length)
                Grow();
            number = Entries++;
        }
        ref var entry = ref _entries[number];
        if (entry.Path is null || entry.Path.Length < path.Length)
            entry.Path = new byte[path.Length];
        path.CopyTo(entry.Path);
        entry.Length = path.Length;
        ref var bucket = ref _buckets[BucketOf(path)];
        entry.Next = bucket - 1;
        bucket = number + 1;
        Count++;
        return number;
    }

    private void Free(int number)
    {
        ref var entry = ref _entries[number];
        ref var link = ref _buckets[BucketOf(entry.Text)];
        if (link - 1 == number)
            link = entry.Next + 1;
        else
        {
            var before = link - 1;
            while (_entries[before].Next != number)
                before = _entries[before].Next;
            _entries[before].Next = entry.Next;
        }
        entry.Next = _free;
        _free = number;
        Count--;
    }

    private void Grow()
    {
        Array.Resize(ref _entries, Math.Max(16, _entries.Length * 2));
        _buckets = new int[_entries.Length];
        for (var number = 0; number < Entries; number++)
        {
            // The table grows only when the free list is empty, so every entry is in use and must be rehashed.
            ref var bucket = ref _buckets[BucketOf(_entries[number].Text)];
            _entries[number].Next = bucket - 1;
            bucket = number + 1;
        }
    }

    private int BucketOf(ReadOnlySpan<byte> path) => (int)(Hash64.Bytes(path, hashKey) & (ulong)(_buckets.Length - 1));
}
