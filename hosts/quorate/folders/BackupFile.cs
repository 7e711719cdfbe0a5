using Microsoft.Win32.SafeHandles;

namespace Quorate.Cli;

/// <summary>A new backup file. It is written under a temporary name, flushed, read again completely, and then renamed.</summary>
/// <remarks>The file contains session passwords and the data of clients, so only its owner can read it.</remarks>
internal sealed class BackupFile : IDisk
{
    private const int HeaderBytes = BackupReader.HeaderBytes;
    private const int CopyBytes = 1 << 20, Busy = 16;   // Busy is the errno value EBUSY.

    private readonly Guid _id = Guid.NewGuid();
    private readonly string _path;
    private readonly bool _replaces;
    private readonly SafeFileHandle _handle;
    private bool _isFinished;

    /// <summary>Creates the file under its temporary name.</summary>
    /// <param name="path">The final name.</param>
    /// <param name="replaces">Whether an existing file may be replaced.</param>
    /// <exception cref="StartRefusedException">The file exists already, or cannot be created.</exception>
    public BackupFile(string path, bool replaces)
    {
        _path = Path.GetFullPath(path);
        _replaces = replaces;
        FolderEntries.RefuseAsOutput(_path);
        if (Directory.Exists(_path))
            throw new StartRefusedException($"{_path} is a directory. Specify a file name: --to FILE.");
        if (!Directory.Exists(Path.GetDirectoryName(_path)))
            throw new StartRefusedException($"{_path} cannot be created: the directory {Path.GetDirectoryName(_path)} does not exist.");
        if (!replaces && File.Exists(_path))
            throw new StartRefusedException($"{_path} already exists. Choose another name, or use --force to overwrite it.");
        try
        {
            DeleteAbandonedParts();
            _handle = PrivateFiles.Open(PartPath, FileMode.CreateNew, FileShare.ReadWrite | FileShare.Delete).SafeFileHandle;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new StartRefusedException($"{_path} cannot be written: {e.Message}", e);
        }
    }

    /// <summary>The temporary name. It is unique, because concurrent commands, even on different machines, must not share it.</summary>
    private string PartPath => $"{_path}.{_id:N}.part";

    /// <summary>Reads a backup.</summary>
    /// <param name="path">The file or pipe; - for standard input.</param>
    /// <param name="header">A backup header to prepend, if the file is a running member's raw snapshot, which has none.</param>
    /// <exception cref="StartRefusedException">The file cannot be read.</exception>
    public static BackupReader Read(string path, byte[]? header = null)
    {
        try
        {
            using var file = Terminal.OpenInput(path == BackupPipe.Standard ? null : path);
            var reading = new BackupReader();
            if (header is not null)
                reading.Give(header);
            var buffer = new byte[CopyBytes];
            while (reading.Wanted > 0)
            {
                // Grow the buffer only as data arrives, rather than trusting a length in the file.
                var filled = 0;
                while (filled < reading.Wanted)
                {
                    var read = file.Read(buffer, filled, Math.Min(reading.Wanted, buffer.Length) - filled);
                    if (read == 0)
                        break;
                    filled += read;
                    if (filled == buffer.Length)
                        Array.Resize(ref buffer, (int)Math.Min(Array.MaxLength, 2L * filled));
                }
                reading.Give(buffer.AsSpan(0, filled));
            }
            return reading;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new StartRefusedException($"{path} cannot be read: {e.Message}", e);
        }
    }

    public void WriteHeader(ReadOnlySpan<byte> header) => RandomAccess.Write(_handle, header, 0);

    /// <summary>Copies an existing snapshot file.</summary>
    public void CopySnapshot(string path)
    {
        using var source = SafePaths.OpenRead(path);
        var buffer = new byte[CopyBytes];
        for (long at = 0; source.Read(buffer) is > 0 and var read; at += read)
            RandomAccess.Write(_handle, buffer.AsSpan(0, read), HeaderBytes + at);
    }

    /// <summary>Flushes the temporary file, verifies it by reading it back, and renames it to its final name.</summary>
    /// <exception cref="StartRefusedException">The content fails its check, or another file has the name.</exception>
    public BackupSummary Finish()
    {
        FileSync.Flush(_handle, PartPath);
        // Try to evict the file from the page cache, so that verification reads from disk. If that fails, verifying the cached copy is
        // enough, because the flush succeeded.
        _ = FileSync.TryForgetCached(_handle, out _);
        var reading = Read(PartPath);
        if (reading.Summary is not { } summary)
            throw new StartRefusedException($"The new backup was deleted because it could not be restored: {reading.Refusal}");
        try
        {
            FileSync.Rename(PartPath, _path, _replaces);
        }
        catch (IOException e) when (e.HResult == Busy)
        {
            throw new StartRefusedException(
                $"{_path} is a mount point and cannot be replaced. Mount its parent directory instead, or use: --to - > FILE", e);
        }
        _isFinished = true;
        return summary;
    }

    public DiskOutcome Write(DiskFile file, long offset, IReadOnlyList<ReadOnlyMemory<byte>> buffers)
    {
        RandomAccess.Write(_handle, buffers, HeaderBytes + offset);
        return DiskOutcome.Done;
    }

    public DiskOutcome Flush(DiskFile file)
    {
        FileSync.Flush(_handle, PartPath);
        return DiskOutcome.Done;
    }

    public DiskOutcome Read(DiskFile file, long offset, Span<byte> into, out int found) => throw new NotSupportedException();

    public void Dispose()
    {
        _handle.Dispose();
        if (!_isFinished)
            SafePaths.Delete(PartPath);
    }

    /// <summary>
    /// Deletes temporary .part files, older than an hour, that killed backup commands left behind for the same target path.
    /// </summary>
    private void DeleteAbandonedParts()
    {
        try
        {
            foreach (var part in new FileInfo(_path).Directory!.GetFiles("*.part"))
                if (Regex.IsMatch(part.FullName, $@"^{Regex.Escape(_path)}\.[0-9a-f]{{32}}\.part\z")
                    && part.LastWriteTimeUtc < DateTime.UtcNow.AddHours(-1))
                    SafePaths.Delete(part.FullName);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The cleanup is best effort.
        }
    }
}
