using System.Runtime.Versioning;

namespace Quorate.Hosts.Tcp;

/// <summary>
/// Files and folders with access for the owner only. Journal, snapshots and backups contain the data of clients and the passwords of their
/// sessions.
/// </summary>
/// <remarks>On Windows files inherit the permissions of their folder.</remarks>
internal static class PrivateFiles
{
    private const UnixFileMode OwnersFile = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    private const UnixFileMode OwnersFolder = OwnersFile | UnixFileMode.UserExecute;
    private const UnixFileMode Others = (UnixFileMode)0b111_111, OutsideGroup = (UnixFileMode)0b111;

    /// <summary>Opens a file for reading and writing. A new file has owner-only permissions from the moment it is created.</summary>
    /// <param name="path">The path.</param>
    /// <param name="mode">Whether to create the file.</param>
    /// <param name="share">What other processes may do with the file while it is open.</param>
    /// <param name="reserved">The number of bytes to reserve.</param>
    public static FileStream Open(string path, FileMode mode, FileShare share, long reserved = 0)
    {
        var options = new FileStreamOptions
        {
            Mode = mode,
            Access = FileAccess.ReadWrite,
            Share = share,
            PreallocationSize = reserved,
            BufferSize = 0,
        };
        if (!OperatingSystem.IsWindows() && mode != FileMode.Open)
            options.UnixCreateMode = OwnersFile;
        return SafePaths.Open(path, options);
    }

    /// <summary>
    /// Creates an owner-only file. Any existing file or link at the path is deleted first, so that no data is written to one that an
    /// attacker has planted.
    /// </summary>
    /// <exception cref="IOException">The file cannot be created, or another process recreated it first.</exception>
    /// <exception cref="UnauthorizedAccessException">This user may not remove or create the file.</exception>
    public static FileStream Replace(string path, FileShare share)
    {
        SafePaths.Delete(path);
        return Open(path, FileMode.CreateNew, share);
    }

    /// <summary>Writes the result of a command to a new private file, or to a device such as /dev/stdout.</summary>
    /// <inheritdoc cref="Replace" path="/exception"/>
    public static void WriteText(string path, string text)
    {
        FolderEntries.RefuseAsOutput(path);
        var appending = new FileStreamOptions { Mode = FileMode.Append, Access = FileAccess.Write, Share = FileShare.ReadWrite };
        using var file = new StreamWriter(IsStream(path) ? SafePaths.Open(path, appending) : Replace(path, FileShare.Read));
        file.Write(text);
    }

    /// <summary>
    /// Whether the given output path is a pipe, a device or an open descriptor, which must be written to rather than replaced.
    /// </summary>
    /// <exception cref="StartRefusedException">It is a block device, or a stream that belongs to another user.</exception>
    public static bool IsStream(string path)
    {
        var isStream = DescriptorOf(path) is not null || FileStatus.Of(path) is { IsStream: true };
        if (!isStream && FileStatus.Of(path) is { IsRegular: false, IsFolder: false })
            throw new StartRefusedException($"{path} is a disk. Specify a file or a pipe.");
        if (isStream && FileStatus.Of(path, followsLink: false)?.IsForeign() == true)
            throw new StartRefusedException(
                $"{path} belongs to another user, who would receive the data. Specify a file or pipe you own.");
        return isStream;
    }

    /// <summary>Returns the descriptor that a path such as /dev/stdout stands for; null if there is none.</summary>
    public static string? DescriptorOf(string path, int linksMax = 8) => new FileInfo(Path.GetFullPath(path)) switch
    {
        { DirectoryName: "/dev/fd" or "/proc/self/fd", Name: var number } => number,
        { DirectoryName: { } folder, LinkTarget: { } target } when linksMax > 0 => DescriptorOf(Path.Combine(folder, target), linksMax - 1),
        _ => null,
    };

    /// <summary>
    /// Throws if the given path, which names one of Quorate's own files or directories, is a symlink, a pipe, a device, or a hard link to
    /// another user's file.
    /// </summary>
    /// <exception cref="StartRefusedException">The path is such a link or special file.</exception>
    public static void RefuseLink(string path)
    {
        if (new FileInfo(path).LinkTarget is { } target)
            throw new StartRefusedException(
                $"{path} is a link to {target}. Quorate does not follow it, since another user may have put it there. If the target is one "
                + "of this server's files, replace the link with it to avoid data loss. To use another disk, set dataDir or dataLogDir. "
                + "Remove the link only if its target never belonged there.");
        if (FileStatus.Of(path) is { IsRegular: false, IsFolder: false })
            throw new StartRefusedException($"{path} is a pipe or a device, not a regular file. Remove it.");
        // Not every hard link is an attack: set-aside files are hard links too. They pass, because they belong to the directory's owner or
        // are on a group-owned volume.
        if (FileStatus.Of(path) is { IsRegular: true, Links: > 1 } file && Path.GetDirectoryName(path) is { } parent
            && FileStatus.Of(parent) is { Owner: not 0 } folder && folder.Owner != file.Owner && !FolderAccess.IsOfGroup(parent))
            throw new StartRefusedException($"{path} is a hard link to a file that does not belong to the directory's owner. Remove it. "
                + $"If it is one of the server's files, run as root: chown {folder.Owner} {ShellText.Quoted(path)}");
    }

