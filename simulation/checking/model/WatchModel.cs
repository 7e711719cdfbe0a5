namespace Quorate.Simulation.Checking;

/// <summary>The watches of a connection, by path (kernel/docs/protocol.md#watches).</summary>
internal sealed class WatchModel
{
    [Flags]
    public enum Kinds : byte
    {
        None = 0,
        /// <summary>A one-shot watch on an existing znode.</summary>
        Data = 1,
        /// <summary>A one-shot watch set by exists on a missing znode. It is triggered by the same events as <see cref="Data"/>.</summary>
        Exist = 2,
        Child = 4,
        Persistent = 8,
        Recursive = 16,
        OneShot = Data | Exist | Child,
        ForData = Data | Exist | Persistent | Recursive,
        ForChildren = Child | Persistent,
        All = 31,
    }

    private readonly Dictionary<string, Kinds> _kinds = [];
    private int _recursive;

    public bool IsEmpty => _kinds.Count == 0;

    /// <summary>The only path whose changes can trigger a watch, or null if there are several or none.</summary>
    public string? OnlyPath => _kinds.Count == 1 && _recursive == 0 ? _kinds.Keys.First() : null;

    /// <summary>All watches, ordered by path.</summary>
    public IEnumerable<KeyValuePair<string, Kinds>> InOrder => _kinds.OrderBy(watch => watch.Key, StringComparer.Ordinal);

    /// <summary>Returns the watch kinds that the given watcher type of a removeWatches or checkWatches request selects.</summary>
    public static Kinds KindsOf(int type) => type switch
    {
        1 => Kinds.Child,
        2 => Kinds.Data | Kinds.Exist,
        3 => Kinds.All,
        4 => Kinds.Persistent,
        5 => Kinds.Recursive,
        _ => Kinds.None,
    };

    public Kinds On(string path) => _kinds.GetValueOrDefault(path);

    public void Add(string path, Kinds kinds) => Set(path, On(path) | kinds);

    public void Remove(string path, Kinds kinds) => Set(path, On(path) & ~kinds);

    /// <summary>
    /// Triggers the watches of the given kinds on the given path, and returns whether the client gets an event. The one-shot watches that
    /// fired are removed, and returned in <paramref name="used"/>.
    /// </summary>
    public bool TryFire(string path, Kinds kinds, out Kinds used)
    {
        var matching = On(path) & kinds;
        used = matching & Kinds.OneShot;
        if (used != Kinds.None)
            Remove(path, used);
        if (matching != Kinds.None || _recursive == 0 || (kinds & Kinds.Recursive) == 0)
            return matching != Kinds.None;
        for (var above = path; above != PathRules.Root;)
            if ((On(above = PathRules.Parent(above)) & Kinds.Recursive) != 0)
                return true;
        return false;
    }

    public void AddAll(WatchModel other)
    {
        foreach (var (path, kinds) in other.InOrder)
            Add(path, kinds);
    }

    private void Set(string path, Kinds kinds)
    {
        _recursive += (kinds.HasFlag(Kinds.Recursive) ? 1 : 0) - (On(path).HasFlag(Kinds.Recursive) ? 1 : 0);
        if (kinds == Kinds.None)
            _kinds.Remove(path);
        else
            _kinds[path] = kinds;
    }
}
