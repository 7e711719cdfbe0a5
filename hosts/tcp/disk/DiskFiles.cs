using System.Diagnostics;

namespace Quorate.Hosts.Tcp;

/// <summary>
/// The files of a member, by name: superblock, tailmark, journal-000000000000002a, snapshot-0000000000000007 (numbers in hexadecimal). The
/// journal and the tail mark, which are flushed with every batch, are in the log folder if there is one. Files that recovery sets aside
/// have the same names in the subfolder set-aside of their folder.
/// </summary>
/// <remarks>
/// When a file is created or deleted, its folder is flushed before the request completes
/// (kernel/docs/design/storage.md#failed-disk-requests). The space of a journal segment is reserved when it is created. So a full disk is
/// reported before the segment is used, and its writes need no allocation. Older segments first give back what they have not used
/// (kernel/docs/design/storage.md#bounded-disk-use).
/// <para>
/// If the process has no file descriptor left, the disk has not failed: the request waits until there is one. Before the first
/// write it fails instead: recovery keeps its files open and no client has a descriptor to give back, so the start would never end.
/// </para>
/// <para>
/// After a failed flush, or a write that the device refused, every later change of any file fails. A file system that has lost its own
/// journal drops all pending writes, and then reports success for flushes that have nothing left to write.
/// </para>
/// </remarks>
internal sealed class DiskFiles(string dataFolder, string logFolder, long segmentBytes, TimeSpan slowFlush, ILogger log) : IDisk
{
    private const int EntryBytes = 1 + sizeof(ulong) + sizeof(long);

    private const FileShare Shared = FileShare.ReadWrite | FileShare.Delete;
    private const string SetAsideName = "set-aside", ManifestName = "manifest";
    private const int TriesPerLine = 200;

    /// <summary>
    /// How much allocated space a segment may keep beyond its length. Some is unavoidable, because file systems allocate whole blocks.
    /// </summary>
    private const int SpareBytesMax = 64 << 10;

    private static readonly TimeSpan DescriptorWait = TimeSpan.FromMilliseconds(50);

    private readonly ConcurrentDictionary<DiskFile, SafeFileHandle> _open = [];
    private readonly ConcurrentDictionary<DiskFile, long> _lengths = [];   // the known minimum length of each open file
    private readonly ConcurrentDictionary<ulong, DeletedFiles> _deletedByDevice = [];
    private readonly Lock _settingAside = new();   // several disk threads copy files into the same set-aside directory
    private volatile SegmentPadding? _padding;   // pads the newest journal segment
    private volatile Exception? _failedFlush;   // the first failure that may affect other files
    private volatile bool _hasWritten;

    /// <summary>
    /// The directories that this server has locked. No file is created while a different directory is at one of their paths (after an
    /// unmount, for example), because remounting the volume would hide that file.
    /// </summary>
    public DataFolder? Folders { get; init; }

    /// <summary>
    /// Checks that the page cache can be dropped, so that recovery reads what is really on disk. If it cannot, a new member only logs a
    /// warning, because it has nothing to recover yet.
    /// </summary>
    /// <exception cref="StartRefusedException">The page cache cannot be dropped, and there are files to recover.</exception>
    public void CheckCacheControl()
    {
        if (!OperatingSystem.IsLinux())
            return;
        using var folder = FileSync.OpenFolder(logFolder);
        try
        {
            FileSync.ForgetCached(folder, logFolder);
        }
        catch (IOException e)
        {
            if (Found(dataFolder, logFolder).Count > 0)
                throw new StartRefusedException($"{e.Message} The data is unchanged.", e);
            HostLog.Message(log, LogLevel.Warning, $"This server will not be able to restart. {e.Message}");
        }
    }

    public DiskOutcome Write(DiskFile file, long offset, IReadOnlyList<ReadOnlyMemory<byte>> buffers)
    {
        try
        {
            RefuseAfterFailure();
            _hasWritten = true;
            var handle = Open(file) ?? Create(file);
            if (buffers.Count == 1)
                RandomAccess.Write(handle, buffers[0].Span, offset);
            else
                RandomAccess.Write(handle, buffers, offset);
            var bytes = 0L;
            for (var i = 0; i < buffers.Count; i++)
                bytes += buffers[i].Length;
            _lengths[file] = Math.Max(_lengths.GetValueOrDefault(file), offset + bytes);
            if (_padding?.File == file)
                RandomAccess.Write(handle, _padding.After(offset, bytes), offset + bytes);
            return DiskOutcome.Done;
        }
        catch (Exception e) when (DiskErrors.IsFileError(e))
        {
            return ReportChange(file, "written", e);
        }
    }

