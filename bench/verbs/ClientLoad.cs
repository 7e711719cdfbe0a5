using System.CommandLine;
using System.Diagnostics;
using System.Globalization;
using static Quorate.Bench.VerbOptions;

namespace Quorate.Bench;

/// <summary>
/// Measures the .NET client against a server on this machine. Each client keeps a fixed number of gets outstanding.
/// <c>compare/ClientLoad.java</c> runs the same loop with the Java client.
/// </summary>
internal sealed class ClientLoad
{
    private const string Path = "/client-load";

    private readonly List<Loop> _loops = [];

    public static Task<int> Run(IReadOnlyList<string> args)
    {
        var (port, clients, outstanding) = (Port(), Number("--clients", 50), Number("--outstanding", 10));
        var (seconds, warmup) = (Number("--seconds", 4), Number("--warmup", 2));
        var command = new RootCommand("Measures the gets of the .NET client.") { port, clients, outstanding, seconds, warmup };
        command.SetAction((parsed, _) => new ClientLoad().Run(
            parsed.GetValue(port), parsed.GetValue(clients), parsed.GetValue(outstanding), TimeSpan.FromSeconds(parsed.GetValue(warmup)),
            TimeSpan.FromSeconds(parsed.GetValue(seconds))));
        return command.Parse(args).InvokeAsync();
    }

    /// <summary>Sends one get after the other. Each loop has its own counter, so counting needs no synchronization.</summary>
    private sealed class Loop(ZooClient client)
    {
        private volatile bool _isOver;
        private long _count;

        public long Count => Volatile.Read(ref _count);

        public void Stop() => _isOver = true;

        public async Task Go()
        {
            while (!_isOver)
            {
                var read = await client.GetDataAsync(Path);
                if (read.Data.Length != 100)
                    throw new InvalidOperationException("The data that was read differs from the data that was written.");
                Volatile.Write(ref _count, _count + 1);
            }
        }
    }

    private async Task Run(int port, int clients, int outstanding, TimeSpan warmup, TimeSpan span)
    {
        var connected = new List<ZooClient>();
        for (var i = 0; i < clients; i++)
            connected.Add(await ZooClient.ConnectAsync($"127.0.0.1:{port}"));
        if (await connected[0].ExistsAsync(Path) is null)
            await connected[0].CreateAsync(Path, new byte[100]);
        foreach (var client in connected)
            for (var i = 0; i < outstanding; i++)
                _loops.Add(new(client));
        var going = _loops.ConvertAll(static loop => loop.Go());
        await Task.Delay(warmup);
        var (count, processor, begun, bytes, collections) = (
            Count(), Processor(), Stopwatch.GetTimestamp(), GC.GetTotalAllocatedBytes(), GC.CollectionCount(0));
        await Task.Delay(span);
        var (done, used, took) = (Count() - count, Processor() - processor, Stopwatch.GetElapsedTime(begun));
        var (allocated, collected) = (GC.GetTotalAllocatedBytes() - bytes, GC.CollectionCount(0) - collections);
        Console.WriteLine(string.Create(CultureInfo.InvariantCulture,
            $"ops/s {done / took.TotalSeconds:f0} cpu-us/op {used.TotalMicroseconds / done:f3} "
            + $"bytes/op {(double)allocated / done:f1} collections {collected}"));
        _loops.ForEach(static loop => loop.Stop());
        await Task.WhenAll(going);
        foreach (var client in connected)
            await client.DisposeAsync();
    }

    private long Count() => _loops.Sum(static loop => loop.Count);

    private static TimeSpan Processor() => Process.GetCurrentProcess().TotalProcessorTime;
}
