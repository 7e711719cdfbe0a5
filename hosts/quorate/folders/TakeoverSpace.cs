namespace Quorate.Cli;

/// <summary>The disk space that a takeover needs. A lack of it must show while ZooKeeper still serves.</summary>
internal static class TakeoverSpace
{
    /// <summary>Covers the superblock and the other small files.</summary>
    private const long SpareBytes = 1 << 20;

    /// <summary>Returns an error if the files that the importer has yet to write do not fit; otherwise null.</summary>
    /// <param name="options">The member's options.</param>
    /// <param name="snapshotBytes">An estimate of the size of a snapshot.</param>
    public static string? FindShortage(ServerOptions options, long snapshotBytes)
    {
        var dataDir = options.DataDir;
        var dataLogDir = options.DataLogDir ?? dataDir;
        var written = DiskFiles.Found(dataDir, dataLogDir).ConvertAll(static found => found.File.Kind);
        // A snapshot is deleted only after the next one is complete.
        var forSnapshots = SpareBytes + snapshotBytes * (written.Contains(DiskFileKind.Snapshot) ? 1 : 2);
        var forJournal = SpareBytes + (written.Contains(DiskFileKind.Journal) ? 0 : options.Settings.SegmentBytes);
        if (FileStatus.Of(dataDir)?.Identity.Device == FileStatus.Of(dataLogDir)?.Identity.Device)
            return Check(dataDir, forSnapshots + forJournal);
        return Check(dataDir, forSnapshots) ?? Check(dataLogDir, forJournal);
    }

    /// <summary>Throws if <see cref="FindShortage"/> finds a shortage.</summary>
    /// <exception cref="StartRefusedException">The files do not fit.</exception>
    public static void Require(ServerOptions options, long snapshotBytes)
    {
        if (FindShortage(options, snapshotBytes) is { } shortage)
            throw new StartRefusedException(shortage);
    }

    private static string? Check(string folder, long needed)
    {
        if (FolderAccess.FreeBytes(folder) is not { } free || free >= needed)
            return null;
        return $"The takeover needs {Wording.Bytes(needed)} in {folder}, but only {Wording.Bytes(free)} is free. "
            + "Free up disk space, and keep ZooKeeper running.";
    }
}
