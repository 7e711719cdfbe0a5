using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>Keeps all lines of a log.</summary>
internal sealed class LogLines : ILogger
{
    private readonly ConcurrentQueue<string> _lines = new();

    public string[] All => [.. _lines];

    /// <summary>Gets each line on the thread that writes it, before the line can be found.</summary>
    public Action<string>? Written { get; set; }

    public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => true;

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        var line = $"{logLevel}: {formatter(state, exception)}{exception}";
        Written?.Invoke(line);
        _lines.Enqueue(line);
    }

    /// <summary>Waits for a line that contains a text. If there is none, the error contains all lines.</summary>
    public Task<string> Has(string words, CancellationToken cancel) => OneHas([this], words, cancel);

    /// <summary>
    /// Waits for such a line in one of several logs. With a task for each log, the others would go on polling after the test, and later
    /// tests would count their allocations.
    /// </summary>
    public static async Task<string> OneHas(LogLines[] logs, string words, CancellationToken cancel)
    {
        var lines = logs.SelectMany(static log => log._lines);
        for (var begun = Environment.TickCount64; Environment.TickCount64 - begun < 60_000; await Task.Delay(10, cancel))
            if (lines.FirstOrDefault(line => line.Contains(words, StringComparison.Ordinal)) is { } found)
                return found;
        throw new Xunit.Sdk.XunitException($"No line has \"{words}\":\n{string.Join('\n', lines)}");
    }
}
