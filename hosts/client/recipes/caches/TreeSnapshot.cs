using System.Collections.Immutable;

namespace Quorate;

/// <summary>Represents an immutable snapshot of a subtree.</summary>
public sealed class TreeSnapshot
{
    private readonly ZnodeMap _nodes;

    internal TreeSnapshot(ZnodeMap nodes, bool isConsistent) => (_nodes, IsConsistent) = (nodes, isConsistent);

    internal static TreeSnapshot Empty { get; } = new(new ZnodeMap.Builder().ToImmutable(), isConsistent: false);

    /// <summary>
    /// Gets a value indicating whether the snapshot reflects a single point in time. If znodes changed faster than they could be read, the
    /// value is <see langword="false"/> and they may have been read at slightly different times.
    /// </summary>
    public bool IsConsistent { get; }

    /// <summary>The znodes that are missing, along with their subtrees, because their ACLs do not let the session read them.</summary>
    internal ImmutableHashSet<string> Denied { get; init; } = [];

    /// <summary>Gets the paths, in ordinal order.</summary>
    public IEnumerable<string> Paths => _nodes.Entries.Select(static entry => entry.Key);

    /// <summary>Gets the number of znodes.</summary>
    public int Count => _nodes.Entries.Count;

    /// <summary>Gets the znode at the specified path. Returns <see langword="false"/> if it does not exist.</summary>
    public bool TryGet(string path, out ZnodeData node) => _nodes.TryGet(path, out node);

    /// <summary>Gets a znode's data, or <see langword="null"/> if the znode does not exist.</summary>
    public byte[]? this[string path] => TryGet(path, out var node) ? node.Data : null;

    /// <summary>Returns the names of a znode's children, in ordinal order.</summary>
    public IReadOnlyList<string> Children(string path)
    {
        List<string> names = [];
        if (path.Length == 0)
            return names;
        var prefix = path == "/" ? path : $"{path}/";
        var next = _nodes.Seek($"{prefix}\0");
        while (next is not null && next.StartsWith(prefix, StringComparison.Ordinal))
        {
            var slash = next.IndexOf('/', prefix.Length);
            if (slash < 0)
                names.Add(next[prefix.Length..]);
            // The character after '/' is '0', so that seek skips the rest of a child's descendants.
            next = _nodes.Seek(slash < 0 ? $"{next}\0" : $"{next.AsSpan(0, slash)}0");
        }
        return names;
    }

    /// <summary>Returns the differences from an earlier snapshot, sorted by path. A znode that was recreated counts as changed.</summary>
    /// <remarks>Takes time proportional to the size of the snapshots, unlike <see cref="TreeCache.ReadChangesAsync"/>.</remarks>
    public IReadOnlyList<TreeChange> Since(TreeSnapshot previous)
    {
        ArgumentNullException.ThrowIfNull(previous);
        var changes = new List<TreeChange>();
        using var before = previous._nodes.Entries.GetEnumerator();
        using var after = _nodes.Entries.GetEnumerator();
        var hasBefore = before.MoveNext();
        var hasAfter = after.MoveNext();
        while (hasBefore || hasAfter)
        {
            var order = !hasBefore ? 1 : !hasAfter ? -1 : string.CompareOrdinal(before.Current.Key, after.Current.Key);
            if (order < 0)
                changes.Add(new(TreeChangeKind.Removed, before.Current.Key, before.Current.Value));
            else if (order > 0)
                changes.Add(new(TreeChangeKind.Added, after.Current.Key, after.Current.Value));
            else if (IsChanged(before.Current.Value, after.Current.Value))
                changes.Add(new(TreeChangeKind.Changed, after.Current.Key, after.Current.Value));
            if (order <= 0)
                hasBefore = before.MoveNext();
            if (order >= 0)
                hasAfter = after.MoveNext();
        }
        return changes;
    }

    /// <summary>Returns the differences from an earlier snapshot at the given paths, sorted by path; at all paths for null.</summary>
    internal IReadOnlyList<TreeChange> ChangesAt(IEnumerable<string>? paths, TreeSnapshot previous)
    {
        if (paths is null)
            return Since(previous);
        var changes = new List<TreeChange>();
        foreach (var path in new SortedSet<string>(paths, StringComparer.Ordinal))
        {
            var existed = previous.TryGet(path, out var before);
            var exists = TryGet(path, out var after);
            if (existed && !exists)
                changes.Add(new(TreeChangeKind.Removed, path, before));
            else if (exists && !existed)
                changes.Add(new(TreeChangeKind.Added, path, after));
            else if (exists && IsChanged(before, after))
                changes.Add(new(TreeChangeKind.Changed, path, after));
        }
        return changes;
    }

    /// <summary>Compares the times too, because a cluster that is restored from a backup reuses zxids.</summary>
    private static bool IsChanged(ZnodeData before, ZnodeData after) =>
        before.Stat.Mzxid != after.Stat.Mzxid || before.Stat.Mtime != after.Stat.Mtime;
}

/// <summary>Specifies the kind of change in a subtree.</summary>
public enum TreeChangeKind
{
    /// <summary>The znode was created.</summary>
    Added,
    /// <summary>The znode's data was set, or the znode was deleted and recreated.</summary>
    Changed,
    /// <summary>The znode was deleted.</summary>
    Removed,
}

/// <summary>Represents a difference between two snapshots.</summary>
/// <param name="Kind">The kind of change.</param>
/// <param name="Path">The path of the znode.</param>
/// <param name="Node">The znode's new state, or its last known state if it was deleted.</param>
public readonly record struct TreeChange(TreeChangeKind Kind, string Path, ZnodeData Node);
