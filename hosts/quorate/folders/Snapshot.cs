using System.CommandLine.Parsing;

namespace Quorate.Cli;

/// <summary>quorate snapshot: makes a backup of a running ensemble through any of its members, or of a single stopped member.</summary>
internal static class Snapshot
{
    private const int Failed = 2, Incomplete = 3;

    public static Command Command()
    {
        var folder = new Argument<string?>("PATH") { Description = "Same as --dir.", Arity = ArgumentArity.ZeroOrOne };
        var dir = MemberFolder.Option();
        var to = ValueOption.To("FILE", "The file to create, a pipe, or - for standard output.");
        var logs = ValueOption.Journal();
        var wait = RunningMember.Wait();
        var force = new Option<bool>("--force") { Description = "Replace FILE if it exists, once the new backup is complete." };
        var zxid = ValueOption.Of<Zxid?>("--zxid", "ZXID", "Back up the state immediately after this zxid (see quorate history --events).");
        zxid.CustomParser = ParseZxid;
        var command = new Command("snapshot", """
            Backs up a running cluster to a single file. You can use any member, and the cluster is not interrupted.

            The backup contains every write that any member acknowledged before the command started: the member asks the leader for
            the last committed entry and waits until it has applied it. The file is read back and verified before it is renamed into
            place.

            A backup of a stopped member contains only that member's data. It may miss acknowledged writes and include others that
            were never acknowledged. Use it only if the cluster is not running, for example for disaster recovery after losing a
            majority.

            With --zxid, the backup contains an earlier state from the data directory of a running or stopped member. Use it to undo
            a delete.

            To use the backup, run quorate restore.

            Exit codes:
            0: success.
            1: rejected; nothing was written.
            2: the file could not be written.
            3: the file was written, but the member's data is corrupt, so acknowledged writes may be missing.
            """) { folder, dir, to, zxid, logs, wait, force, MemberFolder.RefusedServer() };
        command.SetAction((parsed, cancel) => Run(
            MemberFolder.Either(parsed.GetValue(dir), parsed.GetValue(folder)), parsed.GetValue(logs), parsed.GetRequiredValue(to),
            parsed.GetValue(zxid), TimeSpan.FromSeconds(parsed.GetValue(wait)), parsed.GetValue(force), cancel));
        return command;
    }

    private static Zxid? ParseZxid(ArgumentResult result)
    {
        var text = result.Tokens[0].Value;
        var isHex = text.StartsWith("0x", StringComparison.OrdinalIgnoreCase);
        var digits = isHex ? text[2..] : text;
        var style = isHex ? NumberStyles.AllowHexSpecifier : NumberStyles.None;
        if (long.TryParse(digits, style, CultureInfo.InvariantCulture, out var value) && value > 0)
            return new(value);
        result.AddError($"--zxid {text} is not a valid zxid. Expected: a number such as 0x100000007 or 4294967303.");
        return null;
    }

    private static async Task<int> Run(
        string? place, string? logs, string to, Zxid? zxid, TimeSpan timeout, bool force, CancellationToken cancel)
    {
        try
        {
            var (dataDir, dataLogDir) = MemberFolder.Find(place);
            var folder = Path.GetFullPath(dataDir);
            if (!ReadOnlyFiles.FolderExists(folder))
                throw new StartRefusedException($"{folder} is not a directory.");
            if (force && MemberFolder.IsConfig(to))
                throw new StartRefusedException($"{to} is a configuration file, not a backup. Specify a different file with --to.");
            using var pipe = BackupPipe.Open(to);
            using var file = new BackupFile(pipe?.Draft ?? to, force);
            var isRunning = zxid is null && FolderHolder.Of(folder) is not null;
            if (zxid is { } earlier)
                Write(FolderHistory.Read(folder, Path.GetFullPath(logs ?? dataLogDir ?? folder), () => new(earlier)), folder, file);
            else if (isRunning)
                await OfRunning(folder, file, timeout, cancel);
            else
                Write(ReadStopped(folder, logs ?? dataLogDir, replacesFile: pipe is null && File.Exists(to)), folder, file);
            var summary = file.Finish();
            pipe?.Send();
            // If root wrote the backup into a directory owned by the server's user, make that user the file's owner. This exposes nothing,
            // because the user can already read the data directory.
            if (pipe is null && FileStatus.Of(Path.GetDirectoryName(Path.GetFullPath(to))!)?.Owner is { } owner and not 0
                && owner == FileStatus.Of(folder)?.Owner)
                FolderAccess.Inherit(to, isShared: false);
            var target = to == BackupPipe.Standard ? "standard output" : Path.GetFullPath(to);
            var source = summary.IsEarlier ? $"the state at zxid {summary.Zxid}"
                : isRunning ? $"the running cluster, from member {summary.Member},"
                : "the stopped member";
            Console.WriteLine($"Wrote a backup of {source} to {target}.");
            BackupReport.Write(summary);
            var name = pipe is null ? ShellText.Quoted(to) : "FILE";
            var consent = summary.IsConfirmed || summary.IsEarlier ? "" : " --unconfirmed";
            ReportRows.Write("restore it", $"quorate restore {name} --to NEWDIR{consent}");
            // A script must not mistake a partial backup for a good one, and rotate the good ones away.
            return summary.LacksAcknowledged
                ? CommandLines.Fail($"the backup in {target} may be missing acknowledged writes. Keep your older backups.", Incomplete)
                : 0;
        }
        catch (Exception e) when (DiskErrors.IsFileError(e))
        {
            return CommandLines.Fail($"the backup could not be written: {DiskErrors.Describe(e).TrimEnd('.')}. Check --to. "
                + $"When writing to a pipe, also check the temporary directory, {Path.GetTempPath()} (TMPDIR).", Failed);
        }
    }

    /// <summary>Asks the server running on a data directory for a backup, and copies it into the file.</summary>
    public static async Task OfRunning(string folder, BackupFile file, TimeSpan timeout, CancellationToken cancel)
    {
        using var member = new RunningMember(folder, timeout);
        var ready = await member.Backup(cancel);
        file.WriteHeader(ready.Header);
        file.CopySnapshot(DiskFiles.PathOf(new(DiskFileKind.Snapshot, ready.Snapshot), folder, folder));
    }

    // If the data directory has lost entries, refuse to replace an existing backup. A nightly job would otherwise overwrite the last good
    // backup with incomplete data.
    private static FolderInspection ReadStopped(string folder, string? logs, bool replacesFile)
    {
        var inspection = StoppedMember.Read(folder, logs, acceptsLoss: true);
        if (!inspection.HasLostEntries)
            return inspection;
        var cause = inspection.Loss ?? "it is outdated, or its repair has not finished.";
        var loss = $"{folder} may be missing acknowledged writes: {cause}";
        if (replacesFile)
            throw new StartRefusedException($"{loss} The existing backup may be more complete. Specify a new file with --to.");
        Console.Error.WriteLine($"Warning: {loss}");
        return inspection;
    }

    private static void Write(FolderInspection inspection, string folder, BackupFile file)
    {
        if (inspection.FailedEntry is { } failure)
            throw new StartRefusedException(failure);
        var backup = new FolderBackup(inspection, new(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds()))
        {
            MaxSessionTimeout = SessionTimeoutFile.Read(folder),
        };
        new DirectDisk(file).Run(backup.Begin, (ticket, outcome, _, next) => backup.Completed(ticket, outcome, next));
        if (!backup.IsFinished)
            throw new IOException(backup.Failure);
        file.WriteHeader(backup.Header);
    }
}
