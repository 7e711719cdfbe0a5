namespace Quorate;

/// <summary>The sorted names of the services that the servers list, or whose view still has instances. Not thread-safe.</summary>
internal sealed class ServiceNames
{
    private readonly SortedSet<string> _all = new(StringComparer.Ordinal);
    private readonly HashSet<string> _inUse = [];
    private HashSet<string> _listed = [];

    /// <summary>Returns the names in ordinal order.</summary>
    public string[] ToArray() => [.. _all];

    /// <summary>Replaces the listed names, and sorts only those that are new. Returns whether the names have changed.</summary>
    public bool SetListed(IEnumerable<string> names)
    {
        var differences = _listed;
        _listed = [.. names];
        differences.SymmetricExceptWith(_listed);
        var hasChanged = false;
        foreach (var name in differences)
            hasChanged |= Update(name);
        return hasChanged;
    }

    /// <summary>Records whether the view of a service has instances. Returns whether the names have changed.</summary>
    public bool SetInUse(string name, bool isInUse)
    {
        var isNews = isInUse ? _inUse.Add(name) : _inUse.Remove(name);
        return isNews && Update(name);
    }

    private bool Update(string name) => _listed.Contains(name) || _inUse.Contains(name) ? _all.Add(name) : _all.Remove(name);
}
