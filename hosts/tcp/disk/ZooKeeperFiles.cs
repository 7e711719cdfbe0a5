namespace Quorate.Hosts.Tcp;

/// <summary>The files of a ZooKeeper server: its snapshots, and its logs, which may be in another folder. They are only read.</summary>
/// <exception cref="StartRefusedException">There are no files below the dataDir or the dataLogDir.</exception>
internal sealed class ZooKeeperFiles(string dataDir, string dataLogDir)
{
    private const string Version2 = "version-2";
    private const int EpochBytesMax = 4096;
    private const string CurrentEpoch = "currentEpoch";
    private static readonly string[] EpochNames = ["acceptedEpoch", CurrentEpoch];

    private readonly string _snapshots = Inside(dataDir);
    private readonly string _logs = Inside(dataLogDir);

    /// <summary>Finds the files of a server by its dataDir, or by its zoo.cfg, which names both folders.</summary>
    /// <exception cref="StartRefusedException">There are no files, or the configuration cannot be read.</exception>
    public static ZooKeeperFiles Of(string source)
    {
        if (!File.Exists(source))
            return new(source, source);
        var (dataDir, dataLogDir) = Folders(source);
        if (dataDir is null)
            throw new StartRefusedException($"{source} does not set dataDir. Specify a ZooKeeper server's zoo.cfg or dataDir.");
        foreach (var (key, folder) in new[] { ("dataDir", dataDir), ("dataLogDir", dataLogDir ?? dataDir) })
            if (MisreadPaths.Fault(key, folder) is { } fault)
                throw new StartRefusedException($"{source}: {key}={folder} is not allowed: {fault}.");
        return new(dataDir, dataLogDir ?? dataDir);
    }

    /// <summary>Reads the folders from a zoo.cfg; null for a key that is not set.</summary>
    /// <exception cref="StartRefusedException">The file cannot be read.</exception>
    public static (string? DataDir, string? DataLogDir) Folders(string config)
    {
        var pairs = Pairs(config);
        return (Folder("dataDir"), Folder("dataLogDir"));

        string? Folder(string key)
        {
            var path = pairs.FindLast(pair => pair.Key == key).Value;
            if (string.IsNullOrEmpty(path))
                return null;
            if (path.Length > ConfigFiles.FolderLengthMax || path.Contains('\0', StringComparison.Ordinal))
                throw new StartRefusedException($"{config}: this {key} is not allowed: "
                    + $"it must be a directory path of at most {ConfigFiles.FolderLengthMax} characters.");
            return path;
        }
    }

    /// <summary>Reads the keys and values of a zoo.cfg.</summary>
    /// <exception cref="StartRefusedException">The file cannot be read.</exception>
    public static List<(string Key, string Value, int Line)> Pairs(string config)
    {
        try
        {
            return PropertiesFile.Read(ConfigFiles.ReadBytes(config));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException)
        {
            throw new StartRefusedException($"The configuration file {config} cannot be read: {e.Message}", e);
        }
    }

    /// <summary>The folder of the snapshots, which contains version-2.</summary>
    public string DataDir { get; } = Path.GetFullPath(dataDir);

    /// <summary>Whether the given dataDir or dataLogDir contains ZooKeeper's version-2 subdirectory.</summary>
    public static bool AreIn(string folder) => Directory.Exists(Path.Combine(folder, Version2));

    /// <summary>
    /// Whether the given directory holds ZooKeeper snapshots or logs. Also true if its version-2 subdirectory cannot be listed.
    /// </summary>
    public static bool HoldData(string folder)
    {
        var inside = Path.Combine(folder, Version2);
        // In a shared directory such as /tmp, ignore a version-2 that another user owns. Otherwise any user could block startup by creating
        // one.
        var isShared = FileStatus.Of(folder)?.Mode.HasFlag(UnixFileMode.StickyBit) == true;
        if (!AreIn(folder) || (isShared && FileStatus.Of(inside, followsLink: false)?.IsForeign() == true))
            return false;
        return DiskErrors.ReadOr(true, () => Directory.EnumerateFiles(inside).Any(IsData));

        static bool IsData(string path) => Path.GetFileName(path).Split('.') is ["snapshot" or "log", _, ..];
    }

    /// <summary>Returns the ids of the ZooKeeper processes on this machine that use the folders.</summary>
    public List<string> Processes() => RunningZooKeeper.On(_snapshots, _logs);

