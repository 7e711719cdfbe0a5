namespace Quorate.Cli.NameServer;

/// <summary>An immutable set of dotted names, with case-insensitive lookups in constant time.</summary>
internal sealed class NameIndex
{
    private readonly ILookup<string, string> _spellings;
    private readonly HashSet<string> _parents = new(StringComparer.OrdinalIgnoreCase);

    public NameIndex(IReadOnlyList<string> names)
    {
        All = names;
        _spellings = names.ToLookup(static name => name, StringComparer.OrdinalIgnoreCase);
        foreach (var name in names)
            AddParents(name);
    }

    public IReadOnlyList<string> All { get; }

    /// <summary>Returns the indexed names that equal the given name when case is ignored, in the order of <see cref="All"/>.</summary>
    public IEnumerable<string> Spellings(string name) => _spellings[name];

    /// <summary>Returns whether the given name is a parent domain of an indexed name, as "b.c" is of "a.b.c".</summary>
    public bool IsParent(string name) => _parents.Contains(name);

    private void AddParents(string name)
    {
        // Index only suffixes that fit in a DNS name. All suffixes of a huge znode name would take quadratic memory.
        var start = Math.Max(0, name.Length - byte.MaxValue);
        for (var dot = name.IndexOf('.', start); dot >= 0; dot = name.IndexOf('.', dot + 1))
            _parents.Add(name[(dot + 1)..]);
    }
}
