namespace Quorate.Hosts.Tcp;

/// <summary>
/// The error of a failed flush. A later flush cannot repair it: the system has dropped the data that it could not write, and reports
/// success for the rest.
/// </summary>
internal sealed class FlushFailedException(IOException problem) : IOException(problem.Message, problem.HResult);

/// <summary>Durable changes of files and folders. All data that must survive a power failure are written through this class.</summary>
/// <remarks>
/// This class calls the system directly: some versions of .NET return normally from <c>RandomAccess.FlushToDisk</c> and
/// <c>FileStream.Flush(true)</c> when fsync has failed. A flushed file is still lost if its name was not flushed, so each method that
/// creates or deletes a name flushes the folder. A handle is closed only after its file was flushed, or when the file no longer matters;
/// then closing has no error left to report.
/// </remarks>
internal static partial class FileSync
{
    private const int Interrupted = 4;
    private const int ReadOnly = 0, CloseOnExecOnLinux = 0x80000, PathOnlyOnLinux = 0x200000;
    private const int InvalidArgument = 22;
    private const int FullFlushOnMac = 51;
    private const int NotSupportedOnMac = 45;
    private const int DropPagesOnLinux = 4;

    /// <summary>Waits until the device has stored everything that was written to a file.</summary>
    /// <remarks>
    /// If the journal of ext4 fails during a flush, fsync can return success although the end of the file is lost. From that moment the
    /// file system refuses every write. So an empty write follows; if it fails, the flush has failed.
    /// </remarks>
    /// <param name="file">The file, open for writing.</param>
    /// <param name="path">The path, for error messages.</param>
    /// <exception cref="FlushFailedException">The device may not have stored everything.</exception>
    public static void Flush(SafeFileHandle file, string path)
    {
        Wait(file, path, isFolder: false);
        if (OperatingSystem.IsLinux() && WriteEmpty(file, 0, 0, 0) != 0)
            throw new FlushFailedException(Failure(path));
    }

    /// <summary>
    /// Flushes the given directory, so that its entries are durable. Does nothing on Windows, which cannot flush a directory but journals
    /// directory changes.
    /// </summary>
    /// <exception cref="IOException">The device may not have stored the names.</exception>
    public static void FlushFolder(string path)
    {
        if (OperatingSystem.IsWindows())
            return;
        using var folder = OpenFolder(path);
        Wait(folder, path, isFolder: true);
    }

    /// <summary>Opens a folder, which .NET cannot do. Not supported on Windows.</summary>
    /// <exception cref="IOException">The folder cannot be opened.</exception>
    public static SafeFileHandle OpenFolder(string path) => Opened(path, OperatingSystem.IsLinux() ? CloseOnExecOnLinux : ReadOnly);

    /// <summary>
    /// Opens a file or directory with O_PATH: the handle only identifies it, so no permission on it is needed. Linux only.
    /// </summary>
    /// <exception cref="IOException">It cannot be opened.</exception>
    public static SafeFileHandle OpenPath(string path) => Opened(path, CloseOnExecOnLinux | PathOnlyOnLinux);

    /// <summary>
    /// Drops the cached data of a file, so that the next reads come from the device. After a failed flush, Linux keeps the data that it
    /// could not write in memory, and returns it to every process, as if it had been written, until the machine restarts.
    /// </summary>
    /// <remarks>
    /// Pages that are not written yet stay in the cache: flush the file before you rely on the data. On systems other than Linux this does
    /// nothing.
    /// </remarks>
    /// <exception cref="IOException">The system rejected the request. The message says why recovery needs it, and what to do.</exception>
    public static void ForgetCached(SafeFileHandle file, string path)
    {
        if (TryForgetCached(file, out var error))
            return;
        throw new IOException(
            $"The page cache cannot be dropped for {path} (posix_fadvise: {Marshal.GetPInvokeErrorMessage(error)}). Without that, "
            + "a restart could rely on writes that never reached the disk. "
            + "Allow the fadvise64 system call in your sandbox or seccomp profile, or use a kernel that supports it.", error);
    }

    /// <summary>Drops a file's cached pages on a best-effort basis. Returns false, with the errno, on failure.</summary>
    public static bool TryForgetCached(SafeFileHandle file, out int error)
    {
        error = OperatingSystem.IsLinux() ? Advise(file, 0, 0, DropPagesOnLinux) : 0;
        return error == 0;
    }

    /// <summary>Renames a file within its folder, durably.</summary>
    /// <exception cref="IOException">The file was not renamed, or a power failure may undo it.</exception>
    public static void Rename(string from, string to, bool replaces)
    {
        // File.Move is safe here: within one directory it is a single rename. Across file systems it would copy without flushing.
#pragma warning disable RS0030
        SafePaths.InFolder(to, name => File.Move(Path.Join(Path.GetDirectoryName(name), Path.GetFileName(from)), name, replaces));
#pragma warning restore RS0030
        FlushFolder(Path.GetDirectoryName(to)!);
    }

    /// <summary>Renames a folder within its parent, durably.</summary>
    /// <exception cref="IOException">The folder was not renamed, or a power failure may undo it.</exception>
    public static void RenameFolder(string from, string to)
    {
#pragma warning disable RS0030
        SafePaths.InFolder(to, name => Directory.Move(Path.Join(Path.GetDirectoryName(name), Path.GetFileName(from)), name));
#pragma warning restore RS0030
        FlushFolder(Path.GetDirectoryName(to)!);
    }