    public IEnumerable<string> SnapshotNames() => Names(_snapshots);

    public IEnumerable<string> LogNames() => Names(_logs);

    /// <summary>Reads the newest epoch that the server has accepted; 0 if it was never in an ensemble.</summary>
    public uint AcceptedEpoch() => EpochNames.Max(name => ReadEpoch(Path.Combine(_snapshots, name)));

    /// <summary>
    /// Reads a byte range of the named transaction log. The result is shorter at the end of the file, and empty if the file no longer
    /// exists.
    /// </summary>
    public ReadOnlySpan<byte> ReadLog(string name, long offset, int length)
    {
        PrivateFiles.RefuseLink(Path.Combine(_logs, name));
        var bytes = new byte[length];
        try
        {
            using var log = SafePaths.OpenRead(Path.Combine(_logs, name));
            return bytes.AsSpan(0, RandomAccess.Read(log.SafeFileHandle, bytes, offset));
        }
        catch (FileNotFoundException)
        {
            return [];
        }
    }

    /// <summary>Throws an exception if a ZooKeeper server uses the folders, since the import would miss its later writes.</summary>
    /// <exception cref="StartRefusedException">A process on this machine uses the folders.</exception>
    public void RefuseRunning()
    {
        if (Processes() is [var process, ..])
            throw new StartRefusedException($"ZooKeeper (process {process}) is still running on {DataDir}. Stop it first, then import.");
    }

    /// <summary>Reads which transactions the server has logged, for a comparison with other members of its ensemble.</summary>
    /// <param name="after">Only logs that begin after this transaction are read.</param>
    /// <exception cref="StartRefusedException">A file cannot be read.</exception>
    public ZooKeeperHistory History(Zxid after = default)
    {
        var history = new ZooKeeperHistory(DataDir, new(Names(_snapshots), Names(_logs)), Open, after);
        var epochFile = Path.Combine(_snapshots, CurrentEpoch);
        if (File.Exists(epochFile))
            history.AddEpoch(EpochText(epochFile));
        return history;
    }

    /// <summary>Reads the data of the server for an import.</summary>
    /// <exception cref="StartRefusedException">A file cannot be read.</exception>
    public FolderImport Read(ImportOptions options)
    {
        var import = new FolderImport(Names(_snapshots), Names(_logs), options with { Charsets = JavaCharsets.All });
        foreach (var name in EpochNames)
        {
            var path = Path.Combine(_snapshots, name);
            if (File.Exists(path))
                import.AddEpoch(name, EpochText(path));
        }
        while (import.Wanted is { } file)
        {
            using var bytes = Open(file);
            import.Give(bytes);
        }
        return import;
    }

    private static uint ReadEpoch(string path)
    {
        if (!File.Exists(path))
            return 0;
        return uint.TryParse(EpochText(path), CultureInfo.InvariantCulture, out var epoch) ? epoch : 0;
    }

    private static string Inside(string folder)
    {
        var inside = Path.Combine(Path.GetFullPath(folder), Version2);
        SafePaths.RefusePlanted(inside);
        if (Directory.Exists(inside))
            return inside;
        if (File.Exists(inside))
            throw new StartRefusedException($"{inside} is a file: Quorate has already replaced ZooKeeper here, and a second import would "
                + "lose the later writes. Use quorate serve. If a member has lost its files, the other members send it the data.");
        throw new StartRefusedException(Path.GetFileName(Path.TrimEndingDirectorySeparator(folder)) == Version2
            ? $"Specify the directory that contains {folder}."
            : $"{folder} has no {Version2} directory, so it is not a ZooKeeper dataDir or dataLogDir.");
    }

    private static IEnumerable<string> Names(string folder)
    {
        try
        {
            return [.. Directory.EnumerateFiles(folder).Select(static path => Path.GetFileName(path)).Order(StringComparer.Ordinal)];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new StartRefusedException($"{folder} cannot be listed: {e.Message}", e);
        }
    }

    private static byte[] EpochText(string path)
    {
        using var file = new StreamedFile(path, windowBytes: EpochBytesMax);
        return file.Read(0, EpochBytesMax).ToArray();
    }

    private StreamedFile Open(ZooKeeperFile file)
    {
        var folder = file.IsLog ? _logs : _snapshots;
        return new(Path.Combine(folder, file.Name), file.Compression);
    }
}
