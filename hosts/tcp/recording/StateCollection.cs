using System.Collections;
using System.Reflection;

namespace Quorate.Hosts.Tcp;

/// <summary>The public members by which an image reads and fills one of .NET's collections. Its fields may change in any runtime.</summary>
/// <remarks>
/// A copy has the items and the capacity of the original, because the kernel counts its memory. It has the default comparer, and a hash
/// table may have another order, which the kernel never sees.
/// </remarks>
internal sealed class StateCollection(ConstructorInfo constructor, MethodInfo add, MethodInfo? capacity = null)
{
    // A native build keeps a member only if it sees both its type and its name in the call.
    private static readonly Dictionary<Type, StateCollection> Definitions = new()
    {
        [typeof(List<>)] = new(
            typeof(List<>).GetConstructor([typeof(int)])!, typeof(List<>).GetMethod("Add")!, typeof(List<>).GetMethod("get_Capacity")),
        [typeof(Queue<>)] = new(
            typeof(Queue<>).GetConstructor([typeof(int)])!, typeof(Queue<>).GetMethod("Enqueue")!,
            typeof(Queue<>).GetMethod("get_Capacity")),
        [typeof(HashSet<>)] = new(
            typeof(HashSet<>).GetConstructor([typeof(int)])!, typeof(HashSet<>).GetMethod("Add")!,
            typeof(HashSet<>).GetMethod("get_Capacity")),
        [typeof(Dictionary<,>)] = new(
            typeof(Dictionary<,>).GetConstructor([typeof(int)])!, typeof(Dictionary<,>).GetMethod("Add")!,
            typeof(Dictionary<,>).GetMethod("get_Capacity")),
        [typeof(SortedSet<>)] = new(typeof(SortedSet<>).GetConstructor(Type.EmptyTypes)!, typeof(SortedSet<>).GetMethod("Add")!),
        [typeof(SortedDictionary<,>)] = new(
            typeof(SortedDictionary<,>).GetConstructor(Type.EmptyTypes)!, typeof(SortedDictionary<,>).GetMethod("Add")!),
    };

    /// <summary>Returns the members of a collection; null if the type is none that an image can contain.</summary>
    /// <remarks>A key must be a value: an object has no content yet when the reader adds it.</remarks>
    public static StateCollection? Of(Type type) =>
        type.IsConstructedGenericType && type.GetGenericTypeDefinition() is var definition
        && (definition == typeof(List<>) || definition == typeof(Queue<>) || type.GenericTypeArguments[0].IsValueType)
            ? Definitions.GetValueOrDefault(definition)?.For(type)
            : null;

    /// <summary>Returns the items of a collection; for a dictionary each key and then its value.</summary>
    public static List<object?> Contents(object collection)
    {
        var contents = new List<object?>();
        if (collection is IDictionary dictionary)
            foreach (DictionaryEntry entry in dictionary)
                contents.AddRange(entry.Key, entry.Value);
        else
            foreach (var item in (IEnumerable)collection)
                contents.Add(item);
        return contents;
    }

    public int CapacityOf(object collection) => (int?)capacity?.Invoke(collection, null) ?? 0;

    public object Create(int room) => constructor.Invoke(capacity is null ? null : [room]);

    /// <summary>Adds an item, or a key and its value.</summary>
    public void Add(object collection, object?[] item) => add.Invoke(collection, item);

    private StateCollection For(Type type) => new(
        (ConstructorInfo)type.GetMemberWithSameMetadataDefinitionAs(constructor),
        (MethodInfo)type.GetMemberWithSameMetadataDefinitionAs(add),
        capacity is null ? null : (MethodInfo)type.GetMemberWithSameMetadataDefinitionAs(capacity));
}
