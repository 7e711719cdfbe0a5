using Microsoft.Extensions.Logging;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>Collects the lines of all loggers in the same list.</summary>
internal sealed class LogLinesProvider(LogLines lines) : ILoggerProvider
{
    public ILogger CreateLogger(string categoryName) => lines;

    public void Dispose()
    {
    }
}
