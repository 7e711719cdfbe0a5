namespace Quorate.Simulation.Programs;

/// <summary>
/// Recognizes calls whose hash codes differ between processes: those of strings, objects and <see cref="HashCode"/>. A test that depends on
/// them passes the determinism check, whose two runs share a process, but its seed does not reproduce in another process.
/// </summary>
internal static class HashCodes
{
    /// <summary>Types, apart from the primitive ones, whose hash code depends only on the value.</summary>
    private static readonly HashSet<Type> Stable =
    [
        typeof(decimal), typeof(Guid), typeof(DateTime), typeof(DateTimeOffset), typeof(TimeSpan), typeof(DateOnly), typeof(TimeOnly),
        typeof(Enum),
    ];

    /// <summary>
    /// If the given call returns a hash code that differs between processes, returns a message that names the call and suggests a
    /// replacement. Otherwise, returns null.
    /// </summary>
    /// <param name="called">The called method.</param>
    /// <param name="receiver">
    /// The receiver's type from the call's <c>constrained.</c> IL prefix, or null if there is no such prefix.
    /// </param>
    public static string? DescribeCall(MethodBase called, Type? receiver) =>
        called.DeclaringType is { } type && Differs(called, type) && !IsStable(receiver ?? type)
            ? $"{Written(called, receiver ?? type)}, which differs between processes. Compute the number from the value itself, "
                + "for example with SHA256.HashData."
            : null;

    /// <summary>Returns whether a method is the GetHashCode of a type or comparer, written by the user or generated for a record.</summary>
    public static bool IsImplementation(MethodBase method) => !method.IsStatic && IsGetHashCode(method);

    private static bool Differs(MethodBase called, Type type) =>
        type == typeof(HashCode)
            ? called.Name is nameof(HashCode.Combine) or nameof(HashCode.ToHashCode)
            : IsGetHashCode(called) && $"{type.Namespace}.".StartsWith("System.", StringComparison.Ordinal);

    /// <summary>
    /// Returns whether the method is named GetHashCode, including explicit interface implementations, whose names are prefixed with the
    /// interface name.
    /// </summary>
    private static bool IsGetHashCode(MethodBase method) =>
        method.Name == nameof(GetHashCode) || method.Name.EndsWith("." + nameof(GetHashCode), StringComparison.Ordinal);

    private static bool IsStable(Type type) => type.IsPrimitive || type.IsEnum || Stable.Contains(type);

    /// <summary>
    /// Formats the call as Type.Method for an error message. The type is omitted if it is <c>object</c>, which would mislead: even
    /// string.GetHashCode() compiles to a call to object.GetHashCode.
    /// </summary>
    private static string Written(MethodBase called, Type type) =>
        type == typeof(object) ? called.Name : $"{type.Name.Split('`')[0]}.{called.Name}";
}
