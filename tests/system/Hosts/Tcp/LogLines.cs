using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>A logger that stores every line in memory, so that tests can wait for and inspect messages.</summary>
internal sealed class LogLines : ILogger
{
    private readonly ConcurrentQueue<string> _lines = new();

    public string[] All => [.. _lines];

    /// <summary>Called for each line on the logging thread, before the line is stored.</summary>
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

    /// <summary>
    /// Waits for a logged line that contains <paramref name="words"/>, and returns it. After 60 s, fails with the whole log in the message.
    /// </summary>
    public Task<string> Has(string words, CancellationToken cancel) => OneHas([this], words, cancel);

    /// <summary>
    /// Waits until any of the given logs has a line that contains <paramref name="words"/>. One loop polls all logs: with a task per log,
    /// the other tasks would keep polling after the test, and disturb later tests that count allocations.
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
