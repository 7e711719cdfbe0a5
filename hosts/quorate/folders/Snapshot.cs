namespace Quorate.Cli;

/// <summary>quorate snapshot: makes a backup of a running ensemble through any of its members, or of a single stopped member.</summary>
internal static class Snapshot
{
    private const int Failed = 2;

    public static Command Command()
    {
        var folder = new Argument<string?>("PATH") { Description = "The same as --dir.", Arity = ArgumentArity.ZeroOrOne };
        var dir = MemberFolder.Option();
        var to = ValueOption.To("FILE", "The file to create, a pipe, or - for standard output.");
        var logs = ValueOption.Journal();
        var wait = RunningMember.Wait();
        var force = new Option<bool>("--force") { Description = "Replace FILE if it exists, once the new backup is complete." };
        var command = new Command("snapshot", """
            Writes a backup of a running ensemble to one file. The ensemble is not interrupted, and you can use any member.

            The backup holds all writes that any member acknowledged before the command started: the member asks its leader for the last
            committed entry and waits until it has applied it. The file is read back and checked before it gets its final name.

            For a stopped member, the backup holds what this member has. It may lack acknowledged writes and contain others that were never
            acknowledged. Use it only if you have no running ensemble, for example after the loss of a majority.

            To use the backup, run quorate restore. Exit code 0: done. 1: refused, nothing was written. 2: the file could not be written.
            """) { folder, dir, to, logs, wait, force, MemberFolder.RefusedServer() };
        command.SetAction((parsed, cancel) => Run(
            MemberFolder.Either(parsed.GetValue(dir), parsed.GetValue(folder)), parsed.GetValue(logs), parsed.GetRequiredValue(to),
            TimeSpan.FromSeconds(parsed.GetValue(wait)), parsed.GetValue(force), cancel));
        return command;
    }

    private static async Task<int> Run(string? place, string? logs, string to, TimeSpan timeout, bool force, CancellationToken cancel)
    {
        try
        {
            var (dataDir, dataLogDir) = MemberFolder.Find(place);
            var folder = Path.GetFullPath(dataDir);
            if (!ReadOnlyFiles.FolderExists(folder))
                throw new StartRefusedException($"{folder} is not a folder.");
            if (force && MemberFolder.IsConfig(to))
                throw new StartRefusedException($"{to} is a configuration, and no backup. Name another file after --to.");
            using var pipe = BackupPipe.Open(to);
            using var file = new BackupFile(pipe?.Draft ?? to, force);
            var isRunning = DataFolder.HolderOf(folder) is not null;
            if (isRunning)
                await OfRunning(folder, file, timeout, cancel);
            else
                OfStopped(folder, logs ?? dataLogDir, file);
            var summary = file.Finish();
            pipe?.Send();
            // The user of the server can read these data anyway, and needs the backup that root has put into a folder of that user.
            if (pipe is null && FileStatus.Of(Path.GetDirectoryName(Path.GetFullPath(to))!)?.Owner is { } owner and not 0
                && owner == FileStatus.Of(folder)?.Owner)
                FolderAccess.Inherit(to, isShared: false);
            var target = to == BackupPipe.Standard ? "standard output" : Path.GetFullPath(to);
            Console.WriteLine(isRunning
                ? $"Wrote a backup of the running ensemble, from member {summary.Member}, to {target}."
                : $"Wrote a backup of the stopped member to {target}.");
            BackupReport.Write(summary);
            var (name, consent) = (pipe is null ? DataFolder.Quoted(to) : "FILE", summary.IsConfirmed ? "" : " --unconfirmed");
            ReportRows.Write("restore it", $"quorate restore {name} --to NEWDIR{consent}");
            return 0;
        }
        catch (Exception e) when (DiskErrors.IsFileError(e))
        {
            return CommandLines.Fail($"the backup could not be written: {DiskErrors.Describe(e).TrimEnd('.')}. "
                + $"Check --to, and for a pipe also the folder for its draft, {Path.GetTempPath()} (TMPDIR).", Failed);
        }
    }

    /// <summary>Fills a file with a backup that the server on a folder makes.</summary>
    public static async Task OfRunning(string folder, BackupFile file, TimeSpan timeout, CancellationToken cancel)
    {
        using var member = new RunningMember(folder, timeout);
        var ready = await member.Backup(cancel);
        file.WriteHeader(ready.Header);
        file.CopySnapshot(DiskFiles.PathOf(new(DiskFileKind.Snapshot, ready.Snapshot), folder, folder));
    }

    private static void OfStopped(string folder, string? logs, BackupFile file)
    {
        var inspection = StoppedMember.Read(folder, logs);
        var backup = new FolderBackup(inspection, new(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds()));
        new DirectDisk(file).Run(backup.Begin, (ticket, outcome, _, next) => backup.Completed(ticket, outcome, next));
        if (!backup.IsFinished)
            throw new IOException(backup.Failure);
        file.WriteHeader(backup.Header);
    }
}
