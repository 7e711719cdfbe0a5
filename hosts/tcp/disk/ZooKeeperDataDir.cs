namespace Quorate.Hosts.Tcp;

/// <summary>A new dataDir for a ZooKeeper server, filled by an export.</summary>
internal sealed class ZooKeeperDataDir
{
    private const string IdFile = "myid";

    private readonly string _snapshots;

    /// <summary>Checks the folder. Nothing is written before <see cref="Write"/>.</summary>
    /// <exception cref="StartRefusedException">The folder is not empty. A <c>myid</c> and lost+found are allowed.</exception>
    public ZooKeeperDataDir(string path)
    {
        FolderEntries.RefuseAsOutput(DataDir = Path.GetFullPath(path));
        _snapshots = Path.Combine(DataDir, "version-2");
        if (File.Exists(DataDir))
            throw new StartRefusedException($"{DataDir} is a file. Choose a new directory: --to DIR.");
        if (!Directory.Exists(DataDir))
            return;
        foreach (var name in Directory.EnumerateFileSystemEntries(DataDir).Select(Path.GetFileName))
            if (name is not (IdFile or "lost+found"))
                throw new StartRefusedException($"{DataDir} is not empty: it contains {name}. Choose a new directory: --to DIR.");
    }

    /// <summary>The full path of the folder.</summary>
    public string DataDir { get; }

    /// <summary>Writes the snapshot. The file gets its final name when it is complete and durable.</summary>
    /// <exception cref="IOException">The device may not have stored the file. The incomplete file is deleted.</exception>
    public void Write(FolderExport export)
    {
        FileSync.CreateFolder(_snapshots);
        // Mark the incomplete file with a prefix, not a suffix: ZooKeeper treats every file whose name starts with "snapshot" as a
        // snapshot.
        var part = Path.Combine(_snapshots, $"part.{export.SnapshotName}");
        try
        {
            using (var file = PrivateFiles.Open(part, FileMode.CreateNew, FileShare.Read))
            {
                FolderAccess.Inherit(part);
                for (var portion = export.Next(); !portion.IsEmpty; portion = export.Next())
                    file.Write(portion);
                FileSync.Flush(file.SafeFileHandle, part);
            }
            FileSync.Rename(part, Path.Combine(_snapshots, export.SnapshotName), replaces: false);
        }
        catch (Exception e) when (DiskErrors.IsFileError(e))
        {
            Array.ForEach([part, Path.Combine(_snapshots, export.SnapshotName)], SafePaths.Delete);
            SafePaths.InFolder(_snapshots, Directory.Delete);
            throw;
        }
    }
}
