namespace Quorate.Cli;

/// <summary>quorate restore: creates a new data folder from a backup, for the start of a new ensemble.</summary>
internal static class Restore
{
    public static Command Command()
    {
        var file = new Argument<string>("FILE") { Description = "A backup made by quorate snapshot, or - for standard input." };
        var to = ValueOption.To("DIR", "The data folder to create. It must not hold data of a server.");
        var unconfirmed = ValueOption.Flag("--unconfirmed",
            "Accept a backup of a stopped member. Acknowledged writes that it lacks are lost.");
        var keepSessions = ValueOption.Flag("--keep-sessions",
            "Keep the sessions of the backup. Clients then do not notice that later changes, locks included, are lost.");
        var noWait = CutoverWait.Option();
        var command = new Command("restore", """
            Creates a data folder from a backup, for a new ensemble. Servers of the former ensemble are not changed and cannot join.

            For a single server, start it on the new folder. For several servers, start one on the new folder and all others on empty
            folders. The new ensemble forms when all of them are connected, and every member receives the data. A member with old data
            prevents this, and the log names it.

            Znodes keep their Stat. Sessions of the former ensemble end, and their ephemerals are deleted. Clients learn that their
            session has expired and open a new one. Zxids continue in a later epoch, which follows from the clock.

            Stop the former ensemble first. Its clients may act on their locks for a session timeout longer, so the command waits for the
            longest timeout in the backup, and at least 4 s. For sessions opened after the backup, it says until when you must wait.

            Exit code 0: done. 1: refused, no data were written. 2: the folder could not be written.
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
                $"{file} is no backup file. Name one. To make one of a member: quorate snapshot {DataFolder.Quoted(file)} --to FILE");
        var backup = BackupFile.Read(file);
        if (backup.Summary is not { } summary)
            throw new StartRefusedException($"{file}, {backup.Refusal}");
        if (summary.LacksAcknowledged && !unconfirmed)
            throw new StartRefusedException(
                $"{file} comes from a server that had lost acknowledged writes. To accept this data loss, add --unconfirmed.");
        if (!summary.IsConfirmed && !summary.IsEarlier && !unconfirmed)
            throw new StartRefusedException(
                $"{file} comes from the stopped member {summary.Member} of the ensemble {summary.Members}. Writes that the others "
                + "acknowledged without it are missing. To accept their loss, add --unconfirmed.");
        var restore = new FolderRestore(backup, SecureRandom.Next(), wait.Began, keepSessions);
        if (restore.Cutover is not { } cutover)
            throw new StartRefusedException($"{file}: {restore.Refusal}");
        using var folder = DataFolder.Fresh(to, "restore");
        await wait.Pass(cutover, cancel);
        NewFolder.Write(folder, restore.Begin, restore.Completed);
        if (!restore.IsDurable)
            return NewFolder.Fail(folder, restore.Failure, "restored");
        Print(summary, file, folder.Path);
        wait.Print(cutover, hasAllSessions: false);
        return 0;
    }

    private static void Print(BackupSummary summary, string file, string to)
    {
        Console.WriteLine($"Restored {(file == BackupPipe.Standard ? "standard input" : Path.GetFullPath(file))} into {to}.");
        BackupReport.Write(summary);
        ReportRows.WriteOwner(to);
        ReportRows.Write("serve it", $"quorate serve --dataDir {DataFolder.Quoted(to)}");
        ReportRows.Write("", "with server lines, start this member with this folder as its dataDir, and all others on empty ones");
        Console.WriteLine("This folder starts a new ensemble, which refuses members of the former one. "
            + "Before you start it, stop those members and move everything but myid out of their data folders.");
    }
}