    public DiskOutcome Read(DiskFile file, long offset, Span<byte> into, out int found)
    {
        found = 0;
        try
        {
            if (Open(file) is not { } handle)
                return DiskOutcome.Missing;
            while (found < into.Length && RandomAccess.Read(handle, into[found..], offset + found) is > 0 and var read)
                found += read;
            return DiskOutcome.Done;
        }
        catch (Exception e) when (DiskErrors.IsFileError(e))
        {
            var lacksDescriptors = DiskErrors.IsOutOfDescriptors(e);
            if (lacksDescriptors)
                Dispose();   // startup will fail, and the runtime needs descriptors to report the error
            var outcome = Report(file, "read", e);
            if (file.Kind == DiskFileKind.Journal && e is IOException && !lacksDescriptors)
                HostLog.RemountFirst(log, logFolder);
            return outcome;
        }
    }

    public DiskOutcome Flush(DiskFile file)
    {
        try
        {
            RefuseAfterFailure();
            // Open the file even if this process has not written to it: an earlier process may have left it unflushed.
            if (Open(file) is not { } handle)
                return DiskOutcome.Done;
            var begun = Stopwatch.GetTimestamp();
            FileSync.Flush(handle, PathOf(file));
            RefuseAfterFailure();   // a flush on another thread may have failed meanwhile
            var taken = Stopwatch.GetElapsedTime(begun);
            HostMeters.Flushes.Record(taken.TotalMilliseconds);
            if (taken >= slowFlush)
                HostLog.SlowFlush(log, PathOf(file), (long)taken.TotalMilliseconds);
            return DiskOutcome.Done;
        }
        catch (Exception e) when (DiskErrors.IsFileError(e))
        {
            return ReportChange(file, "flushed", e);
        }
    }

    public DiskOutcome Drop(DiskFile file)
    {
        try
        {
            RefuseAfterFailure();
            _lengths.TryRemove(file, out _);
            if (_open.TryRemove(file, out var handle) && (!_hasWritten || OperatingSystem.IsWindows()))
                handle.Dispose();
            try
            {
                WithDescriptor(PathOf(file), file.IsSetAside ? DeleteSetAside : FileSync.Delete);
            }
            finally
            {
                if (file.Kind is DiskFileKind.Journal or DiskFileKind.Snapshot && handle is { IsClosed: false })
                    DeletedOnDeviceOf(file).Add(handle);
                else
                    handle?.Dispose();
            }
            return DiskOutcome.Done;
        }
        catch (Exception e) when (DiskErrors.IsFileError(e))
        {
            return ReportChange(file, "deleted", e);
        }
    }

    public DiskOutcome SetAside(DiskFile file)
    {
        try
        {
            RefuseAfterFailure();
            var copy = file.ToSetAside();
            var mayChange = file.Kind is DiskFileKind.Superblock or DiskFileKind.TailMark;
            lock (_settingAside)
            {
                WithDescriptor(FolderOf(copy), FileSync.CreateFolder);
                WithDescriptor(PathOf(copy), path => FileSync.Copy(PathOf(file), path, mayChange));
            }
            return DiskOutcome.Done;
        }
        catch (Exception e) when (DiskErrors.IsFileError(e))
        {
            return ReportChange(file, "set aside", e);
        }
    }

    public DiskOutcome List(Arena into)
    {
        try
        {
            Encode(WithDescriptor(dataFolder, _ => FoundWithSetAside(dataFolder, logFolder)), into);
            return DiskOutcome.Done;
        }
        catch (Exception e) when (DiskErrors.IsFileError(e))
        {
            return Report(default, "listed", e);
        }
    }

    public void Dispose()
    {
        foreach (var handle in _open.Values)
            handle.Dispose();
        _open.Clear();
    }

