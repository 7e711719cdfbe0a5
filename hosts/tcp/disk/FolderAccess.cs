namespace Quorate.Hosts.Tcp;

/// <summary>
/// Keeps a server's files accessible to the owner of their directory, and also to its group if the directory is a group-owned container
/// volume.
/// </summary>
internal static partial class FolderAccess
{
    private const UnixFileMode GroupsFile = UnixFileMode.GroupRead | UnixFileMode.GroupWrite;
    private const UnixFileMode GroupsFolder = GroupsFile | UnixFileMode.GroupExecute;
    private const uint Root = 0, Unchanged = uint.MaxValue;
    private const int Exists = 0, Read = 4, Write = 2, Search = 1, Missing = 2, Denied = 13;
    private const int StatVfsWords = 32, InodesAt = 5, FreeInodesAt = 7, FreeInodesMin = 16;

    public static string UserName => Environment.UserName is { Length: > 0 } name ? name : $"{FileStatus.User()}";

    /// <summary>Returns a directory's free space; null if its file system reports no size, like ramfs and some FUSE file systems.</summary>
    public static long? FreeBytes(string folder) =>
        new DriveInfo(Path.GetFullPath(folder)) is { TotalSize: > 0 } drive ? drive.AvailableFreeSpace : null;

    /// <summary>Rejects a directory in which the current user cannot create files or modify the server's existing files.</summary>
    /// <remarks>Without this check the server might start, and then exit days later when it first modifies such a file.</remarks>
    /// <param name="folder">The full path.</param>
    /// <param name="key">The configuration key of the folder.</param>
    /// <exception cref="StartRefusedException">A permission is missing. The message has the command that gives it.</exception>
    public static void Check(string folder, string key)
    {
        if (FindUnreachable(folder) is { } unreachable)
            throw new StartRefusedException($"{key}={unreachable}");
        if (FileStatus.Of(folder) is { } status && FileStatus.User() == Root)
            RefuseUnusableFilesOfRoot(folder, status, key);
        if (!OperatingSystem.IsWindows())
            RefuseUnwritable(folder, key);
    }

    /// <summary>
    /// Rejects running as root in the given directory if the server's own user could not use the files that root creates there.
    /// </summary>
    private static void RefuseUnusableFilesOfRoot(string folder, FileStatus status, string key)
    {
        if (status.Owner != Root)
        {
            if (IsPlanted(folder, status.Owner))
                throw new StartRefusedException($"{key}={folder} belongs to user {status.Owner}, who could not use files owned by root. "
                    + "Ownership is not transferred, because any user can create a directory there. Run the command as that user, "
                    + "or specify another directory.");
        }
        else if (IsOfGroup(folder))
        {
            if (HasAcl(folder, "access") && !HasAcl(folder, "default"))
                throw new StartRefusedException($"{key}={folder} has a POSIX ACL that new files do not inherit, so its users could not use "
                    + "files owned by root. Run the command as the server's user, or first run: "
                    + $"setfacl -dm u:USER:rwx {ShellText.Quoted(folder)}");
        }
        else if (status.Mode.HasFlag(UnixFileMode.OtherWrite))
        {
            // In a world-writable directory owned by root, there is no other owner or group to hand new files to.
            var user = FilesOfServer(folder).Max(static path => FileStatus.Of(path, followsLink: false)?.Owner);
            if (user is null or Root)
                return;
            var message = $"{key}={folder} contains files owned by user {user}, who could not use files owned by root. "
                + "Run the command as that user.";
            if (IsDedicated(folder))
                message += $" If that is the server's user, you can also run: chown {user} {QuotedTree(folder)}";
            throw new StartRefusedException(message);
        }
    }

    private static void RefuseUnwritable(string folder, string key)
    {
        var denied = IsDenied(folder) ? folder : FilesOfServer(folder).FirstOrDefault(IsDenied);
        if (denied is null)
            return;
        if (denied != folder)
            FolderEntries.RefuseLinks(folder);   // report symlinks first, because the suggested chown would not change their targets

        var other = ForeignNames(folder).FirstOrDefault();
        var hasZooKeeperFolder = CanList(folder) && FolderEntries.OtherNames(folder).Contains("version-2");
        if (other is not null && !hasZooKeeperFolder && !FilesOfServer(folder).Any())
        {
            var own = Path.Combine(folder, "quorate");
            throw new StartRefusedException($"{key}={folder} is not writable by this user, and contains other programs' files. "
                + $"If this server had data before, specify the directory that holds it. Otherwise set {key}={own}, "
                + $"and run as root: {CommandToOwn(own)}");
        }

        var message = $"{key}={folder} is not writable by this user: {UserName} cannot modify {denied}. ";
        if (denied == folder)
            message += "If it belongs on an unmounted volume, mount that volume. ";
        if (other is not null && denied == folder)
            message += $"It also contains {other}. If another program uses it, move the server's files to a dedicated directory. ";
        if (hasZooKeeperFolder || ZooKeeperFiles.AreIn(folder))
            message += "If ZooKeeper may need it again, run this command as the ZooKeeper user. Otherwise";
        else
            message += "If this is the right directory";
        throw new StartRefusedException($"{message}, run as root: {CommandToOwn(folder)}");
    }

