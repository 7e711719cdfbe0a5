namespace Quorate.Cli;

/// <summary>quorate export: writes the data of an ensemble as the data folder of a ZooKeeper server.</summary>
internal static class Export
{
    private const int Failed = 2;

    /// <summary>The default of ZooKeeper's jute.maxbuffer, in bytes.</summary>
    private const int LargestDataByDefault = 0xfffff;

    public static Command Command()
    {
        var source = new Argument<string?>("SOURCE")
        {
            Description = "The data directory of a local member (running or stopped), or a backup from quorate snapshot.",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var dir = MemberFolder.Option();
        var to = ValueOption.To("DIR", "The dataDir to create for ZooKeeper. It must be empty except for myid.").ForNewFolder();
        var logs = ValueOption.Journal();
        var wait = RunningMember.Wait();
        var noWait = CutoverWait.Option();
        var stopWrites = ValueOption.Flag("--stop-writes",
            "Permanently stop the running cluster first, so that no writes are missed. It will no longer serve clients.");
        var command = new Command("export", """
            Exports a cluster's data as a ZooKeeper data directory. Supports ZooKeeper 3.5 to 3.9.

            To migrate to ZooKeeper, specify any running member and add --stop-writes. Otherwise, an export from a running member or
            a backup misses all later writes, even though they were acknowledged to clients.

            Znodes keep their Stat and ACL. Zxids continue in a later epoch, so ZooKeeper accepts clients that were connected to
            Quorate. Imported sessions and sessions opened during a rollback window are preserved. All others are dropped, along
            with their ephemerals. Their clients may keep using their locks for one session timeout, so the command waits for the
            longest timeout (at least 4 s). If the data may be missing sessions, it waits for maxSessionTimeout.

            Exit codes:
            0: success.
            1: rejected; nothing was changed.
            2: the directory was not written; with --stop-writes, the cluster has stopped or may still stop.
            """) { source, dir, to, logs, stopWrites, wait, noWait };
        command.SetAction((parsed, cancel) => Run(
            MemberFolder.Either(parsed.GetValue(dir), parsed.GetValue(source)), parsed.GetValue(dir) is not null,
            parsed.GetValue(logs), parsed.GetRequiredValue(to),
            TimeSpan.FromSeconds(parsed.GetValue(wait)), parsed.GetValue(noWait), parsed.GetValue(stopWrites), cancel));
        return command;
    }

    private static async Task<int> Run(
        string? place, bool isOption, string? logs, string to, TimeSpan waitMax, bool noWait, bool stopWrites, CancellationToken cancel)
    {
        var mayHaveStoppedWrites = false;
        try
        {
            var (source, journal) = MemberFolder.FindData(place, isOption);
            source = Path.GetFullPath(source is BackupPipe.Standard ? "/dev/stdin" : source);
            logs = logs ?? journal;
            var target = new ZooKeeperDataDir(to);
            var isRunning = ReadOnlyFiles.FolderExists(source) && FolderHolder.Of(source) is not null;
            var isStopped = Directory.Exists(source) && !isRunning;
            if (stopWrites)
            {
                using var member = new RunningMember(MemberFolder.OfRunning(source), waitMax);
                await member.StopWrites(requested: () => mayHaveStoppedWrites = true, cancel);
                // Print this immediately, so that the operator knows that the cluster has stopped even if the export then fails or is
                // killed.
                Console.WriteLine("The cluster has stopped permanently and no longer serves clients. If the export fails, run it again.");
            }
            // Skip the safety delay if the cluster keeps running. The delay lets the clients' sessions time out, which cannot begin until
            // it stops.
            var wait = new CutoverWait(isSkipped: noWait || (isRunning && !stopWrites));
            var export = isStopped ? new(StoppedMember.Read(source, logs), wait.Began, SessionTimeoutFile.Read(source))
                : isRunning ? await OfRunning(source, waitMax, wait.Began, cancel)
                : File.Exists(source) ? Of(BackupFile.Read(source), source, wait.Began)
                : throw new StartRefusedException($"{source} does not exist. Specify a member's data directory or a backup file.");
            if (export is not { Summary: { } summary, Cutover: { } cutover })
                throw new StartRefusedException($"{source}: {export.Refusal}");
            var superblock = isStopped ? Superblock(source) : null;
            var mayMissSessions = !export.IsFinal || !summary.IsComplete;
            await wait.Pass(cutover, mayMissSessions, cancel);
            // Every startup rewrites the superblock, so comparing it also detects a server that started and stopped again.
            if (isStopped && (FolderHolder.Of(source) is not null || !Superblock(source).SequenceEqual(superblock)))
                throw new StartRefusedException($"A server was started on {source} during the export, so its writes would be missing. "
                    + "Stop all members, make sure nothing restarts them, and run the command again.");
            target.Write(export);
            Print(summary, cutover, source, target.DataDir);
            if (!export.IsFinal)
                Console.WriteLine($"Warning: Writes made after the {(isRunning ? "start of this command" : "backup")} will be missing from "
                    + "ZooKeeper, even if they were acknowledged. To avoid data loss, export a running member with --stop-writes.");
            wait.Print(cutover, mayMissSessions);
            return 0;
        }
        catch (StartRefusedException e) when (mayHaveStoppedWrites)
        {
            return CommandLines.Fail(e.Message, Failed);
        }
        catch (Exception e) when (DiskErrors.IsFileError(e))
        {
            return CommandLines.Fail($"the export could not be written: {DiskErrors.Describe(e)}", Failed);
        }
    }

    private static byte[] Superblock(string data) => ConfigFiles.ReadBytes(DiskFiles.PathOf(new(DiskFileKind.Superblock, 0), data, data));

    private static async Task<FolderExport> OfRunning(string source, TimeSpan waitMax, WallTime now, CancellationToken cancel)
    {
        using var member = new RunningMember(source, waitMax);
        var ready = await member.Backup(cancel);
        var snapshot = DiskFiles.PathOf(new(DiskFileKind.Snapshot, ready.Snapshot), source, source);
        return Of(BackupFile.Read(snapshot, ready.Header), snapshot, now);
    }

    private static FolderExport Of(BackupReader backup, string file, WallTime now) =>
        backup.Summary is null ? throw new StartRefusedException($"{file}, {backup.Refusal}") : new(backup, now);

    private static void Print(ExportSummary summary, Cutover cutover, string source, string to)
    {
        Console.WriteLine($"Exported {source} to {to}.");
        ReportRows.Write("znodes", summary.Znodes.ToString(CultureInfo.InvariantCulture));
        ReportRows.Write("sessions", $"{summary.Sessions}, with {ReportRows.Count(summary.Ephemerals, "ephemeral")}");
        ReportRows.Write("last zxid", summary.LastZxid.ToString());
        ReportRows.WriteOwner(to, isExport: true);
        ReportRows.Write("serve it", $"start ZooKeeper 3.5 to 3.9 with dataDir={to}");
        ReportRows.Write("", "for a cluster, first copy the directory to every member and give each its own myid");
        foreach (var note in Notes(summary, cutover))
            Console.WriteLine($"Note: {note}");
    }

    private static IEnumerable<string> Notes(ExportSummary summary, Cutover cutover)
    {
        if (cutover.SessionsEnded > 0)
            yield return $"Dropped: {ReportRows.Count(cutover.SessionsEnded, "session")}, with "
                + $"{ReportRows.Count(cutover.EphemeralsDeleted, "ephemeral")}. Clients will get new sessions.";
        if (summary.Sessions > 0)
            yield return $"{ReportRows.Count(summary.Sessions, "session")} can be resumed on ZooKeeper.";
        if (summary.TtlZnodes > 0)
            yield return $"{ReportRows.Count(summary.TtlZnodes, "znode")} with a TTL: set extendedTypesEnabled=true in every zoo.cfg. "
                + "Otherwise, ZooKeeper deletes them at startup.";
        if (summary.LargestData > LargestDataByDefault)
            yield return $"The largest znode is {ReportRows.Count(summary.LargestData, "byte")}. For ZooKeeper to start and for clients to "
                + "read it, set the Java system property jute.maxbuffer to the value that Quorate used.";
        if (!summary.IsComplete)
            yield return "This is the state of one stopped member. Writes that reached only other members are missing. Stop all members, "
                + "compare their newest state with quorate inspect, and export the one with the highest term (then the highest index).";
    }
}
