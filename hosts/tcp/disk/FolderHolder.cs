namespace Quorate.Hosts.Tcp;

/// <summary>Finds the process that has locked a <see cref="DataFolder"/>.</summary>
internal static class FolderHolder
{
    // The HResult that .NET returns for a file locked by another process.
    private const int HeldOnMac = 35;
    private const int HeldOnWindows = unchecked((int)0x80070020);

    /// <summary>
    /// Returns a description such as "process 123" of the process that has locked the given data directory; null if it is not locked. Does
    /// not modify the directory.
    /// </summary>
    /// <exception cref="StartRefusedException">This user may not read the lock, or the folder is a copy of one in use.</exception>
    public static string? Of(string folder, bool acceptsCopy = false)
    {
        var file = Path.Combine(folder, FolderEntries.LockName);
        try
        {
            // Test the lock in shared mode, so that two commands that check at the same time do not mistake each other for a running
            // server.
            if (OperatingSystem.IsLinux() && Directory.Exists(folder))
                new FolderLock(folder, isShared: true).Dispose();
            // Opening a pipe would block, so only a regular file is opened.
            if (File.Exists(file) && FileStatus.Of(file) is null or { IsRegular: true })
                new FileStream(file, FileMode.Open, FileAccess.Read, FileShare.Read).Dispose();
            if (acceptsCopy || !RunsOnOriginal(folder))
                return null;
            throw new StartRefusedException(
                $"{folder} is a copy: {Describe(folder)} is still running on the original, and only the original has the latest writes. "
                + "Specify the original. If the copy has replaced it, first undo that move, link or mount. If the original was deleted on "
                + "a cluster member, see hosts/docs/operating/members.md, Replace a lost disk. If it was deleted on a standalone server, "
                + "read what you need with a client, because a restart will lose those writes. To use the copy's older state, "
                + $"delete its {FolderEntries.HolderName}.");
        }
        catch (IOException e)
        {
            return IsHeld(e) ? Describe(folder) : null;
        }
        catch (UnauthorizedAccessException e)
        {
            throw ReadOnlyFiles.Unreadable(folder, e);
        }
    }

    /// <summary>
    /// Whether <paramref name="folder"/> is a copy of a data directory that a server is still using. This is detected from the open files
    /// of the process in the copied pid file: a different directory with the same journal id, or a deleted lock file.
    /// </summary>
    private static bool RunsOnOriginal(string folder)
    {
        if (!OperatingSystem.IsLinux())
            return false;
        return RunningZooKeeper.Try(() =>
        {
            var processId = Describe(folder).Split(' ')[^1];
            var descriptors = new DirectoryInfo($"/proc/{processId}/fd").EnumerateFileSystemInfos();
            return descriptors.Any(descriptor => LeadsToOriginal(descriptor, folder));
        });
    }

    private static bool LeadsToOriginal(FileSystemInfo descriptor, string folder)
    {
        if (FileStatus.Of(descriptor.FullName) is { IsFolder: true } open)
        {
            var isOtherFolder = open.Identity != FileStatus.Of(folder)?.Identity;
            return isOtherFolder && JournalLocation.IsSame(folder, descriptor.FullName);
        }

        // Linux shows a deleted lock file as "DIR/quorate.lock (deleted)". Treat DIR as the original if it no longer exists, or if the
        // directory being checked has replaced it at that path.
        if (descriptor.LinkTarget?.Split($"/{FolderEntries.LockName}") is not [var former, " (deleted)"])
            return false;
        return !Directory.Exists(former) || FileStatus.Of(former)?.Identity == FileStatus.Of(folder)?.Identity;
    }

    public static bool IsHeld(IOException e) => e.HResult is FolderLock.Held or HeldOnMac or HeldOnWindows;

    /// <summary>Describes the process that has locked a folder.</summary>
    public static string Describe(string folder)
    {
        try
        {
            // Parse the pid as a number instead of printing the file's text, so that a link in place of the pid file cannot leak another
            // file's contents.
            var text = ConfigFiles.ReadBytes(Path.Combine(folder, FolderEntries.HolderName));
            return $"process {uint.Parse(text, CultureInfo.InvariantCulture)}";
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException or OverflowException)
        {
            return "an unknown process";
        }
    }
}
