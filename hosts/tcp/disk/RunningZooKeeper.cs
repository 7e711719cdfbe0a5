namespace Quorate.Hosts.Tcp;

/// <summary>Finds a running ZooKeeper process that uses a data folder. ZooKeeper itself does not lock its folders.</summary>
/// <remarks>
/// Reads Linux's <c>/proc</c>, and finds nothing elsewhere. A server is identified by an open file in the folder, or by the configuration
/// file in its command line, since a server that has written nothing since its start has no open file.
/// </remarks>
internal static class RunningZooKeeper
{
    private const string Processes = "/proc";
    private const string MainClass = "org.apache.zookeeper.server.";

    /// <summary>The environment variables from which a JVM reads additional options.</summary>
    public static readonly string[] JavaVariables = ["JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS"];

    /// <summary>Returns the ids of the processes that use one of the folders.</summary>
    /// <param name="folders">The full paths of <c>version-2</c> folders.</param>
    public static List<string> On(params string[] folders) => [.. Ids().Where(id => Uses(Path.Combine(Processes, id), folders))];

    /// <summary>Whether the zoo.cfg of a running ZooKeeper server has the given client port.</summary>
    public static bool HasClientPort(int port) => Ids().Any(id => Try(() => HasClientPort(Path.Combine(Processes, id), $"{port}")));

    /// <summary>Returns the system properties (-D options) of the JVM with the given process id.</summary>
    public static IEnumerable<(string Key, string Value)> Properties(string id) =>
        from option in Words(Path.Combine(Processes, id, "environ")).Select(static variable => variable.Split('=', 2))
            .Where(static variable => JavaVariables.Contains(variable[0])).SelectMany(static variable => Options(variable[^1]))
            .Concat(Words(Path.Combine(Processes, id, "cmdline")))
            .SelectMany(word => word is ['@', .. var file] ? OptionsInFile(Path.Combine(Processes, id, "cwd", file)) : [word])
        where option.StartsWith("-D", StringComparison.Ordinal)
        let pair = option[2..].Split('=', 2)
        select (pair[0], pair is [_, var value] ? value : "");

    private static IEnumerable<string> Ids() => !OperatingSystem.IsLinux() || !Directory.Exists(Processes) ? [] :
        Directory.EnumerateDirectories(Processes).Select(static it => Path.GetFileName(it)).Where(static id => id.All(char.IsAsciiDigit));

    private static bool HasClientPort(string process, string port)
    {
        var words = Words(Path.Combine(process, "cmdline"));
        if (words.SkipWhile(static word => !word.StartsWith(MainClass, StringComparison.Ordinal)).ToArray() is not [_, var config, ..])
            return false;
        return ZooKeeperFiles.Pairs(Plain(Path.Combine(process, "cwd", config))).Exists(pair => pair.Key switch
        {
            "clientPort" or "secureClientPort" => pair.Value == port,
            _ => pair.Key.StartsWith("server.", StringComparison.Ordinal) && pair.Value.Split(';', ':')[^1] == port,
        });
    }

    private static IEnumerable<string> Options(string text) =>
        text.Split().Select(static option => option.Replace("\"", null, StringComparison.Ordinal));

    /// <summary>Returns the options in a Java argument file, which the command line refers to as @FILE.</summary>
    private static IEnumerable<string> OptionsInFile(string file) =>
        (Try(() => File.ReadAllLines(Plain(file))) ?? []).SelectMany(static line => Options(line.Split('#')[0]));

    /// <summary>
    /// Returns <paramref name="file"/> if it is safe to read. The path comes from another process's command line, where any local user
    /// could name a file that blocks its reader or is endless.
    /// </summary>
    /// <exception cref="IOException">It is not a small regular file. System files such as /proc/kmsg have length 0.</exception>
    private static string Plain(string file) => FileStatus.Of(file) is null or { IsRegular: true, Length: > 0 and < (1 << 20) }
        ? file
        : throw new IOException($"{file} is not a configuration file.");

    private static string[] Words(string file) =>
        Try(() => File.ReadAllText(file).Split('\0', StringSplitOptions.RemoveEmptyEntries)) ?? [];

    /// <summary>
    /// Whether a process is a ZooKeeper server that uses one of the folders. Processes that have ended, or that this user may not inspect,
    /// are skipped.
    /// </summary>
    private static bool Uses(string process, string[] folders)
    {
        var words = Words(Path.Combine(process, "cmdline"));
        return words.Length > 0 && Path.GetFileName(words[0]) == "java"
            // Try the two checks separately, so that an error in one does not hide the other. For example, the configuration file may have
            // been moved since ZooKeeper started.
            && (Try(() => HasOpen(process, folders)) || Try(() => IsConfiguredFor(process, words, folders)));
    }

    /// <summary>
    /// Calls <paramref name="read"/> to inspect another process. Returns the default value on failure, because that process may be
    /// inaccessible or may have exited.
    /// </summary>
    public static T? Try<T>(Func<T> read)
    {
        try
        {
            return read();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or StartRefusedException or ArgumentException)
        {
            return default;
        }
    }

    private static bool IsConfiguredFor(string process, string[] words, string[] folders)
    {
        var main = Array.FindIndex(words, static word => word.StartsWith(MainClass, StringComparison.Ordinal));
        if (main < 0 || main + 1 >= words.Length)
            return false;
        var workingFolder = new DirectoryInfo(Path.Combine(process, "cwd")).ResolveLinkTarget(returnFinalTarget: true)?.FullName ?? "/";
        // The arguments are a configuration file, or a port and the data folder.
        var (dataDir, dataLogDir) = main + 2 < words.Length && words[main + 1].All(char.IsAsciiDigit)
            ? (words[main + 2], null)
            : ZooKeeperFiles.Folders(Plain(Path.GetFullPath(words[main + 1], workingFolder)));
        return dataDir is not null && (IsIn(dataDir, workingFolder, folders) || IsIn(dataLogDir ?? dataDir, workingFolder, folders));
    }

    private static bool IsIn(string folder, string workingFolder, string[] folders)
    {
        var used = MisreadPaths.OfZooKeeper(folder).Append(folder).Select(path => Canonical(Path.GetFullPath(path, workingFolder)));
        return Array.Exists(folders, version2 => used.Contains(Path.GetDirectoryName(Canonical(version2))));
    }

    private static bool HasOpen(string process, string[] folders)
    {
        folders = Array.ConvertAll(folders, Canonical);
        return Directory.EnumerateFiles(Path.Combine(process, "fd"))
            .Any(file => new FileInfo(file).LinkTarget is { } target && Array.Exists(folders, it => Path.GetDirectoryName(target) == it));
    }

    /// <summary>Returns the path of a folder without symbolic links, as the system knows it.</summary>
    private static string Canonical(string folder)
    {
        using var open = FileSync.OpenPath(folder);
        return new FileInfo(SafePaths.NameOf(open)).LinkTarget ?? folder;
    }
}
