namespace Quorate.Hosts.Tcp;

/// <summary>Distinguishes a server's files from the other entries of its directories.</summary>
internal static class FolderEntries
{
    /// <summary>The file that marks a data directory as a copy of a running member's.</summary>
    public const string CloneName = "quorate.clone";

    public const string LockName = "quorate.lock";
    public const string HolderName = "quorate.pid";
    public const string ZooKeeperName = "version-2";
    public const string ZooKeeperPortName = "quorate.zookeeper-port";

    /// <summary>
    /// Throws if one of the server's files in the given directory is a link, a pipe or a device, or has an out-of-range file number in its
    /// name.
    /// </summary>
    public static void RefuseLinks(string folder)
    {
        foreach (var path in Directory.EnumerateFileSystemEntries(folder))
        {
            var name = Path.GetFileName(path);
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
    public static IEnumerable<string> OwnEntries(string folder) =>
        Directory.EnumerateFileSystemEntries(folder).Where(static path => IsOwn(Path.GetFileName(path)));

    /// <summary>Returns the names of the entries in a directory that may belong to other programs.</summary>
    public static IEnumerable<string> OtherNames(string folder) =>
        from path in Directory.EnumerateFileSystemEntries(folder)
        let name = Path.GetFileName(path)
        where !IsOwn(name) && name is not ("myid" or "lost+found" or "quorate.sock" or "quorate.take-over")
        select name;

    // A prefix such as "snapshot-" does not prove ownership: another program may have a snapshot-2024.tar.
    private static bool IsOwn(string name) =>
        DiskFiles.FileOf(name) is not null
        || name is LockName or HolderName or "set-aside" or "quorate.following" or "quorate.taken-over" or CloneName
        || name is ZooKeeperPortName
        || name.StartsWith("quorate.journal-", StringComparison.Ordinal);

    /// <summary>
    /// Throws if writing a command's output to the path <paramref name="output"/> would overwrite one of a server's files, or create a file
    /// that the server could mistake for its own. This applies whether or not the server is running.
    /// </summary>
    /// <exception cref="StartRefusedException">The path is such a file, lies in such a folder, or is "-".</exception>
    public static void RefuseAsOutput(string output)
    {
        if (Path.GetFileName(output) == "-")
            throw new StartRefusedException("This command cannot write to standard output (-). Specify a different output path.");
        string[] reserved = ["quorate.", "superblock", "tailmark", "journal-", "snapshot-", "set-aside", "myid", "zoo.cfg", ZooKeeperName];
        for (var path = Path.GetFullPath(output); Path.GetDirectoryName(path) is { } folder; path = folder)
        {
            var name = Path.GetFileName(path);
            var isReserved = Array.Exists(reserved, prefix => name.StartsWith(prefix, StringComparison.OrdinalIgnoreCase));
            if (isReserved && BelongsToServer(folder))
                throw new StartRefusedException($"{output} is reserved for the server on {folder}. Choose another directory.");
        }
    }

    private static bool BelongsToServer(string folder)
    {
        string[] names = [LockName, "superblock", "tailmark", ZooKeeperName];
        return Array.Exists(names, name => Path.Exists($"{folder}/{name}"));
    }
}