    /// <summary>Rejects creating a directory that would belong to root when the data directory belongs to the server's user.</summary>
    /// <remarks>
    /// Creating the directory and chowning it to the server's user would be unsafe: anyone who can edit the configuration could then obtain
    /// a new directory under /etc.
    /// </remarks>
    public static void RefuseNewOfRoot(string? folder, string dataDir)
    {
        if (folder is null)
            return;
        var above = Path.GetFullPath(folder);
        while (above is not null && !Path.Exists(above))
            above = Path.GetDirectoryName(above);
        if (above is null || Path.Exists(folder))
            return;

        var wouldBeOfRoot = FileStatus.Of(above) is { Owner: Root } && !IsOfGroup(above) && FileStatus.User() == Root;
        if (!wouldBeOfRoot)
            return;
        var user = FileStatus.Of(dataDir)?.Owner;
        if (user > Root)
            throw new StartRefusedException($"{dataDir} belongs to user {user}, who could not use a new {folder} owned by root. First run: "
                + $"install -d -m 700 -o {user} {ShellText.Quoted(folder)}");
    }

    /// <summary>
    /// Returns an error message if the current user cannot enter one of the given directory's ancestors; otherwise null. This case needs
    /// its own advice, because chown on the directory itself would not help.
    /// </summary>
    public static string? FindUnreachable(string folder)
    {
        if (OperatingSystem.IsWindows() || !IsDenied(folder, Exists))
            return null;
        if (ServiceSandbox.FindRefusal(Path.GetFullPath(folder)) is { } ofSandbox)
            return ofSandbox;
        return $"{folder} is not accessible: {UserName} cannot enter one of its parent directories. Give this user execute permission on "
            + $"that directory. To find it, run as root: namei -l {ShellText.Quoted(Path.GetFullPath(folder))}";
    }

    /// <summary>Returns the command, to be run as root, that gives this user access to a directory and creates it if necessary.</summary>
    /// <remarks>
    /// On a group-owned volume, the command also grants access to the group, because the server may restart as a different user.
    /// </remarks>
    public static string CommandToOwn(string folder)
    {
        var create = Directory.Exists(folder) ? "" : $"mkdir -p {ShellText.Quoted(folder)} && ";
        var parent = Path.GetDirectoryName(folder) ?? folder;
        var volume = Array.Find([folder, parent], static it => IsOfGroup(it) && !IsDenied(it));
        var (owner, rights) = volume is null ? (UserName, "u+rwX") : ($"{UserName}:{FileStatus.Of(volume)?.Group}", "ug+rwX");
        var commands = Targets(folder, needsFolder: IsDenied(folder)).ConvertAll(target =>
            $"{target.Chown(owner)} && chmod {(target.IsTree ? "-R " : "")}{rights} {target.Paths}");
        if (volume is not null && IsDedicated(folder))
            commands.Add($"chmod g+s {QuotedTree(folder)}");
        return create + string.Join(" && ", commands);
    }

    /// <summary>Returns the command that gives the server's files to a user, and their directory too if it is dedicated.</summary>
    public static string CommandToChown(string folder, string user) =>
        string.Join(" && ", Targets(folder, needsFolder: false).Select(target => target.Chown(user)));

    /// <summary>
    /// Whether a directory is known to hold nothing but the server's files. One with the sticky bit, such as /tmp, is meant to be shared.
    /// </summary>
    public static bool IsDedicated(string folder)
    {
        if (OperatingSystem.IsWindows() || !Directory.Exists(folder))
            return true;
        return CanList(folder) && !File.GetUnixFileMode(folder).HasFlag(UnixFileMode.StickyBit) && !FolderEntries.OtherNames(folder).Any();
    }

    // Read permission is enough to list the entries' names, even without execute permission on the directory.
    private static bool CanList(string folder) => Access(folder, Read) == 0;

