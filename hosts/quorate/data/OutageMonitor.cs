namespace Quorate.Cli.Data;

/// <summary>
/// Polls a connection in the background until disposed, and prints the outage messages that <see cref="OutageLog"/> produces.
/// </summary>
internal sealed class OutageMonitor : IDisposable
{
    private readonly PeriodicTimer _timer = new(TimeSpan.FromSeconds(1));

    public OutageMonitor(QuorateConnection connection, Action<string> print) => _ = Run(connection, print);

    public void Dispose() => _timer.Dispose();

    private async Task Run(QuorateConnection connection, Action<string> print)
    {
        var log = new OutageLog();
        var clock = Stopwatch.StartNew();
        while (await _timer.WaitForNextTickAsync())
        {
            var line = connection.Current is { State: SessionState.Connected }
                ? log.Connected(clock.Elapsed)
                : log.Disconnected(clock.Elapsed, connection.LastFault, connection.LastError?.Reason());
            if (line is not null)
                print(line);
        }
    }
}
