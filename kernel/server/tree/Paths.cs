using System.Buffers;

namespace Quorate.Kernel.Trees;

/// <summary>The rules for paths as UTF-8 bytes (docs/semantics.md#paths), and the suffixes of sequential names.</summary>
/// <remarks>
/// ZooKeeper checks decoded UTF-16. There malformed bytes become U+FFFD, which is forbidden, and so is every surrogate. So a valid path is
/// well-formed UTF-8 without four-byte sequences, and the bytes can be checked directly.
/// </remarks>
internal static class Paths
{
    private const int SuffixLengthMax = 11;   // a minus sign and ten digits

    /// <summary>Checks a path completely. Used for setData, setACL and check, and for the final path of a create.</summary>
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
    /// Whether a stored path can be that of a znode with a parent. Its characters are not checked, because older versions of ZooKeeper
    /// allowed more of them.
    /// </summary>
    public static bool IsChild(ReadOnlySpan<byte> path) => path is [(byte)'/', not (byte)'/', ..] and not [.., (byte)'/'];

    /// <summary>Whether a path ends with ten digits, as that of a sequential znode does. Znodes have no sequential flag.</summary>
    public static bool HasSuffix(ReadOnlySpan<byte> path) =>
        path.Length > 10 && !path[^10..].ContainsAnyExceptInRange((byte)'0', (byte)'9');

    /// <summary>Checks the requested path of a create, before the parent is searched.</summary>
    public static bool MayBeCreated(ReadOnlySpan<byte> path) => path.Contains((byte)'/') && !path.Contains((byte)0);

    /// <summary>Checks the path of a delete: like that of a create, and system znodes cannot be deleted.</summary>
    public static bool MayBeDeleted(ReadOnlySpan<byte> path) => MayBeCreated(path) && !SystemNodes.IsReserved(path);

    /// <summary>Returns everything before the last slash. It is empty, which is the root, for a path of one component.</summary>
    public static ReadOnlySpan<byte> Parent(ReadOnlySpan<byte> path) => path[..Math.Max(path.LastIndexOf((byte)'/'), 0)];

    /// <summary>Returns everything after the last slash.</summary>
    public static ReadOnlySpan<byte> Name(ReadOnlySpan<byte> path) => path[(path.LastIndexOf((byte)'/') + 1)..];

    /// <summary>Appends the suffix of a sequential name: at least ten characters, padded with zeros, including a minus sign.</summary>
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
        while (name is [>= 0x20 and < 0x7F, ..])   // most names need no decoding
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
