using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Quorate.Hosts.Embedded;
using Quorate.Hosts.Http;
using Quorate.Hosts.Tcp;
using Quorate.Tests.Hosts.Tcp;

namespace Quorate.Tests.EndToEnd.Mistakes;

/// <summary>A simulated machine for one member: its files, and an in-process server.</summary>
internal sealed class MemberMachine : IAsyncDisposable
{
    public const string SecretKey = "quorate.peerSecret", Secret = "the-secret-of-all-members", AutopilotKey = "quorate.autopilot";

    private readonly IReadOnlyList<MemberMachine> _all;
    private int _peerPort = ServerProcess.FreePort(), _electionPort = ServerProcess.FreePort();
    private RunningServer? _running;

    public MemberMachine(int id, IReadOnlyList<MemberMachine> all)
    {
        (Id, _all, Data) = (id, all, Files["data"]);
        Lines = id <= 3 ? [1, 2, 3] : [1, 2, 3, id];
        Directory.CreateDirectory(Data);
        MyId = $"{id}";
    }

    /// <summary>
    /// The id that this member is supposed to have. A test can put a wrong one in the myid file through <see cref="MyId"/>.
    /// </summary>
    public int Id { get; }

    public TempFolder Files { get; } = new();

    public string Data { get; set; }

    public int ClientPort { get; set; } = ServerProcess.FreePort();

    /// <summary>Whether the config binds the client port to 127.0.0.1, even if the member list gives no host.</summary>
    public bool RestrictsClients { get; set; } = true;

    public string Address => $"127.0.0.1:{_peerPort}:{_electionPort}";

    /// <summary>The config key that sets the client port when the server line omits it; null if the line includes the port.</summary>
    public string? PortKey { get; set; }

    /// <summary>Overrides the peer address that the other machines use for this one.</summary>
    public string? Route { get; set; }

    /// <summary>Overrides the host in this machine's own server line (the one that myid selects); null for 127.0.0.1.</summary>
    public string? OwnHost { get; set; }

    public string Line => $"server.{Id}={Route ?? Address}{ClientPart}";

    /// <summary>The member ids for which this machine's zoo.cfg has a <c>server.N</c> line.</summary>
    public int[] Lines { get; set; }

    /// <summary>The keys of zoo.cfg. The leader accepts no disk by itself, so that the operator's steps do not race with it.</summary>
    public Dictionary<string, string> Settings { get; } = new() { [SecretKey] = Secret, [AutopilotKey] = "false" };

    public string Config => Files["zoo.cfg"];

    /// <summary>The text of the file myid; null if there is none.</summary>
    public string? MyId
    {
        get => File.Exists(MyIdFile) ? File.ReadAllText(MyIdFile) : null;
        set
        {
            if (value is null)
                File.Delete(MyIdFile);
            else
                File.WriteAllText(MyIdFile, value);
        }
    }

    /// <summary>Whether the member's original data is permanently lost.</summary>
    public bool IsLost { get; private set; }

    /// <summary>The error message if the server refused to start on the last attempt; otherwise null.</summary>
    public string? Refusal { get; private set; }

    /// <summary>
    /// Whether status rereads zoo.cfg to predict if a restart would succeed, as it does for a server started by <c>quorate serve</c>.
    /// </summary>
    public bool ChecksRestart { get; set; }

    public bool IsRunning => _running is not null;

    public LogLines Log { get; } = new();

    private string ClientPart => PortKey is null ? $";127.0.0.1:{ClientPort}" : "";

    private string MyIdFile => Path.Combine(Data, "myid");

    public OperatorQueries Queries => _running!.Server.Operators!;

    /// <summary>Returns the value of the gauge quorate_differing_access on the server's metrics page.</summary>
    public async Task<int> DifferingAccess()
    {
        var page = await new MetricsPage(new() { DataDir = Data }, _running!.Server).Make(null);
        var gauge = Regex.Match(Encoding.UTF8.GetString(page.Body.Span), @"\nquorate_differing_access (\d+)\n");
        return int.Parse(gauge.Groups[1].Value, CultureInfo.InvariantCulture);
    }

    public Task<ServerStatus> Status() => Queries.Status();

    public Task<bool> ServesReads() => _running!.Server.Queries!.Ask(static server => server.ServesReads);

    public void Reload() => _running!.Server.ReloadFiles();

    /// <summary>Starts or restarts the server.</summary>
    public async Task Start()
    {
        await Stop();
        var port = PortKey ?? "clientPort";
        File.WriteAllLines(Config, [
            $"dataDir={PropertiesFile.Quote(Data)}",
            $"{port}={ClientPort}", RestrictsClients ? $"{port}Address=127.0.0.1" : "", "preAllocSize=64",
            .. Settings.Select(static setting => $"{setting.Key}={setting.Value}"), .. Lines.Select(LineOf)]);
        try
        {
            Refusal = null;
            _running = await RunningServer.Start(
                Data, TestContext.Current.CancellationToken, _ => Read() with { ReadAgain = ChecksRestart ? Read : null }, Log);
        }
        catch (StartRefusedException e)
        {
            Refusal = e.Message;
        }

        ServerOptions Read() => new ZooConfig().AddFile(Config).Build();
    }

    public async Task Stop()
    {
        if (_running is { } running)
        {
            _running = null;
            await running.DisposeAsync();
        }
    }

    /// <summary>Stops the server, and gives it other ports, as if its data directory were moved to another machine.</summary>
    public async Task Move()
    {
        await Stop();
        (_peerPort, _electionPort, ClientPort) = (ServerProcess.FreePort(), ServerProcess.FreePort(), ServerProcess.FreePort());
    }

    /// <summary>Stops the server, and removes everything but myid from its data folder.</summary>
    public async Task Empty()
    {
        await Stop();
        foreach (var file in Directory.GetFiles(Data).Where(file => file != MyIdFile))
            File.Delete(file);
        IsLost = true;
    }

    public async ValueTask DisposeAsync()
    {
        await Stop();
        TestContext.Current.TestOutputHelper?.WriteLine($"machine {Id}:\n{string.Join('\n', Log.All)}");
        Files.Dispose();
    }

    /// <summary>
    /// Returns the <c>server.N</c> line for the given id in this machine's zoo.cfg. The line that myid selects always gets this machine's
    /// ports, so that a server with a wrong myid still listens on its own ports. This emulates quorumListenOnAllIPs on a single host.
    /// </summary>
    private string LineOf(int id) =>
        id.ToString(CultureInfo.InvariantCulture) == MyId ? $"server.{id}={OwnHost ?? "127.0.0.1"}:{_peerPort}:{_electionPort}{ClientPart}"
        : id == Id ? $"server.{id}=localhost:{_peerPort}:{_electionPort}"
        : _all[id - 1].Line;
}
