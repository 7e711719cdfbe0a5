using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using Quorate.Hosts.Embedded;
using Quorate.Hosts.Tcp;
using Quorate.Tests.EndToEnd.Foreign;
using Quorate.Tests.EndToEnd.Processes;
using Quorate.Tests.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Http;

/// <summary>Tests the admin and metrics HTTP ports, with a real server and real requests.</summary>
public sealed class HttpPortsTests : IDisposable
{
    private const int GetData = 4;

    private static readonly HttpClient Client = new();

    private readonly TempFolder _folder = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task The_metrics_endpoint_serves_the_mntr_values_in_Prometheus_format()
    {
        Tools.NeedPrometheus();
        await using var server = await Start();
        using var client = await RawClient.Connect(server.Port, 10_000, Cancel);
        Assert.Equal(0, (await client.Create("/a", [], 0, Cancel)).Error);
        var (_, text) = await Get(server, 1, "/metrics");
        var names = text.Split('\n').Where(static line => line.StartsWith("# TYPE ", StringComparison.Ordinal))
            .Select(static line => line.Split(' ')[2]).ToArray();

        // The per-server metrics used by ZooKeeper's own alert rules and common dashboards, except for JVM memory.
        string[] wanted =
        [
            "znode_count", "num_alive_connections", "approximate_data_size", "watch_count", "election_time", "open_file_descriptor_count",
            "fsynctime", "snapshottime", "avg_latency", "outstanding_requests", "packets_received", "packets_sent", "ephemerals_count",
            "max_latency", "min_latency", "max_file_descriptor_count", "connection_drop_count", "unrecoverable_error_count",
        ];
        Assert.Empty(wanted.Except(names));
        Assert.Contains("\nephemerals_count 0\n", text, StringComparison.Ordinal);
        Assert.Contains("\nupdatelatency_count 1\n", text, StringComparison.Ordinal);
        Assert.Contains("\nupdatelatency{quantile=\"0.9\"} ", text, StringComparison.Ordinal);
        Assert.Contains("\nquorate_serving 1\n", text, StringComparison.Ordinal);

        // promtool may complain only about metric names inherited from ZooKeeper.
        var (_, remarks) = await PrometheusProcess.PromTool(text, Cancel, "check", "metrics");
        Assert.DoesNotContain(
            remarks.Split('\n', StringSplitOptions.RemoveEmptyEntries),
            static line => line.StartsWith("error", StringComparison.Ordinal) || line.StartsWith("quorate_", StringComparison.Ordinal)
                || line.StartsWith("process_", StringComparison.Ordinal) || line.StartsWith("dotnet_", StringComparison.Ordinal));
    }

