using System.Collections.Immutable;
using Entry = System.Collections.Generic.KeyValuePair<string, Quorate.ZnodeData>;

namespace Quorate;

/// <summary>An immutable map of znodes, sorted by path. Unlike the base library's sorted dictionary, it can seek to a path.</summary>
internal readonly struct ZnodeMap(ImmutableSortedSet<Entry> entries)
{
    private static readonly ImmutableSortedSet<Entry> None =
        ImmutableSortedSet.Create<Entry>(Comparer<Entry>.Create(static (a, b) => string.CompareOrdinal(a.Key, b.Key)));

    public ImmutableSortedSet<Entry> Entries => entries;

    public bool TryGet(string path, out ZnodeData node)
    {
        var exists = entries.TryGetValue(new(path, default), out var entry);
        node = entry.Value;
        return exists;
    }

    /// <summary>Returns the first path that is not before the given text; null if there is none.</summary>
    public string? Seek(string text)
    {
        var found = entries.IndexOf(new(text, default));
        var index = found >= 0 ? found : ~found;
        return index < entries.Count ? entries[index].Key : null;
    }

    /// <summary>A mutable map that shares its unchanged parts with the immutable maps that it has produced.</summary>
    public sealed class Builder
    {
        private readonly ImmutableSortedSet<Entry>.Builder _entries = None.ToBuilder();

        public IEnumerable<Entry> Entries => _entries;

        /// <summary>Adds or replaces a znode, or removes it for null.</summary>
        public void Set(string path, ZnodeData? node)
        {
            _entries.Remove(new(path, default));
            if (node is { } present)
                _entries.Add(new(path, present));
        }

        public ZnodeMap ToImmutable() => new(_entries.ToImmutable());
    }
}
