using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Text;
using System.Text.RegularExpressions;
using Quorate.Hosts.Embedded;
using Quorate.Hosts.Http;
using Quorate.Hosts.Tcp;
using Quorate.Tests.EndToEnd.Processes;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>
/// Checks the "Entry points" table of SECURITY.md: an unauthenticated client requests everything at each entry point, and must get exactly
/// what the table lists.
/// </summary>
public sealed class WaysInTests : IDisposable
{
    private static readonly HttpClient Client = new();

    private static readonly string[] Words =
        ["ruok", "srvr", "stat", "mntr", "conf", "cons", "dump", "envi", "dirs", "isro", "wchs", "wchc", "wchp", "hash"];

    private static readonly string[] Paths = ["/", "/public-name", "/private", "/private/hidden-name"];

    private readonly TempFolder _folder = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _folder.Dispose();
    }

    [Theory]
    [InlineData("open", "*"), InlineData("open", "ruok"), InlineData("closed", "*"), InlineData("enforced", "*"), InlineData("tls", "*")]
    [InlineData("open", ""), InlineData("closed earlier", "*")]
    public async Task An_unauthenticated_client_sees_exactly_what_the_entry_points_table_lists(string kind, string whitelist)
    {
        await StoreZnodes();
        if (kind is "closed earlier")
            await (await Start("closed", whitelist)).DisposeAsync();
        await using var server = await Start(kind, whitelist);
        using var bystander = await Connect(server, kind);
        Assert.NotNull(await server.Server.Operators!.RankSessions(default, count: 1, search: ""));   // the operator sees everything
        // A set-aside directory makes the status report a problem that includes the data directory's path, which must not leak.
        Directory.CreateDirectory(_folder["data/set-aside"]);
        _folder.Write("data/set-aside/superblock", "");
        var answers = new Dictionary<string, string>
        {
            ["requests"] = kind == "tls" ? await Send(server, kind, new JuteBytes().Raw(new byte[28]).ToFrame()) : await Requests(server),
            ["four-letter words"] =
                string.Concat(await Task.WhenAll(Words.Select(word => Send(server, kind, Encoding.ASCII.GetBytes(word))))),
            ["`admin.serverPort`"] = await Pages(server.Http[0]),
            ["`metricsProvider.httpPort`"] = await Pages(server.Http[1]),
        };
        var signs = new Dictionary<string, string>
        {
            ["health, counters"] = "Node count|node_count",
            ["settings"] = Regex.Escape(_folder.Path) + "|os\\.name",
            ["client addresses"] = @":\d+\[\d\]|remote_socket_address|""client"":",
            ["names of open znodes"] = "public-name",
            ["data of open znodes"] = "public-data",
            ["other znodes"] = "hidden-",
        };

        if (kind is "open" && whitelist is "ruok")
            Assert.Contains("further-problems", answers["`admin.serverPort`"], StringComparison.Ordinal);

        var table = Table();
        Assert.Equal(signs.Keys, table[0][1..]);
        foreach (var (way, answer) in answers)
            foreach (var (what, cell) in table[0].Zip(table.Single(row => row[0] == way)).Skip(1))
            {
                var isPromised = cell.Split(", ").All(condition => condition switch
                {
                    "yes" => true,
                    "no" => false,
                    "open" => kind == "open",
                    "word" => (whitelist == "*" || (whitelist != "" && what == "health, counters")) && kind != "tls",
                    _ => throw new FormatException(cell),
                });
                Assert.True(isPromised == Regex.IsMatch(answer, signs[what]), $"{way}, {what}: the table says {cell}.\n{answer}");
            }
    }

    [Fact]
    public async Task The_peer_port_and_the_control_socket_are_closed_to_unauthenticated_users()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "the socket gets the permissions of its folder");
        var others = Table()[^2..];
        Assert.Equal(["peer port", "socket in the data directory"], others.Select(static row => row[0]));
        Assert.All(others.SelectMany(static row => row[1..]), static cell => Assert.Equal("no", cell));

        var port = ServerProcess.FreePort();
        _folder.Write("myid", "1");
        var file = _folder.Write("zoo.cfg", $"""
            dataDir={PropertiesFile.Quote(_folder.Path)}
            server.1=127.0.0.1:{port}:1;{ServerProcess.FreePort()}
            server.2=127.0.0.1:{ServerProcess.FreePort()}:2;3
            quorate.peerSecret=the-secret-of-the-members
            """);
        var log = new LogLines();
        await using var server = await RunningServer.Start(_folder.Path, Cancel, _ => new ZooConfig().AddFile(file).Build(), log);
        Assert.DoesNotContain(_folder["quorate.sock"], PrivateFilesTests.OpenToOthers(_folder.Path));
        using var stranger = new TestPeer(2, new() { Listen = TestPeer.Loopback(0) });
        stranger.StartAt((1, port));
        await log.Has("only one of the members has a quorate.peerSecret", Cancel);
        Assert.DoesNotContain(log.All, static line => line.Contains("Connected to member", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("127.0.0.1", "10.0.0.1", false), InlineData("10.0.0.2", "10.0.0.1", false), InlineData("10.0.0.1", "10.0.0.1", true)]
    [InlineData("::", "10.0.0.1", true), InlineData("10.0.0.1", "127.0.0.1", true), InlineData("0.0.0.0", "fd00::1", false)]
    public void HTTP_serves_no_data_on_an_address_where_the_client_port_is_unreachable(string clients, string http, bool shows) =>
        Assert.Equal(shows, new HttpCaller(new(), IPAddress.Parse(clients), IPAddress.Parse(http)).Refusal() is null);

    /// <summary>
    /// Creates public and ACL-protected znodes, using a temporary server. The leaf znodes are ephemeral, because the <c>dump</c> command
    /// lists only ephemerals. They survive the restart, because their session is not closed.
    /// </summary>
    private async Task StoreZnodes()
    {
        const string Instance = """{"endpoint":"http://hidden-data"}""";
        await using var server = await RunningServer.Start(_folder["data"], Cancel);
        using var owner = await RawClient.Connect(server.Port, 40_000, Cancel);
        await owner.Create("/public-name", "public-data"u8.ToArray(), 1, Cancel);
        await owner.Create("/private", "hidden-data"u8.ToArray(), 0, Cancel);
        await owner.Call(1, new JuteBytes().Text("/private/hidden-name").Text(Instance).Acl("digest", "bob:x").Int(1), Cancel);
        Assert.Equal(0, (await owner.Call(7, new JuteBytes().Text("/private").Acl("digest", "bob:x").Int(-1), Cancel)).Error);
    }

    /// <summary>Writes a key store and a trust store, and returns the settings that name them.</summary>
    private string WriteStores()
    {
        using var certificates = new Certificates();
        using var own = certificates.Issue("CN=server");
        var keys = _folder.Write("own.pem", Certificates.Pem(own));
        var trusted = _folder.Write("ca.pem", certificates.Authority.ExportCertificatePem());
        return $"ssl.keyStore.location={PropertiesFile.Quote(keys)}\nssl.trustStore.location={PropertiesFile.Quote(trusted)}";
    }

    private Task<RunningServer> Start(string kind, string whitelist)
    {
        var port = ServerProcess.FreePort();
        var keys = kind switch
        {
            "closed" => $"clientPort={port}\nquorate.closed=true",
            "enforced" => $"clientPort={port}\nenforce.auth.enabled=true\nenforce.auth.schemes=x509",
            "tls" => $"secureClientPort={port}\n{WriteStores()}",
            _ => $"clientPort={port}",
        };
        var file = _folder.Write(
            "zoo.cfg", $"dataDir={PropertiesFile.Quote(_folder["data"])}\n4lw.commands.whitelist={whitelist}\n{keys}\n");
        return RunningServer.Start(_folder["data"], Cancel, _ => new ZooConfig().AddFile(file).Build() with
        {
            Http = new() { Admin = new("127.0.0.1", 0, "admin.serverPort"), Metrics = new("127.0.0.1", 0, "metricsProvider.httpPort") },
        });
    }

    private static async Task<RawClient?> Connect(RunningServer server, string kind) =>
        kind == "tls" ? null : await RawClient.Connect(server.Port, 40_000, Cancel);

    private static List<string[]> Table() =>
        [.. File.ReadLines(Path.Combine(DotnetCommand.Root, "SECURITY.md")).SkipWhile(static line => line != "## Entry points")
            .SkipWhile(static line => line is not ['|', ..]).TakeWhile(static line => line is ['|', ..])
            .Select(static line => line.Trim('|').Split('|', StringSplitOptions.TrimEntries))];

    private static async Task<string> Requests(RunningServer server)
    {
        var answers = "";
        foreach (var path in Paths)
            foreach (var operation in (int[])[4, 8])   // getData, getChildren
            {
                using var client = await RawClient.Connect(server.Port, 40_000, Cancel);
                answers += Encoding.UTF8.GetString((await client.Call(operation, new JuteBytes().Text(path).Bool(false), Cancel)).Frame);
            }
        return answers;
    }

    /// <summary>Connects without a client certificate, sends the given bytes, and returns the server's entire response.</summary>
    private static async Task<string> Send(RunningServer server, string kind, byte[] bytes)
    {
        using var client = new TcpClient();
        await client.ConnectAsync(IPAddress.Loopback, server.Port, Cancel);
        await using Stream stream = kind == "tls"
            ? new SslStream(client.GetStream(), false, static (_, certificate, _, _) => certificate is not null)
            : client.GetStream();
        try
        {
            if (stream is SslStream tls)
                await tls.AuthenticateAsClientAsync("localhost");
            await stream.WriteAsync(bytes, Cancel);
            using var reader = new StreamReader(stream);
            return await reader.ReadToEndAsync(Cancel);
        }
        catch (Exception e) when (kind == "tls" && e is IOException or System.Security.Authentication.AuthenticationException)
        {
            return "";
        }
    }

    /// <summary>
    /// Returns the text of all pages, including every command listed at /commands. Error pages are omitted, because they echo the requested
    /// path.
    /// </summary>
    private static async Task<string> Pages(HttpPort port)
    {
        var commands = Regex.Matches(await Page("/commands"), "href=\"(.*?)\"").Select(static link => link.Groups[1].Value);
        var answers = "";
        foreach (var path in (string[])[
            "/", "/livez", "/readyz", "/metrics", "/api/status", "/api/ephemerals", "/api/sessions", .. commands,
            "/api/counters", "/api/services", "/api/services?path=/private", "/api/subtrees", "/api/subtrees?path=/private/hidden-name",
            .. Paths.Select(static path => "/api/children?path=" + path), "/api/children?path=/",
            .. Words.Select(static word => "/commands/" + word), .. Paths.Select(static path => "/api/znode" + path)])
            answers += await Page(path);
        return answers;

        async Task<string> Page(string path)
        {
            using var answer = await Client.GetAsync(new Uri($"http://{port.Endpoint}{path}"), Cancel);
            return answer.IsSuccessStatusCode ? await answer.Content.ReadAsStringAsync(Cancel) : "";
        }
    }
}
