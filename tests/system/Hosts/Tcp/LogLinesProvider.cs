using Microsoft.Extensions.Logging;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>A logger provider that sends every category to the given <c>LogLines</c>.</summary>
internal sealed class LogLinesProvider(LogLines lines) : ILoggerProvider
{
    public ILogger CreateLogger(string categoryName) => lines;

    public void Dispose()
    {
    }
}