    /// <summary>
    /// Returns what a suggested chown or chmod may change: all of a dedicated directory, and otherwise only the server's files. If the
    /// directory cannot be listed, that leaves only the directory itself, and the next start suggests the command for the files.
    /// </summary>
    private static List<Target> Targets(string folder, bool needsFolder)
    {
        var tree = QuotedTree(folder);
        if (IsDedicated(folder))
            return [new(tree, IsTree: true)];

        string[] own = CanList(folder) ? [.. FolderEntries.OwnEntries(folder).Order(StringComparer.Ordinal)] : [];
        var setAside = Array.Find(own, static path => Path.GetFileName(path) is "set-aside");
        var paths = own.Where(path => path != setAside).Select(PatternOf).Distinct().ToList();
        if (needsFolder || paths.Count == 0)
            paths.Insert(0, tree);
        List<Target> targets = [new(string.Join(' ', paths), IsTree: false)];
        if (setAside is not null)
            targets.Add(new(ShellText.Quoted(setAside), IsTree: true));
        return targets;
    }

    /// <summary>Quotes a path for the shell. Numbered files get a pattern, because there may be hundreds, and they come and go.</summary>
    private static string PatternOf(string path)
    {
        const int Digits = 16;
        var isNumbered = DiskFiles.FileOf(Path.GetFileName(path)) is { Kind: DiskFileKind.Journal or DiskFileKind.Snapshot };
        return isNumbered ? ShellText.Quoted(path[..^Digits]) + new string('?', Digits) : ShellText.Quoted(path);
    }

    /// <summary>
    /// Returns the owner and group that a root process assigns to new files in the given directory, in chown's OWNER:GROUP syntax. Empty if
    /// this process is not root, or would leave the ownership unchanged.
    /// </summary>
    public static string OwnersAfterRoot(string folder)
    {
        // Check this first: on Windows the status is null, and FileStatus.User() is not supported.
        if (FileStatus.Of(folder) is not { } status)
            return Path.GetDirectoryName(folder) is { } parent ? OwnersAfterRoot(parent) : "";
        if (FileStatus.User() != Root)
            return "";

        // Anybody can create a folder in /tmp, so owning one there gives no right to root's files.
        if (status.IsForeign() && IsPlanted(folder, status.Owner))
            return "";

        var owner = status.Owner == Root ? "" : $"{status.Owner}";
        return IsOfGroup(folder) ? $"{owner}:{status.Group}" : owner;
    }

    /// <summary>
    /// Quotes the given directory as an argument for chown -R. A symlink gets a trailing slash, without which chown would change only the
    /// link itself.
    /// </summary>
    public static string QuotedTree(string folder)
    {
        var isLink = FileStatus.Of(folder, followsLink: false) is { IsLink: true };
        var tree = isLink ? $"{folder}/" : folder;
        return ShellText.Quoted(tree);
    }

    /// <summary>
    /// Returns why a directory that passed <see cref="Check"/> is still not writable, and what to do; null if it is writable.
    /// </summary>
    public static string? FindObstacle(string folder)
    {
        if (!OperatingSystem.IsLinux() || !Environment.Is64BitProcess)
            return null;
        foreach (var path in FilesOfServer(folder).Prepend(folder))
            if (Access(path, Write) != 0 && Marshal.GetLastPInvokeError() != Missing)
                return $"{path} cannot be written ({Marshal.GetLastPInvokeErrorMessage()}), so the server will exit when it needs to write "
                    + "there. Check the system log, the mount options, and the file attributes (lsattr -d).";
        var words = new ulong[StatVfsWords];
        // a file system without an inode limit reports a total of 0 inodes
        var limitsInodes = StatVfs(folder, words) == 0 && words[InodesAt] != 0;
        if (!limitsInodes || words[FreeInodesAt] >= FreeInodesMin)
            return null;
        return $"Only {words[FreeInodesAt]} inodes are free for {folder} (df -i). A server exits when it cannot create a file. "
            + "Delete other programs' files from that device.";
    }

    /// <summary>
    /// Whether the given directory is a group-owned volume, as with Kubernetes fsGroup or in OpenShift. There the server may restart as a
    /// different user, so its files must stay accessible to the group.
    /// </summary>
    public static bool IsOfGroup(string folder)
    {
        if (FileStatus.Of(folder) is not { } status)
            return false;
        if (!status.Mode.HasFlag(GroupsFolder) || status.Mode.HasFlag(UnixFileMode.StickyBit))
            return false;
        if (status.Mode.HasFlag(UnixFileMode.SetGroup))
            return true;
        var isOpenToAll = status.Mode.HasFlag(UnixFileMode.OtherWrite);
        var isOwn = status.Owner != Root && status.Owner == FileStatus.User();
        if (isOpenToAll || isOwn)
            return false;
        // OpenShift uses root's group, and other volumes are usually closed to all but their group.
        if (status.Group == Root || !status.Mode.HasFlag(UnixFileMode.OtherRead))
            return true;
        // The group of a shared directory, such as syslog on Ubuntu's /var/log, is that of other programs. Subdirectories do not count,
        // because they may be the server's own.
        return !ForeignNames(folder).Any(name => File.Exists(Path.Combine(folder, name)));
    }

