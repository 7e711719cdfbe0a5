namespace Quorate.Cli.Operating;

/// <summary>Resolves the data directory of the server that a command targets.</summary>
internal static class MemberFolder
{
    /// <summary>The help text that explains which directory is used when --dir is omitted.</summary>
    public const string DefaultHelp =
        $"Default: the directory that quorate serve created here, or else the dataDir in {Installed}/{ConfigName}.";

    private const string ConfigName = "zoo.cfg", Installed = "/etc/quorate";

    /// <summary>The parsed command line of the enclosing quorate shell; null if the command is not running in that shell.</summary>
    public static ParseResult? Shell { get; set; }

    /// <summary>Creates the --dir option, which selects a server by its data directory or zoo.cfg.</summary>
    public static Option<string?> Option() =>
        new("--dir") { Description = $"The server's data directory or zoo.cfg. {DefaultHelp}", HelpName = "PATH" };

    /// <summary>
    /// Creates a hidden --server option that always fails with a hint to use --dir. Users may try --server because the znode commands
    /// accept it.
    /// </summary>
    public static Option<string?> RefusedServer() => new("--server", "-s")
    {
        Hidden = true,
        Validators = { static result => result.AddError("This command has no --server. Run it on a member's host with --dir PATH.") },
    };

    /// <summary>Returns the path from either --dir or the positional argument.</summary>
    /// <exception cref="StartRefusedException">The two conflict, or the argument is an unknown option.</exception>
    public static string? Either(string? option, string? argument)
    {
        if (argument is ['-', '-', ..])
            throw new StartRefusedException($"Unknown option: {argument}. See --help.");
        if (option is not null && argument is not null && option != argument)
            throw new StartRefusedException($"Both {argument} and --dir {option} specify the server. Use only one.");
        return option ?? argument;
    }

    /// <summary>Returns the data folder of a running server.</summary>
    /// <param name="place">The folder, a zoo.cfg, or a folder with a zoo.cfg; null for the default.</param>
    /// <exception cref="StartRefusedException">No server runs there, or it belongs to another user.</exception>
    public static string OfRunning(string? place)
    {
        var named = Find(place).DataDir;
        var folder = Path.GetFullPath(named);
        if (!ReadOnlyFiles.FolderExists(folder) || FolderHolder.Of(folder) is not { } holder)
            throw new StartRefusedException(DescribeNoServer(place, named, folder));
        if (new TakeoverFiles(folder, folder).IsFollowing)
            throw new StartRefusedException(
                $"On {folder}, {holder} is following ZooKeeper and has not taken over yet. Its output shows what it is waiting for.");
        return folder;
    }

    private static string DescribeNoServer(string? place, string dataDir, string folder)
    {
        var missing = Path.Exists(folder) ? "" : ", which does not exist";
        var message = $"No server is running on {folder}{missing}. If it is on a separate volume, first check that the volume is mounted. ";
        var isNamedDirectly = dataDir == place;
        if (!isNamedDirectly && place is not null && !Path.IsPathRooted(dataDir))
            message += $"dataDir={dataDir} is relative, so run this command from the server's working directory. ";
        if (!isNamedDirectly)
            message += "If you changed dataDir while the server was running, revert the change or specify the previous directory. ";
        return message + "Start the server, or specify a running server's data directory or zoo.cfg: --dir PATH.";
    }

    /// <summary>Returns the data folder of a server, and the folder of its journal if a zoo.cfg names it.</summary>
    /// <exception cref="StartRefusedException">The zoo.cfg cannot be read or trusted, or names no data folder.</exception>
    public static (string DataDir, string? DataLogDir) Find(string? place)
    {
        if (place is "")
            throw new StartRefusedException(CommandLines.EmptyArgument);
        if (place is not null)
            return FindNamed(place);
        var (data, journal) = Default();
        SafePaths.RefusePlanted(data);
        return (JournalLocation.NoJournalFolder(data), journal);
    }

    private static (string DataDir, string? DataLogDir) FindNamed(string place)
    {
        var isFile = File.Exists(place);
        var config = isFile ? place : Path.Combine(place, ConfigName);
        SafePaths.RefusePlanted(config);
        if (isFile)
            RefuseBrokenLink(place);
        var (data, journal) = File.Exists(config) ? Read(config) : (place, null);
        SafePaths.RefusePlanted(data);

        // Another user may have planted a zoo.cfg in the directory to redirect the command.
        if (!isFile && FileStatus.Of(config, followsLink: false)?.IsForeign(data) == true)
            throw new StartRefusedException(
                $"{config} and its dataDir, {data}, are owned by different users. If you meant that directory, specify it directly.");
        return (JournalLocation.NoJournalFolder(data), journal);
    }

    private static void RefuseBrokenLink(string file)
    {
        if (new FileInfo(file).LinkTarget is { } target && OperatingSystem.IsLinux() && FileStatus.Of(file) is null)
            throw new StartRefusedException($"{file} is a symlink to {target}, which this user cannot access. Check that it is mounted.");
    }

    /// <summary>
    /// Like <see cref="Find"/>, but treats a non-configuration file as a backup. Ignores a zoo.cfg inside a directory, because the
    /// directory may be a copy whose zoo.cfg points to the original.
    /// </summary>
    /// <param name="place">The path from the positional argument or from --dir.</param>
    /// <param name="isOption">Whether the path is from --dir. A file after --dir is always a configuration file, never a backup.</param>
    public static (string Path, string? DataLogDir) FindData(string? place, bool isOption)
    {
        if (string.IsNullOrEmpty(place) || IsConfig(place) || (isOption && File.Exists(place)))
            return Find(place);
        return (JournalLocation.NoJournalFolder(place), null);
    }

    /// <summary>Whether the given path looks like a configuration file rather than a backup, for commands that accept both.</summary>
    public static bool IsConfig(string path)
    {
        if (!File.Exists(path))
            return false;
        if (Path.GetExtension(path) is ".cfg" or ".conf" or ".properties")
            return true;
        var isSmallFile = FileStatus.Of(path) is { IsRegular: true, Length: < 1 << 20 } && PrivateFiles.DescriptorOf(path) is null;
        if (!isSmallFile)
            return false;
        var bytes = ConfigFiles.ReadBytes(path);
        var isText = !bytes.Contains((byte)0);
        return isText && bytes.AsSpan().IndexOf("dataDir"u8) >= 0;
    }

    private static (string DataDir, string? DataLogDir) Default()
    {
        if (Shell?.GetValue<string?>("--dir") is { } place)
            return Find(place);
        // Do not fall back to the local server, which may belong to a different cluster than the shell's.
        if (Shell?.GetResult("--server") is System.CommandLine.Parsing.OptionResult { Implicit: false })
            throw new StartRefusedException("This command does not use the shell's --server. Specify a local server: --dir PATH.");
        if (ContainerFolders.FindOnly() is { } running)
            return (running, null);
        var here = Serve.DataDir();
        if (Directory.Exists(here) || !Directory.Exists(Installed))
            return (here, null);
        return Read(Path.Combine(Installed, ConfigName));
    }

    private static (string DataDir, string? DataLogDir) Read(string config)
    {
        var (data, journal) = ZooKeeperFiles.Folders(config);
        if (data is null)
            throw new StartRefusedException($"{config} does not set dataDir. Specify the data directory instead.");
        return (data, journal);
    }
}
