namespace Quorate.Hosts.Tcp;

/// <summary>Keeps the files of a server usable for those whose folder it is: its owner, and the group of a volume.</summary>
internal static partial class FolderAccess
{
    private const UnixFileMode GroupsFile = UnixFileMode.GroupRead | UnixFileMode.GroupWrite;
    private const UnixFileMode GroupsFolder = GroupsFile | UnixFileMode.GroupExecute;
    private const uint Root = 0, Unchanged = uint.MaxValue;
    private const int Exists = 0, Read = 4, Write = 2, Search = 1, Missing = 2, Denied = 13;
    private const int StatVfsWords = 32, InodesAt = 5, FreeInodesAt = 7, FreeInodesMin = 16;

    public static string UserName => Environment.UserName is { Length: > 0 } name ? name : $"{FileStatus.User()}";

    /// <summary>Returns the free space for a folder; null if its file system tells no size, as ramfs and some of FUSE do.</summary>
    public static long? FreeBytes(string folder) =>
        new DriveInfo(Path.GetFullPath(folder)) is { TotalSize: > 0 } drive ? drive.AvailableFreeSpace : null;

    /// <summary>Refuses a folder in which this user may not create files, or not change those of the server.</summary>
    /// <remarks>Otherwise the server might start, and stop days later when it first changes such a file.</remarks>
    /// <param name="folder">The full path.</param>
    /// <param name="key">The configuration key of the folder.</param>
    /// <exception cref="StartRefusedException">A permission is missing. The message has the command that gives it.</exception>
    public static void Check(string folder, string key)
    {
        if (FindUnreachable(folder) is { } unreachable)
            throw new StartRefusedException($"{key}={unreachable}");
        // In a folder of root that is open to all, new files of root would have no other owner or group to go to.
        if (FileStatus.Of(folder) is { Owner: Root } open && FileStatus.User() == Root && open.Mode.HasFlag(UnixFileMode.OtherWrite)
            && !IsOfGroup(folder) && FilesOfServer(folder).Max(static it => FileStatus.Of(it, false)?.Owner) is > Root and var user)
            throw new StartRefusedException($"{key}={folder} has files of the user {user}, who could not use those of root. "
                + $"Run the command as that user. If that is the user of the server, you can also run: chown {user} {QuotedTree(folder)}");
        if (IsOfGroup(folder) && FileStatus.User() == Root && FileStatus.Of(folder) is { Owner: Root } && HasAcl("access")
            && !HasAcl("default"))
            throw new StartRefusedException($"{key}={folder} has a POSIX ACL that new files do not get, so its users could not use those "
                + $"of root. Run the command as the user of the server, or first run: setfacl -dm u:USER:rwx {DataFolder.Quoted(folder)}");
        if (FileStatus.Of(folder) is { Owner: > Root and var owner } && FileStatus.User() == Root && IsPlanted(folder, owner))
            throw new StartRefusedException($"{key}={folder} belongs to the user {owner}, who could not use files of root. Root does not "
                + "hand them over, because any user can create a folder there. Run the command as that user, or name another folder.");
        if (OperatingSystem.IsWindows() || (IsDenied(folder) ? folder : FilesOfServer(folder).FirstOrDefault(IsDenied)) is not { } path)
            return;
        if (path != folder)
            DataFolder.RefuseLinks(folder);   // chown would not change the target of a link
        // Without the permission x, only the names can be read.
        string?[] names = Access(folder, Read) != 0 ? [] : [.. Directory.EnumerateDirectories(folder).Select(Path.GetFileName)];
        var other = Array.Find(names, static name => name is not ("lost+found" or "version-2" or "set-aside" or ['.', ..]));
        if (other is not null && !names.Contains("version-2") && !FilesOfServer(folder).Any() && Path.Combine(folder, "quorate") is var own)
            throw new StartRefusedException($"{key}={folder} is not writable for this user, and holds folders of other programs. If this "
                + $"server has had data, name their folder. Otherwise set {key}={own}, and run as root: {CommandToOwn(own)}");
        throw new StartRefusedException($"{key}={folder} is not writable for this user: {UserName} may not change {path}. "
            + (path == folder ? "If it should be on a volume that is not mounted, mount that. " : "")
            + (other is null ? "" : $"If a folder in it, such as {other}, is another program's and no dataLogDir, first move it away. ")
            + (names.Contains("version-2") || ZooKeeperFiles.AreIn(folder)
                ? "If ZooKeeper may need it again, run this command as the user of ZooKeeper. Otherwise" : "If the folder is right")
            + $", run as root: {CommandToOwn(folder)}");

        bool HasAcl(string kind) => GetAttribute(folder, $"system.posix_acl_{kind}", 0, 0) > 0;
    }

