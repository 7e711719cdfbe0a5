namespace Quorate.Hosts.Tcp;

/// <summary>Closes the handles of deleted files in the background, and frees the space of a large file in steps.</summary>
/// <remarks>
/// Closing the last handle of a deleted file frees all its blocks at once. That stalls flushes of other files, for more than 100 ms with a
/// large snapshot, so the file is first truncated in steps. If it has another hard link or is open elsewhere, for example for a backup,
/// truncation would destroy data in use, so it is only closed. This can be checked only on Linux.
/// </remarks>
internal sealed partial class DeletedFiles
{
    public const int StepBytes = 4 << 20;

    private const int SetSignal = 10, SetLease = 1024, WriteLease = 1, NoLease = 2, IgnoredSignal = 23;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(10);

    private readonly Lock _gate = new();
    private volatile Task _closed = Task.CompletedTask;
    private int _waitingThreads;

    /// <summary>
    /// Takes ownership of a deleted file's handle, and queues it to be closed in the background. Files are closed in order.
    /// </summary>
    public void Add(SafeFileHandle file)
    {
        lock (_gate)
            _closed = CloseAfter(_closed, file);
    }

    /// <summary>Closes all queued files without truncating them gradually, and blocks until they are closed.</summary>
    public void CloseAll()
    {
        Interlocked.Increment(ref _waitingThreads);
        _closed.Wait();
        Interlocked.Decrement(ref _waitingThreads);
    }

    /// <summary>
    /// Returns whether the given file has no hard links and no other open handles, so that truncating it affects nobody else.
    /// </summary>
    private static bool IsPrivate(SafeFileHandle file)
    {
        if (FileStatus.Of(file) is not { Links: 0 })
            return false;
        // Test for other open handles by briefly taking a write lease (F_SETLEASE), which Linux grants only if there are none. First switch
        // the lease-break signal to one that is ignored, because the default, SIGIO, would kill the process.
        return Control(file, SetSignal, IgnoredSignal) == 0
            && Control(file, SetLease, WriteLease) == 0 && Control(file, SetLease, NoLease) == 0;
    }

    private async Task CloseAfter(Task earlier, SafeFileHandle file)
    {
        await earlier.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        try
        {
            if (IsPrivate(file))
                await Shorten(file).ConfigureAwait(false);
        }
        catch (Exception e) when (DiskErrors.IsFileError(e))
        {
            // Ignore the error: closing the handle frees the remaining space. If the disk has failed, the next flush of a live file will
            // report it.
        }
        finally
        {
            file.Dispose();
        }
    }

    private async Task Shorten(SafeFileHandle file)
    {
        for (var length = RandomAccess.GetLength(file) - StepBytes; length > 0; length -= StepBytes)
        {
            if (Volatile.Read(ref _waitingThreads) > 0)
                return;
            RandomAccess.SetLength(file, length);
            // Flush after each truncation. Otherwise the file system would batch the truncations, and free all the blocks at once.
            FileSync.Flush(file, "a deleted file");
            await Task.Delay(Pause).ConfigureAwait(false);
        }
    }

    [LibraryImport("libc", EntryPoint = "fcntl")]
    private static partial int Control(SafeFileHandle file, int command, int argument);
}
