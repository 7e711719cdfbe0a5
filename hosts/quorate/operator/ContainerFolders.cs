namespace Quorate.Cli;

/// <summary>The data folders that servers and importers have locked in this container.</summary>
/// <remarks>A command run in the container shares the server's environment, but does not know its zoo.cfg or options.</remarks>
internal static class ContainerFolders
{
    /// <summary>Returns the one data folder that is in use; null outside of the image, and if there are none or several.</summary>
    public static string? FindOnly()
    {
        if (!Package.Of(Environment.GetEnvironmentVariables()).IsImage)
            return null;
        // With a shared PID namespace, other containers' processes are visible too, but their paths are not locked in this container.
        var locked = DiskErrors.ReadOr([], static () => Directory.GetDirectories("/proc"))
            .Where(SharesNetwork).Select(FindLockedFolder).OfType<string>().Distinct().Where(IsLocked).ToArray();
        return locked is [var only] ? only : null;
    }

    private static bool SharesNetwork(string process) => TargetOf($"{process}/ns/net") == TargetOf("/proc/self/ns/net");

    /// <summary>
    /// Returns the directory of a process's first open lock file. A server locks dataDir before dataLogDir, and before opening connections.
    /// </summary>
    private static string? FindLockedFolder(string process) => DiskErrors.ReadOr(null, () => Path.GetDirectoryName(
        Directory.EnumerateFileSystemEntries($"{process}/fd").Select(TargetOf).FirstOrDefault(IsLockFile)));

    private static bool IsLockFile(string? path) => Path.GetFileName(path) == DataFolder.LockName;

    private static string? TargetOf(string link) => DiskErrors.ReadOr(null, () => new FileInfo(link).LinkTarget);

    private static bool IsLocked(string folder) => Directory.Exists(folder) && DataFolder.HolderOf(folder, acceptsCopy: true) is not null;
}
