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
            Description = "The data folder of a member on this machine, stopped or running; or a backup made by quorate snapshot.",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var dir = MemberFolder.Option();
        var to = ValueOption.To("DIR", "The dataDir to create for ZooKeeper. It must be empty, except for a myid.");
        var logs = ValueOption.Journal();
        var wait = RunningMember.Wait();
        var noWait = CutoverWait.Option();
        var stopWrites = ValueOption.Flag("--stop-writes",
            "First stop the running ensemble for good, so that no write can be missing. It then serves no clients.");
        var command = new Command("export", """
            Writes the data of an ensemble as a data folder for ZooKeeper. ZooKeeper 3.5 to 3.9 starts on it.

            To move to ZooKeeper, name any running member, and add --stop-writes. Without it, an export from a running member or from a
            backup lacks all later writes, although clients were told that they succeeded.

            Znodes keep their Stat and ACL. Zxids continue in a later epoch, so ZooKeeper accepts clients that were connected to
            Quorate. Imported sessions and those of a rollback window continue. The others end, and their ephemerals are left out. Their
            clients may act on their locks for a session timeout, so the command waits for the longest one, and at least 4 s.

            Exit code 0: done. 1: refused, nothing was changed. 2: the folder was not written; with --stop-writes, the ensemble has stopped,
            or still may.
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
            var isRunning = ReadOnlyFiles.FolderExists(source) && DataFolder.HolderOf(source) is not null;
            var isStopped = Directory.Exists(source) && !isRunning;
            if (stopWrites)
            {
                using var member = new RunningMember(MemberFolder.OfRunning(source), waitMax);
                await member.StopWrites(requested: () => mayHaveStoppedWrites = true, cancel);
                // At once, so that you also know it if the export fails or is killed.
                Console.WriteLine("The ensemble has stopped for good, and serves no clients. If the export fails, run it again.");
            }
            // While the ensemble runs, the time that the clients need has not begun.
            var wait = new CutoverWait(isSkipped: noWait || (isRunning && !stopWrites));
            var export = isStopped ? new(StoppedMember.Read(source, logs), wait.Began)
                : isRunning ? await OfRunning(source, waitMax, wait.Began, cancel)
                : File.Exists(source) ? Of(BackupFile.Read(source), source, wait.Began)
                : throw new StartRefusedException($"{source} does not exist. Name the data folder of a member, or a backup file.");
            if (export is not { Summary: { } summary, Cutover: { } cutover })
                throw new StartRefusedException($"{source}: {export.Refusal}");
            var superblock = isStopped ? Superblock(source) : null;
            await wait.Pass(cutover, cancel);
            // Each start writes the superblock, so it also shows a server that has stopped again.
            if (isStopped && (DataFolder.HolderOf(source) is not null || !Superblock(source).SequenceEqual(superblock)))
                throw new StartRefusedException($"A server was started on {source} during the export, which would lack its writes. "
                    + "Stop all members, make sure that nothing restarts them, and run the command again.");
            target.Write(export);
            Print(summary, cutover, source, target.DataDir);
            if (!export.IsFinal)
                Console.WriteLine($"Warning: Writes after the {(isRunning ? "start of this command" : "backup")} are missing at ZooKeeper, "
                    + "although they were acknowledged. To lose none, export a running member with --stop-writes.");
            wait.Print(cutover, hasAllSessions: export.IsFinal && summary.IsComplete);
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
        Console.WriteLine($"Exported {source} into {to}.");
        ReportRows.Write("znodes", summary.Znodes.ToString(CultureInfo.InvariantCulture));
        ReportRows.Write("sessions", $"{summary.Sessions}, with {ReportRows.Count(summary.Ephemerals, "ephemeral")}");
        ReportRows.Write("last zxid", summary.LastZxid.ToString());
        ReportRows.WriteOwner(to);
        ReportRows.Write("serve it", $"start ZooKeeper 3.5 to 3.9 with dataDir={to}");
        ReportRows.Write("", "for an ensemble, first copy the folder to every member and give each its own myid");
        foreach (var note in Notes(summary, cutover))
            Console.WriteLine($"Note: {note}");
    }

    private static IEnumerable<string> Notes(ExportSummary summary, Cutover cutover)
    {
        if (cutover.SessionsEnded > 0)
            yield return $"Left out: {ReportRows.Count(cutover.SessionsEnded, "session")}, "
                + $"with {ReportRows.Count(cutover.EphemeralsDeleted, "ephemeral")}. Clients get new sessions.";
        if (summary.Sessions > 0)
            yield return $"{ReportRows.Count(summary.Sessions, "session")} can be continued at ZooKeeper.";
        if (summary.TtlZnodes > 0)
            yield return $"{ReportRows.Count(summary.TtlZnodes, "znode")} with a time to live: "
                + "set extendedTypesEnabled=true in every zoo.cfg. Without it ZooKeeper deletes them when it starts.";
        if (summary.LargestData > LargestDataByDefault)
            yield return $"The largest znode has {ReportRows.Count(summary.LargestData, "byte")}. "
                + "ZooKeeper only starts on it, and clients only read it, with the Java system property jute.maxbuffer set to the value "
                + "that Quorate had.";
        if (!summary.IsComplete)
            yield return "This is the state of one stopped member. Writes that only other members had are missing. "
                + "Stop all members, compare their newest state with quorate inspect, and export the highest term, then index.";
    }
}
