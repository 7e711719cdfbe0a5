using System.Collections.Concurrent;

namespace Quorate.Cli;

/// <summary>Writes log messages to standard error.</summary>
/// <remarks>
/// A separate thread writes the lines, since a paused terminal must not block the server. With an audit log, <see cref="LogPacer"/> applies
/// backpressure to client writes. Lines are dropped only if the stream fails, or is so slow that the queue exceeds its memory budget. The
/// number of dropped lines is logged as soon as the stream recovers.
/// </remarks>
internal sealed partial class ConsoleLog : ILoggerProvider, ILogger
{
    /// <summary>
    /// A batch of log lines is written once it reaches this size. The line that crosses the threshold should still fit in the same 4 KiB
    /// pipe buffer page.
    /// </summary>
    private const int WriteBytes = 3072;

    private const int StandardError = 2, Writable = 4, Interrupted = 4, WouldBlock = 11;

    /// <summary>
    /// How long shutdown waits for queued log lines to be written. The last lines explain why the server exited, so the timeout is long
    /// enough for a busy machine.
    /// </summary>
    private static readonly TimeSpan ExitTimeout = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1), IdleIntervalMax = TimeSpan.FromMinutes(1);

    private readonly BlockingCollection<(byte[] Bytes, AuditPosition? Audited)> _lines = [];
    private readonly LogPacer _pacer = new(Math.Min(64 << 20, ProcessMemory.Available / 32));
    private readonly LogFormat _format;
    private readonly Stream _output = Console.OpenStandardError();
    private readonly Thread _writer;
    private long _dropped;
    private bool _isTorn = EndsWithinLine();
    private AuditCursor? _audit;

    public ConsoleLog(LogFormat format)
    {
        _format = format;
        _writer = new(WriteLines) { IsBackground = true, Name = "log" };
        _writer.Start();
    }

    public ILogger CreateLogger(string categoryName) => this;

    public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => LogThreshold.Includes(logLevel);

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        var values = state as IEnumerable<KeyValuePair<string, object?>>;
        var line = Line(new(logLevel, eventId, formatter(state, exception), values, exception));
        if (_pacer.TryAdd(line.Length))
            _lines.Add((line, eventId.Id == HostLog.AuditEvent ? _audit?.Last : null));
        else
            Interlocked.Increment(ref _dropped);
    }

    /// <summary>Connects this log to the server's audit cursor, so that the cursor can track which audit lines have been written.</summary>
    public void ReportTo(AuditCursor audit) => (_audit = audit).Queue = _pacer;

    public void Dispose()
    {
        _lines.Add(([], null));   // An empty entry tells the writer thread to exit.
        _writer.Join(ExitTimeout);
    }

    private void WriteLines()
    {
        var batch = new ArrayBufferWriter<byte>(2 * WriteBytes);
        // The position of the last dequeued audit line. It is not reported as written until all notices about missing lines have been
        // logged.
        AuditPosition? unsettled = null;
        var interval = RetryInterval;
        for (var isOver = false; !isOver; batch.ResetWrittenCount())
        {
            var count = 0;
            var audited = default(AuditPosition?);
            for (var wait = interval; !isOver && batch.WrittenCount < WriteBytes && _lines.TryTake(out var line, wait); wait = default)
            {
                batch.Write(line.Bytes);
                audited = line.Audited ?? audited;
                isOver = line.Bytes.Length == 0;
                count += isOver ? 0 : 1;
            }
            _pacer.Remove(batch.WrittenCount);
            if (_audit?.Notice is { } notice && Write(Line(new(LogLevel.Error, default, notice)), count: 0))
                _audit.Reported();
            if (count > 0)
                Write(batch.WrittenSpan, count, audited);
            if (Interlocked.Exchange(ref _dropped, 0) is > 0 and var dropped
                && Write(Line(new(LogLevel.Error, default, $"Dropped {dropped} lines: the log could not be written.")), dropped))
                _audit?.Dropped += dropped;
            if ((unsettled = audited ?? unsettled) is { } last && Volatile.Read(ref _dropped) == 0 && _audit!.Notice is null)
            {
                _audit.Written(last);
                unsettled = null;
            }
            var isIdle = count == 0 && Volatile.Read(ref _dropped) == 0 && _audit?.Notice is null;
            interval = isIdle ? TimeSpan.FromTicks(Math.Min(2 * interval.Ticks, IdleIntervalMax.Ticks)) : RetryInterval;
        }
    }

    /// <summary>Writes lines. On failure, each line that was not written completely counts as dropped.</summary>
    private bool Write(ReadOnlySpan<byte> lines, long count, AuditPosition? audited = null)
    {
        _audit?.Tries(hasSucceeded: false);
        // Wait until stderr is writable. Audit lines are marked as written just before the write call, so they would be lost if the process
        // were killed while that call blocks.
        WaitForRoom();
        ReadOnlySpan<byte> lineEnd = _isTorn ? "\n"u8 : [], rest = lines;
        try
        {
            Send(ref lineEnd);
            if (audited is not null)
                _audit!.Writing(audited.Value);
            Send(ref rest);
            _isTorn = false;
            _audit?.Tries(hasSucceeded: true);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentOutOfRangeException)   // the last: ulimit -f
        {
            _isTorn = true;
            // Count the dropped messages. If each line is one message, only the unwritten lines are lost. Otherwise count all the messages:
            // a "Dropped" notice stands for many messages, and an exception can span lines.
            Interlocked.Add(ref _dropped, lines.Count("\n"u8) == count ? rest.Count("\n"u8) : count);
        }
        return !_isTorn;
    }

    private static void WaitForRoom()
    {
        while (OperatingSystem.IsLinux() && Poll([StandardError, Writable], 1, timeout: -1) < 0)
            Thread.Yield();   // interrupted by a signal (EINTR)
    }

    /// <summary>
    /// Writes the given bytes to stderr. On Linux it calls write(2) directly, because .NET's console stream ignores a broken pipe, and
    /// blocks whenever a write to stdout is blocked.
    /// </summary>
    private void Send(ref ReadOnlySpan<byte> bytes)
    {
        if (!OperatingSystem.IsLinux())
            _output.Write(bytes);
        while (OperatingSystem.IsLinux() && !bytes.IsEmpty)
            if (WriteTo(StandardError, bytes, bytes.Length) is >= 0 and var sent)
                bytes = bytes[(int)sent..];
            else if (Marshal.GetLastPInvokeError() is Interrupted or WouldBlock)
                WaitForRoom();
            else
                throw new IOException(Marshal.GetLastPInvokeErrorMessage());
    }

    /// <summary>Whether stderr is a file that ends with a partial line, for example because a previous process ran out of disk.</summary>
    private static bool EndsWithinLine() => DiskErrors.ReadOr(false, static () =>
    {
        const string Own = "/proc/self/fd/2";
        using var file = FileStatus.Of(Own) is { IsRegular: true, Length: > 0 }
            ? new FileStream(Own, FileMode.Open, FileAccess.Read, FileShare.ReadWrite) : null;
        file?.Seek(-1, SeekOrigin.End);
        return file?.ReadByte() is >= 0 and not '\n';
    });

    private byte[] Line(LogMessage message) =>
        Encoding.UTF8.GetBytes(PrintableText.Escape(message.In(_format), keepsLines: true) + Environment.NewLine);

    [LibraryImport("libc", EntryPoint = "poll")]
    private static partial int Poll(Span<int> descriptorAndEvents, nuint count, int timeout);

    [LibraryImport("libc", EntryPoint = "write", SetLastError = true)]
    private static partial nint WriteTo(int descriptor, ReadOnlySpan<byte> bytes, nint count);
}
