namespace Quorate.Cli;

/// <summary>quorate inspect: shows the content of a stopped server's data folder, and checks it for corruption.</summary>
internal static class Inspect
{
    private const int Corrupt = 3;

    public static Command Command()
    {
        var folder = new Argument<string?>("DIR") { Description = "Same as --dir, or a backup file.", Arity = ArgumentArity.ZeroOrOne };
        var dir = MemberFolder.Option();
        var logs = ValueOption.Journal();
        var json = new Option<bool>("--json") { Description = "Print JSON." };
        var tree = new Option<bool>("--tree")
        {
            Description = "Print every znode with its Stat. Very long paths are truncated, except with --json.",
        };
        var records = ValueOption.Flag("--records", "Print every journal record, not just the last few in each segment.");
        var command = new Command("inspect", """
            Shows the contents of a stopped server's data directory.

            Lists the superblock, tail mark, journal, snapshots and state without modifying anything. If one part is corrupt, the
            others are still shown. For a backup file, shows its origin and contents, and whether it is intact.

            Exit codes:
            0: intact.
            1: the directory contains no data or is in use by a server.
            3: corrupt.
            """) { folder, dir, logs, json, tree, records };
        command.SetAction(parsed =>
        {
            var place = MemberFolder.Either(parsed.GetValue(dir), parsed.GetValue(folder));
            var (path, journal) = MemberFolder.FindData(place, isOption: parsed.GetValue(dir) is not null);
            if (path == BackupPipe.Standard || File.Exists(path = Path.GetFullPath(path)))
                return parsed.GetValue(json) || parsed.GetValue(tree) || parsed.GetValue(records)
                    ? throw new StartRefusedException($"{path} is a file, but --json, --tree and --records require a data directory. "
                        + $"Restore the backup and inspect the result: quorate restore {ShellText.Quoted(path)} --to NEWDIR")
                    : OfBackup(path);
            var logPath = Path.GetFullPath(parsed.GetValue(logs) ?? journal ?? path);
            using var files = new ReadOnlyFiles(path, logPath);
            return Run(path, logPath, new(path, files, parsed.GetValue(records), parsed.GetValue(tree)), parsed.GetValue(json));
        });
        return command;
    }

    private static int OfBackup(string path)
    {
        var backup = BackupFile.Read(path);
        if (backup.Summary is null)
            return CommandLines.Fail($"{path}, {backup.Refusal}", Corrupt);
        Console.WriteLine($"Backup {path}");
        BackupReport.Write(backup.Summary);
        Console.WriteLine("No corruption found.");
        return 0;
    }

    private static int Run(string folder, string logFolder, FolderReader reader, bool json)
    {
        RefuseEmpty(folder, logFolder);
        RefuseLocked(folder, logFolder);
        var report = reader.Read();
        // This command does not lock the data directory, because that would prevent a server from starting. So check again that no server
        // started while the files were being read.
        RefuseLocked(folder, logFolder);
        if (json)
            WriteJson(report);
        else
            InspectTables.Write(report);
        RefuseLocked(folder, logFolder);   // --records reads the journal again while it prints
        return report.Intact ? 0 : Corrupt;
    }

    private static void WriteJson(InspectReport report)
    {
        using (var json = new Utf8JsonWriter(new ConsoleBuffer(), new() { Indented = true }))
            JsonSerializer.Serialize(json, report, InspectJson.Default.InspectReport);
        Console.WriteLine();
    }

    private static void RefuseEmpty(string folder, string logFolder)
    {
        foreach (var path in (string[])[folder, logFolder])
            if (!ReadOnlyFiles.FolderExists(path))
                throw new StartRefusedException($"{path} does not exist.");
        if (DiskFiles.Found(folder, logFolder).Count == 0)
            throw new StartRefusedException($"{folder} contains no Quorate data.");
    }

    private static void RefuseLocked(string folder, string logFolder)
    {
        foreach (var path in (string[])[folder, logFolder])
            if (FolderHolder.Of(path, acceptsCopy: true) is { } holder)
                throw new StartRefusedException($"{path} is in use by {holder}, which is modifying its files. Stop that server first.");
    }

    /// <summary>Prints each buffer that a JSON writer has filled. Given a stream, the writer would hold the whole document.</summary>
    private sealed class ConsoleBuffer : IBufferWriter<byte>
    {
        private byte[] _buffer = new byte[16 << 10];

        public void Advance(int count) => Console.Write(Encoding.UTF8.GetString(_buffer, 0, count));

        public Memory<byte> GetMemory(int sizeHint = 0) => _buffer = sizeHint > _buffer.Length ? new byte[sizeHint] : _buffer;

        public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;
    }
}
