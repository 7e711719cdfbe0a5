namespace Quorate.Cli;

/// <summary>Finds the data directories that running servers and importers have locked in this container.</summary>
/// <remarks>
/// A command run in the container does not know the server's zoo.cfg or options, so it looks for the server's open lock file.
/// </remarks>
internal static class ContainerFolders
{
    /// <summary>
    /// Returns the only data directory that is in use. Returns null if there are none or several, or if this process is not running in
    /// Quorate's container image.
    /// </summary>
    public static string? FindOnly()
    {
        if (!Package.Of(Environment.GetEnvironmentVariables()).IsImage)
            return null;
        // With a shared PID namespace, other containers' processes are visible too. IsLocked filters out their data directories, because
        // those paths are not locked in this container.
        var locked = DiskErrors.ReadOr([], static () => Directory.GetDirectories("/proc"))
            .Where(SharesNetwork).Select(FindLockedFolder).OfType<string>().Distinct().Where(IsLocked).ToArray();
        return locked is [var only] ? only : null;
    }

    private static bool SharesNetwork(string process) => TargetOf($"{process}/ns/net") == TargetOf("/proc/self/ns/net");

    /// <summary>
    /// Returns the directory of the first lock file among the given process's descriptors. For a server this is dataDir, because it locks
    /// dataDir before it locks dataLogDir or opens connections.
    /// </summary>
    private static string? FindLockedFolder(string process) => DiskErrors.ReadOr(null, () => Path.GetDirectoryName(
        Directory.EnumerateFileSystemEntries($"{process}/fd").Select(TargetOf).FirstOrDefault(IsLockFile)));

    private static bool IsLockFile(string? path) => Path.GetFileName(path) == FolderEntries.LockName;

    private static string? TargetOf(string link) => DiskErrors.ReadOr(null, () => new FileInfo(link).LinkTarget);

    private static bool IsLocked(string folder) => Directory.Exists(folder) && FolderHolder.Of(folder, acceptsCopy: true) is not null;
}
