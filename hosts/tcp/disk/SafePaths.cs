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
    /// <summary>
    /// Rejects a path that goes through a symlink planted by another user. Call it early, so that a command fails before it has changed
    /// anything.
    /// </summary>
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
        // Use the inherited descriptor directly: Linux does not let a process reopen a pipe that belongs to another user, such as a root
        // shell.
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
    /// Calls <paramref name="act"/> with a form of <paramref name="path"/> whose parent directory is held open, so that a symlink swap
    /// cannot redirect it. The last component is not protected, so the action must be one that does not follow symlinks, such as deletion.
    /// </summary>
    public static void InFolder(string path, Action<string> act) =>
        At(Path.GetDirectoryName(Path.GetFullPath(path)) ?? path, folder => act(Path.Join(folder, Path.GetFileName(path))));

    /// <summary>
    /// Opens an existing file or directory, and calls <paramref name="act"/> with the /proc path of the handle, which a symlink swap cannot
    /// redirect. Without /proc, it passes the original path.
    /// </summary>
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

    /// <summary>
    /// Verifies that the open file's real path is <paramref name="expected"/>; if not, closes the file and throws. Returns false if the OS
    /// cannot report the path.
    /// </summary>
    private static bool Confirm(SafeFileHandle file, string expected)
    {
        if (FileStatus.Of(NameOf(file)) is null || new FileInfo(NameOf(file)).LinkTarget is not { } found)
            return false;
        // Also accept a deleted file or a pipe, which /dev/stdin may refer to. Neither has a real path to compare.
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

    /// <summary>
    /// Resolves one path component inside an already resolved directory. Throws if it is a symlink planted by another user.
    /// </summary>
    private static string ResolveName(string folder, string name, Func<string, Exception>? refusal)
    {
        var next = Path.GetFullPath(Path.Join(folder, name));
        if (FileStatus.Of(next, followsLink: false) is not { IsLink: true } link)
            return next;
        if (new FileInfo(next).LinkTarget is not { } target)
            return next;

        // Follow the link only if its target exists. statx fails on a symlink loop, so this also prevents endless recursion.
        string? end = null;
        if (FileStatus.Of(next) is not null)
        {
            var start = target[0] == '/' ? "/" : folder;
            end = ResolveFrom(start, target, refusal);
        }

        // Check that the resolved path is the file that the OS reaches. If a link target is not valid UTF-8, .NET decodes it to a different
        // name.
        var isExact = end is not null && FileStatus.Of(end)?.Identity == FileStatus.Of(next)?.Identity;
        var exactEnd = isExact ? end : null;
        // Trust the links in /dev and /proc whoever owns them: in a user namespace they appear to belong to the user "nobody".
        var isSystemLink = folder is "/dev" or "/proc";
        if (isSystemLink || !link.IsForeign(exactEnd))
            return end ?? next;

        var why = $"{next} is a link to {target}, owned by another user. If you trust it, run: chown -h 0 {ShellText.Quoted(next)}";
        throw refusal?.Invoke(why) ?? DiskErrors.WrongPlace(why);
    }
}
