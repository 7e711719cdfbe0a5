namespace Quorate.Hosts.Tcp;

/// <summary>A Linux mount, as this process sees it.</summary>
/// <param name="Point">The path at which it is mounted.</param>
/// <param name="Type">The type of its file system, such as ext4.</param>
/// <param name="IsReadOnlyView">Whether it is read-only although its file system is not. A sandbox makes such mounts.</param>
/// <param name="IsMask">Whether systemd has mounted it to hide what is at the path.</param>
internal sealed partial record Mount(string Point, string Type, bool IsReadOnlyView = false, bool IsMask = false)
{
    private const int PathBytesMax = 4096;

    /// <summary>The device number of its file system.</summary>
    public string Device { get; init; } = "";

    /// <summary>The directory of its file system that appears at <see cref="Point"/>.</summary>
    public string Root { get; init; } = "/";

    public bool IsInMemory => Type is "tmpfs" or "ramfs";

    /// <summary>Returns the mount that contains a path, which need not exist yet; null if the OS does not report it.</summary>
    public static Mount? Of(string path) => Find(Resolve(path), ReadAll());

    /// <summary>Returns this process's mounts in the format of proc_pid_mountinfo(5); empty if the OS does not report them.</summary>
    public static string[] ReadAll() => DiskErrors.ReadOr([], static () => File.ReadAllLines("/proc/self/mountinfo"));

    /// <summary>Returns the mount that contains a resolved path, given lines in the format of proc_pid_mountinfo(5).</summary>
    public static Mount? Find(string path, IEnumerable<string> lines) =>
        lines.Select(Parse).Where(mount => IsWithin(path, mount.Point)).OrderBy(static mount => mount.Point.Length).LastOrDefault();

    /// <summary>
    /// Whether <paramref name="path"/> is <paramref name="folder"/> itself or is under it. Both must be absolute, with symlinks resolved.
    /// </summary>
    public static bool IsWithin(string path, string folder) => $"{path}/".StartsWith($"{folder.TrimEnd('/')}/", StringComparison.Ordinal);

    /// <summary>Returns the full path with symlinks resolved. Its last components need not exist.</summary>
    public static string Resolve(string path)
    {
        var full = Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));
        if (!OperatingSystem.IsLinux() || Path.GetDirectoryName(full) is not { } parent)
            return full;
        var resolved = new byte[PathBytesMax];
        if (RealPath(full, resolved) == 0)
            return Path.Combine(Resolve(parent), Path.GetFileName(full));
        return Encoding.UTF8.GetString(resolved.AsSpan().TrimEnd((byte)0));
    }

    /// <summary>Whether this mount only shows again what <paramref name="outer"/> has at the same path, as a sandbox's mounts do.</summary>
    public bool Repeats(Mount outer) =>
        Device == outer.Device && Point != outer.Point && IsWithin(Point, outer.Point)
        && Root == $"{outer.Root.TrimEnd('/')}{Point[outer.Point.TrimEnd('/').Length..]}";

    /// <summary>Replaces the octal escapes with which the mount tables write spaces and the like.</summary>
    public static string Unescape(string field) =>
        OctalEscape().Replace(field, static escape => $"{(char)Convert.ToInt32(escape.Groups[1].Value, 8)}");

    /// <summary>Parses a line in the format of proc_pid_mountinfo(5).</summary>
    public static Mount Parse(string line)
    {
        var fields = line.Split(' ');
        var root = fields[3];
        var point = fields[4];
        var options = fields[5];
        var ofFileSystem = fields[(Array.IndexOf(fields, "-") + 1)..];   // file system type, mount source, superblock options
        return new(
            Unescape(point),
            Type: ofFileSystem[0],
            IsReadOnlyView: IsReadOnly(options) && !IsReadOnly(ofFileSystem[2]),
            IsMask: root.Contains("/inaccessible/", StringComparison.Ordinal))
        {
            Device = fields[2],
            Root = Unescape(root),
        };

        static bool IsReadOnly(string options) => options.Split(',').Contains("ro");
    }

    [GeneratedRegex(@"\\([0-7]{3})")]
    private static partial Regex OctalEscape();

    [LibraryImport("libc", EntryPoint = "realpath", StringMarshalling = StringMarshalling.Utf8)]
    private static partial nint RealPath(string path, [Out] byte[] resolved);
}
