using System.Threading.Channels;

namespace Quorate.Hosts.Tcp;

/// <summary>The position of a line in the audit log.</summary>
/// <param name="Zxid">The zxid of the last write logged at or before this line.</param>
/// <param name="Index">How many lines that write has produced so far. A multi produces several.</param>
/// <param name="Number">The line's sequence number in the whole audit log.</param>
internal readonly record struct AuditPosition(long Zxid, long Index, long Number);

/// <summary>
/// Persists how far the audit log has been written. When a restart replays the journal, writes before this position are not logged again.
/// </summary>
/// <remarks>
/// An asynchronous log saves the position before it writes the lines, so that a crash does not duplicate them. Saving blocks on a stalled
/// disk, so the kernel thread never does it. The file is not memory-mapped: a thread stuck in a page fault would block the garbage
/// collector, and so all threads.
/// </remarks>
internal sealed class AuditCursor : IDisposable
{
    private const string Name = "quorate.journal-audited";
    private const int BegunAt = 0, MadeAt = 24, WrittenAt = 32, Bytes = 40;
    private const int StallMax = 5000;   // milliseconds

    private readonly Channel<AuditPosition> _made =
        Channel.CreateBounded<AuditPosition>(new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropOldest });
    private FileStream? _file;
    private Task? _storing;
    private AuditPosition _opened;
    private (long Zxid, long Index) _applied;
    private long _triedAt;   // The time of the first write attempt since the last successful log write; 0 if there has been none.

    /// <summary>
    /// The backpressure control of the log's queue, if the log writes asynchronously; otherwise null. An asynchronous log must call
    /// <see cref="Writing"/> and <see cref="Written"/> itself.
    /// </summary>
    public LogPacer? Queue { get; set; }

    /// <summary>The position of the last line generated.</summary>
    public AuditPosition Last { get; private set; }

    /// <summary>The number of lines that the log has reported as dropped since the start.</summary>
    public long Dropped { get; set; }

    /// <summary>Whether log writes have been failing or blocked for several seconds.</summary>
    public bool IsStalled
    {
        get
        {
            var triedAt = Volatile.Read(ref _triedAt);
            return _file is not null && triedAt > 0 && Environment.TickCount64 - triedAt > StallMax;
        }
    }

    /// <summary>
    /// Records the start (false) or the success (true) of a log write, so that <c>IsStalled</c> can detect a log that is blocked or
    /// failing.
    /// </summary>
    public void Tries(bool hasSucceeded) =>
        Volatile.Write(ref _triedAt, hasSucceeded ? 0 : _triedAt > 0 ? _triedAt : Environment.TickCount64);

    /// <summary>
    /// A message saying how many audit lines may have been lost when the server last exited; null if none were, or once the message has
    /// been logged.
    /// </summary>
    public string? Notice { get; private set; }

    /// <summary>Opens or creates the cursor file in the given data directory, which must be locked, and loads the saved position.</summary>
    /// <exception cref="StartRefusedException">The file cannot be used.</exception>
    public void Open(string folder)
    {
        var (path, bytes) = (Path.Combine(folder, Name), new byte[Bytes]);
        try
        {
            if (new FileInfo(path) is not { Exists: true, Length: Bytes })
                FileSync.WriteText(path, new('\0', Bytes));
            _file = PrivateFiles.Open(path, FileMode.Open, FileShare.Read);
            _file.ReadExactly(bytes);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new StartRefusedException($"audit.enable=true needs {path}: {e.Message} "
                + (DiskErrors.IsFull(e) ? DiskErrors.MakeRoom : "Check the device and the file's owner."), e);
        }
        var begun = MemoryMarshal.Read<AuditPosition>(bytes.AsSpan(BegunAt));
        Last = begun with { Number = Math.Max(begun.Number, BitConverter.ToInt64(bytes, MadeAt)) };
        (_opened, _storing) = (Last, Task.Factory.StartNew(StoreMade, default, TaskCreationOptions.LongRunning, TaskScheduler.Default));
        if (Last.Number - BitConverter.ToInt64(bytes, WrittenAt) is > 0 and var unwritten)
            Notice = $"The audit log is missing up to {unwritten} lines: the previous process exited before writing them. "
                + "Writes that it had not started to log are replayed from the journal, unless a snapshot has replaced them.";
    }

    /// <summary>Records that the log has written <see cref="Notice"/>. Until then every restart reports the missing lines again.</summary>
    public void Reported()
    {
        Written(_opened);
        Notice = null;
    }

    /// <summary>Advances the cursor, unless this is a replayed write that was already logged. Returns whether the line is new.</summary>
    public bool TryAdvance(in AuditedRequest request)
    {
        var (zxid, next) = (request.Zxid.Value, (Last.Zxid, Last.Index));
        if (zxid != 0)
            next = _applied = (zxid, zxid == _applied.Zxid ? _applied.Index + 1 : 1);
        if (zxid != 0 && request.Endpoint.IsEmpty && next.CompareTo((Last.Zxid, Last.Index)) <= 0)
            return false;
        Last = new(next.Zxid, next.Index, Last.Number + 1);
        _made.Writer.TryWrite(Last);
        return true;
    }

    /// <summary>Records that the log is about to write the lines up to the given position.</summary>
    public void Writing(AuditPosition line) => Store(BegunAt, line);

    /// <summary>Records that the log has written the lines up to the given position.</summary>
    public void Written(AuditPosition line) => Store(WrittenAt, line.Number);

    /// <summary>
    /// Closes the cursor file, unless the log is asynchronous. Such a log may still write queued lines and update the cursor, so the file
    /// then stays open until the process exits.
    /// </summary>
    public void Dispose()
    {
        _made.Writer.TryComplete();
        _storing?.Wait();
        (Queue is null ? _file : null)?.Dispose();
    }

    private void StoreMade()
    {
        foreach (var line in _made.Reader.ReadAllAsync().ToBlockingEnumerable())
        {
            Store(MadeAt, line.Number);
            if (Queue is not null)
                continue;
            Writing(line);
            Written(line);
        }
    }

    private void Store<T>(int offset, T value) where T : struct
    {
        try
        {
            RandomAccess.Write(_file!.SafeFileHandle, MemoryMarshal.AsBytes(new ReadOnlySpan<T>(in value)), offset);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Ignore the error, so that audit logging continues on a full or broken disk. The stale cursor makes a restart repeat some
            // lines, which is better than losing them.
        }
    }
}
