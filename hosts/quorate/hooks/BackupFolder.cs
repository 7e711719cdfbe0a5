namespace Quorate.Cli;

/// <summary>
/// Manages a directory of scheduled backups, each named with its timestamp. Retention never deletes files with other names.
/// </summary>
internal static partial class BackupFolder
{
    private static readonly TimeSpan MemberTimeout = TimeSpan.FromMinutes(5);

    /// <summary>Backs up a running member. Once the backup is durable, deletes all but the newest <paramref name="keep"/>.</summary>
    /// <remarks>Fails for a stopped member, because copies of its stale state would displace the good backups.</remarks>
    /// <exception cref="StartRefusedException">The member has made no backup. The message says why.</exception>
    public static async Task Add(string folder, string dataDir, int keep, CancellationToken cancel)
    {
        // Write every backup under the same name and rename it afterwards. BackupFile cleans up temporary files left by killed runs only if
        // they had the same target name.
        var draft = Path.GetFullPath(Path.Combine(folder, "draft"));
        using (var file = new BackupFile(draft, replaces: true))
        {
            await Snapshot.OfRunning(MemberFolder.OfRunning(dataDir), file, MemberTimeout, cancel);
            BackupReport.Write(file.Finish());
        }

        var older = Names(folder).Where(static name => ScheduledName().IsMatch(name)).ToList();
        var path = Path.GetFullPath(Path.Combine(folder, $"{Hook.Timestamp()}.backup"));
        FileSync.Rename(draft, path, replaces: false);
        foreach (var name in older.SkipLast(keep - 1))
            FileSync.Delete(Path.GetFullPath(Path.Combine(folder, name)));
        Console.WriteLine($"Wrote {path}. {Describe(folder)}");
    }

    /// <summary>Checks that a backup exists.</summary>
    /// <exception cref="StartRefusedException">The backup is missing. The message lists the files in its directory.</exception>
    public static void Require(string file)
    {
        if (!File.Exists(file))
            throw new StartRefusedException($"Backup {file} does not exist. {Describe(Path.GetDirectoryName(Path.GetFullPath(file))!)}");
    }

    private static string Describe(string folder) =>
        $"The directory contains: {string.Join(", ", Names(folder).DefaultIfEmpty("no files"))}";

    private static IEnumerable<string> Names(string folder) =>
        new DirectoryInfo(folder).EnumerateFiles().Select(static file => file.Name).Order(StringComparer.Ordinal);

    [GeneratedRegex(@"^\d{4}-\d\d-\d\d-\d{6}\.backup\z")]
    private static partial Regex ScheduledName();
}
