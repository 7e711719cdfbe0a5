using Quorate.Cli.Jobs;

namespace Quorate.Cli.Chaos;

/// <summary>Shows progress on standard error: as one updating line on a terminal, or as periodic lines when redirected.</summary>
internal sealed class ProgressLine : IDisposable
{
    private const string Erase = "\r\e[K";

    private static readonly TimeSpan LogInterval = TimeSpan.FromSeconds(15);

    private readonly bool _isTerminal = !Console.IsErrorRedirected;
    private Stopwatch? _sinceLine;

    public void Show(string text)
    {
        if (_isTerminal)
            Write(Erase + text);
        else if (_sinceLine is null || _sinceLine.Elapsed >= LogInterval)
        {
            Write($"{text}\n");
            _sinceLine = Stopwatch.StartNew();
        }
    }

    public void Dispose()
    {
        if (_isTerminal)
            Write(Erase);
    }

    /// <summary>
    /// Writes to standard error without blocking, because a slow reader would otherwise stall the relays, which run on the same scheduler.
    /// </summary>
    private static void Write(string text) => UnixProcess.WriteError(Encoding.UTF8.GetBytes(text), TimeSpan.Zero);
}
