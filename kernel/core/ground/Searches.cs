namespace Quorate.Kernel.Ground;

/// <summary>The searches of <see cref="List{T}"/> for any sequence. They allocate, so they are not for hot paths.</summary>
internal static class Searches
{
    public static bool Exists<T>(this IEnumerable<T> items, Predicate<T> matches) => new List<T>(items).Exists(matches);

    public static T? Find<T>(this IEnumerable<T> items, Predicate<T> matches) where T : class => new List<T>(items).Find(matches);

    public static List<T> FindAll<T>(this IEnumerable<T> items, Predicate<T> matches) => new List<T>(items).FindAll(matches);
}
