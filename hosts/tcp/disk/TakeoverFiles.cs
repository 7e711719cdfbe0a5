namespace Quorate.Hosts.Tcp;

/// <summary>
/// The marker files in a data directory that record the progress of a takeover from ZooKeeper (kernel/docs/design/takeover.md).
/// </summary>
internal sealed class TakeoverFiles(string dataDir, string dataLogDir)
{
    private const string CaughtUp = "caught up";
    private const string RetirementNotice = "Quorate has replaced ZooKeeper here. This file keeps ZooKeeper from starting.\n";

    /// <summary>While this file exists, the folder is only a copy of ZooKeeper's, and may be incomplete.</summary>
    private readonly string _following = Path.Combine(dataDir, "quorate.following");

    /// <summary>The file that records the zxid of the last transaction imported from ZooKeeper.</summary>
    private readonly string _taken = Path.Combine(dataDir, "quorate.taken-over");

    /// <summary>The path of the trigger file. Creating it tells <c>quorate import --follow</c> to take over from ZooKeeper.</summary>
    public string Command { get; } = Path.Combine(dataDir, "quorate.take-over");

    /// <summary>Whether the directory is still only a copy of ZooKeeper's data, because the takeover has not been committed.</summary>
    public bool IsFollowing => File.Exists(_following);

    /// <summary>Whether this member has taken over from ZooKeeper, so that its data is authoritative rather than a copy.</summary>
    public bool IsTakenOver => File.Exists(_taken) && !IsFollowing;

    /// <summary>
    /// Whether <c>quorate import --follow</c> is running, and has reached the end of ZooKeeper's logs since its last import.
    /// </summary>
    public bool IsCaughtUp => FolderHolder.Of(dataDir) is not null && IsFollowing && ConfigFiles.ReadText(_following) == CaughtUp;

    /// <summary>
    /// The last transaction imported from the ZooKeeper that used these directories; null if the data came from elsewhere, such as the
    /// source of <c>import --to</c>.
    /// </summary>
    public Zxid? Imported =>
        File.Exists(_taken) && long.TryParse(ConfigFiles.ReadText(_taken), CultureInfo.InvariantCulture, out var zxid) ? new(zxid) : null;

    /// <summary>Whether <see cref="RetireZooKeeper"/> has nothing left to do.</summary>
    public bool IsZooKeeperRetired => ZooKeeperPaths.All(File.Exists);

    private IEnumerable<string> ZooKeeperPaths =>
        new[] { dataDir, dataLogDir }.Select(static folder => Path.Combine(folder, FolderEntries.ZooKeeperName));

    /// <summary>
    /// Prepares the locked data directory for an import, by deleting the files left by an earlier <c>quorate import --follow</c>.
    /// </summary>
    /// <exception cref="StartRefusedException">The directory holds Quorate data that is not just a copy of ZooKeeper's.</exception>
    public void BeginImport()
    {
        var found = DiskFiles.Found(dataDir, dataLogDir);
        if (!IsFollowing)
        {
            if (found.Count > 0)
                throw new StartRefusedException($"{dataDir} already contains Quorate data. If it is out of date, "
                    + "move everything but myid and version-2 out of the directory. Otherwise use quorate serve.");
            FileSync.Delete(Command);
            FileSync.WriteText(_following, "");
        }
        RecordProgress("");
        foreach (var (file, _) in found)
            FileSync.Delete(DiskFiles.PathOf(file, dataDir, dataLogDir));
    }

    /// <summary>Records that the follower has reached the end of ZooKeeper's logs.</summary>
    public void RecordCaughtUp() => RecordProgress(CaughtUp);

    /// <summary>Commits the takeover. The data must be durable, and the member must not have voted or served yet.</summary>
    public void Commit(Zxid last)
    {
        FileSync.WriteText(_taken, last.Value.ToString(CultureInfo.InvariantCulture));
        FileSync.Delete(_following);
        SafePaths.Delete(Command);
    }

    /// <summary>
    /// Checks that ZooKeeper has no writes that Quorate is missing. Call it after binding the server's ports, so that ZooKeeper cannot
    /// start on them and accept writes after the check.
    /// </summary>
    /// <exception cref="StartRefusedException">The takeover is not complete, or ZooKeeper has taken writes since.</exception>
    public void RefuseOutdated()
    {
        if (IsFollowing)
            throw new StartRefusedException($"{dataDir} is only a copy of ZooKeeper's data. Continue with quorate import --follow.");
        if (Imported is not { } imported || !ZooKeeperFiles.AreIn(dataDir))
            return;
        var last = new ZooKeeperFiles(dataDir, ZooKeeperFiles.AreIn(dataLogDir) ? dataLogDir : dataDir).History(after: imported).Last;
        if (last > imported)
            throw new StartRefusedException(
                $"ZooKeeper ran on {dataDir} after the import and wrote up to zxid {last}. Quorate does not have these writes. "
                + "To keep ZooKeeper's data, move everything but myid and version-2 out of every member's directories. "
                + "To keep Quorate's data and lose these writes, move version-2 away.");
    }

    /// <summary>
    /// Renames each version-2 and leaves a regular file in its place, so that ZooKeeper can start neither on its old data nor empty.
    /// </summary>
    /// <exception cref="StartRefusedException">ZooKeeper has taken writes since the import.</exception>
    /// <exception cref="IOException">A directory cannot be renamed, or a file cannot be created.</exception>
    public void RetireZooKeeper()
    {
        RefuseOutdated();
        foreach (var path in ZooKeeperPaths.Where(static path => !File.Exists(path)))
        {
            if (Path.Exists(path))
                FileSync.RenameFolder(path, UnusedName($"{path}.imported"));
            FileSync.WriteText(path, RetirementNotice);
        }
    }

    private static string UnusedName(string path) =>
        Enumerable.Range(2, int.MaxValue - 2).Select(number => $"{path}-{number}").Prepend(path).First(static it => !Path.Exists(it));

    /// <summary>
    /// Overwrites quorate.following in place. If the file were missing even briefly, an incomplete copy could pass for live data.
    /// </summary>
    private void RecordProgress(string progress) => SafePaths.At(_following, file => File.WriteAllText(file, progress));
}
