namespace Quorate.Hosts.Tcp;

/// <summary>
/// A server's data directory, and its journal directory if that is separate. Both are created if necessary, validated, and locked while the
/// server runs.
/// </summary>
/// <remarks>
/// The locks are OS locks, so they are always released when the process exits. The empty file quorate.lock is locked because other machines
/// can see a file lock over NFS. On Linux, the directory itself is locked too. The process id is in a separate file, quorate.pid, because
/// some systems do not let other processes read a locked file.
/// </remarks>
internal sealed class DataFolder : IDisposable
{
    internal const string LockName = "quorate.lock";
    private const string HolderName = "quorate.pid";
    internal const string MakeRoom = "Free some space or inodes on its device.";
    private const string ZooKeeperName = "version-2";

    // The HResult that .NET returns for a file locked by another process.
    private const int HeldOnMac = 35;
    private const int HeldOnWindows = unchecked((int)0x80070020);

    private static readonly byte[] ProcessId = Encoding.ASCII.GetBytes(Environment.ProcessId.ToString(CultureInfo.InvariantCulture));

    private readonly List<IDisposable> _locks = [];
    private readonly List<ConfigNote> _notes = [];
    private readonly List<(SafeFileHandle File, string Path)> _holderFiles = [];

    /// <summary>Opens and locks the folders.</summary>
    /// <param name="dataDir">The folder of the superblock and the snapshots; created if it does not exist.</param>
    /// <param name="dataLogDir">The folder of the journal; created if it does not exist.</param>
    /// <param name="config">The zoo.cfg of the server, if there is one. The import command in the error message refers to it.</param>
    /// <param name="isMember">Whether the server is a cluster member. If so, the error message says to import on only one member.</param>
    /// <param name="isImport">Whether an import or restore is opening the directories, which may then contain ZooKeeper's files.</param>
    /// <exception cref="StartRefusedException">The folders cannot be used. The message says why and what to do.</exception>
    public DataFolder(string dataDir, string dataLogDir, string? config = null, bool isMember = false, bool isImport = false)
    {
        Path = System.IO.Path.GetFullPath(dataDir);
        LogPath = System.IO.Path.GetFullPath(dataLogDir);
        try
        {
            Make(Path, "dataDir");
            if (IsSameFolder(Path, LogPath))
                LogPath = Path;
            (string Path, string Key)[] folders = LogPath == Path ? [(Path, "dataDir")] : [(Path, "dataDir"), (LogPath, "dataLogDir")];
            foreach (var (path, key) in folders)
            {
                Make(path, key);
                FolderAccess.Check(path, key);
            }
            if (!isImport)
            {
                foreach (var (path, _) in folders)
                    RefuseZooKeeper(path, config, isMember);
            }
            foreach (var (path, key) in folders)
                Lock(path, key);
            if (!isImport)
            {
                RefuseMisplacedData();
                JournalLocation.CheckAndRemember(Path, LogPath);
            }
            _notes.AddRange(folders.Select(static it => PrivateFiles.Tighten(it.Path, it.Key)).OfType<ConfigNote>());
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    /// <summary>
    /// Opens and locks the target directory of an import or restore. It must not contain any server's data, except for the ZooKeeper data
    /// that is being imported.
    /// </summary>
    /// <param name="dataDir">The folder; created if it does not exist.</param>
    /// <param name="verb">The command, for messages: import or restore.</param>
    /// <param name="source">The full path of ZooKeeper's dataDir, for an import.</param>
    /// <exception cref="StartRefusedException">The folder cannot be used. The message says why and what to do.</exception>
    public static DataFolder Fresh(string dataDir, string verb, string? source = null)
    {
        RefuseAsOutput(dataDir);
        var folder = new DataFolder(dataDir, dataDir, isImport: true);
        try
        {
            folder.RefuseNonEmpty(verb);
            if (folder.Path != source)
                folder.RefuseZooKeeper(folder.Path, config: null, isMember: false);
            return folder;
        }
        catch
        {
            folder.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Returns a description such as "process 123" of the process that has locked the given data directory; null if it is not locked. Does
    /// not modify the directory.
    /// </summary>
    /// <exception cref="StartRefusedException">This user may not read the lock, or the folder is a copy of one in use.</exception>
    public static string? HolderOf(string folder, bool acceptsCopy = false)
    {
        var file = System.IO.Path.Combine(folder, LockName);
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
                $"{folder} is a copy: {Holder(folder)} is still running on the original, and only the original has the latest writes. "
                + "Specify the original. If the copy has replaced it, first undo that move, link or mount. If the original was deleted on "
                + "a cluster member, see hosts/docs/operating/members.md, Replace a lost disk. If it was deleted on a standalone server, "
                + "read what you need with a client, because a restart will lose those writes. To use the copy's older state, "
                + $"delete its {HolderName}.");
        }
        catch (IOException e)
        {
            return IsHeld(e) ? Holder(folder) : null;
        }
        catch (UnauthorizedAccessException e)
        {
            throw ReadOnlyFiles.Unreadable(folder, e);
        }
    }

    /// <summary>The folder of the superblock and the snapshots.</summary>
    public string Path { get; }

    public string LogPath { get; }

    /// <summary>
    /// Returns an error message if the data or journal directory has been unmounted, moved or deleted since it was locked; otherwise null.
    /// </summary>
    public string? FindLost()
    {
        var lost = _locks.ToArray().OfType<FolderLock>().FirstOrDefault(static it => it.IsLost);
        if (lost?.Path is not { } path)
            return null;
        return $"{path} is no longer the directory that the server opened: it was unmounted, moved or deleted. Remount it or move it back.";
    }

    /// <summary>Notes about the folders, such as permissions that were too wide.</summary>
    public IReadOnlyList<ConfigNote> Notes => _notes;

    /// <summary>
    /// Tests that the data and journal disks are writable, by rewriting and flushing the pid file on each. May block indefinitely on a hung
    /// disk.
    /// </summary>
    public bool TryWrite()
    {
        try
        {
            foreach (var (file, path) in _holderFiles)
            {
                RandomAccess.Write(file, ProcessId, 0);
                FileSync.Flush(file, path);
            }
            return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ObjectDisposedException)
        {
            return false;
        }
    }

    /// <summary>Releases the lock.</summary>
    public void Dispose()
    {
        foreach (var held in _locks)
            held.Dispose();
        _locks.Clear();
    }

    private static bool IsSameFolder(string path, string other)
    {
        // Different paths can name the same directory, through a trailing slash, a symlink or a mount.
        if (System.IO.Path.GetRelativePath(path, other) == ".")
            return true;
        return FileStatus.Of(other) is { } status && status.Identity == FileStatus.Of(path)?.Identity;
    }

    private static void Make(string path, string key)
    {
        SafePaths.RefusePlanted(path);
        if ((ServiceSandbox.FindRefusal(path) ?? FolderAccess.FindUnreachable(path)) is { } refusal)
            throw new StartRefusedException($"{key}={refusal}");
        if (new DirectoryInfo(path) is { Exists: false, LinkTarget: { } target })
            throw new StartRefusedException(
                $"{key}={path} is a link to {target}, which is not a directory. Mount its device, or create it.");
        try
        {
            FileSync.CreateFolder(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new StartRefusedException($"{key}={path} cannot be created: {e.Message} {AdviceToCreate(path, e)}", e);
        }
    }

    private static string AdviceToCreate(string path, Exception failure)
    {
        if (DiskErrors.IsFull(failure))
            return MakeRoom;
        if (File.Exists(path))
            return "It is a file. Specify a directory.";
        const string MountOrChoose =
            "If it belongs on an unmounted volume, mount that volume. Otherwise choose a directory that this user can write to";
        if (failure is UnauthorizedAccessException && !OperatingSystem.IsWindows())
            return $"{MountOrChoose}, or run as root: {FolderAccess.CommandToOwn(path)}";
        return $"{MountOrChoose}.";
    }

    /// <summary>
    /// Fails startup if dataDir has no superblock but its parent or a subdirectory has one. A restore, copy or mount has probably put the
    /// data at the wrong level, and the server would otherwise start with an empty tree.
    /// </summary>
    private void RefuseMisplacedData()
    {
        var near = Directory.EnumerateDirectories(Path).Except([LogPath, .. DiskFiles.SetAsideFolders(Path, Path)])
            .Append(System.IO.Path.GetFullPath($"{Path}/.."));
        if (!File.Exists($"{Path}/superblock") && near.FirstOrDefault(HasData) is { } other)
            throw MisplacedData(Path, other);

        // Ignore a superblock that another user owns. Otherwise anyone could block startup by creating one in a shared parent directory
        // such as /tmp.
        bool HasData(string folder) => File.Exists($"{folder}/superblock")
            && FileStatus.Of($"{folder}/superblock", followsLink: false)?.IsForeign(Path) != true;
    }

    private static StartRefusedException MisplacedData(string dataDir, string other) => new(
        $"dataDir={dataDir} has no superblock, but {other} has one. If that data belongs to this server, move the files into dataDir. "
        + "To start without it, move the files further away, or choose another dataDir.");

    /// <summary>
    /// Fails startup if the given directory holds ZooKeeper data that has not been imported, meaning that dataDir has no superblock yet.
    /// The server would otherwise ignore that data and serve an empty tree.
    /// </summary>
    private void RefuseZooKeeper(string folder, string? config, bool isMember)
    {
        var other = System.IO.Path.Combine(folder, ZooKeeperName);
        if (!Directory.Exists(other) || File.Exists(System.IO.Path.Combine(Path, "superblock")))
            return;
        if (!Directory.EnumerateFileSystemEntries(other).Any())
            return;
        throw NeedsImport(folder, isMember, ImportArguments(config));
    }

    /// <summary>
    /// Fails startup if the server would start empty although its data seems to be nearby: ZooKeeper data one level above or below dataDir,
    /// or data in a sibling directory on the container's volume. Does not modify any files.
    /// </summary>
    /// <remarks>Data gets misplaced like this when a container keeps its volume but switches to a different image or zoo.cfg.</remarks>
    /// <param name="dataDir">The folder of the superblock and the snapshots.</param>
    /// <param name="dataLogDir">The folder of the journal.</param>
    /// <param name="isMember">Whether the server is a member of an ensemble.</param>
    /// <param name="imageDataDir">The default of dataDir in the image; null outside of the image.</param>
    /// <exception cref="StartRefusedException">Such data exists, and the configured directories hold no Quorate data.</exception>
    public static void RefuseDataNearby(string dataDir, string dataLogDir, bool isMember, string? imageDataDir = null)
    {
        var data = System.IO.Path.TrimEndingDirectorySeparator(System.IO.Path.GetFullPath(dataDir));
        string[] own = [data, dataLogDir];
        var hasOwnData = own.SelectMany(Entries).Any(static path => DiskFiles.FileOf(System.IO.Path.GetFileName(path)) is not null);
        // If the configured directories themselves hold ZooKeeper data, let the DataFolder constructor report it, because it can suggest
        // the right import command.
        if (hasOwnData || own.Any(ZooKeeperFiles.HoldData))
            return;
        string?[] above = [System.IO.Path.GetDirectoryName(data), System.IO.Path.GetDirectoryName(Mount.Resolve(data))];
        var beside = FoldersBeside(data, imageDataDir);
        var near = above.OfType<string>().Concat(Entries(data)).Concat(beside);
        if (near.FirstOrDefault(ZooKeeperFiles.HoldData) is { } other)
            throw NeedsImport(other, isMember, $"{Quoted(other)} --to {Quoted(data)} (add --dataLogDir DIR if its logs are elsewhere)");
        // Skip siblings whose name starts with dataDir's name, such as quorate.old. The operator has moved that data aside on purpose.
        var former = beside.FirstOrDefault(it => !it.StartsWith(data, StringComparison.Ordinal) && File.Exists($"{it}/superblock"));
        if (former is not null)
            throw MisplacedData(data, former);
    }

    /// <summary>
    /// Returns the sibling directories on the container's volume that may have been this server's dataDir under an earlier configuration.
    /// </summary>
    private static string[] FoldersBeside(string dataDir, string? imageDataDir)
    {
        var volume = System.IO.Path.GetDirectoryName(dataDir);
        if (imageDataDir is null || volume is null || volume != System.IO.Path.GetDirectoryName(imageDataDir))
            return [];
        // With a custom dataDir, check only the image's default directory. Other siblings may belong to other servers that share the
        // volume.
        return dataDir == imageDataDir ? Entries(volume) : [imageDataDir];
    }

    private static string[] Entries(string folder) => DiskErrors.ReadOr([], () => Directory.GetFileSystemEntries(folder));

    private static StartRefusedException NeedsImport(string folder, bool isMember, string arguments)
    {
        var elsewhere = isMember
            ? $"Import on only one cluster member. On the others, rename {ZooKeeperName}; they will receive the data from that member. "
            : "";
        return new($"{folder} contains Apache ZooKeeper data ({ZooKeeperName}), which Quorate cannot use directly. To deliberately start "
            + $"with an empty tree, rename {ZooKeeperName}, or choose a dataDir elsewhere. {elsewhere}To keep the data, stop ZooKeeper, "
            + $"then import it: quorate import {arguments}");
    }

    /// <summary>
    /// Returns the arguments for the suggested quorate import command: the zoo.cfg if it specifies the data and journal directories in use,
    /// and otherwise the paths of those directories.
    /// </summary>
    private string ImportArguments(string? config)
    {
        if (config is not null && NamesBothFolders(config))
            return Quoted(config);
        return LogPath == Path ? Quoted(Path) : $"{Quoted(Path)} --dataLogDir {Quoted(LogPath)}";
    }

    private bool NamesBothFolders(string config)
    {
        var (dataDir, dataLogDir) = ZooKeeperFiles.Folders(config);
        if (dataDir is null)
            return false;
        return System.IO.Path.GetFullPath(dataDir) == Path && System.IO.Path.GetFullPath(dataLogDir ?? dataDir) == LogPath;
    }

    /// <summary>
    /// Quotes a path for use in a suggested shell command. This prevents command injection: another user may have chosen the path, and root
    /// may paste the command.
    /// </summary>
    internal static string Quoted(string path)
    {
        if (OperatingSystem.IsWindows())
            return path.Contains(' ', StringComparison.Ordinal) ? $"\"{path}\"" : path;
        var isPlain = path.All(static letter => char.IsLetterOrDigit(letter) || letter is '/' or '.' or '_' or '-' or '+' or ':' or '@');
        if (isPlain)
            return path;
        return $"'{path.Replace("'", @"'\''", StringComparison.Ordinal)}'";
    }

    private void RefuseNonEmpty(string verb)
    {
        var files = DiskFiles.Found(Path, Path);
        if (files.Count == 0)
            return;
        throw new StartRefusedException(files.Exists(static found => found.File.Kind == DiskFileKind.Superblock)
            ? $"{Path} already contains Quorate data ({DiskFiles.NameOf(files[0].File)}). Choose another directory: {verb} … --to DIR."
            : $"{Path} contains {DiskFiles.NameOf(files[0].File)}, but no superblock. If a previous {verb} was interrupted, "
                + "delete that file and try again. Otherwise this is a server's journal directory or a corrupt data directory. "
                + $"Choose another: {verb} … --to DIR.");
    }

    private void Lock(string folder, string key)
    {
        try
        {
            RefuseLinks(folder);
            var lockFile = System.IO.Path.Combine(folder, LockName);
            if (OperatingSystem.IsLinux())
                _locks.Add(new FolderLock(folder, isShared: false));
            var held = PrivateFiles.Open(lockFile, FileMode.OpenOrCreate, FileShare.None);
            _locks.Add(held);
            if (FolderLock.LockFile(held.SafeFileHandle) is { } error)
                _notes.Add(new(LogLevel.Warning, $"{key}={folder}: cannot lock the directory ({error}). A second server could start on it "
                    + "and corrupt the data. Use a file system that supports file locks; for NFS, start its lock service."));
            FolderAccess.Inherit(lockFile);
            var file = PrivateFiles.Replace(System.IO.Path.Combine(folder, HolderName), FileShare.Read);
            _locks.Add(file);
            _holderFiles.Add((file.SafeFileHandle, file.Name));
            FolderAccess.Inherit(file.Name);
            file.Write(ProcessId);
        }
        catch (UnauthorizedAccessException e)
        {
            throw new StartRefusedException(
                $"{key}={folder} is not writable by this user. Change its owner or choose another directory.", e);
        }
        catch (IOException e) when (IsHeld(e))
        {
            throw new StartRefusedException(
                $"{key}={folder} is in use by another server, {Holder(folder)}. Stop that server, or choose another directory.", e);
        }
        catch (IOException e)
        {
            const string MountForWriting = "Mount it read-write. If it already was, check the device and the system log: "
                + "a file system that lost writes stays read-only until it is remounted.";
            var advice = DiskErrors.IsFull(e) ? MakeRoom : MountForWriting;
            throw new StartRefusedException($"{key}={folder} cannot be written: {e.Message.TrimEnd('.')}. {advice}", e);
        }
    }

    /// <summary>
    /// Throws if one of the server's files in the given directory is a link, a pipe or a device, or has an out-of-range file number in its
    /// name.
    /// </summary>
    internal static void RefuseLinks(string folder)
    {
        foreach (var path in Directory.EnumerateFileSystemEntries(folder))
        {
            var name = System.IO.Path.GetFileName(path);
            var file = DiskFiles.FileOf(name);
            if (file is { Number: > long.MaxValue })
                throw new StartRefusedException($"{path} has an out-of-range file number. Move it out of the directory.");
            var mustBeFile = name is LockName or HolderName || file is not null;
            if (mustBeFile && FileStatus.Of(path, followsLink: false) is { IsFolder: true })
                throw new StartRefusedException($"{path} is a directory, but the server needs that name for a file. Remove or rename it.");
            if (IsOwn(name) && name is not HolderName)   // that file is replaced, and never opened for writing
                PrivateFiles.RefuseLink(path);
        }
    }

    /// <summary>Returns the paths of the server's files in a directory, including its set-aside directory.</summary>
    internal static IEnumerable<string> OwnEntries(string folder) =>
        Directory.EnumerateFileSystemEntries(folder).Where(static path => IsOwn(System.IO.Path.GetFileName(path)));

    /// <summary>Returns the names of the entries in a directory that may belong to other programs.</summary>
    internal static IEnumerable<string> OtherNames(string folder) =>
        from path in Directory.EnumerateFileSystemEntries(folder)
        let name = System.IO.Path.GetFileName(path)
        where !IsOwn(name) && name is not ("myid" or "lost+found" or "quorate.sock" or "quorate.take-over")
        select name;

    // A prefix such as "snapshot-" does not prove ownership: another program may have a snapshot-2024.tar.
    private static bool IsOwn(string name) =>
        DiskFiles.FileOf(name) is not null
        || name is LockName or HolderName or "set-aside" or "quorate.following" or "quorate.taken-over"
        || name.StartsWith("quorate.journal-", StringComparison.Ordinal);

    /// <summary>
    /// Throws if writing a command's output to the path <paramref name="output"/> would overwrite one of a server's files, or create a file
    /// that the server could mistake for its own. This applies whether or not the server is running.
    /// </summary>
    /// <exception cref="StartRefusedException">The path is such a file, lies in such a folder, or is "-".</exception>
    public static void RefuseAsOutput(string output)
    {
        if (System.IO.Path.GetFileName(output) == "-")
            throw new StartRefusedException("This command cannot write to standard output (-). Specify a different output path.");
        string[] reserved = ["quorate.", "superblock", "tailmark", "journal-", "snapshot-", "set-aside", "myid", "zoo.cfg", ZooKeeperName];
        for (var path = System.IO.Path.GetFullPath(output); System.IO.Path.GetDirectoryName(path) is { } folder; path = folder)
        {
            var name = System.IO.Path.GetFileName(path);
            var isReserved = Array.Exists(reserved, prefix => name.StartsWith(prefix, StringComparison.OrdinalIgnoreCase));
            if (isReserved && BelongsToServer(folder))
                throw new StartRefusedException($"{output} is reserved for the server on {folder}. Choose another directory.");
        }
    }

    private static bool BelongsToServer(string folder)
    {
        string[] names = [LockName, "superblock", "tailmark", ZooKeeperName];
        return Array.Exists(names, name => System.IO.Path.Exists($"{folder}/{name}"));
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
            var processId = Holder(folder).Split(' ')[^1];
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
        if (descriptor.LinkTarget?.Split($"/{LockName}") is not [var former, " (deleted)"])
            return false;
        return !Directory.Exists(former) || FileStatus.Of(former)?.Identity == FileStatus.Of(folder)?.Identity;
    }

    private static bool IsHeld(IOException e) => e.HResult is FolderLock.Held or HeldOnMac or HeldOnWindows;

    /// <summary>Describes the process that has locked a folder.</summary>
    private static string Holder(string folder)
    {
        try
        {
            // Parse the pid as a number instead of printing the file's text, so that a link in place of the pid file cannot leak another
            // file's contents.
            return $"process {uint.Parse(ConfigFiles.ReadBytes(System.IO.Path.Combine(folder, HolderName)), CultureInfo.InvariantCulture)}";
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException or OverflowException)
        {
            return "an unknown process";
        }
    }
}