    /// <summary>Encodes the given file list in the format of <see cref="IDisk.List"/>.</summary>
    public static void Encode(List<(DiskFile File, long Length)> files, Arena into)
    {
        foreach (var (file, length) in files)
        {
            var entry = into[into.Reserve(EntryBytes)];
            entry[0] = (byte)file.Kind;
            BinaryPrimitives.WriteUInt64LittleEndian(entry[1..], file.Number);
            BinaryPrimitives.WriteInt64LittleEndian(entry[(1 + sizeof(ulong))..], length);
        }
    }

    public static string NameOf(DiskFile file) => file.ToOriginal().Kind switch
    {
        DiskFileKind.Superblock => "superblock",
        DiskFileKind.TailMark => "tailmark",
        DiskFileKind.SetAsideManifest => ManifestName,
        DiskFileKind.Journal => string.Create(CultureInfo.InvariantCulture, $"journal-{file.Number:x16}"),
        _ => string.Create(CultureInfo.InvariantCulture, $"snapshot-{file.Number:x16}"),
    };

    /// <summary>Returns the path of an open file that another program has deleted or moved; null if there is none.</summary>
    /// <remarks>
    /// Writes to such a file still succeed, so no error reveals the loss. A concurrent <see cref="Drop"/> is not reported: it unregisters
    /// the handle before it deletes the file, and this method finishes by checking that the handle is still registered.
    /// </remarks>
    public string? FindLost() => FindOpen((file, _) => !File.Exists(PathOf(file)));

    /// <summary>
    /// Returns the path of an open file that another program has replaced; null if there is none. The server's writes would still go to the
    /// old file, and be lost. Snapshots are not checked: a finished snapshot is never written again, so replacing it with a copy loses
    /// nothing.
    /// </summary>
    public string? FindReplaced() =>
        FindOpen((file, handle) => file.Kind != DiskFileKind.Snapshot && FileStatus.IsReplaced(PathOf(file), handle.DangerousGetHandle()));

    /// <summary>
    /// Returns the path of an open file that another program has truncated; null if there is none. A later write restores the length of the
    /// newest segment, so that segment also counts as truncated if its first byte reads as zero.
    /// </summary>
    public string? FindTruncated() => FindOpen((file, handle) =>
    {
        try
        {
            var header = new byte[1];
            return _lengths.TryGetValue(file, out var length) && (RandomAccess.GetLength(handle) < length
                || (_padding?.File == file && RandomAccess.Read(handle, header, 0) > 0 && header[0] == 0));
        }
        catch (ObjectDisposedException)
        {
            return false;
        }
    });

    private string? FindOpen(Func<DiskFile, SafeFileHandle, bool> matches) => _open
        .Where(it => !it.Key.IsSetAside && matches(it.Key, it.Value) && _open.GetValueOrDefault(it.Key) == it.Value)
        .Select(it => PathOf(it.Key)).Max(StringComparer.Ordinal);

    /// <summary>Parses the given file name; null if it is not the name of one of a member's data files.</summary>
    public static DiskFile? FileOf(string name) => name.Split('-') switch
    {
        ["superblock"] => new DiskFile(DiskFileKind.Superblock, 0),
        ["tailmark"] => new DiskFile(DiskFileKind.TailMark, 0),
        [var kind and ("journal" or "snapshot"), { Length: 16 } digits]
            when ulong.TryParse(digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var number) =>
            new DiskFile(kind == "journal" ? DiskFileKind.Journal : DiskFileKind.Snapshot, number),
        _ => null,
    };

    private SafeFileHandle? Open(DiskFile file)
    {
        if (_open.TryGetValue(file, out var handle))
            return handle;
        var path = PathOf(file);
        try
        {
            handle = WithDescriptor(path, static path => PrivateFiles.Open(path, FileMode.Open, Shared).SafeFileHandle);
        }
        catch (IOException e) when (e is FileNotFoundException || (e is DirectoryNotFoundException && file.IsSetAside))
        {
            return null;   // Catch the exception instead of calling File.Exists, which also returns false for an inaccessible file.
        }
        // Drop the file's cached pages, which may hold data that an earlier process failed to flush. Snapshots keep their cached pages:
        // they are large, and were flushed before the superblock referred to them.
        if (file.Kind != DiskFileKind.Snapshot)
            FileSync.ForgetCached(handle, path);
        (_open[file], _lengths[file]) = (handle, RandomAccess.GetLength(handle));
        return handle;
    }

