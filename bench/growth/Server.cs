using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.RegularExpressions;

namespace Quorate.Bench.Growth;

/// <summary>A standalone Quorate or ZooKeeper server, which rows fill with znodes and measure their work against.</summary>
internal sealed partial class Server(Process process, int port, string data)
{
    private int _paths;

    public Process Process => process;

    public string Data => data;

    public string Address => $"127.0.0.1:{port}";

    public QuorateConnection Client => field ??= Connect();

    /// <summary>Returns an instance in Curator's layout, which Quorate's registry reads too.</summary>
    public static byte[] Instance(string path, int number) => Encoding.UTF8.GetBytes($$"""
        {"name":"{{Path.GetFileName(path)}}","id":"{{number}}","address":"{{HostOf(number)}}","port":8080,"serviceType":"DYNAMIC",
         "registrationTimeUTC":0}
        """);

    /// <summary>Returns the address of an instance. Nothing connects to it.</summary>
    public static string HostOf(int number) => $"127.1.{number / 256}.{number % 256}";

    public QuorateConnection Connect() => new(new QuorateOptions { ConnectionString = Address, SessionTimeout = TimeSpan.FromSeconds(40) });

    public async Task Stop()
    {
        await Client.DisposeAsync();
        process.Kill();
        await process.WaitForExitAsync();
    }

    /// <summary>Returns an unused path, whose name is also an unused service name.</summary>
    public string NewPath() => $"/services/n{++_paths}";

    public async Task Fill(string path, int size, Func<int, string> nameOf, Func<int, byte[]>? dataOf = null)
    {
        await Client.EnsureExistsAsync(path);
        foreach (var numbers in Enumerable.Range(0, size).Chunk(1000))
        {
            var transaction = Client.Transaction();
            foreach (var number in numbers)
                transaction.Create($"{path}/{nameOf(number)}", dataOf?.Invoke(number) ?? new byte[50]);
            await transaction.CommitAsync();
        }
    }

    /// <summary>Creates a subtree in which every tenth znode is the parent of the next nine.</summary>
    public Task FillTree(string path, int size) => Fill(path, size, static n => n % 10 == 0 ? $"k{n}" : $"k{n - (n % 10)}/k{n}");

    public Task FillService(string path, int size) => Fill(path, size, static n => $"{n}", n => Instance(path, n));

    /// <summary>Measures work that returns its number of units.</summary>
    /// <param name="work">The work.</param>
    /// <param name="client">The process that does the work; null for this one.</param>
    public async Task<Usage> Measure(Func<Task<int>> work, Process? client = null)
    {
        GC.Collect();
        var requests = await CountRequests();
        var (serverCpu, clientCpu) = (CpuOf(process), CpuOf(client));
        var clock = Stopwatch.StartNew();
        var units = await work();
        return new(units, clock.Elapsed, CpuOf(client) - clientCpu, CpuOf(process) - serverCpu, await CountRequests() - requests);
    }

    /// <summary>Returns null while the server is not serving.</summary>
    public async Task<long?> TryCountRequests()
    {
        try
        {
            using var socket = new TcpClient();
            await socket.ConnectAsync(IPAddress.Loopback, port);
            await socket.GetStream().WriteAsync("srvr"u8.ToArray());
            using var reader = new StreamReader(socket.GetStream());
            var match = Received().Match(await reader.ReadToEndAsync());
            return match.Success ? long.Parse(match.Groups[1].Value, CultureInfo.InvariantCulture) : null;
        }
        catch (Exception problem) when (problem is SocketException or IOException)
        {
            return null;
        }
    }

    private async Task<long> CountRequests() => await TryCountRequests() ?? throw new IOException($"{Address} has stopped serving.");

    private static TimeSpan CpuOf(Process? other)
    {
        other?.Refresh();
        return other?.TotalProcessorTime ?? Environment.CpuUsage.TotalTime;
    }

    [GeneratedRegex(@"Received: (\d+)")]
    private static partial Regex Received();
}
