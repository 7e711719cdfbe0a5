namespace Quorate.Cli;

/// <summary>quorate import: imports the data of a ZooKeeper server into a new data folder.</summary>
internal static class ImportCommand
{
    private const int Refused = 1;

    public static Command Command()
    {
        var from = new Argument<string[]>("SOURCE")
        {
            Description = """
                A ZooKeeper server's zoo.cfg or dataDir. Specify all members of a cluster to import the most up-to-date one.
                """,
            Arity = ArgumentArity.OneOrMore,
        };
        var logs = ValueOption.Of<string?>("--dataLogDir", "DIR",
            "ZooKeeper's dataLogDir, if SOURCE is a dataDir and the logs are elsewhere.");
        var to = ValueOption.Of<string?>("--to", "DATADIR",
            "The data directory to create. Default: ZooKeeper's dataDir, next to version-2, which is left unchanged.").ForNewFolder();
        var trustEmpty = ValueOption.Flag("--trust-empty",
            "Accept logs without a snapshot, assuming they start from an empty server (ZooKeeper's snapshot.trust.empty).");
        var trustSnapshot = ValueOption.Flag("--trust-snapshot",
            "Accept a snapshot without logs, assuming nothing was written after the snapshot.");
        var ignoreDigests = ValueOption.Flag("--ignore-digests", "Do not verify the tree against the digests ZooKeeper logged.");
        Option<bool> follow = new("--follow") { Description = "Import from a running ZooKeeper, tail its logs, and serve after takeover." };
        Option<bool> takeOver = new("--take-over") { Description = "Tell the importer to take over as soon as ZooKeeper exits." };
        Option<bool> dryRun = new("--dry-run") { Description = "Only report incompatible settings, JVM options, ACLs and sizes." };
        var noWait = CutoverWait.Option();
        var command = new Command("import", """
            Imports ZooKeeper data into a new data directory. Stop ZooKeeper first, or use --follow.

            The import preserves each znode's Stat, session IDs and passwords, and ephemeral owners. Clients that reach the new
            server within their session timeout keep their sessions. ZooKeeper's files are not modified.

            Zxids continue in an epoch derived from the clock. The command takes at least 2 s so that each import gets a later
            epoch.

            For a live migration, run --dry-run, --follow and then --take-over with each member's zoo.cfg. Then stop ZooKeeper.
            """) { from, logs, to, trustEmpty, trustSnapshot, ignoreDigests, noWait, dryRun, follow, takeOver };
        var log = new LogOptions(command);
        command.SetAction(async (parsed, cancel) =>
        {
            var sources = parsed.GetRequiredValue(from);
            var modes = new[] { dryRun, follow, takeOver }.Where(parsed.GetValue).ToArray();
            var options = new ImportOptions
            {
                TrustEmpty = parsed.GetValue(trustEmpty),
                TrustSnapshot = parsed.GetValue(trustSnapshot),
                IgnoreDigests = parsed.GetValue(ignoreDigests),
            };
            if (modes is [])
                return await Run(sources, parsed.GetValue(logs), parsed.GetValue(to), options, new(parsed.GetValue(noWait)), cancel);
            if (modes is not [var mode] || sources is not [var config] || (parsed.GetValue(to) ?? parsed.GetValue(logs)) is not null
                || !File.Exists(config))
                throw new StartRefusedException(
                    $"{modes[0].Name} takes a single member's zoo.cfg and cannot be combined with another directory or mode.");
            if (mode == follow)
                return await new Follower(() => Serve.Configure(config, []), options).Run(it => log.Configure(it, parsed), cancel);
            if (mode == takeOver)
                Follower.TakeOver(Serve.Configure(config, []));
            return mode == takeOver || DryRun.Check(config, options) ? 0 : Refused;
        });
        return command;
    }

