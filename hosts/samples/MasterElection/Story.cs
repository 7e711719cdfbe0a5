using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Microsoft.Extensions.Hosting;
using Quorate;
using Quorate.Hosts.Tcp;

namespace MasterElection;

/// <summary>Runs three servers and three copies of the job on this machine, and cuts the master off from the network.</summary>
internal static class Story
{
    private const int Count = 3;

    private static readonly TimeSpan Scene = TimeSpan.FromSeconds(5);

    public static async Task Run(string election)
    {
        var folder = Directory.CreateTempSubdirectory("master-election-");
        var end = new TaskCompletionSource();
        using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, signal => signal.Cancel = end.TrySetResult());
        using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, signal => signal.Cancel = end.TrySetResult());
        var ports = FreePorts(2 * Count);
        IHost[] servers = [.. Enumerable.Range(1, Count).Select(id => Server(folder.FullName, id, ports))];
        await Task.WhenAll(servers.Select(static server => server.StartAsync()));
        Network[] networks = [.. Enumerable.Range(0, Count).Select(_ => new Network(ports[..Count]))];
        var copies = new Process[Count];
        try
        {
            for (var i = 0; i < Count; i++)
                copies[i] = Process.Start(Environment.ProcessPath!, [$"127.0.0.1:{networks[i].Port}", $"copy-{i + 1}"]);
            await Task.WhenAny(end.Task, CutMasterOff(election, ports[0], networks));
            await end.Task;
        }
        finally
        {
            foreach (var copy in copies)
                copy?.Kill();
            foreach (var network in networks)
                network.Dispose();
            await Task.WhenAll(servers.Select(static server => server.StopAsync()));
            folder.Delete(recursive: true);
        }
    }

    private static async Task CutMasterOff(string election, int port, Network[] networks)
    {
        await using var client = await ZooClient.ConnectAsync($"127.0.0.1:{port}");
        var master = await Master(client, election, except: 0);
        await Task.Delay(Scene);
        Tell($"The network of copy-{master} is cut. It stops by its own clock, before another copy becomes master.");
        networks[master - 1].Cut();
        var next = await Master(client, election, except: master);
        Tell($"copy-{next} is the master now.");
        await Task.Delay(Scene);
        Tell($"copy-{master} is connected again. What it still sends as the former master is refused. It waits for its turn.");
        networks[master - 1].Heal();
        await Task.Delay(Scene);
        Tell("Now pause the master for more than four seconds: kill -STOP PID, then kill -CONT PID. Ctrl-C ends everything.");
    }

    /// <summary>Waits until a copy is the master, and returns its number.</summary>
    private static async Task<int> Master(ZooClient client, string path, int except)
    {
        await using var election = client.Election(path);
        // The data of a candidate are the name of its copy, which ends with the number.
        return await election.WatchLeaderAsync()
            .Select(static status => status.Leader is { } leader ? leader.Data.Span[^1] - '0' : 0)
            .FirstAsync(number => number != 0 && number != except);
    }

    private static void Tell(string text) => Console.WriteLine($"--- {text}");

    private static IHost Server(string folder, int id, int[] ports)
    {
        var data = Directory.CreateDirectory(Path.Combine(folder, $"member-{id}"));
        File.WriteAllText(Path.Combine(data.FullName, "myid"), $"{id}");
        var config = new ZooConfig().AddOption("dataDir", data.FullName);
        for (var other = 1; other <= Count; other++)
            config.AddOption($"server.{other}", $"127.0.0.1:{ports[Count + other - 1]}:1;127.0.0.1:{ports[other - 1]}");
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddQuorateServer(config.Build());
        return builder.Build();
    }

    private static int[] FreePorts(int count)
    {
        TcpListener[] listeners = [.. Enumerable.Range(0, count).Select(static _ => new TcpListener(IPAddress.Loopback, 0))];
        foreach (var listener in listeners)
            listener.Start();
        int[] ports = [.. listeners.Select(static listener => ((IPEndPoint)listener.LocalEndpoint).Port)];
        foreach (var listener in listeners)
            listener.Dispose();
        return ports;
    }
}