    /// <summary>Refuses a new folder that would be root's, although the data folder is that of the server's user.</summary>
    /// <remarks>Root must not give it to that user. A user who writes the configuration could then own a new folder below /etc.</remarks>
    public static void RefuseNewOfRoot(string? folder, string dataDir)
    {
        var above = folder is null ? null : Path.GetFullPath(folder);
        while (above is not null && !Path.Exists(above))
            above = Path.GetDirectoryName(above);
        if (above is not null && !Path.Exists(folder) && FileStatus.Of(above) is { Owner: Root } && !IsOfGroup(above)
            && FileStatus.User() == Root && FileStatus.Of(dataDir)?.Owner is > Root and var user)
            throw new StartRefusedException($"{dataDir} belongs to the user {user}, who could not use a new {folder} of root. "
                + $"First run: install -d -m 700 -o {user} {DataFolder.Quoted(folder!)}");
    }

    /// <summary>Describes a folder below one that this user may not enter, or returns null. No chown of the folder would help.</summary>
    public static string? FindUnreachable(string folder) =>
        OperatingSystem.IsWindows() || Access(folder, Exists) == 0 || Marshal.GetLastPInvokeError() != Denied ? null
        : $"{folder} cannot be reached: {UserName} may not enter a folder above it. Give this user the permission x on that one. "
            + $"To find it, run as root: namei -l {DataFolder.Quoted(Path.GetFullPath(folder))}";

    /// <summary>Returns the command of root that makes a folder usable for this user, and creates it if necessary.</summary>
    /// <remarks>On a volume, the folder stays open to the group, because the next server may be another user.</remarks>
    public static string CommandToOwn(string folder)
    {
        var (tree, create) = (QuotedTree(folder), Directory.Exists(folder) ? "" : $"mkdir -p {DataFolder.Quoted(folder)} && ");
        return Array.Find([folder, Path.GetDirectoryName(folder) ?? folder], static it => IsOfGroup(it) && !IsDenied(it)) is { } volume
            ? $"{create}chown -R {UserName}:{FileStatus.Of(volume)?.Group} {tree} && chmod -R ug+rwX {tree} && chmod g+s {tree}"
            : $"{create}chown -R {UserName} {tree} && chmod -R u+rwX {tree}";
    }

    /// <summary>Returns the owner and group that root gives to new files in a folder, as chown takes them; empty for none.</summary>
    public static string OwnersAfterRoot(string folder) =>
        FileStatus.Of(folder) is not { } status ? Path.GetDirectoryName(folder) is { } parent ? OwnersAfterRoot(parent) : ""
        : FileStatus.User() != Root || (status.IsForeign() && IsPlanted(folder, status.Owner)) ? ""
        : (status.Owner == Root ? "" : $"{status.Owner}") + (IsOfGroup(folder) ? $":{status.Group}" : "");

    /// <summary>Returns a folder as the argument of chown -R, which would change only a link unless a slash follows its name.</summary>
    public static string QuotedTree(string folder) =>
        DataFolder.Quoted(FileStatus.Of(folder, followsLink: false) is { IsLink: true } ? $"{folder}/" : folder);