    private static async Task<int> Run(
        string[] from, string? logs, string? to, ImportOptions options, CutoverWait wait, CancellationToken cancel)
    {
        var files = Source(from, logs, to);
        using var folder = DataFolder.Fresh(to ?? files.DataDir, "import", files.DataDir);
        var import = files.Read(options);
        if (import.Summary is { } summary)
            PrintNotes(summary);
        if (import.Refusal is { } refusal)
            throw new StartRefusedException(refusal);
        var cutover = import.CutoverAt(wait.Began);
        await wait.Pass(cutover, mayMissSessions: false, cancel);
        NewFolder.Write(folder, first => import.Begin(SecureRandom.Next(), cutover, first), import.Completed);
        if (!import.IsDurable)
            return NewFolder.Fail(folder, import.Failure, "imported");
        // For an in-place import, record the last imported zxid. If ZooKeeper later runs in this directory again and accepts writes,
        // Quorate can then refuse to start instead of silently losing them.
        if (folder.Path == files.DataDir)
            new TakeoverFiles(folder.Path, folder.LogPath).Commit(import.Summary!.LastZxid);
        Print(import.Summary!, files.DataDir, folder.Path, from is [var config] && File.Exists(config) && to is null ? config : null);
        wait.Print(cutover, mayMissSessions: false);
        Console.WriteLine("If other servers served clients after this data was written, their sessions are missing. "
            + "In that case, stop those servers and wait for their longest session timeout before starting the new ones.");
        return 0;
    }

    private static ZooKeeperFiles Source(string[] from, string? logs, string? to)
    {
        if (from.Length > 1 && (logs is not null || to is null))
            throw new StartRefusedException(to is null
                ? "Importing from several members requires a new data directory. Add --to DATADIR."
                : "--dataLogDir applies only to a single dataDir. Specify each member's zoo.cfg instead.");
        var members = Array.ConvertAll(from, source => logs is null ? ZooKeeperFiles.Of(source) : new(source, logs));
        foreach (var member in members)
            member.RefuseRunning();
        return members.Length == 1 ? members[0] : Newest(members);
    }

    /// <summary>
    /// Returns the ZooKeeper member with the most recent data, compared as in ZooKeeper's leader election. Throws if the members' logs
    /// conflict, which means that they belong to different clusters.
    /// </summary>
    private static ZooKeeperFiles Newest(ZooKeeperFiles[] members)
    {
        var histories = Array.ConvertAll(members, static member => member.History());
        var newest = histories.Aggregate(static (best, next) => next.IsNewerThan(best) ? next : best);
        foreach (var history in histories)
        {
            if (history != newest && newest.FirstConflict(history) is { } zxid)
                throw new StartRefusedException(
                    $"{newest.Name} and {history.Name} have different transactions at zxid {zxid}, so they are not members of the same "
                    + "cluster. Import only the directory whose data you want.");
            ReportRows.Write(history == newest ? "newest" : "older", $"{history.Name}, epoch {history.Epoch}, last zxid {history.Last}");
        }
        return members[Array.IndexOf(histories, newest)];
    }

    /// <summary>Prints the import's warnings, and the ACL identities that clients will not be able to use.</summary>
    public static void PrintNotes(ImportSummary summary)
    {
        foreach (var note in summary.Notes)
            Console.WriteLine($"Note: {note}");
        foreach (var (identity, znodes, example) in summary.UnusableIdentities)
            Console.WriteLine($"  {identity}: {ReportRows.Count(znodes, "znode")}, starting with {example}");
    }

    /// <param name="summary">What was imported.</param>
    /// <param name="from">The data folder of ZooKeeper.</param>
    /// <param name="to">The new data folder.</param>
    /// <param name="config">
    /// The zoo.cfg to suggest for <c>quorate serve</c>; null if no config file points to the new data directory.
    /// </param>
    private static void Print(ImportSummary summary, string from, string to, string? config)
    {
        Console.WriteLine($"Imported {Path.GetFullPath(from)} into {to}.");
        PrintSummary(summary);
        ReportRows.WriteOwner(to);
        ReportRows.Write("serve it", $"quorate serve {(config is null ? "--dataDir " : "")}{ShellText.Quoted(config ?? to)}");
    }

    public static void PrintSummary(ImportSummary summary)
    {
        ReportRows.Write("snapshot", summary.Snapshot.Length == 0 ? "none" : summary.Snapshot);
        ReportRows.Write("log", ReportRows.Count(summary.Transactions, "transaction"));
        ReportRows.Write("znodes", summary.Znodes.ToString(CultureInfo.InvariantCulture));
        ReportRows.Write("sessions", $"{summary.Sessions}, with {ReportRows.Count(summary.Ephemerals, "ephemeral")}");
        ReportRows.Write("last zxid", summary.LastZxid.ToString());
    }
}
