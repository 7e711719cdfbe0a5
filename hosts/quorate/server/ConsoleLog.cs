using System.Threading.Channels;
using Microsoft.Extensions.Logging;
using Quorate.Hosts.Tcp;

namespace Quorate.Cli;

/// <summary>Writes log messages to standard error.</summary>
/// <remarks>
/// A separate task writes the lines, since a paused terminal must not block the server. If too many lines wait, new ones are dropped, and
/// their number is logged later.
/// </remarks>
internal sealed class ConsoleLog : ILoggerProvider
{
    private const int LinesWaiting = 4096;

    /// <summary>How long the exit waits for the last lines. They say why the server ended, so a busy machine must not lose them.</summary>
    private static readonly TimeSpan ExitTimeout = TimeSpan.FromSeconds(5);

    private readonly Channel<string> _lines =
        Channel.CreateBounded<string>(new BoundedChannelOptions(LinesWaiting) { SingleReader = true });

    private readonly LogFormat _format;
    private readonly Task _writer;
    private int _dropped;

    public ConsoleLog(LogFormat format)
    {
        _format = format;
        _writer = Task.Run(WriteLines);
    }

    public ILogger CreateLogger(string categoryName) => new Logger(this);

    public void Dispose()
    {
        _lines.Writer.TryComplete();
        _writer.Wait(ExitTimeout);
    }

    private async Task WriteLines()
    {
        await foreach (var line in _lines.Reader.ReadAllAsync())
        {
            var dropped = Interlocked.Exchange(ref _dropped, 0);
            if (dropped > 0)
                await Console.Error.WriteLineAsync(
                    Line(LogLevel.Warning, default, $"Dropped {dropped} lines of the log, because its reader was too slow.", null, null));
            await Console.Error.WriteLineAsync(line);
        }
    }

    private string Line(
        LogLevel level, EventId id, string text, IEnumerable<KeyValuePair<string, object?>>? values, Exception? exception) =>
        LogLineFormat.Line(_format, DateTimeOffset.Now, level, id, text, values, exception);

    private void Write(string line)
    {
        if (!_lines.Writer.TryWrite(line))
            Interlocked.Increment(ref _dropped);
    }

    private sealed class Logger(ConsoleLog log) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => LogThreshold.Includes(logLevel);

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            log.Write(log.Line(
                logLevel, eventId, formatter(state, exception), state as IEnumerable<KeyValuePair<string, object?>>, exception));
    }
}