    /// <summary>Deletes a file, durably. Succeeds if it does not exist.</summary>
    /// <exception cref="IOException">The file still exists, or may reappear after a power failure.</exception>
    public static void Delete(string path)
    {
        SafePaths.Delete(path);
        FlushFolder(Path.GetDirectoryName(path)!);
    }

    /// <summary>
    /// Copies a file within its file system, atomically and durably. Unless <paramref name="mayChange"/> is set, the copy is a hard link
    /// where the OS allows one, which takes no time or space.
    /// </summary>
    /// <exception cref="IOException">The copy does not exist, or may be lost after a power failure.</exception>
    public static void Copy(string from, string to, bool mayChange)
    {
        var target = File.ResolveLinkTarget(from, returnFinalTarget: true)?.FullName ?? from;
        if (!mayChange && !OperatingSystem.IsWindows() && Link(target, to) == 0)
        {
            FlushFolder(Path.GetDirectoryName(to)!);
            return;
        }
        var draft = to + ".new";
        try
        {
            using (var source = SafePaths.OpenRead(from))
            using (var copy = PrivateFiles.Replace(draft, FileShare.Read))
            {
                FolderAccess.Inherit(draft);
                source.CopyTo(copy);
                Flush(copy.SafeFileHandle, draft);
            }
            Rename(draft, to, replaces: true);
        }
        finally
        {
            SafePaths.Delete(draft);
        }
    }

    /// <summary>Creates a folder and its missing parents, durably, with access for the owner only.</summary>
    /// <exception cref="IOException">The folder could not be created, or may be lost after a power failure.</exception>
    public static void CreateFolder(string path)
    {
        if (Directory.Exists(path))
            return;
        var parent = Path.GetDirectoryName(path) ?? throw new DirectoryNotFoundException($"There is no drive {path}.");
        CreateFolder(parent);
        SafePaths.InFolder(path, PrivateFiles.CreateFolder);
        FolderAccess.Inherit(path);
        FlushFolder(parent);
    }

    /// <summary>Writes a small text file, durably, with access for the owner only.</summary>
    /// <exception cref="IOException">The device may not have stored the file.</exception>
    public static void WriteText(string path, string text)
    {
        using (var file = PrivateFiles.Replace(path, FileShare.Read))
        {
            FolderAccess.Inherit(path);
            file.Write(System.Text.Encoding.UTF8.GetBytes(text));
            Flush(file.SafeFileHandle, path);
        }
        FlushFolder(Path.GetDirectoryName(path)!);
    }

    private static SafeFileHandle Opened(string path, int flags) => Open(path, flags) is { IsInvalid: false } it ? it : throw Failure(path);

    private static void Wait(SafeFileHandle file, string path, bool isFolder)
    {
        while (!TryFlush(file, isFolder))
            if (OperatingSystem.IsWindows() || Marshal.GetLastPInvokeError() != Interrupted)
                throw new FlushFailedException(Failure(path));
    }

    private static bool TryFlush(SafeFileHandle file, bool isFolder)
    {
        if (OperatingSystem.IsWindows())
            return FlushFileBuffers(file) != 0;
        // fdatasync stores the data and the length, and saves the extra write of the mtime.
        if (OperatingSystem.IsLinux() && !isFolder)
            return SynchronizeData(file) == 0;
        if (!OperatingSystem.IsMacOS())
            return Synchronize(file) == 0;
        // On macOS fsync does not flush the device's own cache. Some file systems support only fsync.
        return Control(file, FullFlushOnMac) != -1
            || (Marshal.GetLastPInvokeError() is NotSupportedOnMac or InvalidArgument && Synchronize(file) == 0);
    }

    private static IOException Failure(string path) => Failure(path, Marshal.GetLastPInvokeError());

    private static IOException Failure(string path, int error) => new(
        $"{Marshal.GetPInvokeErrorMessage(error)} : '{path}'",
        OperatingSystem.IsWindows() ? unchecked((int)0x80070000) | error : error);

    [LibraryImport("libc", EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial SafeFileHandle Open(string path, int flags);

    [LibraryImport("libc", EntryPoint = "link", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Link(string existing, string name);

    [LibraryImport("libc", EntryPoint = "fsync", SetLastError = true)]
    private static partial int Synchronize(SafeFileHandle file);

    [LibraryImport("libc", EntryPoint = "fdatasync", SetLastError = true)]
    private static partial int SynchronizeData(SafeFileHandle file);

    [LibraryImport("libc", EntryPoint = "pwrite", SetLastError = true)]
    private static partial nint WriteEmpty(SafeFileHandle file, nint buffer, nint count, long offset);

    [LibraryImport("libc", EntryPoint = "fcntl", SetLastError = true)]
    private static partial int Control(SafeFileHandle file, int command);

    [LibraryImport("libc", EntryPoint = "posix_fadvise")]
    private static partial int Advise(SafeFileHandle file, long offset, long length, int advice);

    [LibraryImport("kernel32", EntryPoint = "FlushFileBuffers", SetLastError = true)]
    private static partial int FlushFileBuffers(SafeFileHandle file);
}
