using System.Collections.Concurrent;
using System.Diagnostics;
using System.Reflection;
using Quorate.Hosts.Memory;

namespace Quorate.Tests.Hosts.Recipes;

/// <summary>
/// Counts the objects reachable from given roots, to detect leaks. Unlike the heap size, this count is not affected by other tests or by
/// the in-process server.
/// </summary>
internal static class ObjectGraph
{
    private const BindingFlags Declared = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private static readonly ConcurrentDictionary<Type, FieldInfo[]> Fields = new();

    /// <summary>Returns the number of objects of each type that the roots retain.</summary>
    public static Dictionary<Type, int> Census(params object[] roots)
    {
        var seen = new HashSet<object>(ReferenceEqualityComparer.Instance);
        var pending = new Stack<object?>(roots);
        while (pending.TryPop(out var next))
        {
            if (next is null || IsShared(next))
                continue;
            if (next is ValueType || seen.Add(next))
                foreach (var part in PartsOf(next))
                    pending.Push(part);
        }
        return seen.CountBy(static one => one.GetType()).ToDictionary();
    }

    /// <summary>
    /// Whether the given object leads to the in-process server or to process-wide state. Such objects are skipped, so that only the
    /// client's own objects are counted.
    /// </summary>
    private static bool IsShared(object value) =>
        value is MemberInfo or Assembly or Thread or ExecutionContext or SynchronizationContext or IServiceProvider or ActivitySource
        || value.GetType().Assembly == typeof(MemoryEnsemble).Assembly
        || value.GetType().Name == "TimerQueueTimer";

    private static IEnumerable<object?> PartsOf(object value)
    {
        if (value is Array array)
            return MayHoldObjects(array.GetType().GetElementType()!) ? array.Cast<object?>() : [];
        return Fields.GetOrAdd(value.GetType(), FieldsOf).Select(field => field.GetValue(value));
    }

    private static FieldInfo[] FieldsOf(Type? type) =>
        type is null ? [] : [.. type.GetFields(Declared).Where(IsFollowed), .. FieldsOf(type.BaseType)];

    private static bool IsFollowed(FieldInfo field) => MayHoldObjects(field.FieldType) && !IsFreeList(field);

    /// <summary>
    /// Whether the field holds idle operations or cancellation callbacks for reuse. Their number is the peak of concurrent requests, which
    /// depends on scheduling: a cache that has fallen behind reads all changed znodes at once.
    /// </summary>
    private static bool IsFreeList(FieldInfo field) =>
        field.FieldType.Name == typeof(OperationPool<>).Name || field.Name == "FreeNodeList";

    private static bool MayHoldObjects(Type type) => !(type.IsPrimitive || type.IsEnum || type.IsPointer || type.IsFunctionPointer);
}
