namespace Quorate.Cli;

/// <summary>Prints the result of a command: one name and value per line.</summary>
internal static class ReportRows
{
    public static void Write(string name, string value) => Console.WriteLine($"  {name,-11}{value}");

    /// <summary>Prints a chown hint if a new data directory is owned by root, because a server rarely runs as root.</summary>
    /// <param name="folder">The directory.</param>
    /// <param name="isExport">Whether it holds an export, whose files have ZooKeeper's names instead of the server's.</param>
    public static void WriteOwner(string folder, bool isExport = false)
    {
        // Check the superblock too: if root lacks CAP_CHOWN, the new files stay owned by root even when the directory belongs to another
        // user.
        var isOfRoot = FileStatus.Of(folder)?.Owner == 0 || FileStatus.Of(Path.Combine(folder, "superblock"))?.Owner == 0;
        if (!isOfRoot || FolderAccess.IsOfGroup(folder))
            return;
        var holdsOnlyExport = isExport && FolderEntries.OtherNames(folder).All(static name => name is "version-2");
        var chown = holdsOnlyExport ? $"chown -R USER {FolderAccess.QuotedTree(folder)}" : FolderAccess.CommandToChown(folder, "USER");
        Write("owner", $"root; if the server runs as another user: {chown}"
            + CommandToOpen(Path.GetDirectoryName(Path.TrimEndingDirectorySeparator(Path.GetFullPath(folder)))));

        // Parent directories that were created along with the data directory are also private to root, so the hint adds a chmod for each. A
        // parent with a single entry is assumed to be one of those.
        static string CommandToOpen(string? above) =>
            above is not null && FileStatus.Of(above) is { Owner: 0, Mode: var mode } && !mode.HasFlag(UnixFileMode.OtherExecute)
            && Directory.EnumerateFileSystemEntries(above).Take(2).Count() == 1
                ? $" && chmod o+x {ShellText.Quoted(above)}{CommandToOpen(Path.GetDirectoryName(above))}" : "";
    }

    public static string Count(long count, string what) =>
        string.Create(CultureInfo.InvariantCulture, $"{count} {what}{(count == 1 ? "" : "s")}");

    public static string Time(long milliseconds) =>
        milliseconds is >= -62_135_596_800_000 and <= 253_402_300_799_999
            ? DateTimeOffset.FromUnixTimeMilliseconds(milliseconds).ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture)
            : milliseconds.ToString(CultureInfo.InvariantCulture);

    public static string Hex(ulong value) => value.ToString("x16", CultureInfo.InvariantCulture);
}