    /// <summary>Creates a private folder. Its parent must exist.</summary>
    public static void CreateFolder(string path) =>
        _ = OperatingSystem.IsWindows() ? Directory.CreateDirectory(path) : Directory.CreateDirectory(path, OwnersFolder);

    /// <summary>
    /// Makes the file of a Unix domain socket private before it exists. Another user could rename an existing file before it is restricted.
    /// </summary>
    /// <remarks>Only Linux creates the file with the mode of the socket. On other systems, this method does nothing.</remarks>
    public static void RestrictUnbound(Socket socket)
    {
        if (!OperatingSystem.IsLinux())
            return;
        using var handle = new SafeFileHandle(socket.Handle, ownsHandle: false);
        File.SetUnixFileMode(handle, OwnersFile);
    }

    /// <summary>Makes an existing file private.</summary>
    public static void Restrict(string path) => _ = !OperatingSystem.IsWindows() && Tighten(path, Others | UnixFileMode.UserExecute);

    /// <summary>
    /// Makes an open file private, such as one that a shell has created for a redirect. Pipes and devices are left alone. Returns false if
    /// others can read the file, and only another user could change that.
    /// </summary>
    public static bool TryRestrict(SafeFileHandle file)
    {
        if (OperatingSystem.IsWindows() || FileStatus.Of(file) is not { IsRegular: true } status || (status.Mode & Others) == 0)
            return true;
        try
        {
            File.SetUnixFileMode(file, status.Mode & ~Others);
            return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The owner fails only on a file system without permissions, where no file is more private.
            return status.Owner == FileStatus.User() || (status.Mode & (UnixFileMode.GroupRead | UnixFileMode.OtherRead)) == 0;
        }
    }

    /// <summary>
    /// Removes group and world permissions from the server's files, and from their directory unless it is shared. On a group-owned volume,
    /// the group keeps its permissions.
    /// </summary>
    /// <param name="folder">The folder. A shared one, such as /tmp or /var/log, keeps its mode, so others may see the file names.</param>
    /// <param name="key">The configuration key of the folder, for the log.</param>
    /// <returns>A note for the log; null if nothing was changed.</returns>
    public static ConfigNote? Tighten(string folder, string key)
    {
        if (OperatingSystem.IsWindows())
            return null;
        try
        {
            var isOfGroup = FolderAccess.IsOfGroup(folder);
            var others = isOfGroup ? OutsideGroup : Others;
            var paths = FolderEntries.OwnEntries(folder).Where(static path => new FileInfo(path).LinkTarget is null).ToList();
            var isVolumeOfOtherUser = isOfGroup && FileStatus.Of(folder)?.Owner != FileStatus.User();
            if (!isVolumeOfOtherUser && FolderAccess.IsDedicated(folder))
                paths.Add(folder);

            // Only an owner can change a mode. Leave other users' paths for last, so that a failure leaves no others unprotected.
            var changed = 0;
            foreach (var path in paths.OrderBy(static path => FileStatus.Of(path) is { } status && status.Owner != FileStatus.User()))
                changed += Tighten(path, others) ? 1 : 0;
            if (!isOfGroup && File.GetUnixFileMode(folder).HasFlag(UnixFileMode.OtherWrite))
                return new(LogLevel.Warning, $"{key}={folder}: any user on this machine can create files there, even with names that the "
                    + "server needs. Stop the server, move its files to a dedicated directory, and use that instead.");
            return changed == 0 ? null : new(LogLevel.Warning,
                $"{key}={folder}: other users on this machine had permissions on the server's data ({changed} changed). "
                + $"Only the owner {(isOfGroup ? "and the group have" : "has")} permissions now. "
                + $"Before you start a server there as another user, run: {FolderAccess.CommandToChown(folder, "USER")}");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return new(LogLevel.Warning,
                $"{key}={folder}: other users on this machine may be able to read the data, and the server cannot change that: "
                + $"{e.Message} As root, run: {FolderAccess.CommandToChown(folder, $"{FileStatus.User()}")}");
        }
    }

    /// <summary>
    /// Whether the given path is a regular file on which all local users have the given permission. Devices and directories are excluded,
    /// because other users may need access to them.
    /// </summary>
    public static bool IsPublic(string path, UnixFileMode permission = UnixFileMode.OtherRead) => DiskErrors.ReadOr(
        fallback: false,   // the code that reads the file reports the error
        () => !OperatingSystem.IsWindows() && File.GetUnixFileMode(path).HasFlag(permission) && IsRegular(path));

    /// <summary>Whether a path is a regular file. Without statx, devices are recognized by being under /dev.</summary>
    private static bool IsRegular(string path)
    {
        if (FileStatus.Of(path) is { } status)
            return status.IsRegular;
        var target = File.ResolveLinkTarget(path, returnFinalTarget: true) ?? new FileInfo(path);
        return File.Exists(target.FullName) && !target.FullName.StartsWith("/dev/", StringComparison.Ordinal);
    }

    [UnsupportedOSPlatform("windows")]
    private static bool Tighten(string path, UnixFileMode others)
    {
        if ((File.GetUnixFileMode(path) & others) == 0)
            return false;
        SafePaths.At(path, file => File.SetUnixFileMode(file, File.GetUnixFileMode(file) & ~others));
        return true;
    }
}
