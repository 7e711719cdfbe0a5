using System.Buffers;

namespace Quorate.Kernel.Trees;

/// <summary>Validates and splits UTF-8 znode paths (docs/semantics.md#paths), and formats the suffixes of sequential znodes.</summary>
/// <remarks>
/// ZooKeeper validates paths after decoding them to UTF-16. It rejects surrogates, and also U+FFFD, which malformed bytes decode to. A
/// valid path is therefore well-formed UTF-8 without four-byte sequences, and can be checked without converting it to a string.
/// </remarks>
internal static class Paths
{
    private const int SuffixLengthMax = 11;   // a minus sign and ten digits

    /// <summary>
    /// Whether the given path satisfies all of ZooKeeper's path rules. Used for setData, setACL and check, and for a create after any
    /// sequence suffix has been appended.
    /// </summary>
    public static bool IsValid(ReadOnlySpan<byte> path)
    {
        if (path.IsEmpty || path[0] != '/')
            return false;
        if (path.Length == 1)
            return true;
        var names = path[1..];
        foreach (var range in names.Split((byte)'/'))
            if (!IsComponent(names[range]))
                return false;
        return true;
    }

    /// <summary>
    /// Whether a path read from a snapshot or log has the form of a non-root path. Its characters are not validated, because older
    /// ZooKeeper versions allowed some that are now forbidden.
    /// </summary>
    public static bool IsChild(ReadOnlySpan<byte> path) => path is [(byte)'/', not (byte)'/', ..] and not [.., (byte)'/'];

    /// <summary>
    /// Whether the given path ends with ten digits. This is the only way to recognize a sequential znode, because the sequential flag is
    /// not stored.
    /// </summary>
    public static bool HasSuffix(ReadOnlySpan<byte> path) =>
        path.Length > 10 && !path[^10..].ContainsAnyExceptInRange((byte)'0', (byte)'9');

    /// <summary>
    /// The preliminary path check of a create, made before the parent is looked up. Full validation with <c>IsValid</c> comes later.
    /// </summary>
    public static bool MayBeCreated(ReadOnlySpan<byte> path) => path.Contains((byte)'/') && !path.Contains((byte)0);

    /// <summary>The path check of a delete: the path must contain a slash and no NUL, and must not be a system znode.</summary>
    public static bool MayBeDeleted(ReadOnlySpan<byte> path) => MayBeCreated(path) && !SystemNodes.IsReserved(path);

    /// <summary>
    /// Returns the parent path: everything before the last slash. For a top-level znode the result is empty, which denotes the root.
    /// </summary>
    public static ReadOnlySpan<byte> Parent(ReadOnlySpan<byte> path) => path[..Math.Max(path.LastIndexOf((byte)'/'), 0)];

    /// <summary>Returns everything after the last slash.</summary>
    public static ReadOnlySpan<byte> Name(ReadOnlySpan<byte> path) => path[(path.LastIndexOf((byte)'/') + 1)..];

    /// <summary>
    /// Appends a sequential znode's suffix, zero-padded to ten characters like Java's %010d. A minus sign counts toward the ten.
    /// </summary>
    public static void AppendSuffix(Arena arena, int number)
    {
        Span<byte> suffix = stackalloc byte[SuffixLengthMax];
        var fits = number.TryFormat(suffix, out var length, number < 0 ? "D9" : "D10", CultureInfo.InvariantCulture);
        Invariant.Holds(fits);
        arena.Append(suffix[..length]);
    }

    private static bool IsComponent(ReadOnlySpan<byte> name)
    {
        if (name.IsEmpty || name.SequenceEqual("."u8) || name.SequenceEqual(".."u8))
            return false;
        while (name is [>= 0x20 and < 0x7F, ..])   // fast path: printable ASCII needs no UTF-8 decoding
            name = name[1..];
        while (!name.IsEmpty)
        {
            if (Rune.DecodeFromUtf8(name, out var rune, out var length) != OperationStatus.Done || !IsAllowed(rune.Value))
                return false;
            name = name[length..];
        }
        return true;
    }

    private static bool IsAllowed(int character) => character switch
    {
        <= 0x1F or (>= 0x7F and <= 0x9F) => false,
        < 0xD800 => true,
        <= 0xF8FF or >= 0xFFF0 => false,
        _ => true,
    };
}
