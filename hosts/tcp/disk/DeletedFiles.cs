namespace Quorate.Hosts.Tcp;

/// <summary>Closes the handles of deleted files in the background, and frees the space of a large file in steps.</summary>
/// <remarks>
/// Closing the last handle of a deleted file frees all its blocks in one go. That stalls flushes of other files, for more than 100 ms with
/// a large snapshot. So such a file is first truncated in steps. Nobody else may see the truncation: a file that has another hard link or
/// is open elsewhere, for example for a backup, is only closed. This can be checked only on Linux.
/// </remarks>
internal sealed partial class DeletedFiles
{
    public const int StepBytes = 4 << 20;

    private const int SetSignal = 10, SetLease = 1024, WriteLease = 1, NoLease = 2, IgnoredSignal = 23;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(10);

    private readonly Lock _gate = new();
    private volatile Task _closed = Task.CompletedTask;
    private int _waitingThreads;

    /// <summary>Takes the handle of a file that was deleted, and closes it after those that came before.</summary>
    public void Add(SafeFileHandle file)
    {
        lock (_gate)
            _closed = CloseAfter(_closed, file);
    }

    /// <summary>Frees the remaining space without pacing, and waits until that is done.</summary>
    public void CloseAll()
    {
        Interlocked.Increment(ref _waitingThreads);
        _closed.Wait();
        Interlocked.Decrement(ref _waitingThreads);
    }

    /// <summary>Returns whether a file can be reached only through this handle.</summary>
    private static bool IsPrivate(SafeFileHandle file)
    {
        if (FileStatus.Of(file) is not { Links: 0 })
            return false;
        // Linux grants this lease only for a file that is not open elsewhere. Its default signal would end the process.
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
            // Closing frees the rest. If the disk has failed, the next flush of a file that matters reports it.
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
            FileSync.Flush(file, "a deleted file");   // or the file system would collect the steps, and free their blocks together
            await Task.Delay(Pause).ConfigureAwait(false);
        }
    }

    [LibraryImport("libc", EntryPoint = "fcntl")]
    private static partial int Control(SafeFileHandle file, int command, int argument);
}
