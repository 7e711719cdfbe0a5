namespace Quorate.Cli.Operator;

/// <summary>Finds the data folder of the server that an operator means.</summary>
internal static class MemberFolder
{
    /// <summary>What the help says about a command without --dir.</summary>
    public const string DefaultHelp = $"Default: the folder that quorate serve has made here, or else that of {Installed}/{ConfigName}.";

    private const string ConfigName = "zoo.cfg", Installed = "/etc/quorate";

    /// <summary>The command line of the quorate shell in which commands run; null outside of it.</summary>
    public static ParseResult? Shell { get; set; }

    /// <summary>Creates the option that names the server.</summary>
    public static Option<string?> Option() =>
        new("--dir") { Description = $"The data folder of the server, or its zoo.cfg. {DefaultHelp}", HelpName = "PATH" };

    /// <summary>Creates the option --server, which the commands for znodes have, only to say what to do instead.</summary>
    public static Option<string?> RefusedServer() => new("--server", "-s")
    {
        Hidden = true,
        Validators = { static result => result.AddError("This command takes no --server. Run it on the machine of a member: --dir PATH.") },
    };

    /// <summary>Returns the place that the option or the argument names.</summary>
    /// <exception cref="StartRefusedException">They name two.</exception>
    public static string? Either(string? option, string? argument) =>
        argument is ['-', '-', ..] ? throw new StartRefusedException($"There is no option {argument}. See --help.")
        : option is null || argument is null || option == argument ? option ?? argument
        : throw new StartRefusedException($"Both {argument} and --dir {option} name the server. Leave one out.");

    /// <summary>Returns the data folder of a running server.</summary>
    /// <param name="place">The folder, a zoo.cfg, or a folder with a zoo.cfg; null for the default.</param>
    /// <exception cref="StartRefusedException">No server runs there, or it belongs to another user.</exception>
    public static string OfRunning(string? place)
    {
        var named = Find(place).DataDir;
        var folder = Path.GetFullPath(named);
        if (ReadOnlyFiles.FolderExists(folder) && DataFolder.HolderOf(folder) is { } holder)
            return !new TakeoverFiles(folder, folder).IsFollowing ? folder : throw new StartRefusedException(
                $"On {folder}, {holder} follows ZooKeeper, and has not taken over. Its output says what it waits for.");
        throw new StartRefusedException($"No server runs on {folder}{(Path.Exists(folder) ? "" : ", which does not exist")}. "
            + "If that should be on a volume, check first that it is mounted. "
            + (place is null || named == place || Path.IsPathRooted(named) ? ""
                : $"dataDir={named} is relative, so run this command in the working folder of the server. ")
            + (named == place ? "" : "If you have changed dataDir while the server runs, undo that, or name the former folder. ")
            + "Start the server, or name the data folder or the zoo.cfg of a running one: --dir PATH.");
    }

    /// <summary>Returns the data folder of a server, and the folder of its journal if a zoo.cfg names it.</summary>
    /// <exception cref="StartRefusedException">The zoo.cfg cannot be read or trusted, or names no data folder.</exception>
    public static (string DataDir, string? DataLogDir) Find(string? place)
    {
        if (place is "")
            throw new StartRefusedException(CommandLines.EmptyArgument);
        var config = place is null || File.Exists(place) ? place : Path.Combine(place, ConfigName);
        SafePaths.RefusePlanted(config);
        if (File.Exists(place) && new FileInfo(place).LinkTarget is { } target && OperatingSystem.IsLinux() && FileStatus.Of(place) is null)
            throw new StartRefusedException($"{place} is a link to {target}, which this user cannot reach. Check that it is mounted.");
        var (data, journal) = place is null ? Default() : File.Exists(config) ? Read(config) : (place, null);
        SafePaths.RefusePlanted(data);
        return config == place || FileStatus.Of(config!, followsLink: false)?.IsForeign(data) != true
            ? (JournalLocation.NoJournalFolder(data), journal)
            : throw new StartRefusedException(
                $"{config} belongs to another user than its dataDir, {data}. If you mean that folder, name it instead.");
    }

    /// <summary>As <see cref="Find"/>, but another file is a backup, and a folder may be a copy whose zoo.cfg names the original.</summary>
    /// <param name="place">What the argument or the option names.</param>
    /// <param name="isOption">Whether the place is from --dir. A file after --dir is a configuration, and never a backup.</param>
    public static (string Path, string? DataLogDir) FindData(string? place, bool isOption) =>
        place is null or "" || IsConfig(place) || (isOption && File.Exists(place)) ? Find(place)
        : (JournalLocation.NoJournalFolder(place), null);

    /// <summary>Whether a path is a configuration, for commands that also take a backup file.</summary>
    public static bool IsConfig(string path) => File.Exists(path) && (Path.GetExtension(path) is ".cfg" or ".conf" or ".properties"
        || (FileStatus.Of(path) is { IsRegular: true, Length: < 1 << 20 } && PrivateFiles.DescriptorOf(path) is null
            && ConfigValue.ReadBytes(path) is var bytes && !bytes.Contains((byte)0) && bytes.AsSpan().IndexOf("dataDir"u8) >= 0));

    private static (string DataDir, string? DataLogDir) Default() =>
        Shell?.GetValue<string?>("--dir") is { } place ? Find(place)
        // The server on this machine may belong to another ensemble.
        : Shell?.GetResult("--server") is System.CommandLine.Parsing.OptionResult { Implicit: false }
            ? throw new StartRefusedException("This command does not use the --server of the shell. Name a local server: --dir PATH.")
        : Serve.DataDir() is var here && (Directory.Exists(here) || !Directory.Exists(Installed)) ? (here, null)
        : Read(Path.Combine(Installed, ConfigName));

    private static (string DataDir, string? DataLogDir) Read(string config) => ZooKeeperFiles.Folders(config) is ({ } data, var journal)
        ? (data, journal)
        : throw new StartRefusedException($"{config} does not set dataDir. Name the data folder instead.");
}
