namespace Quorate;

/// <summary>Checks paths before they are sent, and adds and removes the chroot.</summary>
internal static class ZnodePath
{
    /// <summary>Validates a path and returns it.</summary>
    /// <exception cref="ArgumentException">The path is invalid.</exception>
    public static string Checked(string path, bool isSequential = false)
    {
        ArgumentNullException.ThrowIfNull(path);
        if (Fault(path, isSequential) is not { } fault)
            return path;
        var repaired = "/" + string.Join('/', path.Split('/', StringSplitOptions.RemoveEmptyEntries));
        var advice = repaired != "/" && Fault(repaired) is null ? $"Did you mean '{repaired}'?" : "Use a path such as '/jobs/nightly'.";
        throw new ArgumentException($"'{path}' is not a valid path: it {fault}. {advice}", nameof(path));
    }

    /// <summary>Returns what is wrong with a path, as the end of a sentence; null if the path is valid.</summary>
    public static string? Fault(ReadOnlySpan<char> path, bool isSequential = false)
    {
        if (path.IsEmpty || path[0] != '/')
            return "does not begin with a slash";
        if (IsPlain(path))
            return null;
        if (path.Length > 1 && path[^1] == '/' && !isSequential)
            return "ends with a slash";
        foreach (var range in path[1..].Split('/'))
        {
            var name = path[1..][range];
            if (name is "." or "..")
                return "contains a relative segment (. or ..)";
            if (name.IsEmpty && path.Length > 1 && !(isSequential && range.End.Value == path.Length - 1))
                return "contains an empty segment (//)";
        }
        foreach (var character in path)
            if (character is < ' ' or (>= '\u007f' and <= '\u009f') or (>= '\ud800' and <= '\uf8ff') or >= '\ufff0')
                return $"contains an illegal character (U+{(int)character:X4})";
        return null;
    }

    /// <summary>Returns what is wrong with the name of a znode, as the end of a sentence; null if the name is valid.</summary>
    public static string? NameFault(string name) =>
        name.Length == 0 ? "is empty" : name.Contains('/', StringComparison.Ordinal) ? "contains a slash" : Fault("/" + name);

    /// <summary>The fast path of validation: whether a path is printable ASCII with no trailing slash, "//" or "/.".</summary>
    private static bool IsPlain(ReadOnlySpan<char> path) =>
        path[^1] != '/' && !path.ContainsAnyExceptInRange(' ', '~')
        && !path.Contains("//", StringComparison.Ordinal) && !path.Contains("/.", StringComparison.Ordinal);

    /// <summary>Returns the path of the parent; for the root, the root.</summary>
    public static string Parent(string path) => path[..Math.Max(1, path.LastIndexOf('/'))];

    public static string Name(string path) => path[(path.LastIndexOf('/') + 1)..];

    public static string Child(string path, string name) => path == "/" ? path + name : $"{path}/{name}";

    /// <summary>Writes a path with its chroot and its length.</summary>
    public static void Write(JuteWriter writer, string chroot, string path)
    {
        var rest = chroot.Length > 0 && path == "/" ? "" : path;
        var gap = writer.Gap();
        var start = writer.Position;
        var room = writer.Arena.Reserve(Encoding.UTF8.GetMaxByteCount(chroot.Length + rest.Length));
        var bytes = writer.Arena[room];
        var length = Encoding.UTF8.GetBytes(chroot, bytes);
        length += Encoding.UTF8.GetBytes(rest, bytes[length..]);
        writer.Arena.CutTo(start + length);
        writer.Patch(gap, length);
    }

    /// <summary>Reads a path from a server and removes the chroot.</summary>
    public static string Read(ReadOnlySpan<byte> path, int chrootBytes) =>
        path.Length <= chrootBytes ? "/" : Encoding.UTF8.GetString(path[chrootBytes..]);
}
