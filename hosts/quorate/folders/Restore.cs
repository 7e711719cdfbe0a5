namespace Quorate.Cli;

/// <summary>quorate restore: creates a new data folder from a backup, for the start of a new ensemble.</summary>
internal static class Restore
{
    public static Command Command()
    {
        var file = new Argument<string>("FILE") { Description = "A backup from quorate snapshot, or - for standard input." };
        var to = ValueOption.To("DIR", "The data directory to create. It must not already contain server data.").ForNewFolder();
        var unconfirmed = ValueOption.Flag("--unconfirmed",
            "Accept a backup of a stopped member. Any acknowledged writes missing from it are lost.");
        var keepSessions = ValueOption.Flag("--keep-sessions",
            "Keep the sessions in the backup. Clients will not notice that later changes, including locks, were lost.");
        var noWait = CutoverWait.Option();
        var command = new Command("restore", """
            Restores a backup into a data directory for a new cluster. Servers from the old cluster are not modified and cannot
            join.

            For a single server, start it on the new directory. For several servers, start one on the new directory and the rest on
            empty directories. The new cluster forms once all of them are connected, and every member receives the data. A member
            that still has old data blocks this and is identified in the log.

            Znodes keep their Stat. Sessions from the old cluster are dropped, along with their ephemerals. Clients see their
            sessions expire and open new ones. Zxids continue in a later epoch derived from the clock.

            Stop the old cluster first. Its clients may keep using their locks for one more session timeout, so the command waits
            for the cluster's maxSessionTimeout, or 60 s if the backup does not record it.

            Exit codes:
            0: success.
            1: rejected; no data was written.
            2: the directory could not be written.
            """) { file, to, unconfirmed, keepSessions, noWait };
        command.SetAction((parsed, cancel) => Run(
            parsed.GetRequiredValue(file), parsed.GetRequiredValue(to), parsed.GetValue(unconfirmed), parsed.GetValue(keepSessions),
            new(parsed.GetValue(noWait)), cancel));
        return command;
    }

    private static async Task<int> Run(
        string file, string to, bool unconfirmed, bool keepSessions, CutoverWait wait, CancellationToken cancel)
    {
        if ((file != BackupPipe.Standard && Directory.Exists(file)) || MemberFolder.IsConfig(file))
            throw new StartRefusedException(
                $"{file} is not a backup file. To create one from a member, run: quorate snapshot {ShellText.Quoted(file)} --to FILE");
        var backup = BackupFile.Read(file);
        if (backup.Summary is not { } summary)
            throw new StartRefusedException($"{file}, {backup.Refusal}");
        if (summary.LacksAcknowledged && !unconfirmed)
            throw new StartRefusedException(
                $"{file} was taken from a server that had lost acknowledged writes. To accept this data loss, add --unconfirmed.");
        if (!summary.IsConfirmed && !summary.IsEarlier && !unconfirmed)
            throw new StartRefusedException(
                $"{file} was taken from stopped member {summary.Member} of the cluster {summary.Members}. "
                + "Writes that the others acknowledged without it are missing. To accept this data loss, add --unconfirmed.");
        var restore = new FolderRestore(backup, SecureRandom.Next(), wait.Began, keepSessions);
        if (restore.Cutover is not { } cutover)
            throw new StartRefusedException($"{file}: {restore.Refusal}");
        using var folder = DataFolder.Fresh(to, "restore");
        await wait.Pass(cutover, mayMissSessions: true, cancel);
        NewFolder.Write(folder, restore.Begin, restore.Completed);
        if (!restore.IsDurable)
            return NewFolder.Fail(folder, restore.Failure, "restored");
        Print(summary, file, folder.Path);
        wait.Print(cutover, mayMissSessions: true);
        return 0;
    }

    private static void Print(BackupSummary summary, string file, string to)
    {
        Console.WriteLine($"Restored {(file == BackupPipe.Standard ? "standard input" : Path.GetFullPath(file))} into {to}.");
        BackupReport.Write(summary);
        ReportRows.WriteOwner(to);
        ReportRows.Write("serve it", $"quorate serve --dataDir {ShellText.Quoted(to)}");
        ReportRows.Write("", "for a cluster, use this directory as this member's dataDir, and start all others on empty directories");
        Console.WriteLine("This directory starts a new cluster, which rejects members of the old one. "
            + "Before starting it, stop those members and move everything but myid out of their data directories.");
    }
}