    private SafeFileHandle Create(DiskFile file)
    {
        if (Folders?.FindLost() is { } problem)
            throw DiskErrors.WrongPlace(problem);
        DeletedOnDeviceOf(file).CloseAll();   // frees the space of deleted files, which the new file may need
        if (file.Kind == DiskFileKind.Journal)
            ReleaseReserved();
        if (file.IsSetAside)
            WithDescriptor(FolderOf(file), FileSync.CreateFolder);
        var reserved = file.Kind == DiskFileKind.Journal ? segmentBytes : 0;
        var handle = WithDescriptor(PathOf(file), path => PrivateFiles.Open(path, FileMode.CreateNew, Shared, reserved).SafeFileHandle);
        _open[file] = handle;
        WithDescriptor(PathOf(file), static path => FolderAccess.Inherit(path));
        if (file.Kind == DiskFileKind.Journal)
            _padding = new(file, segmentBytes);
        WithDescriptor(FolderOf(file), FileSync.FlushFolder);
        return handle;
    }

    /// <summary>
    /// Returns the deletion queue for a file's device. It is per device, so that the journal never waits for the snapshot disk.
    /// </summary>
    private DeletedFiles DeletedOnDeviceOf(DiskFile file)
    {
        var device = FileStatus.Of(FolderOf(file.ToOriginal()))?.Identity.Device ?? 0;
        return _deletedByDevice.GetOrAdd(device, static _ => new());
    }

    /// <summary>
    /// Frees the unused preallocated blocks past the end of each open segment. That includes segments written before the last restart,
    /// because recovery has opened them.
    /// </summary>
    private void ReleaseReserved()
    {
        foreach (var (file, handle) in _open)
        {
            if (file.Kind != DiskFileKind.Journal)
                continue;
            var length = RandomAccess.GetLength(handle);
            var allocated = DiskSpace.OfFile(PathOf(file)) ?? long.MaxValue;
            if (allocated > length + SpareBytesMax)
                RandomAccess.SetLength(handle, length);
        }
    }

    private void WithDescriptor(string path, Action<string> act) => WithDescriptor(path, path =>
    {
        act(path);
        return true;
    });

    /// <summary>
    /// Calls <paramref name="act"/>, which opens a file, and retries while the process is out of file descriptors. Before the first write
    /// to disk, it throws instead of retrying.
    /// </summary>
    private T WithDescriptor<T>(string path, Func<string, T> act)
    {
        for (var tries = 0; ; tries++)
        {
            try
            {
                return act(path);
            }
            catch (IOException e) when (_hasWritten && DiskErrors.IsOutOfDescriptors(e))
            {
                if (tries % TriesPerLine == 0)
                    HostLog.NoDescriptor(log, path, e.Message);
                Thread.Sleep(DescriptorWait);
            }
        }
    }

    /// <summary>Returns the member's files in both folders, sorted by kind and number.</summary>
    public static List<(DiskFile File, long Length)> Found(string dataFolder, string logFolder)
    {
        var found = new List<(DiskFile, long)>();
        foreach (var folder in dataFolder == logFolder ? [dataFolder] : (string[])[dataFolder, logFolder])
            foreach (var path in Directory.EnumerateFileSystemEntries(folder))
                if (FileOf(Path.GetFileName(path)) is { } file && FolderOf(file, dataFolder, logFolder) == folder)
                    found.Add((file, LengthOf(path)));
        found.Sort(static (a, b) => (a.Item1.Kind, a.Item1.Number).CompareTo((b.Item1.Kind, b.Item1.Number)));
        return found;
    }