    /// <summary>Returns the names of the visible entries that belong neither to this server nor to ZooKeeper.</summary>
    private static IEnumerable<string> ForeignNames(string folder) =>
        from name in CanList(folder) ? FolderEntries.OtherNames(folder) : []
        where name is not ("zoo.cfg" or ['.', ..]) && !name.StartsWith(FolderEntries.ZooKeeperName, StringComparison.Ordinal)
        select name;

    /// <summary>
    /// Gives a new file or directory its parent's owner if root created it, and its parent's group if the parent is a group-owned volume.
    /// </summary>
    /// <remarks>
    /// Symlinks and hard links are skipped: the parent's owner could have planted one to trick root into handing over another file.
    /// </remarks>
    public static void Inherit(string path, bool isShared = true) =>
        SafePaths.InFolder(path, entry => Inherit(entry, namedParent: Path.GetDirectoryName(Path.GetFullPath(path))!, isShared));

    private static void Inherit(string path, string namedParent, bool isShared)
    {
        var parent = Path.GetDirectoryName(path)!;
        if (FileStatus.Of(parent) is not { } folder || FileStatus.Of(path, followsLink: false) is not { } own)
            return;
        var isPlain = own is { IsFolder: true } or { IsRegular: true, Links: 1 } or { IsSocket: true, Links: 1 };
        if (!isPlain || own.Owner != FileStatus.User())
            return;
        if (folder.IsForeign() && IsPlanted(namedParent, folder.Owner))
            return;

        var isHandedOver = own.Owner == Root && folder.Owner != Root;
        // a socket needs no group access, because a restarted server creates a new one
        var isOfGroup = isShared && !own.IsSocket && IsOfGroup(parent);
        var owner = isHandedOver ? folder.Owner : Unchanged;
        if (isHandedOver || isOfGroup)
            _ = ChangeOwner(path, owner, folder.Group);
        if (isOfGroup)
        {
            var rights = own.IsFolder ? GroupsFolder | UnixFileMode.SetGroup : GroupsFile;
            _ = ChangeMode(FileStatus.CurrentFolder, path, own.Mode | rights, FileStatus.OfLink);
        }
    }

    /// <summary>
    /// Whether <paramref name="user"/> could have created the given directory without privileges, because it is under a world-writable
    /// directory such as /tmp.
    /// </summary>
    /// <remarks>
    /// An attacker may have planted such a directory, so files must not be handed over to its owner or group. A group-owned volume does not
    /// count as world-writable.
    /// </remarks>
    private static bool IsPlanted(string folder, uint user)
    {
        if (Path.GetDirectoryName(folder) is not { } parent || FileStatus.Of(parent) is not { } above)
            return false;
        var isOpenToAll = above.Mode.HasFlag(UnixFileMode.OtherWrite) && !IsOfGroup(parent);
        if (isOpenToAll && above.Owner != user)
            return true;
        return above.IsForeign() && IsPlanted(parent, above.Owner);
    }

    // Only the files that a running server modifies, which excludes the markers of a takeover.
    private static IEnumerable<string> FilesOfServer(string folder) =>
        FolderEntries.OwnEntries(folder).Where(static path => Path.GetFileName(path) is not ("quorate.following" or "quorate.taken-over"));

    private static bool IsDenied(string path)
    {
        var needed = Directory.Exists(path) ? Read | Write | Search : Read | Write;
        return IsDenied(path, needed);
    }

    private static bool IsDenied(string path, int mode) => Access(path, mode) != 0 && Marshal.GetLastPInvokeError() == Denied;

    private static bool HasAcl(string folder, string kind) => GetAttribute(folder, $"system.posix_acl_{kind}", 0, 0) > 0;

    [LibraryImport("libc", EntryPoint = "access", StringMarshalling = StringMarshalling.Utf8, SetLastError = true)]
    private static partial int Access(string path, int mode);

    [LibraryImport("libc", EntryPoint = "getxattr", StringMarshalling = StringMarshalling.Utf8)]
    private static partial nint GetAttribute(string path, string name, nint value, nint size);

    [LibraryImport("libc", EntryPoint = "statvfs", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int StatVfs(string path, [Out] ulong[] words);

    [LibraryImport("libc", EntryPoint = "lchown", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int ChangeOwner(string path, uint owner, uint group);

    [LibraryImport("libc", EntryPoint = "fchmodat", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int ChangeMode(int folder, string path, UnixFileMode mode, int flags);

    /// <summary>The quoted arguments of a suggested command, and whether it applies to everything below them.</summary>
    private readonly record struct Target(string Paths, bool IsTree)
    {
        // Like -R, -h keeps chown from following a link that another user has planted.
        public string Chown(string owner) => $"chown {(IsTree ? "-R" : "-h")} {owner} {Paths}";
    }
}
