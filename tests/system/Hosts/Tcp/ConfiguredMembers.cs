using System.Net;
using System.Net.Sockets;
using System.Text;
using Quorate.Hosts.Embedded;
using Quorate.Hosts.Tcp;
using Quorate.Tests.EndToEnd.Processes;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>
/// A test harness that runs cluster members in this process, connected over loopback TCP. Each has its own zoo.cfg and data directory.
/// </summary>
internal sealed class ConfiguredMembers : IAsyncDisposable
{
    private const int Reconfig = 16;
    private const int Timeout = 30_000;

    /// <summary>
    /// The long timeouts keep stalls on a busy machine from deposing the leader, failing a reconfig or disconnecting clients.
    /// </summary>
    private const string Settings = "tickTime=500\nreconfigEnabled=true\nskipACL=yes\n4lw.commands.whitelist=*\n"
        + "quorate.electionTimeout=2000\nquorate.leaderlessTimeout=120000\n";

    private readonly TempFolder _folder = new();
    private readonly Dictionary<int, RunningServer> _running = [];
    private readonly Dictionary<int, LogLines> _logs = [];

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    /// <summary>The initial peer ports, indexed by member id.</summary>
    public int[] Peers { get; } = FreePorts();

    public int[] Clients { get; } = FreePorts();

    /// <summary>
    /// The election ports for the server lines, indexed by member id. Quorate never opens them, but a server line that repeats another's
    /// port is rejected.
    /// </summary>
    public int[] Elections { get; } = FreePorts();

    /// <summary>A hook that modifies each member's options after its zoo.cfg has been read.</summary>
    public Func<ServerOptions, ServerOptions> Adjust { get; init; } = static options => options;

    /// <summary>Returns the <c>server.N=...</c> configuration line for the given member.</summary>
    public string Line(int id, string host = "127.0.0.1", int? peers = null, int? clients = null, string role = "") =>
        $"server.{id}={host}:{peers ?? Peers[id]}:{Elections[id]}{role};127.0.0.1:{clients ?? Clients[id]}";

    /// <summary>Returns the lines that the given member has logged since it last started.</summary>
    public LogLines Log(int id) => _logs[id];

    public string DataFolder(int id) => _folder[$"{id}"];

    public QuorateServer Server(int id) => _running[id].Server;

    public void Configure(int id, params string[] lines)
    {
        Directory.CreateDirectory(_folder[$"{id}"]);
        _folder.Write($"{id}/myid", $"{id}");
        _folder.Write($"{id}.cfg", $"dataDir={PropertiesFile.Quote(_folder[$"{id}"])}\n{Settings}{string.Join('\n', lines)}\n");
    }

    /// <summary>Configures and starts three members.</summary>
    public async Task StartThree()
    {
        foreach (var id in (int[])[1, 2, 3])
            Configure(id, Line(1), Line(2), Line(3));
        await Start(1, 2, 3);
        foreach (var id in (int[])[1, 2, 3])
            await Serves(Clients[id]);
    }

    public async Task Start(params int[] ids)
    {
        foreach (var id in ids)
            _running[id] = await RunningServer.Start(
                _folder[$"{id}"], Cancel, _ => Adjust(new ZooConfig().AddFile(_folder[$"{id}.cfg"]).Build()), _logs[id] = new());
    }

    public async Task Stop(params int[] ids)
    {
        foreach (var id in ids)
            if (_running.Remove(id, out var member))
                await member.DisposeAsync();
    }

    /// <summary>Sends a reconfig with the given server lines to the given client port, and returns its error code.</summary>
    public async Task<int> Change(int port, params string[] joining)
    {
        using var client = await RawClient.Connect(port, Timeout, Cancel);
        return (await client.Call(Reconfig, new JuteBytes().Text(string.Join(',', joining)).Null().Null().Long(-1), Cancel)).Error;
    }

    /// <summary>Reads /zookeeper/config through the given client port, and returns its server lines.</summary>
    public async Task<string[]> List(int port)
    {
        using var client = await RawClient.Connect(port, Timeout, Cancel);
        await client.Sync("/", Cancel);
        return Encoding.UTF8.GetString((await client.Get("/zookeeper/config", Cancel)).Data).Split('\n')[..^1];
    }

    /// <summary>
    /// Waits until the server on the given client port is serving, and returns the mode that <c>srvr</c> reports, such as "leader".
    /// </summary>
    public async Task<string> Serves(int port)
    {
        string? mode = null;
        await Until(async () => (mode = await Mode(port)) is not null, $"port {port} serves");
        return mode!;
    }

    /// <summary>Waits until the given port refuses connections.</summary>
    public Task IsClosed(int port) => Until(async () =>
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            await socket.ConnectAsync(IPAddress.Loopback, port, Cancel);
            return false;
        }
        catch (SocketException)
        {
            return true;
        }
    }, $"port {port} is closed");

    public async Task Until(Func<Task<bool>> condition, string what)
    {
        for (var begun = Environment.TickCount64; !await condition(); await Task.Delay(10, Cancel))
            if (Environment.TickCount64 - begun > 60_000)
                Assert.Fail(
                    $"Timed out waiting until {what}.\n"
                    + $"{string.Join('\n', _logs.SelectMany(log => log.Value.All.Select(line => $"{log.Key} {line}")))}");
    }

    public async ValueTask DisposeAsync()
    {
        await Stop([.. _running.Keys]);
        _folder.Dispose();
    }

    private static async Task<string?> Mode(int port)
    {
        try
        {
            using var client = new TcpClient();
            await client.ConnectAsync(IPAddress.Loopback, port, Cancel);
            await client.GetStream().WriteAsync("srvr"u8.ToArray(), Cancel);
            using var answer = new StreamReader(client.GetStream());
            var lines = (await answer.ReadToEndAsync(Cancel)).Split('\n');
            return lines.FirstOrDefault(line => line.StartsWith("Mode: ", StringComparison.Ordinal))?["Mode: ".Length..].Trim();
        }
        catch (Exception e) when (e is SocketException or IOException)
        {
            return null;
        }
    }

    private static int[] FreePorts() => [.. Enumerable.Range(0, 6).Select(_ => ServerProcess.FreePort())];
}
