namespace Quorate.Hosts.Tcp;

/// <summary>
/// Guards against symlink attacks: never follows another user's link to a file that they do not own. The check works only on Linux.
/// </summary>
/// <remarks>
/// A directory's owner can swap in a link after any check (TOCTOU). So the path is resolved and opened, and the open file's real path is
/// then verified. A planted link or an unexpected path causes an <see cref="IOException"/>.
/// </remarks>
internal static class SafePaths
{
    /// <summary>Checks a path long before its use, so that a command is refused before it has changed anything.</summary>
    /// <exception cref="StartRefusedException">The path leads through a planted link.</exception>
    public static void RefusePlanted(string? path)
    {
        if (!string.IsNullOrEmpty(path))
            _ = Resolve(path, why => new StartRefusedException(why));
    }

    /// <summary>Opens a file for reading. Others may change and delete it meanwhile.</summary>
    public static FileStream OpenRead(string path) => Open(path, new() { Share = FileShare.ReadWrite | FileShare.Delete });

    public static FileStream Open(string path, FileStreamOptions options)
    {
        var expected = Resolve(path);
        // Linux does not let a user reopen a pipe inherited from another user, such as from a root shell.
        var isForeignStream = FileStatus.Of(path) is { IsStream: true } pipe && pipe.Owner != FileStatus.User();
        if (isForeignStream && int.TryParse(PrivateFiles.DescriptorOf(path), CultureInfo.InvariantCulture, out var descriptor))
            return new(new SafeFileHandle(descriptor, ownsHandle: false), options.Access, bufferSize: 0);
        var file = new FileStream(path, options);
        Confirm(file.SafeFileHandle, expected);
        return file;
    }

    /// <summary>Reads a file or a pipe to its end.</summary>
    public static byte[] ReadAll(string path)
    {
        using var file = OpenRead(path);
        using var all = new MemoryStream(file.CanSeek ? (int)Math.Min(file.Length, Array.MaxLength) : 0);
        file.CopyTo(all);
        return all.Length == all.Capacity ? all.GetBuffer() : all.ToArray();
    }

    public static void Delete(string path) => InFolder(path, File.Delete);

    /// <summary>
    /// Runs an action with the parent directory held open. The action must not follow a final symlink; deletion is an example.
    /// </summary>
    public static void InFolder(string path, Action<string> act) =>
        At(Path.GetDirectoryName(Path.GetFullPath(path)) ?? path, folder => act(Path.Join(folder, Path.GetFileName(path))));

    /// <summary>Calls an action with a path to an existing file or directory that a symlink swap cannot redirect.</summary>
    public static void At(string path, Action<string> act)
    {
        var expected = Resolve(path);
        using var handle = OperatingSystem.IsLinux() ? FileSync.OpenPath(path) : null;
        var name = handle is not null && Confirm(handle, expected) ? NameOf(handle) : path;
        try
        {
            act(name);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            var text = e.Message.Replace(name, path, StringComparison.Ordinal);
            throw e is IOException ? new IOException(text, e.HResult) : new UnauthorizedAccessException(text, e);
        }
    }

    /// <summary>Returns the /proc path of an open file, which is a symlink to the file's real path.</summary>
    public static string NameOf(SafeFileHandle file) => $"/proc/self/fd/{file.DangerousGetHandle()}";

    /// <summary>Closes a file and throws if it is not the expected one. Returns false if the OS cannot report its path.</summary>
    private static bool Confirm(SafeFileHandle file, string expected)
    {
        if (FileStatus.Of(NameOf(file)) is null || new FileInfo(NameOf(file)).LinkTarget is not { } found)
            return false;
        // A pipe or a deleted file, as behind /dev/stdin, has no path.
        if (found == expected || found == $"{expected} (deleted)" || expected.StartsWith("/proc/", StringComparison.Ordinal))
            return true;
        file.Dispose();
        throw DiskErrors.WrongPlace(
            $"{expected} was replaced by {found} while it was being opened. Check who can write to its parent directories.");
    }

    /// <summary>Resolves the symlinks in a path. Components that do not exist or are in a symlink loop are left unchanged.</summary>
    private static string Resolve(string path, Func<string, Exception>? refusal = null)
    {
        if (!OperatingSystem.IsLinux())
            return path;
        return ResolveFrom("/", Path.GetFullPath(path), refusal);
    }

    private static string ResolveFrom(string start, string path, Func<string, Exception>? refusal)
    {
        var resolved = start;
        foreach (var name in path.Split('/'))
            resolved = ResolveName(resolved, name, refusal);
        return resolved;
    }

    /// <summary>Returns where a name in a resolved folder leads. Throws if the name is a planted link.</summary>
    private static string ResolveName(string folder, string name, Func<string, Exception>? refusal)
    {
        var next = Path.GetFullPath(Path.Join(folder, name));
        if (FileStatus.Of(next, followsLink: false) is not { IsLink: true } link)
            return next;
        if (new FileInfo(next).LinkTarget is not { } target)
            return next;

        // The system finds no file behind a loop of links, so this check also ends the recursion.
        string? end = null;
        if (FileStatus.Of(next) is not null)
        {
            var start = target[0] == '/' ? "/" : folder;
            end = ResolveFrom(start, target, refusal);
        }

        // .NET reads a target that is not UTF-8 as the name of another file.
        var isExact = end is not null && FileStatus.Of(end)?.Identity == FileStatus.Of(next)?.Identity;
        var exactEnd = isExact ? end : null;
        // In a user namespace, the links of the system seem to belong to nobody.
        var isSystemLink = folder is "/dev" or "/proc";
        if (isSystemLink || !link.IsForeign(exactEnd))
            return end ?? next;

        var why = $"{next} is a link to {target}, owned by another user. If you trust it, run: chown -h 0 {DataFolder.Quoted(next)}";
        throw refusal?.Invoke(why) ?? DiskErrors.WrongPlace(why);
    }
}
