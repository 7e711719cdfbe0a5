using static Quorate.Hosts.Embedded.JvmOptions;

namespace Quorate.Cli;

/// <summary>
/// Implements <c>quorate import --dry-run</c>, which reports the settings and data that would not work after migrating from ZooKeeper. It
/// writes no files.
/// </summary>
internal static class DryRun
{
    /// <summary>
    /// Checks the ZooKeeper server that the given zoo.cfg describes, and prints any migration problems. Returns true if there are none.
    /// </summary>
    /// <exception cref="StartRefusedException">The files cannot be imported.</exception>
    public static bool Check(string config, ImportOptions how)
    {
        var source = ZooKeeperFiles.Of(config);
        var problems = new List<string>();
        var processes = source.Processes();
        if (processes.Count == 0)
            Console.WriteLine("Note: No ZooKeeper process was found for this directory, so its JVM options were not checked.");
        var inFile = ZooKeeperFiles.Pairs(config);
        var inJvm = processes.SelectMany(RunningZooKeeper.Properties).Where(static property => IsSetting(property.Key)).ToList();
        // Report settings whose effective value comes from a JVM option, because Quorate would not see them. A different value in zoo.cfg
        // wins only if the JVM property's name begins with "zookeeper.".
        foreach (var (key, value) in inJvm)
            if (ConfigKeys.Find(Bare(key)) is not null
                && !inFile.Exists(pair => Bare(pair.Key) == Bare(key) && (pair.Value == value || key == Prefix + pair.Key)))
                problems.Add(
                    $"This value of {key} is set only as a JVM option. Add to {config}: "
                    + $"{Bare(key)}={new ConfigValue(key, value, "").Shown}");
        if (inFile.Exists(static pair => pair.Key == "localSessionsEnabled" && bool.TryParse(pair.Value, out var isOn) && isOn))
            problems.Add("Local sessions are not stored on disk, so they would expire. "
                + "To keep all sessions, set localSessionsEnabled=false and restart the ZooKeeper members one at a time.");
        var options = Options(config, inJvm, problems);
        var import = Follower.Read(source, how with { Limits = options.Limits, LeftToTail = 0 });
        problems.AddRange(import.ExceededLimits);
        // If the settings are invalid, the options name no directory.
        if (options.ConfigFile is not null && TakeoverSpace.FindShortage(options, import.SnapshotBytes) is { } shortage)
            problems.Add(shortage);
        if (import.LostAcls is { } lost)
            problems.Add(lost);
        problems.AddRange(import.Summary!.UnusableIdentities
            .Where(it => !(options.Settings.SaslEnabled && it.Identity.StartsWith("sasl:", StringComparison.Ordinal)))
            .Select(static it => $"No client would be able to use the ACL entry {it.Identity} (for example, on {it.Example})."));
        ImportCommand.PrintSummary(import.Summary);
        foreach (var problem in problems.DefaultIfEmpty("none"))
            ReportRows.Write("problem", problem);
        return problems.Count == 0;
    }

    /// <summary>Reads the settings as if ZooKeeper's JVM options had been added to zoo.cfg.</summary>
    private static ServerOptions Options(string config, List<(string Key, string Value)> inJvm, List<string> problems)
    {
        var options = new ServerOptions();
        try
        {
            options = Serve.Configure(config, [.. inJvm.Select(static it => (it.Key, it.Value, (string?)"ZooKeeper's JVM options"))]);
            problems.AddRange(options.Notes.Where(static note => note.Level >= LogLevel.Warning).Select(static note => note.Text));
            RestartCheck.ReadSecurityFiles(options);
        }
        catch (StartRefusedException e)
        {
            problems.Add(e.Message);
        }
        return options;
    }
}
