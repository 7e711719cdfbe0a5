using System.CommandLine;
using System.Diagnostics;
using System.Globalization;

namespace Quorate.Bench;

/// <summary>
/// A lock throughput benchmark, whose workers acquire and release locks in a tight loop. compare/CuratorLocks.java does the same with
/// Curator.
/// </summary>
internal sealed class LockLoad(bool hasFreshKeys)
{
    private long _keys, _locks;
    private volatile bool _isOver;

    /// <summary>Prints "measuring" after the warm-up, and the locks per second at the end.</summary>
    public static Task<int> Run(string[] arguments)
    {
        var port = VerbOptions.Port();
        var sessions = VerbOptions.Number("--sessions", 1);
        var workers = VerbOptions.Number("--workers", 64);
        var warmUp = VerbOptions.Number("--warmup", 3);
        var seconds = VerbOptions.Number("--seconds", 10);
        var fresh = new Option<bool>("--fresh") { Description = "Takes each lock on a new key, instead of all on one." };
        var command = new RootCommand("Takes and releases locks.") { port, sessions, workers, warmUp, seconds, fresh };
        command.SetAction((parsed, _) => new LockLoad(parsed.GetValue(fresh)).Measure(
            parsed.GetValue(port), parsed.GetValue(sessions), parsed.GetValue(workers), parsed.GetValue(warmUp), parsed.GetValue(seconds)));
        return command.Parse(arguments).InvokeAsync();
    }

    private async Task Measure(int port, int sessions, int workers, int warmUpSeconds, int seconds)
    {
        var options = new QuorateOptions { ConnectionString = $"127.0.0.1:{port}", SessionTimeout = TimeSpan.FromSeconds(40) };
        var connections = Enumerable.Range(0, sessions).Select(_ => new QuorateConnection(options)).ToList();
        foreach (var connection in connections)
            await connection.GetSessionAsync();
        var working = Task.WhenAll(Enumerable.Range(0, workers).Select(worker => Work(connections[worker % sessions])));
        await Task.Delay(TimeSpan.FromSeconds(warmUpSeconds));
        Console.WriteLine("measuring");
        var before = Interlocked.Read(ref _locks);
        var clock = Stopwatch.StartNew();
        await Task.Delay(TimeSpan.FromSeconds(seconds));
        var rate = (Interlocked.Read(ref _locks) - before) / clock.Elapsed.TotalSeconds;
        _isOver = true;
        await working;
        foreach (var connection in connections)
            await connection.DisposeAsync();
        Console.WriteLine(rate.ToString(CultureInfo.InvariantCulture));
    }

    private async Task Work(QuorateConnection connection)
    {
        while (!_isOver)
        {
            var key = hasFreshKeys ? Interlocked.Increment(ref _keys) : 0;
            var lease = await connection.Lock($"/locks/orders/{key}").AcquireAsync();
            await lease.DisposeAsync();
            Interlocked.Increment(ref _locks);
        }
    }
}
