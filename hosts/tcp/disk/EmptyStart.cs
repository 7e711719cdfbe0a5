namespace Quorate.Hosts.Tcp;

/// <summary>The checks that keep a server from starting with an empty tree while its data is elsewhere.</summary>
internal static class EmptyStart
{
    /// <summary>Whether the directories hold no tree. A superblock is no tree: a member writes one before it joins a cluster.</summary>
    public static bool IsEmpty(string dataDir, string dataLogDir) => !Entries(dataDir).Concat(Entries(dataLogDir))
        .Any(static path => DiskFiles.FileOf(Path.GetFileName(path)) is { Kind: DiskFileKind.Snapshot or DiskFileKind.Journal });

    /// <summary>
    /// Fails startup if the server would start empty where a volume should be mounted. Call it before the directories are created.
    /// </summary>
    public static void RefuseUnmounted(string dataDir, string dataLogDir)
    {
        if (!IsEmpty(dataDir, dataLogDir))
            return;
        foreach (var (key, folder) in new[] { ("dataDir", dataDir), ("dataLogDir", dataLogDir) })
        {
            if (Fstab.FindUnmounted(folder) is { } point)
                throw new StartRefusedException($"{key}={folder} has no data, and belongs on {point}, which is in /etc/fstab but is not "
                    + $"mounted. Run as root: mount {ShellText.Quoted(point)}. If that volume is gone, remove it from /etc/fstab.");
        }
    }

    /// <summary>
    /// Fails startup if dataDir has no superblock but its parent or a subdirectory has one. A restore, copy or mount has probably put the
    /// data at the wrong level, and the server would otherwise start with an empty tree.
    /// </summary>
    public static void RefuseMisplacedData(string dataDir, string dataLogDir)
    {
        var near = Directory.EnumerateDirectories(dataDir).Except([dataLogDir, .. DiskFiles.SetAsideFolders(dataDir, dataDir)])
            .Append(Path.GetFullPath($"{dataDir}/.."));
        if (!File.Exists($"{dataDir}/superblock") && near.FirstOrDefault(HasData) is { } other)
            throw MisplacedData(dataDir, other);

        // Ignore a superblock that another user owns. Otherwise anyone could block startup by creating one in a shared parent directory
        // such as /tmp.
        bool HasData(string folder) => File.Exists($"{folder}/superblock")
            && FileStatus.Of($"{folder}/superblock", followsLink: false)?.IsForeign(dataDir) != true;
    }

    private static StartRefusedException MisplacedData(string dataDir, string other) => new(
        $"dataDir={dataDir} has no superblock, but {other} has one. If that data belongs to this server, move the files into dataDir. "
        + "To start without it, move the files further away, or choose another dataDir.");

    /// <summary>
    /// Fails startup if the given directory holds ZooKeeper data that has not been imported, meaning that dataDir has no superblock yet.
    /// The server would otherwise ignore that data and serve an empty tree.
    /// </summary>
    public static void RefuseZooKeeper(string folder, string dataDir, string dataLogDir, string? config, bool isMember)
    {
        var other = Path.Combine(folder, FolderEntries.ZooKeeperName);
        if (!Directory.Exists(other) || File.Exists(Path.Combine(dataDir, "superblock")))
            return;
        if (!Directory.EnumerateFileSystemEntries(other).Any())
            return;
        throw NeedsImport(folder, isMember, ImportArguments(dataDir, dataLogDir, config));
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
        var data = Path.TrimEndingDirectorySeparator(Path.GetFullPath(dataDir));
        string[] own = [data, dataLogDir];
        var hasOwnData = own.SelectMany(Entries).Any(static path => DiskFiles.FileOf(Path.GetFileName(path)) is not null);
        // If the configured directories themselves hold ZooKeeper data, let the DataFolder constructor report it, because it can suggest
        // the right import command.
        if (hasOwnData || own.Any(ZooKeeperFiles.HoldData))
            return;
        string?[] above = [Path.GetDirectoryName(data), Path.GetDirectoryName(Mount.Resolve(data))];
        var beside = FoldersBeside(data, imageDataDir);
        var near = above.OfType<string>().Concat(Entries(data)).Concat(beside);
        if (near.FirstOrDefault(ZooKeeperFiles.HoldData) is { } other)
        {
            var arguments = $"{ShellText.Quoted(other)} --to {ShellText.Quoted(data)} (add --dataLogDir DIR if its logs are elsewhere)";
            throw NeedsImport(other, isMember, arguments);
        }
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
        var volume = Path.GetDirectoryName(dataDir);
        if (imageDataDir is null || volume is null || volume != Path.GetDirectoryName(imageDataDir))
            return [];
        // With a custom dataDir, check only the image's default directory. Other siblings may belong to other servers that share the
        // volume.
        return dataDir == imageDataDir ? Entries(volume) : [imageDataDir];
    }

    private static string[] Entries(string folder) => DiskErrors.ReadOr([], () => Directory.GetFileSystemEntries(folder));

    private static StartRefusedException NeedsImport(string folder, bool isMember, string arguments)
    {
        var elsewhere = isMember
            ? "Import on only one cluster member. On the others, rename version-2; they will receive the data from that member. "
                + "Leave an empty file of that name, so that ZooKeeper cannot start empty. "
            : "";
        return new($"{folder} contains Apache ZooKeeper data (version-2), which Quorate cannot use directly. To deliberately start "
            + $"with an empty tree, rename version-2, or choose a dataDir elsewhere. {elsewhere}To keep the data, stop ZooKeeper, "
            + $"then import it: quorate import {arguments}");
    }

    /// <summary>
    /// Returns the arguments for the suggested quorate import command: the zoo.cfg if it specifies the data and journal directories in use,
    /// and otherwise the paths of those directories.
    /// </summary>
    private static string ImportArguments(string dataDir, string dataLogDir, string? config)
    {
        if (config is not null && NamesBothFolders(config, dataDir, dataLogDir))
            return ShellText.Quoted(config);
        var data = ShellText.Quoted(dataDir);
        return dataLogDir == dataDir ? data : $"{data} --dataLogDir {ShellText.Quoted(dataLogDir)}";
    }

    private static bool NamesBothFolders(string config, string dataDir, string dataLogDir)
    {
        var (data, log) = ZooKeeperFiles.Folders(config);
        if (data is null)
            return false;
        return Path.GetFullPath(data) == dataDir && Path.GetFullPath(log ?? data) == dataLogDir;
    }
}
