using System.Buffers.Binary;
using System.Diagnostics;
using System.Globalization;
using Microsoft.Extensions.Logging;
using Microsoft.Win32.SafeHandles;

namespace Quorate.Hosts.Tcp;

/// <summary>
/// The files of a member, by name: superblock, tailmark, journal-000000000000002a, snapshot-0000000000000007 (numbers in hexadecimal). The
/// journal and the tail mark, which are flushed with every batch, are in the log folder if there is one.
/// </summary>
/// <remarks>
/// When a file is created or deleted, its folder is flushed before the request completes (kernel/docs/design.md#failed-disk-requests). The
/// space of a journal segment is reserved when it is created. So a full disk is reported before the segment is used, and its writes need no
/// allocation. Older segments first give back what they have not used (kernel/docs/design.md#bounded-disk-use).
/// <para>
/// If the process has no file descriptor left, the disk has not failed: the request waits until there is one.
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
    private const int TriesPerLine = 200;

    /// <summary>The space beyond its length that a segment may keep, because a file system rounds up to its blocks.</summary>
    private const int SpareBytesMax = 64 << 10;

    private static readonly TimeSpan DescriptorWait = TimeSpan.FromMilliseconds(50);

    private readonly Dictionary<DiskFile, SafeFileHandle> _open = [];
    private SegmentPadding? _padding;   // of the newest segment
    private Exception? _failedFlush;   // the first failure that may affect other files

    public DiskOutcome Write(DiskFile file, long offset, IReadOnlyList<ReadOnlyMemory<byte>> buffers)
    {
        try
        {
            RefuseAfterFailure();
            var handle = Open(file) ?? Create(file);
            if (buffers.Count == 1)
                RandomAccess.Write(handle, buffers[0].Span, offset);
            else
                RandomAccess.Write(handle, buffers, offset);
            if (_padding?.File == file)
                Pad(handle, _padding, offset, buffers);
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
            var outcome = Report(file, "read", e);
            if (file.Kind == DiskFileKind.Journal && e is IOException)
                HostLog.RemountFirst(log, logFolder);
            return outcome;
        }
    }

    public DiskOutcome Flush(DiskFile file)
    {
        try
        {
            RefuseAfterFailure();
            // A file without a handle was not written since the start. It needs no flush, unless an earlier process left it unflushed.
            if (Open(file) is not { } handle)
                return DiskOutcome.Done;
            var begun = Stopwatch.GetTimestamp();
            FileSync.Flush(handle, PathOf(file));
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
            if (_open.Remove(file, out var handle))
                handle.Dispose();
            WithDescriptor(PathOf(file), FileSync.Delete);
            return DiskOutcome.Done;
        }
        catch (Exception e) when (DiskErrors.IsFileError(e))
        {
            return ReportChange(file, "deleted", e);
        }
    }

    public DiskOutcome List(Arena into)
    {
        try
        {
            foreach (var (file, length) in WithDescriptor(dataFolder, _ => Found(dataFolder, logFolder)))
            {
                var entry = into[into.Reserve(EntryBytes)];
                entry[0] = (byte)file.Kind;
                BinaryPrimitives.WriteUInt64LittleEndian(entry[1..], file.Number);
                BinaryPrimitives.WriteInt64LittleEndian(entry[(1 + sizeof(ulong))..], length);
            }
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

    /// <summary>Returns the name of a file in its folder.</summary>
    public static string NameOf(DiskFile file) => file.Kind switch
    {
        DiskFileKind.Superblock => "superblock",
        DiskFileKind.TailMark => "tailmark",
        DiskFileKind.Journal => string.Create(CultureInfo.InvariantCulture, $"journal-{file.Number:x16}"),
        _ => string.Create(CultureInfo.InvariantCulture, $"snapshot-{file.Number:x16}"),
    };

    /// <summary>Returns the file with a name; null if it is not a file of a member.</summary>
    public static DiskFile? FileOf(string name)
    {
        if (name == "superblock")
            return new(DiskFileKind.Superblock, 0);
        if (name == "tailmark")
            return new(DiskFileKind.TailMark, 0);
        var dash = name.IndexOf('-', StringComparison.Ordinal);
        if (dash < 0 || name.Length - dash != 17
            || !ulong.TryParse(name.AsSpan(dash + 1), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var number))
            return null;
        return name[..dash] switch
        {
            "journal" => new(DiskFileKind.Journal, number),
            "snapshot" => new(DiskFileKind.Snapshot, number),
            _ => null,
        };
    }

    private SafeFileHandle? Open(DiskFile file)
    {
        if (_open.TryGetValue(file, out var handle))
            return handle;
        var path = PathOf(file);
        if (!File.Exists(path))
            return null;
        handle = WithDescriptor(path, static path => File.OpenHandle(path, FileMode.Open, FileAccess.ReadWrite, Shared));
        // The page cache may contain data that an earlier process could not flush. A snapshot may be read from it: it is large, and was
        // flushed before the superblock referred to it.
        if (file.Kind != DiskFileKind.Snapshot)
            FileSync.ForgetCached(handle, path);
        _open.Add(file, handle);
        return handle;
    }

    private SafeFileHandle Create(DiskFile file)
    {
        if (file.Kind == DiskFileKind.Journal)
            ReleaseReserved();
        var reserved = file.Kind == DiskFileKind.Journal ? segmentBytes : 0;
        var handle = WithDescriptor(
            PathOf(file), path => new FileStream(path, PrivateFiles.Options(FileMode.CreateNew, Shared, reserved)).SafeFileHandle);
        _open.Add(file, handle);
        if (file.Kind == DiskFileKind.Journal)
            _padding = new(file, segmentBytes);
        WithDescriptor(FolderOf(file.Kind), FileSync.FlushFolder);
        return handle;
    }

    /// <summary>
    /// Frees the blocks behind the end of each segment, which is never written again. Recovery has opened those of earlier processes.
    /// </summary>
    private void ReleaseReserved()
    {
        foreach (var (file, handle) in _open)
            if (file.Kind == DiskFileKind.Journal && RandomAccess.GetLength(handle) is var length
                && (DiskSpace.OfFile(PathOf(file)) ?? long.MaxValue) > length + SpareBytesMax)
                RandomAccess.SetLength(handle, length);
    }

    private static void Pad(SafeFileHandle handle, SegmentPadding padding, long offset, IReadOnlyList<ReadOnlyMemory<byte>> written)
    {
        var bytes = 0L;
        for (var i = 0; i < written.Count; i++)
            bytes += written[i].Length;
        RandomAccess.Write(handle, padding.After(offset, bytes), offset + bytes);
    }

    private void WithDescriptor(string path, Action<string> act) => WithDescriptor(path, path =>
    {
        act(path);
        return true;
    });

    /// <summary>Calls a function that needs a new file descriptor. Waits if there is none.</summary>
    private T WithDescriptor<T>(string path, Func<string, T> act)
    {
        for (var tries = 0; ; tries++)
        {
            try
            {
                return act(path);
            }
            catch (IOException e) when (DiskErrors.IsOutOfDescriptors(e))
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
            foreach (var info in new DirectoryInfo(folder).EnumerateFiles())
                if (FileOf(info.Name) is { } file && (IsInLogFolder(file.Kind) ? logFolder : dataFolder) == folder)
                    found.Add((file, info.Length));
        found.Sort(static (a, b) => (a.Item1.Kind, a.Item1.Number).CompareTo((b.Item1.Kind, b.Item1.Number)));
        return found;
    }

    /// <summary>Returns the path of a file.</summary>
    public static string PathOf(DiskFile file, string dataFolder, string logFolder) =>
        Path.Combine(IsInLogFolder(file.Kind) ? logFolder : dataFolder, NameOf(file));

    private static bool IsInLogFolder(DiskFileKind kind) => kind is DiskFileKind.Journal or DiskFileKind.TailMark;

    private string FolderOf(DiskFileKind kind) => IsInLogFolder(kind) ? logFolder : dataFolder;

    private string PathOf(DiskFile file) => PathOf(file, dataFolder, logFolder);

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
        HostLog.DiskTrouble(log, file.Kind == 0 ? dataFolder : PathOf(file), verb, DiskErrors.Describe(problem));
        return DiskErrors.IsFull(problem) ? DiskOutcome.Full : DiskOutcome.Failed;
    }
}
