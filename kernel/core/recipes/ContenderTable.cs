namespace Quorate.Kernel.Recipes;

/// <summary>
/// A session's lock and election contenders, indexed so that a tick or watch event is delivered only to the affected ones.
/// </summary>
/// <remarks>
/// All lock holders share one deadline, the session's fence, which moves with every pong. To avoid updating a timer per holder each time,
/// the table only counts the holders, and scans for them once the fence is reached. Methods return copies, because the driver modifies the
/// table while iterating over the results.
/// </remarks>
/// <typeparam name="TOwner">The driver's state for each contender.</typeparam>
internal sealed partial class ContenderTable<TOwner>
{
    private readonly List<Entry?> _slots = [];
    private readonly Stack<int> _freeSlots = new();
    private readonly Dictionary<Contender, Entry> _entries = [];
    private readonly Dictionary<string, LocalQueue> _queues = new(StringComparer.Ordinal);
    private readonly Dictionary<string, List<Entry>> _watchers = new(StringComparer.Ordinal);
    private readonly Deadlines _timers = new();
    private readonly NewPathGuess _guess = new();
    private int _holders;

    private sealed class Entry(TOwner owner, int slot, string queue)
    {
        public TOwner Owner => owner;

        public int Slot => slot;

        public string Queue => queue;

        public List<string> WatchedPaths { get; } = [];

        public bool IsHolder { get; set; }

        /// <summary>Whether the contender is the session's first on its path, and has yet to find out whether the path exists.</summary>
        public bool IsProbingPath { get; set; }
    }

    public int Count => _entries.Count;

    public bool HasHolders => _holders > 0;

    /// <summary>Whether any contender uses the given path as its lock path, and so may be watching one of its children.</summary>
    public bool HasQueue(ReadOnlySpan<byte> path) => _queues.ContainsKey(Key(path));

    /// <summary>Returns when the next tick of a contender is due, if the session's fence is at <paramref name="fenceAt"/>.</summary>
    public Instant DueAt(Instant fenceAt) => HasHolders ? Instant.Earlier(_timers.Earliest, fenceAt) : _timers.Earliest;

    /// <summary>Adds a contender before its first step.</summary>
    public void Add(Contender contender, TOwner owner)
    {
        if (!_freeSlots.TryPop(out var slot))
        {
            slot = _slots.Count;
            _slots.Add(null);
        }
        var entry = new Entry(owner, slot, Key(contender.Path));
        _slots[slot] = entry;
        _entries.Add(contender, entry);
        if (!_queues.TryGetValue(entry.Queue, out var queue))
        {
            _queues.Add(entry.Queue, queue = contender.LocalQueue);
            contender.GuessedParents = _guess.MissingParents;
            entry.IsProbingPath = true;
        }
        queue.Contenders++;
        contender.LocalQueue = queue;
    }

    /// <summary>Updates the indexes after each step of a contender, and removes the contender once it has finished.</summary>
    public void Stepped(Contender contender)
    {
        if (!_entries.TryGetValue(contender, out var entry))
            return;
        if (entry.IsHolder != contender.IsHolder)
            _holders += contender.IsHolder ? 1 : -1;
        entry.IsHolder = contender.IsHolder;
        if (entry.IsProbingPath && !contender.Name.IsEmpty)
        {
            entry.IsProbingPath = false;
            _guess.Record(contender.CreatedParents);
        }
        var due = contender.DueAt(fenceAt: Instant.Never);
        if (due == Instant.Never || contender.IsOver)
            _timers.Clear(entry.Slot);
        else
            _timers.Set(entry.Slot, due);
        if (contender.IsOver)
            Remove(contender, entry);
    }

    /// <summary>
    /// Records that the server has set a watch for the given contender, so that the next event on that path is delivered to it.
    /// </summary>
    public void Watched(Contender contender, ReadOnlySpan<byte> path)
    {
        var key = Key(path);
        if (!_entries.TryGetValue(contender, out var entry) || entry.WatchedPaths.Contains(key))
            return;
        entry.WatchedPaths.Add(key);
        if (!_watchers.TryGetValue(key, out var watchers))
            _watchers.Add(key, watchers = []);
        watchers.Add(entry);
    }

    /// <summary>Removes the watches that an event triggers, and returns their contenders.</summary>
    public IReadOnlyList<TOwner> TakeWatchers(WatchEvent what, ReadOnlySpan<byte> path)
    {
        if (_watchers.Count == 0 || what == WatchEvent.NodeChildrenChanged)
            return [];
        var key = Key(path);
        if (!_watchers.Remove(key, out var watchers))
            return [];
        foreach (var entry in watchers)
            entry.WatchedPaths.Remove(key);
        return watchers.ConvertAll(static entry => entry.Owner);
    }

    /// <summary>Removes the timers that are due, and returns their contenders. The caller must give each of them a tick.</summary>
    public List<TOwner> TakeDue(Instant now, Instant fenceAt)
    {
        if (HasHolders && fenceAt <= now)
            foreach (var entry in _slots)
                if (entry is { IsHolder: true })
                    _timers.Set(entry.Slot, fenceAt);
        var due = new List<TOwner>();
        while (_timers.TryTake(now, out var slot))
            due.Add(_slots[slot]!.Owner);
        return due;
    }

    /// <summary>Returns all contenders, so that the driver can notify them of a session state change.</summary>
    public List<TOwner> All()
    {
        var all = new List<TOwner>(Count);
        foreach (var entry in _slots)
            if (entry is not null)
                all.Add(entry.Owner);
        return all;
    }

    private void Remove(Contender contender, Entry entry)
    {
        foreach (var path in entry.WatchedPaths)
        {
            var watchers = _watchers[path];
            watchers.Remove(entry);
            if (watchers.Count == 0)
                _watchers.Remove(path);
        }
        if (--contender.LocalQueue.Contenders == 0)
            _queues.Remove(entry.Queue);
        _entries.Remove(contender);
        _slots[entry.Slot] = null;
        _freeSlots.Push(entry.Slot);
    }

    private static string Key(ReadOnlySpan<byte> path) => Encoding.Latin1.GetString(path);
}
