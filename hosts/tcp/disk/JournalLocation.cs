namespace Quorate.Hosts.Tcp;

/// <summary>
/// Records which journal directory belongs to a dataDir, and verifies it at startup. Without its journal, a server would start from its
/// last snapshot and silently lose all later acknowledged writes.
/// </summary>
/// <remarks>
/// Both folders contain the same random id. So an empty folder, a device that is not mounted, and the folder of another server are
/// detected. dataDir also records the path of the journal. When the operator has moved the journal, the id changes, so that a copy left
/// behind no longer belongs to the server.
/// </remarks>
internal static class JournalLocation
{
    /// <summary>The file in dataDir with the id and the folder of the journal.</summary>
    private const string LocationFile = "quorate.journal-folder";

    /// <summary>
    /// The file in the journal directory that holds the journal's id. A second line keeps the previous id, in case the server crashes
    /// before it has recorded the new id in dataDir.
    /// </summary>
    public const string IdFile = "quorate.journal-id";

    /// <summary>
    /// Recorded instead of an absolute path if the journal is in dataDir itself, so that the record stays valid when dataDir moves.
    /// </summary>
    private const string Here = ".";

    /// <summary>Throws an exception if the journal is not in dataLogDir; otherwise records dataLogDir.</summary>
    /// <param name="dataDir">The full path of the data folder.</param>
    /// <param name="dataLogDir">The full path of the journal's folder.</param>
    /// <exception cref="StartRefusedException">The journal is in another folder or lost. The message names the folders.</exception>
    public static void CheckAndRemember(string dataDir, string dataLogDir)
    {
        try
        {
            // With dataDir and dataLogDir swapped, the server would find none of its files, and would start with an empty tree.
            if (!HasSuperblock(dataDir) && HasSuperblock(dataLogDir))
                throw new StartRefusedException(
                    $"dataLogDir={dataLogDir} contains a superblock, but dataDir={dataDir} does not. If the two keys are swapped, "
                    + "swap them back. Otherwise choose another dataLogDir.");
            if (FindMismatch(NoJournalFolder(dataDir), dataLogDir) is { } problem)
                throw new StartRefusedException($"{problem} {Remedy(dataDir, dataLogDir)}");
            Remember(dataDir, dataLogDir);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new StartRefusedException(
                $"{LocationFile} in {dataDir} or {IdFile} in {dataLogDir} cannot be read or written: {e.Message} "
                + (DiskErrors.IsFull(e) ? DiskErrors.MakeRoom : "Check the device and the permissions of both files."), e);
        }
    }

    /// <summary>
    /// Returns <paramref name="folder"/>, or throws if it is a dataLogDir given in place of a dataDir. A dataLogDir has no superblock, so
    /// it would look like a data directory that has lost its term and vote.
    /// </summary>
    /// <exception cref="StartRefusedException">It is a dataLogDir.</exception>
    public static string NoJournalFolder(string folder) =>
        File.Exists(Path.Combine(folder, IdFile)) && !File.Exists(Path.Combine(folder, LocationFile)) && !HasSuperblock(folder)
        && (File.Exists(Path.Combine(folder, "tailmark")) || Directory.EnumerateFiles(folder, "journal-*").Any())
            ? throw new StartRefusedException($"{folder} contains only a journal, so it is a server's dataLogDir. Specify its dataDir.")
            : folder;

    /// <summary>
    /// Returns an error if the journal is not in the given directory; null if it is, or if nothing is recorded. Changes nothing.
    /// </summary>
    /// <param name="dataDir">The full path of the data folder.</param>
    /// <param name="dataLogDir">The full path of the folder to check.</param>
    public static string? FindMismatch(string dataDir, string dataLogDir)
    {
        if (Known(dataDir) is not var (id, folder) || Ids(dataLogDir).Contains(id))
            return null;
        return folder == dataLogDir
            ? $"This server's journal is no longer in {dataLogDir}."
            : $"This server's journal is in {folder}, not in {dataLogDir}.";
    }

    /// <summary>
    /// Returns an error message if the journal id in dataLogDir no longer matches the id recorded in dataDir; otherwise null. Called while
    /// the server is running.
    /// </summary>
    public static string? FindChanged(string dataDir, string dataLogDir) => FindMismatch(dataDir, dataLogDir) is null ? null
        : $"{IdFile} in {dataLogDir} no longer matches {LocationFile}, so a restart would fail. Leave the directories as they are, "
            + $"and run: rm {ShellText.Quoted(Path.Combine(dataDir, LocationFile))}";

    /// <summary>Whether two data folders refer to the same journal, so that one is a copy of the other.</summary>
    public static bool IsSame(string dataDir, string other) => Known(dataDir) is var (id, _) && id == Known(other)?.Id;

    private static string Remedy(string dataDir, string dataLogDir)
    {
        var folder = Known(dataDir)!.Value.Folder;
        var files = $"journal-*, tailmark and {IdFile}";
        return (folder == dataLogDir
                ? $"Mount the device, or put the files {files} back. If only {IdFile} is lost, delete {LocationFile} in dataDir. "
                : $"Set dataLogDir={folder}; or move the files {files} from there to {dataLogDir}. ")
            + "If that journal is permanently lost and other members have the data, start this member with an empty directory. "
            + $"Otherwise delete {Path.Combine(dataDir, LocationFile)} and start the server again. "
            + "Unless the directory has just been restored, the server then explains how to continue from its last snapshot.";
    }

    private static void Remember(string dataDir, string dataLogDir)
    {
        var known = Known(dataDir);
        var ids = Ids(dataLogDir);
        if (known is var (_, folder) && folder == dataLogDir)
            return;
        // Generate a new id if the journal has moved or has none. If dataDir has no record of a journal, keep an existing id: the journal
        // may belong to another server, which could not start if the id changed.
        if (known is not null || ids.Length == 0)
        {
            ids = [Guid.NewGuid().ToString("N"), .. known is var (id, _) ? [id] : Array.Empty<string>()];
            Write(Path.Combine(dataLogDir, IdFile), ids);
        }
        Write(Path.Combine(dataDir, LocationFile), [ids[0], dataLogDir == dataDir ? Here : dataLogDir]);
    }

    /// <summary>Returns the recorded id and folder of the journal; null if dataDir has no state or no record.</summary>
    private static (string Id, string Folder)? Known(string dataDir) =>
        HasSuperblock(dataDir) && Lines(Path.Combine(dataDir, LocationFile)) is [var id, var folder]
            ? (id, folder == Here ? dataDir : folder) : null;

    private static bool HasSuperblock(string folder) => File.Exists(Path.Combine(folder, "superblock"));

    private static string[] Ids(string dataLogDir) => Lines(Path.Combine(dataLogDir, IdFile));

    private static string[] Lines(string path)
    {
        try
        {
            return ConfigFiles.ReadText(path).Split(['\r', '\n'], StringSplitOptions.RemoveEmptyEntries);
        }
        catch (IOException e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            return [];
        }
    }

    private static void Write(string path, string[] lines)
    {
        // Replace the file in one step: after a power failure, a half-written id would look like that of another server.
        var draft = path + ".new";
        FileSync.WriteText(draft, string.Join('\n', lines) + "\n");
        FileSync.Rename(draft, path, replaces: true);
    }
}
