namespace Quorate.Simulation.Programs;

/// <summary>
/// The .NET methods that return hash codes. The hash codes of strings, objects and <see cref="HashCode"/> differ between processes. Two
/// runs in the same process then agree, but the seed does not repeat the run in another process.
/// </summary>
internal static class HashCodes
{
    /// <summary>Types, apart from the primitive ones, whose hash code depends only on the value.</summary>
    private static readonly HashSet<Type> Stable =
    [
        typeof(decimal), typeof(Guid), typeof(DateTime), typeof(DateTimeOffset), typeof(TimeSpan), typeof(DateOnly), typeof(TimeOnly),
        typeof(Enum),
    ];

    /// <summary>Describes the call and its replacement, or null if the call returns the same value in each process.</summary>
    /// <param name="called">The called method.</param>
    /// <param name="receiver">The type of the value on which the method is called, if the call names it.</param>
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

    /// <summary>Also matches explicit interface implementations, whose names are prefixed with the interface.</summary>
    private static bool IsGetHashCode(MethodBase method) =>
        method.Name == nameof(GetHashCode) || method.Name.EndsWith("." + nameof(GetHashCode), StringComparison.Ordinal);

    private static bool IsStable(Type type) => type.IsPrimitive || type.IsEnum || Stable.Contains(type);

    /// <summary>
    /// Formats the call for a report. Omits the type for object, because string.GetHashCode is compiled as a call on object.
    /// </summary>
    private static string Written(MethodBase called, Type type) =>
        type == typeof(object) ? called.Name : $"{type.Name.Split('`')[0]}.{called.Name}";
}