    /// <summary>Returns the member's files, followed by those that are set aside.</summary>
    public static List<(DiskFile File, long Length)> FoundWithSetAside(string dataFolder, string logFolder)
    {
        var found = Found(dataFolder, logFolder);
        foreach (var parent in dataFolder == logFolder ? [dataFolder] : (string[])[dataFolder, logFolder])
            foreach (var folder in Directory.EnumerateDirectories(parent, SetAsideName))
                foreach (var path in Directory.EnumerateFiles(folder))
                    if (SetAsideFileOf(Path.GetFileName(path)) is { } file && PathOf(file, dataFolder, logFolder) == path)
                        found.Add((file, LengthOf(path)));
        return found;
    }

    /// <summary>Returns the set-aside subdirectories that exist in either directory.</summary>
    public static List<string> SetAsideFolders(string dataFolder, string logFolder) =>
        [.. new[] { dataFolder, logFolder }.Distinct().Select(static it => Path.Combine(it, SetAsideName)).Where(Directory.Exists)];

    /// <summary>
    /// Returns the directory of the journal that belongs to <paramref name="dataFolder"/>. For a set-aside directory, that is the log
    /// directory's own set-aside subdirectory if it exists, so that set-aside files are not mixed with the live journal.
    /// </summary>
    public static string LogFolderBeside(string dataFolder, string logFolder)
    {
        if (new DirectoryInfo(dataFolder).Name != SetAsideName)
            return logFolder;
        var copy = Path.Combine(logFolder, SetAsideName);
        return Directory.Exists(copy) ? copy : logFolder;
    }

    private static DiskFile? SetAsideFileOf(string name) =>
        name == ManifestName ? new(DiskFileKind.SetAsideManifest, 0) : FileOf(name)?.ToSetAside();

    // Resolve symbolic links, because a link's own length would make the file look truncated. Throws for a dangling link or a directory.
    private static long LengthOf(string path) =>
        new FileInfo(File.ResolveLinkTarget(path, returnFinalTarget: true)?.FullName ?? path).Length;

    /// <summary>Deletes a set-aside file, and its directory once that is empty. The operator may already have deleted them.</summary>
    private static void DeleteSetAside(string path)
    {
        var folder = Path.GetDirectoryName(path)!;
        if (!Directory.Exists(folder))
            return;
        FileSync.Delete(path);
        if (!Directory.EnumerateFileSystemEntries(folder).Any())
            SafePaths.InFolder(folder, Directory.Delete);
    }

    public static string PathOf(DiskFile file, string dataFolder, string logFolder) =>
        Path.Combine(FolderOf(file, dataFolder, logFolder), NameOf(file));

    private static string FolderOf(DiskFile file, string dataFolder, string logFolder)
    {
        var folder = file.ToOriginal().Kind is DiskFileKind.Journal or DiskFileKind.TailMark ? logFolder : dataFolder;
        return file.IsSetAside ? Path.Combine(folder, SetAsideName) : folder;
    }

    private string FolderOf(DiskFile file) => FolderOf(file, dataFolder, logFolder);

    /// <summary>Returns a file's path, or the data directory if <paramref name="file"/> is the default value.</summary>
    public string PathOrFolder(DiskFile file) => file.Kind == 0 ? dataFolder : PathOf(file);

    private string PathOf(DiskFile file) => PathOf(file, dataFolder, logFolder);

    /// <summary>
    /// Why all further disk changes are rejected; null if they are allowed. A failed snapshot alone does not stop the server.
    /// </summary>
    public string? Failure => _failedFlush?.Message;

    private void RefuseAfterFailure()
    {
        if (_failedFlush is not null)
            throw new IOException(
                $"an earlier flush failed, so later writes cannot be trusted: {_failedFlush.Message}", _failedFlush.HResult);
    }

    private DiskOutcome ReportChange(DiskFile file, string verb, Exception problem)
    {
        if (problem is FlushFailedException || !DiskErrors.AffectsOneFile(problem))
            _failedFlush ??= problem;
        return Report(file, verb, problem);
    }

    private DiskOutcome Report(DiskFile file, string verb, Exception problem)
    {
        HostLog.DiskTrouble(log, PathOrFolder(file), verb, DiskErrors.Describe(problem));
        return DiskErrors.IsFull(problem) ? DiskOutcome.Full
            : problem is UnauthorizedAccessException ? DiskOutcome.Denied : DiskOutcome.Failed;
    }
}
