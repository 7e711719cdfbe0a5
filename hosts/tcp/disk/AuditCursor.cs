using System.Threading.Channels;

namespace Quorate.Hosts.Tcp;

/// <summary>A line of the audit log.</summary>
/// <param name="Zxid">The zxid of the last write up to this line.</param>
/// <param name="Index">The number of lines of that write up to this one. A multi has several.</param>
/// <param name="Number">The number of lines up to this one.</param>
internal readonly record struct AuditPosition(long Zxid, long Index, long Number);

/// <summary>Remembers across restarts how far the audit log has got. A restart applies the journal again, and continues there.</summary>
/// <remarks>
/// A line is recorded before the log queue writes it, so that no line is repeated. Writing the cursor blocks on a stalled disk, so the
/// kernel thread never does it. The file is not memory-mapped: a thread stuck in a page fault would block the garbage collector, and so all
/// threads.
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
    private long _triedAt;   // when the log began its first write since the last successful one; 0 if there is none

    /// <summary>
    /// The pacer of an asynchronous log, if any. Such a log calls <see cref="Writing"/> and <see cref="Written"/> itself.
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

    /// <summary>Records that the log tries to write, or that a write has succeeded.</summary>
    public void Tries(bool hasSucceeded) =>
        Volatile.Write(ref _triedAt, hasSucceeded ? 0 : _triedAt > 0 ? _triedAt : Environment.TickCount64);

    /// <summary>A message saying how many lines earlier processes may have failed to write; null if none, or once it is logged.</summary>
    public string? Notice { get; private set; }

    /// <summary>Opens the file in a locked data folder.</summary>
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
                + (DiskErrors.IsFull(e) ? DataFolder.MakeRoom : "Check the device and the file's owner."), e);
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

    /// <summary>Closes the file, unless a queue may still write lines. Then the end of the process closes it.</summary>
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
            // The log continues on a full or broken disk. After a restart it repeats lines, which is better than to lose them.
        }
    }
}
