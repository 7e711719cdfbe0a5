namespace Quorate.Kernel.Primitives;

/// <summary>
/// Search helpers for lists. They do not accept IEnumerable, because a hash table's enumeration order is not deterministic.
/// </summary>
internal static class Searches
{
    public static bool Exists<T>(this IReadOnlyList<T> items, Predicate<T> matches)
    {
        for (var i = 0; i < items.Count; i++)
            if (matches(items[i]))
                return true;
        return false;
    }

    public static T? Find<T>(this IReadOnlyList<T> items, Predicate<T> matches) where T : class
    {
        for (var i = 0; i < items.Count; i++)
            if (matches(items[i]))
                return items[i];
        return null;
    }

    public static List<T> FindAll<T>(this IReadOnlyList<T> items, Predicate<T> matches)
    {
        var found = new List<T>();
        for (var i = 0; i < items.Count; i++)
            if (matches(items[i]))
                found.Add(items[i]);
        return found;
    }
}
