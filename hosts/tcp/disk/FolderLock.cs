namespace Quorate.Hosts.Tcp;

/// <summary>A Linux flock on the directory itself, which survives the deletion of the files in it.</summary>
internal sealed partial class FolderLock : IDisposable
{
    /// <summary>EWOULDBLOCK: another process holds the lock. .NET uses the same HResult for a locked file.</summary>
    public const int Held = 11;

    private const int Shared = 1, Exclusive = 2, NoWait = 4, Unlock = 8;

    private readonly SafeFileHandle _folder;
    private readonly (ulong, ulong)? _identity;

    /// <exception cref="IOException">The folder cannot be opened, or another process has locked it.</exception>
    public FolderLock(string path, bool isShared)
    {
        Path = path;
        _folder = FileSync.OpenFolder(path);
        _identity = FileStatus.Of(path)?.Identity;
        // Fail only if another process holds the lock. Other errors are ignored, because some file systems cannot lock directories.
        if (Lock(_folder, (isShared ? Shared : Exclusive) | NoWait) == 0 || Marshal.GetLastPInvokeError() != Held)
            return;
        _folder.Dispose();
        throw new IOException($"{path} is locked.", Held);
    }

    public string Path { get; }

    /// <summary>Whether the path no longer leads to the locked folder.</summary>
    public bool IsLost => FileStatus.Of(Path)?.Identity != _identity;

    /// <summary>
    /// Takes an exclusive flock on a file opened with <c>FileShare.None</c>. .NET takes the same lock, but reports no error if the file
    /// system does not support locking.
    /// </summary>
    /// <returns>The OS error message; null on success.</returns>
    public static string? LockFile(SafeFileHandle file) =>
        OperatingSystem.IsWindows() || Lock(file, Exclusive | NoWait) == 0 ? null : Marshal.GetLastPInvokeErrorMessage();

    public void Dispose()
    {
        // Closing alone might not release the lock, because a forked child shares the descriptor until it calls exec.
        _ = Lock(_folder, Unlock);
        _folder.Dispose();
    }

    [LibraryImport("libc", EntryPoint = "flock", SetLastError = true)]
    private static partial int Lock(SafeFileHandle folder, int operation);
}