    /// <summary>The file descriptor counts in <c>mntr</c> come from the host process, so the kernel's tests cannot cover them.</summary>
    [Fact]
    public async Task Mntr_reports_the_open_and_maximum_file_descriptor_counts()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Windows has no descriptors, and macOS may not limit them");
        await using var server = await Start();
        using var client = new TcpClient();
        await client.ConnectAsync(IPAddress.Loopback, server.Port, Cancel);
        await client.GetStream().WriteAsync("mntr"u8.ToArray(), Cancel);
        using var answer = new StreamReader(client.GetStream());
        var text = await answer.ReadToEndAsync(Cancel);
        Assert.Matches(@"\nzk_open_file_descriptor_count\t[1-9]\d+\nzk_max_file_descriptor_count\t[1-9]\d+\n", text[..2048]);
    }

    [Fact]
    public async Task A_serving_standalone_server_passes_livez_and_readyz()
    {
        await using var server = await Start();
        Assert.Equal((HttpStatusCode.OK, "alive\n"), await Get(server, 1, "/livez"));
        Assert.Equal((HttpStatusCode.OK, "ready: standalone\n"), await Get(server, 0, "/readyz"));
    }

    [Fact]
    public async Task A_member_that_waits_for_its_peers_passes_livez_but_fails_readyz_with_the_reason()
    {
        var ports = (int[])[.. Enumerable.Range(0, 6).Select(static _ => ServerProcess.FreePort())];
        var lines = Enumerable.Range(1, 3).Select(id => $"server.{id}=127.0.0.1:{ports[id - 1]}:{ports[id + 2]}");
        _folder.Write("myid", "1");
        var file = _folder.Write(
            "zoo.cfg",
            $"dataDir={PropertiesFile.Quote(_folder.Path)}\nclientPort={ServerProcess.FreePort()}\n{string.Join('\n', lines)}\n");
        await using var server = await Start(_ => new ZooConfig().AddFile(file).Build());
        Assert.Equal(HttpStatusCode.OK, (await Get(server, 0, "/livez")).Status);
        Assert.Equal(
            (HttpStatusCode.ServiceUnavailable, "The server has not joined a cluster yet. It is waiting for the other members.\n"),
            await Get(server, 0, "/readyz"));
        Assert.Contains("\nquorate_serving 0\n", (await Get(server, 0, "/metrics")).Body, StringComparison.Ordinal);
        Assert.Equal("This ZooKeeper instance is not currently serving requests", await Error(server, "srvr"));
    }

    [Theory]
    [InlineData("/%1B")]
    [InlineData("/api/znode/%1B")]
    public async Task Control_characters_are_escaped_in_plain_text_responses(string path)
    {
        await using var server = await Start();
        Assert.Matches(@"/\\u001b[. ]", (await Get(server, 0, path)).Body);
    }

    [Fact]
    public async Task The_metrics_port_does_not_serve_admin_commands()
    {
        await using var server = await Start();
        Assert.Equal(HttpStatusCode.OK, (await Get(server, 0, "/commands")).Status);
        Assert.Equal(HttpStatusCode.NotFound, (await Get(server, 1, "/commands")).Status);
        Assert.Equal(HttpStatusCode.NotFound, (await Get(server, 1, "/commands/ruok")).Status);
    }

    [Fact]
    public async Task Mutating_admin_commands_and_POST_requests_are_rejected()
    {
        await using var server = await Start();
        foreach (var command in (string[])["srst", "stat_reset", "crst", "stmk", "snapshot", "restore"])
            Assert.Equal(HttpStatusCode.Forbidden, (await Get(server, 0, $"/commands/{command}")).Status);
        using var answer = await Client.PostAsync(Url(server, 0, "/commands/ruok"), null, Cancel);
        Assert.Equal(HttpStatusCode.MethodNotAllowed, answer.StatusCode);
    }

    /// <summary>
    /// Checking the Host header prevents DNS rebinding, in which a malicious site points its own name at 127.0.0.1 and then reads the admin
    /// port through an operator's browser.
    /// </summary>
    [Theory]
    [InlineData("evil.example", HttpStatusCode.Forbidden)]
    [InlineData("127.0.0.1.evil.example:8080", HttpStatusCode.Forbidden)]
    [InlineData("localhost:99", HttpStatusCode.OK)]
    [InlineData("[::1]:99", HttpStatusCode.OK)]
    [InlineData("proxy.example", HttpStatusCode.OK)]
    public async Task A_loopback_port_accepts_only_local_or_configured_Host_headers(string host, HttpStatusCode status)
    {
        await using var server = await Start();
        using var request = new HttpRequestMessage(HttpMethod.Get, Url(server, 0, "/commands/ruok")) { Headers = { Host = host } };
        using var answer = await Client.SendAsync(request, Cancel);
        Assert.Equal(status, answer.StatusCode);
    }

    [Theory]
    [InlineData("http://evil.example", HttpStatusCode.Forbidden)]
    [InlineData("http://localhost:98", HttpStatusCode.Forbidden)]
    [InlineData("http://localhost:99", HttpStatusCode.OK)]
    public async Task Cross_origin_requests_are_forbidden(string origin, HttpStatusCode status)
    {
        await using var server = await Start();
        using var request = new HttpRequestMessage(HttpMethod.Get, Url(server, 0, "/api/znode/")) { Headers = { Host = "localhost:99" } };
        request.Headers.Add("Origin", origin);
        using var answer = await Client.SendAsync(request, Cancel);
        Assert.Equal(status, answer.StatusCode);
    }

    [Fact]
    public async Task A_server_stopped_for_an_export_returns_503_for_readyz_and_znode_pages()
    {
        var log = new LogLines();
        await using var server = await Start(log: log);
        Assert.Equal(HttpStatusCode.OK, (await Get(server, 0, "/api/znode/")).Item1);
        await server.Server.Operators!.StopWrites();
        await log.Has("An operator stopped all writes", Cancel);
        foreach (var path in (string[])["/readyz", "/api/znode/", "/api/ephemerals", "/api/services", "/api/subtrees"])
            Assert.Equal((HttpStatusCode.ServiceUnavailable, "The cluster was stopped by an export.\n"), await Get(server, 0, path));
        Assert.Contains("\nquorate_serving 0\n", (await Get(server, 1, "/metrics")).Item2, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_server_fails_to_start_if_its_admin_port_is_in_use()
    {
        await using var server = await Start();
        var port = server.Http[0].Endpoint.Port;
        using var other = new TempFolder();
        var refusal = await Assert.ThrowsAsync<StartRefusedException>(() => RunningServer.Start(
            other.Path, Cancel, options => options with { Http = new() { Admin = new("127.0.0.1", port, "admin.serverPort") } }));
        Assert.Equal(
            $"Port {port} on 127.0.0.1 is in use by another process. Choose another port: --admin.serverPort PORT, or "
            + $"admin.serverPort=PORT in "
            + "the configuration.",
            refusal.Message);
    }

    /// <summary>
    /// The error must suggest 0.0.0.0 rather than removing the address setting, because an HTTP port without a configured address listens
    /// only on loopback.
    /// </summary>
    [Fact]
    public void The_bind_error_for_a_non_local_address_suggests_the_wildcard_address() => Assert.EndsWith(
        "or to 0.0.0.0 to listen on all addresses.",
        Assert.Throws<StartRefusedException>(() => new ListenAddress("192.0.2.1", 0, "admin.serverPort").Bind(backlog: 1)).Message,
        StringComparison.Ordinal);

    /// <summary>
    /// Sends the same admin commands to ZooKeeper's AdminServer and to Quorate. Quorate must return every field that ZooKeeper returns,
    /// with the same JSON type.
    /// </summary>
    /// <remarks>Zxids and session ids are the exception: Quorate sends strings, because a double cannot hold them exactly.</remarks>
    [Slow]
    [Fact]
    public async Task Admin_commands_return_the_same_JSON_fields_as_a_real_ZooKeeper()
    {
        Tools.NeedZooKeeper();
        var port = ServerProcess.FreePort();
        await using var real = new ZooKeeperProcess(new Dictionary<string, string>(ServerSettings.LongSessions)
        {
            ["admin.enableServer"] = "true",
            ["admin.serverPort"] = $"{port}",
            ["admin.serverAddress"] = "127.0.0.1",
        });
        await real.Start(Cancel);
        var file = _folder.Write(
            "zoo.cfg",
            $"dataDir={_folder.Path}\nclientPort={ServerProcess.FreePort()}\n");
        await using var server = await Start(_ => new ZooConfig().AddFile(file).AddOption("4lw.commands.whitelist", "*").Build());
        using var onReal = await Prepare(real.Port);
        using var onQuorate = await Prepare(server.Port);

        // Quorate may omit these fields, which describe Java internals or features that it does not have.
        string[] without = ["server_stats.provider_null", "server_stats.fsync_threshold_exceed_count", "server_stats.non_mtls"];
        string[] commands =
        [
            "configuration", "connections", "dirs", "dump", "environment", "is_read_only", "ruok", "server_stats", "stats", "voting_view",
            "watch_summary", "watches", "watches_by_path", "nonsense", "conf", "cons", "envi", "isro", "srvr", "stat", "wchs", "wchc",
            "wchp",
        ];
        foreach (var command in commands)
        {
            var expected = (await Fields(new($"http://127.0.0.1:{port}/commands/{command}")))
                .Select(static field => IsId(field) ? field.Replace(" Number", " String", StringComparison.Ordinal) : field);
            var missing = expected.Except(await Fields(Url(server, 0, $"/commands/{command}")))
                .Where(field => !without.Any(name => field.StartsWith(name, StringComparison.Ordinal)));
            Assert.True(!missing.Any(), $"{command} lacks {string.Join(", ", missing)}");
        }
        Assert.Contains("open_file_descriptor_count Number", await Fields(Url(server, 0, "/commands/monitor")));
    }

    [Theory]
    [InlineData("stats"), InlineData("cons"), InlineData("dump"), InlineData("wchp")]
    public async Task Admin_commands_return_zxids_and_session_ids_as_JSON_strings(string command)
    {
        await using var server = await Start();
        using var client = await Prepare(server.Port);
        var ids = (await Fields(Url(server, 0, $"/commands/{command}"))).Where(IsId).ToList();
        Assert.Contains(ids, static field => field.EndsWith(" String", StringComparison.Ordinal));
        Assert.DoesNotContain(ids, static field => field.EndsWith(" Number", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("cons"), InlineData("dump"), InlineData("wchc")]
    public async Task An_admin_command_whose_list_exceeds_the_line_limit_marks_it_as_truncated(string command)
    {
        await using var server = await Start(static options => options with { Limits = options.Limits with { ListingLines = 1 } });
        using var first = await Prepare(server.Port);
        Assert.DoesNotContain("_truncated", (await Get(server, 0, $"/commands/{command}")).Body, StringComparison.Ordinal);
        using var second = await RawClient.Connect(server.Port, 20_000, Cancel);
        await second.Watch("/mine", Cancel);
        Assert.Contains("_truncated", (await Get(server, 0, $"/commands/{command}")).Body, StringComparison.Ordinal);
    }

    private static bool IsId(string field) =>
        field.Contains("zxid", StringComparison.Ordinal) || field.Contains("session_id", StringComparison.Ordinal);

    private static async Task<RawClient> Prepare(int port)
    {
        var client = await RawClient.Connect(port, 20_000, Cancel);
        Assert.Equal(0, (await client.Create("/mine", [], 1, Cancel)).Error);
        Assert.Equal(0, (await client.Call(GetData, new JuteBytes().Text("/mine").Bool(true), Cancel)).Error);   // true sets a watch
        return client;
    }

    /// <summary>
    /// Fetches the given URL, and returns the name and type of every field in its JSON response. Field names that are ids or znode paths
    /// become "*", so that different servers can be compared.
    /// </summary>
    private static async Task<HashSet<string>> Fields(Uri url)
    {
        using var answer = JsonDocument.Parse(await Client.GetStringAsync(url, Cancel));
        var fields = new HashSet<string>();
        Add("", answer.RootElement);
        return fields;

        void Add(string name, JsonElement value)
        {
            fields.Add($"{name} {(value.ValueKind == JsonValueKind.True ? JsonValueKind.False : value.ValueKind)}");
            if (value.ValueKind == JsonValueKind.Array)
                foreach (var item in value.EnumerateArray())
                    Add(name + "[]", item);
            else if (value.ValueKind == JsonValueKind.Object)
                foreach (var field in value.EnumerateObject())
                {
                    var part = char.IsAsciiDigit(field.Name[0]) || field.Name[0] == '/' ? "*" : field.Name;
                    Add(name.Length == 0 ? part : $"{name}.{part}", field.Value);
                }
        }
    }

    [Theory]
    [InlineData("")]
    [InlineData("GET /livez HTTP/1.1\r\nHost: 127.")]
    [InlineData("GET /livez HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n")]
    public async Task At_the_connection_limit_old_connections_are_evicted_so_a_liveness_probe_succeeds(string sent)
    {
        var log = new LogLines();
        await using var server = await Start(static options => options with { Limits = options.Limits with { HttpConnections = 4 } }, log);
        var idle = Enumerable.Range(0, 5).Select(static _ => new TcpClient()).ToList();
        try
        {
            foreach (var client in idle)
            {
                await client.ConnectAsync(server.Http[0].Endpoint, Cancel);
                await client.Client.SendAsync(System.Text.Encoding.ASCII.GetBytes(sent), Cancel);
            }
            await log.Has("quorate.maxHttpConnections", Cancel);
            Assert.Equal((HttpStatusCode.OK, "alive\n"), await Get(server, 0, "/livez"));
        }
        finally
        {
            idle.ForEach(static client => client.Dispose());
        }
    }

    /// <summary>Starts a server with an admin port (index 0) and a metrics port (index 1).</summary>
    private Task<RunningServer> Start(Func<ServerOptions, ServerOptions>? change = null, LogLines? log = null) => RunningServer.Start(
        _folder.Path, Cancel, options => (change is null ? options : change(options)) with
        {
            Http = new()
            {
                Admin = new("127.0.0.1", 0, "admin.serverPort"),
                Metrics = new("127.0.0.1", 0, "metricsProvider.httpPort"),
                HostNames = ["proxy.example"],
            },
        }, log);

    private static async Task<string?> Error(RunningServer server, string command)
    {
        using var answer = JsonDocument.Parse((await Get(server, 0, $"/commands/{command}")).Body);
        return answer.RootElement.GetProperty("error").GetString();
    }

    private static async Task<(HttpStatusCode Status, string Body)> Get(RunningServer server, int port, string path)
    {
        using var answer = await Client.GetAsync(Url(server, port, path), Cancel);
        return (answer.StatusCode, await answer.Content.ReadAsStringAsync(Cancel));
    }

    private static Uri Url(RunningServer server, int port, string path) => new($"http://{server.Http[port].Endpoint}{path}");
}
