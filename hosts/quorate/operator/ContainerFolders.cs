namespace Quorate.Cli;

/// <summary>The data folders that servers and importers have locked in this container.</summary>
/// <remarks>A command in the container sees the variables of such a process, but neither its zoo.cfg nor its options.</remarks>
internal static class ContainerFolders
{
    /// <summary>Returns the one data folder that is in use; null outside of the image, and if there are none or several.</summary>
    public static string? FindOnly()
    {
        if (!Package.Of(Environment.GetEnvironmentVariables()).IsImage)
            return null;
        // Other containers can share the processes, but then their folders are not locked here.
        var locked = DiskErrors.ReadOr([], static () => Directory.GetDirectories("/proc"))
            .Where(SharesNetwork).Select(FindLockedFolder).OfType<string>().Distinct().Where(IsLocked).ToArray();
        return locked is [var only] ? only : null;
    }

    private static bool SharesNetwork(string process) => TargetOf($"{process}/ns/net") == TargetOf("/proc/self/ns/net");

    /// <summary>A process locks its dataDir before its dataLogDir, and before it opens any connection.</summary>
    private static string? FindLockedFolder(string process) => DiskErrors.ReadOr(null, () => Path.GetDirectoryName(
        Directory.EnumerateFileSystemEntries($"{process}/fd").Select(TargetOf).FirstOrDefault(IsLockFile)));

    private static bool IsLockFile(string? path) => Path.GetFileName(path) == DataFolder.LockName;

    private static string? TargetOf(string link) => DiskErrors.ReadOr(null, () => new FileInfo(link).LinkTarget);

    private static bool IsLocked(string folder) => Directory.Exists(folder) && DataFolder.HolderOf(folder, acceptsCopy: true) is not null;
}
