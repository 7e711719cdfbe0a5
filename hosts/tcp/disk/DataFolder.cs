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
                    EmptyStart.RefuseZooKeeper(path, Path, LogPath, config, isMember);
            }
            foreach (var (path, key) in folders)
                Lock(path, key);
            if (!isImport)
            {
                EmptyStart.RefuseMisplacedData(Path, LogPath);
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
        FolderEntries.RefuseAsOutput(dataDir);
        var folder = new DataFolder(dataDir, dataDir, isImport: true);
        try
        {
            folder.RefuseNonEmpty(verb);
            if (folder.Path != source)
                EmptyStart.RefuseZooKeeper(folder.Path, folder.Path, folder.Path, config: null, isMember: false);
            return folder;
        }
        catch
        {
            folder.Dispose();
            throw;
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
            return DiskErrors.MakeRoom;
        if (File.Exists(path))
            return "It is a file. Specify a directory.";
        const string MountOrChoose =
            "If it belongs on an unmounted volume, mount that volume. Otherwise choose a directory that this user can write to";
        if (failure is UnauthorizedAccessException && !OperatingSystem.IsWindows())
            return $"{MountOrChoose}, or run as root: {FolderAccess.CommandToOwn(path)}";
        return $"{MountOrChoose}.";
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
            FolderEntries.RefuseLinks(folder);
            var lockFile = System.IO.Path.Combine(folder, FolderEntries.LockName);
            if (OperatingSystem.IsLinux())
                _locks.Add(new FolderLock(folder, isShared: false));
            var held = PrivateFiles.Open(lockFile, FileMode.OpenOrCreate, FileShare.None);
            _locks.Add(held);
            if (FolderLock.LockFile(held.SafeFileHandle) is { } error)
                _notes.Add(new(LogLevel.Warning, $"{key}={folder}: cannot lock the directory ({error}). A second server could start on it "
                    + "and corrupt the data. Use a file system that supports file locks; for NFS, start its lock service."));
            FolderAccess.Inherit(lockFile);
            var file = PrivateFiles.Replace(System.IO.Path.Combine(folder, FolderEntries.HolderName), FileShare.Read);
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
        catch (IOException e) when (FolderHolder.IsHeld(e))
        {
            throw new StartRefusedException(
                $"{key}={folder} is in use by another server, {FolderHolder.Describe(folder)}. "
                + "Stop that server, or choose another directory.", e);
        }
        catch (IOException e)
        {
            const string MountForWriting = "Mount it read-write. If it already was, check the device and the system log: "
                + "a file system that lost writes stays read-only until it is remounted.";
            var advice = DiskErrors.IsFull(e) ? DiskErrors.MakeRoom : MountForWriting;
            throw new StartRefusedException($"{key}={folder} cannot be written: {e.Message.TrimEnd('.')}. {advice}", e);
        }
    }
}
