namespace Quorate.Hosts.Tcp;

/// <summary>
/// A member's files, read-only. Requests that would change a file fail. An error in reading throws <see cref="StartRefusedException"/>, so
/// that no command reports it as corruption.
/// </summary>
internal sealed class ReadOnlyFiles(string dataFolder, string logFolder) : IDisk
{
    private readonly string _logFolder = DiskFiles.LogFolderBeside(dataFolder, logFolder);

    /// <summary>The files with their lengths, sorted by kind and number.</summary>
    /// <exception cref="StartRefusedException">The files cannot be listed.</exception>
    public List<(DiskFile File, long Length)> Found => Listing(DiskFiles.Found);

    /// <summary>
    /// An error message that says where the journal was recorded to be, if it is not in the log directory; otherwise null.
    /// </summary>
    public string? JournalElsewhere => JournalLocation.FindMismatch(Path.GetFullPath(dataFolder), Path.GetFullPath(_logFolder));

    /// <summary>Opens a file.</summary>
    /// <exception cref="IOException">The file cannot be opened.</exception>
    /// <exception cref="UnauthorizedAccessException">Access to the file is denied.</exception>
    public FileStream Open(DiskFile file) => SafePaths.OpenRead(DiskFiles.PathOf(file, dataFolder, _logFolder));

    public DiskOutcome Read(DiskFile file, long offset, Span<byte> into, out int found)
    {
        found = 0;
        try
        {
            using var stream = Open(file);
            stream.Position = offset;
            found = stream.ReadAtLeast(into, into.Length, throwOnEndOfStream: false);
            return DiskOutcome.Done;
        }
        catch (FileNotFoundException)
        {
            return DiskOutcome.Missing;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw Unreadable(DiskFiles.PathOf(file, dataFolder, _logFolder), e);
        }
    }

    public DiskOutcome List(Arena into)
    {
        DiskFiles.Encode(Listing(DiskFiles.FoundWithSetAside), into);
        return DiskOutcome.Done;
    }

    public void Dispose()
    {
    }

    private List<(DiskFile File, long Length)> Listing(Func<string, string, List<(DiskFile File, long Length)>> list)
    {
        try
        {
            foreach (var folder in ((string[])[dataFolder, _logFolder]).Where(Directory.Exists))
                FolderEntries.RefuseLinks(folder);
            return list(dataFolder, _logFolder);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw Unreadable(dataFolder, e);
        }
    }

    /// <summary>
    /// Whether the given directory exists. Throws if it is inaccessible, a case that <see cref="Directory.Exists"/> can report as missing.
    /// </summary>
    /// <exception cref="StartRefusedException">This user may not read the folder, or one above it.</exception>
    public static bool FolderExists(string folder)
    {
        try
        {
            _ = Directory.GetFileSystemEntries(folder);
            return true;
        }
        catch (IOException) when (!Directory.Exists(folder))
        {
            return false;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw Unreadable(folder, e);
        }
    }

    /// <summary>Creates the error, including a remedy, for a server file or directory that a command cannot read.</summary>
    public static StartRefusedException Unreadable(string path, Exception problem) => new(
        $"{path} cannot be read: {problem.Message} " + (problem is UnauthorizedAccessException
            ? "Run the command as the server's user, or as root: sudo quorate ..." : "Check the device and the system log."),
        problem);
}
