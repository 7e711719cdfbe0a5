using System.Globalization;
using System.Text;

namespace Quorate.Hosts.Tcp;

/// <summary>
/// The data folder of a server, and its log folder if that is a different one. They are created if necessary, checked, and locked while the
/// server runs.
/// </summary>
/// <remarks>
/// The lock is a file lock of the system on an empty file, so it ends with the process in any case. The process id is in a second file,
/// because some systems do not allow others to read a locked file.
/// </remarks>
internal sealed class DataFolder : IDisposable
{
    internal const string LockName = "quorate.lock";
    private const string HolderName = "quorate.pid";
    private const string ZooKeeperName = "version-2";

    // The HResult that .NET returns for a file locked by another process.
    private const int HeldOnLinux = 11;
    private const int HeldOnMac = 35;
    private const int HeldOnWindows = unchecked((int)0x80070020);

    /// <summary>The beginnings of the names that a server chooses. Others, such as myid, may be links of the operator.</summary>
    private static readonly string[] OwnNames =
        [LockName, "quorate.journal-", "superblock", "tailmark", "journal-", "snapshot-", "set-aside", "recording"];

    private readonly List<FileStream> _locks = [];

    /// <summary>Opens and locks the folders.</summary>
    /// <param name="dataDir">The folder of the superblock and the snapshots; created if it does not exist.</param>
    /// <param name="dataLogDir">The folder of the journal; created if it does not exist.</param>
    /// <param name="config">The zoo.cfg of the server, if there is one. The import command in the error message refers to it.</param>
    /// <param name="isMember">Whether the server is a member of an ensemble. Data are imported at one member only.</param>
    /// <exception cref="StartRefusedException">The folders cannot be used. The message says why and what to do.</exception>
    public DataFolder(string dataDir, string dataLogDir, string? config = null, bool isMember = false)
        : this(dataDir, dataLogDir, isImport: false, config, isMember)
    {
    }

