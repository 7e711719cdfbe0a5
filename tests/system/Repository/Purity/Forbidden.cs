namespace Quorate.Tests.Repository.Purity;

/// <summary>The types and members that the kernel must not use, because they perform I/O or would make it nondeterministic.</summary>
internal static class Forbidden
{
    private static readonly string[] Namespaces =
    [
        "System.IO.",
        "System.Net.",
        "System.Threading.",
        // LINQ could iterate over a hash table in its undefined order, and the check for GetEnumerator below would not notice.
        "System.Linq.",
        "System.Collections.Concurrent.",
    ];

    private static readonly string[] Types =
    [
        "System.Console",
        "System.Environment",
        "System.GC",
        "System.HashCode",
        "System.Random",
        "System.TimeProvider",
        "System.TimeZoneInfo",
        "System.Buffers.ArrayPool`1",
        "System.Diagnostics.Process",
        "System.Diagnostics.Stopwatch",
        "System.Security.Cryptography.RandomNumberGenerator",
    ];

    private static readonly string[] Members =
    [
        "System.DateTime::get_Now",
        "System.DateTime::get_UtcNow",
        "System.DateTime::get_Today",
        "System.DateTimeOffset::get_Now",
        "System.DateTimeOffset::get_UtcNow",
        "System.Guid::NewGuid",
        "System.String::GetHashCode",
        // The iteration order of a hash table is undefined, so iterating over one is not deterministic.
        "System.Collections.Generic.Dictionary`2::GetEnumerator",
        "System.Collections.Generic.Dictionary`2::get_Keys",
        "System.Collections.Generic.Dictionary`2::get_Values",
        "System.Collections.Generic.HashSet`1::GetEnumerator",
    ];

    public static IReadOnlyList<string> In(CompiledAssembly assembly) =>
    [
        .. assembly.ReferencedTypes.Where(IsForbiddenType),
        .. assembly.ReferencedMembers.Where(Members.Contains),
    ];

    /// <summary>Returns the forbidden types and members that the given types use directly.</summary>
    public static IReadOnlyList<string> UsedBy(CompiledAssembly assembly, IReadOnlySet<TypeName> types) =>
    [
        .. assembly.TypeReferences().Where(pair => types.Contains(pair.From)).Select(static pair => $"{pair.To}").Where(IsForbiddenType),
        .. assembly.MembersUsedBy(types).Where(Members.Contains),
    ];

    private static bool IsForbiddenType(string type) =>
        Array.Exists(Types, name => type == name || type.StartsWith(name + "+", StringComparison.Ordinal))
        || Array.Exists(Namespaces, name => type.StartsWith(name, StringComparison.Ordinal));
}
