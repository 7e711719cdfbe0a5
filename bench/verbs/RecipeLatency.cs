using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace Quorate.Bench;

/// <summary>The waits that users of the .NET client notice, with a server on this machine.</summary>
internal sealed class RecipeLatency(int port)
{
    private const int Samples = 200, Deaths = 20;

    /// <summary>The time that a client gets to take its place in a queue.</summary>
    private static readonly TimeSpan Settle = TimeSpan.FromMilliseconds(4);

    /// <summary>The shortest timeout that both servers grant by default.</summary>
    private static readonly TimeSpan SessionTimeout = TimeSpan.FromSeconds(4);

    private readonly string _root = $"/latency-{Guid.NewGuid():N}";

    private ZooClientOptions Options => new() { ConnectionString = $"127.0.0.1:{port}", SessionTimeout = SessionTimeout };

    /// <summary>recipes PORT. Prints the name and the median in µs of each wait.</summary>
    public static async Task<int> Run(string[] arguments)
    {
        if (arguments is not [var text] || !ushort.TryParse(text, CultureInfo.InvariantCulture, out var port))
        {
            Console.Error.WriteLine("recipes PORT   (a server on 127.0.0.1)");
            return 2;
        }
        var latency = new RecipeLatency(port);
        Print("lock", await latency.PassLock());
        Print("service", await latency.CallNewInstances());
        Print("leader", await Task.WhenAll(Enumerable.Range(0, Deaths).Select(latency.KillLeader)));
        return 0;
    }

    private static void Print(string name, TimeSpan[] times) => Console.WriteLine(
        string.Create(CultureInfo.InvariantCulture, $"{name} {times.Order().ElementAt(times.Length / 2).TotalMicroseconds:0}"));

    /// <summary>Measures from the release of a lock until the next holder runs.</summary>
    private async Task<TimeSpan[]> PassLock()
    {
        await using var first = await ZooClient.ConnectAsync(Options);
        await using var second = await ZooClient.ConnectAsync(Options);
        var times = new TimeSpan[Samples];
        var held = await first.Lock(_root + "/lock").AcquireAsync();
        for (var i = 0; i < Samples; i++)
        {
            var next = (i % 2 == 0 ? second : first).Lock(_root + "/lock").AcquireAsync();
            await Task.Delay(Settle);
            var begun = Stopwatch.GetTimestamp();
            var releasing = held.DisposeAsync();
            held = await next;
            times[i] = Stopwatch.GetElapsedTime(begun);
            await releasing;
        }
        await held.DisposeAsync();
        return times;
    }

    /// <summary>Measures from the start of a registration until the instance accepts the connection of a caller.</summary>
    private async Task<TimeSpan[]> CallNewInstances()
    {
        using var instance = new TcpListener(IPAddress.Loopback, 0);
        instance.Start();
        await using var provider = new QuorateConnection(Options);
        await using var caller = new QuorateConnection(Options);
        var registry = new ServiceRegistry(provider, _root);
        await using var orders = await new ServiceRegistry(caller, _root).DiscoverAsync("orders");
        var times = new TimeSpan[Samples];
        for (var i = 0; i < Samples; i++)
        {
            await HasInstances(orders, 0);
            await Task.Delay(Settle);
            var begun = Stopwatch.GetTimestamp();
            var registering = registry.RegisterAsync(new() { Service = "orders", Endpoint = new($"tcp://{instance.LocalEndpoint}") });
            await HasInstances(orders, 1);
            using var call = new TcpClient(AddressFamily.InterNetwork);
            call.Connect(IPAddress.Loopback, orders.Pick()!.Endpoint.Port);
            using var accepted = instance.AcceptSocket();
            times[i] = Stopwatch.GetElapsedTime(begun);
            await (await registering).DisposeAsync();
        }
        return times;
    }

    private static async Task HasInstances(ServiceView view, int count)
    {
        while (view.Watch() is var (instances, changed) && instances.Count != count)
            await changed;
    }

    /// <summary>
    /// Measures from the death of a leader until the next leader runs. As at a crash, its socket closes and no other opens.
    /// </summary>
    private async Task<TimeSpan> KillLeader(int number)
    {
        // ZooKeeper ends sessions only at its ticks, so the deaths are spread over a tick.
        await Task.Delay(SessionTimeout / 2 * number / Deaths);
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await socket.ConnectAsync(IPAddress.Loopback, port);
        var transport = TcpTransport.Over((_, _) => socket.Connected
            ? Task.FromResult(socket)
            : Task.FromException<Socket>(new SocketException((int)SocketError.NetworkDown)));
        await using var leader = await ZooClient.ConnectAsync(Options with { Transport = transport, CloseTimeout = Settle });
        await using var successor = await ZooClient.ConnectAsync(Options);
        var path = $"{_root}/leader-{number}";
        await leader.Election(path).AcquireLeadershipAsync();
        var next = successor.Election(path).AcquireLeadershipAsync();
        await Task.Delay(Settle);
        var begun = Stopwatch.GetTimestamp();
        socket.Close();
        await next;
        return Stopwatch.GetElapsedTime(begun);
    }
}