    private DataFolder(string dataDir, string dataLogDir, bool isImport, string? config, bool isMember)
    {
        Path = System.IO.Path.GetFullPath(dataDir);
        LogPath = System.IO.Path.GetFullPath(dataLogDir);
        try
        {
            Make(Path, "dataDir");
            Make(LogPath, "dataLogDir");
            FolderAccess.Check(Path, "dataDir");
            FolderAccess.Check(LogPath, "dataLogDir");
            if (!isImport)
            {
                RefuseZooKeeper(Path, config, isMember);
                RefuseZooKeeper(LogPath, config, isMember);
            }
            Lock(Path, "dataDir");
            if (LogPath != Path)
                Lock(LogPath, "dataLogDir");
            if (!isImport)
                JournalLocation.CheckAndRemember(Path, LogPath);
            var notes = new[]
            {
                PrivateFiles.Tighten(Path, "dataDir"), LogPath == Path ? null : PrivateFiles.Tighten(LogPath, "dataLogDir"),
            };
            Notes = [.. notes.OfType<ConfigNote>()];
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    /// <summary>Opens and locks a folder for an import. It must not contain the data of a server, except the data to import.</summary>
    /// <param name="dataDir">The folder; created if it does not exist.</param>
    /// <param name="source">The dataDir of ZooKeeper.</param>
    /// <exception cref="StartRefusedException">The folder cannot be used. The message says why and what to do.</exception>
    public static DataFolder ForImport(string dataDir, string source) => Fresh(dataDir, System.IO.Path.GetFullPath(source), "import");

    /// <summary>Opens and locks a folder for the restore of a backup. It must not contain the data of a server.</summary>
    /// <param name="dataDir">The folder; created if it does not exist.</param>
    /// <exception cref="StartRefusedException">The folder cannot be used. The message says why and what to do.</exception>
    public static DataFolder ForRestore(string dataDir) => Fresh(dataDir, source: null, "restore");

    /// <summary>Opens and locks the folders of a ZooKeeper server, for a member that follows it.</summary>
    /// <exception cref="StartRefusedException">The folders cannot be used. The message says why and what to do.</exception>
    internal static DataFolder ForFollowing(string dataDir, string dataLogDir) =>
        new(dataDir, dataLogDir, isImport: true, config: null, isMember: false);

    private static DataFolder Fresh(string dataDir, string? source, string verb)
    {
        RefuseAsOutput(dataDir);
        var folder = new DataFolder(dataDir, dataDir, isImport: true, config: null, isMember: false);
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

    /// <summary>Returns the name of the process that has locked a folder; null if it is not locked. Changes nothing.</summary>
    public static string? HolderOf(string folder)
    {
        var file = System.IO.Path.Combine(folder, LockName);
        try
        {
            // Use a shared lock, so that two processes that only check do not conflict.
            if (File.Exists(file) && FileStatus.Of(file) is not { IsRegular: false })   // a pipe would block
                new FileStream(file, FileMode.Open, FileAccess.Read, FileShare.Read).Dispose();
            return null;
        }
        catch (IOException)
        {
            return Holder(System.IO.Path.Combine(folder, HolderName)) is { } process ? $"process {process}" : "another process";
        }
    }

    /// <summary>The folder of the superblock and the snapshots.</summary>
    public string Path { get; }

    public string LogPath { get; }

    /// <summary>Notes about the folders, such as permissions that were too wide.</summary>
    public IReadOnlyList<ConfigNote> Notes { get; } = [];

    /// <summary>Releases the lock.</summary>
    public void Dispose()
    {
        foreach (var held in _locks)
            held.Dispose();
        _locks.Clear();
    }

    private static void Make(string path, string key)
    {
        PrivateFiles.RefuseForeignLink(path);
        try
        {
            FileSync.CreateFolder(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new StartRefusedException($"{key}={path} cannot be created: {e.Message} Choose a folder this user may write to.", e);
        }
    }

    /// <summary>
    /// Refuses a folder with ZooKeeper's data, which must not be served as an empty tree. A folder with a superblock belongs to Quorate.
    /// </summary>
    private void RefuseZooKeeper(string folder, string? config, bool isMember)
    {
        var other = System.IO.Path.Combine(folder, ZooKeeperName);
        if (!Directory.Exists(other) || File.Exists(System.IO.Path.Combine(Path, "superblock")))
            return;
        if (!Directory.EnumerateFileSystemEntries(other).Any())
            return;
        var elsewhere = isMember
            ? $"Import on only one member of the ensemble. On the others, move {ZooKeeperName} out of the data folder; "
                + "they receive the data from that member. "
            : "";
        throw new StartRefusedException(
            $"{folder} holds data of Apache ZooKeeper ({ZooKeeperName}), which Quorate cannot use directly. "
            + $"{elsewhere}Stop ZooKeeper, then import the data: quorate import {ImportArguments(config)}");
    }

    /// <summary>
    /// Returns the arguments that name both folders for quorate import: the configuration file, or the paths if other options have changed
    /// them.
    /// </summary>
    private string ImportArguments(string? config)
    {
        if (config is not null && ZooKeeperFiles.Folders(config) is ({ } dataDir, var dataLogDir)
            && System.IO.Path.GetFullPath(dataDir) == Path && System.IO.Path.GetFullPath(dataLogDir ?? dataDir) == LogPath)
            return Quoted(config);
        return LogPath == Path ? Quoted(Path) : $"{Quoted(Path)} --dataLogDir {Quoted(LogPath)}";
    }

    /// <summary>Returns a path as an argument of a command.</summary>
    internal static string Quoted(string path) => path.Contains(' ', StringComparison.Ordinal) ? $"\"{path}\"" : path;

    private void RefuseNonEmpty(string verb)
    {
        var files = DiskFiles.Found(Path, Path);
        if (files.Count == 0)
            return;
        throw new StartRefusedException(files.Exists(static found => found.File.Kind == DiskFileKind.Superblock)
            ? $"{Path} already holds the data of a Quorate server ({DiskFiles.NameOf(files[0].File)}). Choose another folder: {verb} … "
            + "--to FOLDER."
            : $"{Path} holds {DiskFiles.NameOf(files[0].File)}, but no superblock, so a previous {verb} was interrupted. "
                + $"Delete that file and repeat the {verb}, or choose another folder: {verb} … --to FOLDER.");
    }

    private void Lock(string folder, string key)
    {
        var holder = System.IO.Path.Combine(folder, HolderName);
        try
        {
            RefuseLinks(folder);
            _locks.Add(new(System.IO.Path.Combine(folder, LockName), PrivateFiles.Options(FileMode.OpenOrCreate, FileShare.None)));
            using var file = PrivateFiles.Replace(holder, FileShare.Read);
            FolderAccess.Inherit(_locks[^1].Name);
            FolderAccess.Inherit(holder);
            file.Write(Encoding.ASCII.GetBytes(Environment.ProcessId.ToString(CultureInfo.InvariantCulture)));
        }
        catch (UnauthorizedAccessException e)
        {
            throw new StartRefusedException($"{key}={folder} is not writable for this user. Change its owner or choose another folder.", e);
        }
        catch (IOException e)
        {
            throw new StartRefusedException(
                !IsHeld(e) ? $"{key}={folder} cannot be written: {e.Message} Check the device and the system log: "
                    + "a file system that lost writes stays read-only until it is mounted again."
                : Holder(holder) is { } other
                    ? $"{key}={folder} is in use by another server, process {other}. Stop that server, or choose another folder."
                    : $"{key}={folder} is in use by another server. Stop that server, or choose another folder.", e);
        }
    }

    /// <summary>Throws if one of the server's own files in a folder is a symbolic link, a pipe or a device.</summary>
    internal static void RefuseLinks(string folder)
    {
        foreach (var path in Directory.EnumerateFileSystemEntries(folder))
            if (IsOwn(System.IO.Path.GetFileName(path)))
                PrivateFiles.RefuseLink(path);
    }

    /// <summary>Whether a server has chosen the name of a file in its folder.</summary>
    internal static bool IsOwn(string file) => Array.Exists(OwnNames, name => file.StartsWith(name, StringComparison.Ordinal));

    /// <summary>Throws if the output of a command would replace a file of a server, running or not, or could be taken for one.</summary>
    /// <exception cref="StartRefusedException">The path is such a file, or lies in such a folder.</exception>
    public static void RefuseAsOutput(string output)
    {
        string[] names = [.. OwnNames, "quorate.", "myid", "zoo.cfg", ZooKeeperName];
        for (var path = System.IO.Path.GetFullPath(output); System.IO.Path.GetDirectoryName(path) is { } folder; path = folder)
            if (Array.Exists(names, name => System.IO.Path.GetFileName(path).StartsWith(name, StringComparison.OrdinalIgnoreCase))
                && ((string[])[LockName, "superblock", "tailmark", ZooKeeperName]).Any(it => System.IO.Path.Exists($"{folder}/{it}")))
                throw new StartRefusedException($"{output} is reserved for the server on {folder}. Choose another folder.");
    }

    private static bool IsHeld(IOException e) => e.HResult is HeldOnLinux or HeldOnMac or HeldOnWindows;

    /// <summary>Returns the process that holds a lock; null if it is unknown.</summary>
    private static string? Holder(string path)
    {
        try
        {
            // The content of another file must not be shown.
            return new FileInfo(path) is { LinkTarget: null, Length: > 0 and <= 10 } ? File.ReadAllText(path) : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }
}