    /// <summary>Says why a folder that has passed <see cref="Check"/> takes no changes, and what to do; null if it does.</summary>
    public static string? FindObstacle(string folder)
    {
        if (!OperatingSystem.IsLinux() || !Environment.Is64BitProcess)
            return null;
        foreach (var path in FilesOfServer(folder).Prepend(folder))
            if (Access(path, Write) != 0 && Marshal.GetLastPInvokeError() != Missing)
                return $"{path} cannot be written ({Marshal.GetLastPInvokeErrorMessage()}), so the server stops when it needs that. "
                    + "Check the system log, the options of the mount, and its attributes (lsattr -d).";
        var words = new ulong[StatVfsWords];
        // A file system without a limit reports no inodes at all.
        return StatVfs(folder, words) != 0 || words[InodesAt] == 0 || words[FreeInodesAt] >= FreeInodesMin ? null
            : $"Only {words[FreeInodesAt]} inodes are free for {folder} (df -i). A server that cannot create a file stops. "
                + "Delete files of other programs from that device.";
    }

    /// <summary>Whether a folder was given to a group, as with fsGroup and in OpenShift. The next server may be another user.</summary>
    public static bool IsOfGroup(string folder) =>
        FileStatus.Of(folder) is { Mode: var mode } status && mode.HasFlag(GroupsFolder) && !mode.HasFlag(UnixFileMode.StickyBit)
        && (mode.HasFlag(UnixFileMode.SetGroup)
            || (!mode.HasFlag(UnixFileMode.OtherWrite) && (status.Owner == Root || status.Owner != FileStatus.User())));

    /// <summary>Gives a new file or folder to the group of its folder if that is a volume, and to its owner if root has made it.</summary>
    /// <remarks>It follows no link and skips hard links, which the owner of the folder could have planted for root.</remarks>
    public static void Inherit(string path, bool isShared = true) =>
        SafePaths.InFolder(path, entry => Inherit(entry, namedParent: Path.GetDirectoryName(Path.GetFullPath(path))!, isShared));

    private static void Inherit(string path, string namedParent, bool isShared)
    {
        var parent = Path.GetDirectoryName(path)!;
        if (FileStatus.Of(parent) is not { } folder || FileStatus.Of(path, followsLink: false) is not { } own
            || own is not ({ IsFolder: true } or { IsRegular: true, Links: 1 } or { IsSocket: true, Links: 1 })
            || own.Owner != FileStatus.User())
            return;
        if (folder.IsForeign() && IsPlanted(namedParent, folder.Owner))
            return;
        var isHandedOver = own.Owner == Root && folder.Owner != Root;
        var isOfGroup = isShared && !own.IsSocket && IsOfGroup(parent);   // the next server makes its own socket
        if (isHandedOver || isOfGroup)
            _ = ChangeOwner(path, isHandedOver ? folder.Owner : Unchanged, folder.Group);
        if (isOfGroup)
            _ = ChangeMode(
                FileStatus.CurrentFolder, path, own.Mode | (own.IsFolder ? GroupsFolder | UnixFileMode.SetGroup : GroupsFile),
                FileStatus.OfLink);
    }

    /// <summary>Whether a user has a folder only because anybody can create one there, as in /tmp.</summary>
    /// <remarks>Neither that user nor the group of the folder must get the data of others. A volume is no such place.</remarks>
    private static bool IsPlanted(string folder, uint user) =>
        Path.GetDirectoryName(folder) is { } parent && FileStatus.Of(parent) is { } above
        && ((above.Owner != user && above.Mode.HasFlag(UnixFileMode.OtherWrite) && !IsOfGroup(parent))
            || (above.IsForeign() && IsPlanted(parent, above.Owner)));

    // Not myid, zoo.cfg or a backup, which the server does not change.
    private static IEnumerable<string> FilesOfServer(string folder) => Directory.EnumerateFileSystemEntries(folder).Where(
        static path => Path.GetFileName(path) is var name && (DiskFiles.FileOf(name) is not null
            || name is "quorate.lock" or "quorate.pid" or "set-aside" || name.StartsWith("quorate.journal-", StringComparison.Ordinal)));

    private static bool IsDenied(string path) =>
        Access(path, Read | Write | (Directory.Exists(path) ? Search : 0)) != 0 && Marshal.GetLastPInvokeError() == Denied;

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
}
