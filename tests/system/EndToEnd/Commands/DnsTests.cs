using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.RegularExpressions;
using CsCheck;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Quorate.Tests.EndToEnd.Foreign;
using Quorate.Tests.Repository.Documents;

namespace Quorate.Tests.EndToEnd.Commands;

/// <summary>End-to-end tests of <c>quorate dns</c>, with the real dig, dnsmasq, HAProxy and Prometheus as its clients.</summary>
[Slow]
public sealed partial class DnsTests : IAsyncLifetime
{
    private readonly QuorateProcess _server = new(ServerSettings.LongSessions);
    private readonly TempFolder _folder = new();
    private readonly int _port = ServerProcess.FreePort();
    private QuorateConnection _connection = null!;
    private ServiceRegistry _registry = null!;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        Tools.NeedDig();
        await _server.Start(Cancel);
        _connection = new(new QuorateOptions { ConnectionString = _server.Endpoint, SessionTimeout = TimeSpan.FromSeconds(60) });
        _registry = new(_connection);
    }

    public async ValueTask DisposeAsync()
    {
        await (_connection?.DisposeAsync() ?? default);
        await _server.DisposeAsync();
        _folder.Dispose();
    }

    [Fact(Timeout = 300_000)]
    public async Task Each_supported_name_form_resolves_and_names_outside_the_zone_are_refused()
    {
        var cancel = TestContext.Current.CancellationToken;
        NamedEndpoint admin = new("admin", new("https://10.0.0.7:9090"));
        await using var first = await _registry.RegisterAsync(
            At("Orders", "http://10.0.0.7:8080") with { Weight = 3, OtherEndpoints = [admin] }, cancel);
        await Register("Orders", "http://[fd00::1]:8081");
        await _registry.RegisterAsync(At("Orders", "http://10.0.0.9:8080") with { Status = ServiceStatus.NotReady }, cancel);
        await Register("com.example.Stock", "http://stock.invalid:80");
        using var dns = Start();
        const string Six = "1 256 8081 fd000000000000000000000000000001.addr.quorate.", Four = "1 768 8080 0a000007.addr.quorate.";
        await Becomes($"{Six}\n{Four}", "orders.service.quorate", "SRV");
        await Becomes("stock.invalid.", "com.example.stock.service.quorate", "A");

        (string Question, string Answer)[] expected =
        [
            ("oRdErS.sErViCe.QuOrAtE A", "10.0.0.7"),
            ("orders.service.quorate AAAA +tcp", "fd00::1"),
            ("orders.service.quorate A +noedns", "10.0.0.7"),
            ("orders.service.quorate TXT", "NOERROR"),
            ("_orders._tcp.service.quorate SRV", $"{Six}\n{Four}"),
            ("_http._tcp.orders.service.quorate SRV", $"{Six}\n{Four}"),
            ("_admin._tcp.orders.service.quorate SRV", "1 768 9090 0a000007.addr.quorate."),
            ("com.example.stock.service.quorate SRV", "1 256 80 stock.invalid."),
            ("0a000007.addr.quorate A", "10.0.0.7"),
            ("0a00000g.addr.quorate A", "NXDOMAIN"),
            ("stock.service.quorate A", "NOERROR"),
            ("service.quorate A", "NOERROR"),
            ("billing.service.quorate A", "NXDOMAIN"),
            ("billing.leader.quorate A", "NXDOMAIN"),
            ("example.com A", "REFUSED"),
            (". NS", "REFUSED"),
            (@"b\252cher.example A", "FORMERR"),
            ("orders.service.quorate CH TXT", "REFUSED"),
            ("orders.service.quorate A +edns=1 +noednsnegotiation", "BADVERS"),
            ("orders.service.quorate A +opcode=update", "NOTIMP"),
        ];
        foreach (var (question, answer) in expected)
            Assert.Equal((question, answer), (question, await Dig(question.Split(' '))));

        await first.DisposeAsync();
        await Becomes(Six, "orders.service.quorate", "SRV");
        dns.Signal(Signals.Terminate);
        Assert.Equal(0, await dns.Exit(cancel));
    }

    [Fact(Timeout = 300_000)]
    public async Task A_long_answer_is_truncated_over_UDP_and_complete_over_TCP_despite_hostile_clients()
    {
        var cancel = TestContext.Current.CancellationToken;
        // Make the answer longer than 16 KiB, the largest offset that a DNS compression pointer can address, so that some repeated host
        // names cannot be compressed.
        var instances = Enumerable.Range(0, 700).Select(static i => (Host: i / 2, Port: 80 + (i % 2))).ToList();
        await Task.WhenAll(instances.Select(at => Register("orders", $"http://10.0.{at.Host / 256}.{at.Host % 256}:{at.Port}")));
        using var dns = Start();
        var all = string.Join(
            '\n', instances.Select(static at => $"1 256 {at.Port} 0a00{at.Host:x4}.addr.quorate.").Order(StringComparer.Ordinal));
        await Becomes(all, "orders.service.quorate", "SRV");

        var idle = Enumerable.Range(0, 300).Select(_ => new TcpClient("127.0.0.1", _port)).ToList();
        using var udp = new UdpClient("127.0.0.1", _port);
        byte[] question = [6, .. "orders"u8, 7, .. "service"u8, 7, .. "quorate"u8, 0, 0, 33, 0, 1];
        byte[] query = [0, 1, 1, 0, 0, 1, 0, 0, 0, 0, 0, 1, .. question, 0, 0, 41, 16, 0, 0, 0, 0, 0, 0, 0];
        Gen.Select(Gen.Int[0, query.Length - 1], Gen.Byte).Array[1, 4].Select(Gen.Int[0, query.Length + 20]).Sample((changes, length) =>
        {
            var bytes = query.ToArray();
            foreach (var (at, value) in changes)
                bytes[at] = value;
            udp.Send(bytes.AsSpan(0, Math.Min(length, bytes.Length)));
        }, iter: 200, threads: 1);

        Assert.Equal(all, await Dig("orders.service.quorate", "SRV", "+tcp"));
        Assert.InRange((await Dig("orders.service.quorate", "A", "+noedns", "+ignore")).Split('\n').Length, 20, 31);
        idle.ForEach(static connection => connection.Dispose());
    }

    [Fact(Timeout = 300_000)]
    public async Task DNS_queries_with_EDNS_options_are_answered_unless_they_are_too_large()
    {
        var cancel = TestContext.Current.CancellationToken;
        await Register("orders", "http://10.0.0.7:80");
        using var dns = Start();
        await Becomes("10.0.0.7", "orders.service.quorate", "A");
        string[] options = ["+tcp", "+cookie", "+nsid", "+subnet=10.1.0.0/16", "+padding=512"];
        Assert.Equal("10.0.0.7", await Dig(["orders.service.quorate", "A", .. options]));
        Assert.Equal("BADVERS", await Dig("orders.service.quorate", "A", "+edns=1", "+noednsnegotiation"));

        const int NoError = 0, FormatError = 1, Opt = 41, Hip = 55;
        byte[] question = [6, .. "orders"u8, 7, .. "service"u8, 7, .. "quorate"u8, 0, 0, 1, 0, 1];
        Assert.Equal(NoError, await CodeOf(Opt, [0, 12, .. WithLength(new byte[8000])]));   // EDNS option 12 is padding
        Assert.Equal(FormatError, await CodeOf(Opt, [0, 12, .. WithLength(new byte[8200])]));
        // The 0xff bytes form name compression pointers beyond the end of the message. Getting no error shows that the server does not
        // parse the names inside this additional record.
        Assert.Equal(NoError, await CodeOf(Hip, [0, 0, 0, 0, .. Enumerable.Repeat((byte)0xff, 8000)]));

        async Task<int> CodeOf(byte type, byte[] data)
        {
            byte[] query = [0, 1, 1, 0, 0, 1, 0, 0, 0, 0, 0, 1, .. question, 0, 0, type, 16, 0, 0, 0, 0, 0, .. WithLength(data)];
            using var connection = new TcpClient("127.0.0.1", _port);
            await connection.GetStream().WriteAsync(WithLength(query), cancel);
            var start = new byte[6];
            await connection.GetStream().ReadExactlyAsync(start, cancel);
            return start[^1] & 0xf;
        }

        static byte[] WithLength(byte[] bytes) => [(byte)(bytes.Length >> 8), (byte)bytes.Length, .. bytes];
    }

    [Fact(Timeout = 300_000)]
    public async Task During_a_cluster_outage_DNS_answers_service_queries_from_its_cache_but_fails_leader_queries()
    {
        var cancel = TestContext.Current.CancellationToken;
        await Register("orders", "http://10.0.0.7:8080");
        await Register("stock", "http://10.0.0.8:8080");
        await using var election = _connection.Election("/billing", new() { Data = "http://10.0.0.9:81"u8.ToArray() });
        var leadership = await election.AcquireLeadershipAsync(cancel);
        string[] options = ["--leader", "billing=/billing", "--cache", _folder.Path];
        using (Start(options))
        {
            await Becomes("10.0.0.9", "billing.leader.quorate", "A");
            await leadership.DisposeAsync();
            Assert.Matches("^(NOERROR|SERVFAIL)$", await Dig("billing.leader.quorate", "A"));
            await election.AcquireLeadershipAsync(cancel);
            await Becomes("1 256 81 0a000009.addr.quorate.", "_billing._tcp.leader.quorate", "SRV");
            // Wait for three cache files: the list of service names, and one for each service.
            await Until(() => Task.FromResult(Directory.GetFiles(_folder.Path, "*.json").Length == 3));

            // Freeze the server, so that "quorate dns" stays connected and notices no outage. It must still not answer with a leader that
            // it cannot confirm.
            _server.Signal(Signals.Stop);
            Assert.Equal("SERVFAIL", await Dig("billing.leader.quorate", "A"));
            await _server.Kill();
            Assert.Equal("10.0.0.8", await Dig("stock.service.quorate", "A"));
        }
        await Becomes("", "quorate", "SOA", "+tcp");
        using (Start(options))
        {
            await Becomes("10.0.0.7", "orders.service.quorate", "A");
            Assert.Equal("SERVFAIL", await Dig("billing.leader.quorate", "A"));
        }
        await Becomes("", "quorate", "SOA", "+tcp");
        using (Start())
            await Becomes("SERVFAIL", "orders.service.quorate", "A");
    }

    [Fact(Timeout = 300_000)]
    public async Task A_leader_with_default_election_data_has_no_DNS_records()
    {
        var cancel = TestContext.Current.CancellationToken;
        await using var named = _connection.Election("/named", new() { Data = "10.0.0.9"u8.ToArray() });
        await using var unnamed = _connection.Election("/unnamed");
        await named.AcquireLeadershipAsync(cancel);
        await unnamed.AcquireLeadershipAsync(cancel);
        using var dns = Start("--leader", "named=/named", "--leader", "unnamed=/unnamed");
        await Becomes("10.0.0.9", "named.leader.quorate", "A");
        await Becomes("NOERROR", "unnamed.leader.quorate", "A");
        await Becomes("NOERROR", "unnamed.leader.quorate", "SRV");
    }

    [Fact(Timeout = 300_000)]
    public async Task DNS_resolves_the_leader_of_an_ACL_protected_election_when_given_credentials()
    {
        var cancel = TestContext.Current.CancellationToken;
        string[] session = ["--server", _server.Endpoint, "--auth", "digest:bob:secret"];
        await using var client = await QuorateSession.ConnectAsync(_server.Endpoint, cancel);
        await client.AddAuthAsync("digest", "bob:secret"u8.ToArray(), cancel);
        await client.CreateAsync("/billing", acl: AclRule.Creator, cancellationToken: cancel);
        using var elected = new CommandProcess(["elect", "/billing", "--url", "http://10.0.0.7:8080", .. session, "--", "sleep", "600"]);
        using var dns = Start(["--leader", "billing=/billing", .. session[2..]]);
        await Becomes("1 256 8080 0a000007.addr.quorate.", "billing.leader.quorate", "SRV");
    }

    [Theory(Timeout = 300_000)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task DNS_keeps_returning_instances_that_vanish_simultaneously_only_with_the_keep_suspects_option(bool keeps)
    {
        var cancel = TestContext.Current.CancellationToken;
        await using var client = await QuorateSession.ConnectAsync(_server.Endpoint, cancel);
        await Register("orders", "http://10.0.0.7:8080");
        foreach (var host in (string[])["10.0.0.8", "10.0.0.9"])
            await client.CreateAsync(
                $"/services/orders/{host}", Encoding.UTF8.GetBytes($"{host}:80"), ZnodeKind.Ephemeral, cancellationToken: cancel);
        using var dns = Start(keeps ? ["--keep-suspects"] : []);
        await Becomes("10.0.0.7\n10.0.0.8\n10.0.0.9", "orders.service.quorate", "A");
        await client.DisposeAsync();
        await Register("orders", "http://10.0.0.6:8080");
        await Becomes("10.0.0.6\n10.0.0.7" + (keeps ? "\n10.0.0.8\n10.0.0.9" : ""), "orders.service.quorate", "A");
    }

    [Fact(Timeout = 300_000)]
    public async Task DNS_resolves_services_registered_in_the_Curator_and_Dubbo_layouts()
    {
        var cancel = TestContext.Current.CancellationToken;
        var curator = new ServiceRegistry(_connection, "/dubbo") { Layout = ServiceLayout.Curator };
        await curator.RegisterAsync(At("a", "http://10.0.0.7:80"), cancel);
        var client = await _connection.GetSessionAsync(cancel);
        var provider = WebUtility.UrlEncode("dubbo://10.0.0.8:20880/s?weight=7");
        await client.EnsureExistsAsync($"/dubbo/com.example.Stock/providers/{provider}", cancel);
        using (Start("--layout", "curator", "--root", "/dubbo"))
            await Becomes("10.0.0.7", "a.service.quorate", "A");
        await Becomes("", "quorate", "SOA", "+tcp");
        using (Start("--layout", "dubbo"))
            await Becomes("1 1792 20880 0a000008.addr.quorate.", "com.example.Stock.service.quorate", "SRV");
    }

    [Fact(Timeout = 300_000)]
    public async Task HAProxy_and_Prometheus_discover_service_instances_with_the_documented_configuration()
    {
        var cancel = TestContext.Current.CancellationToken;
        Tools.NeedHAProxy();
        Tools.NeedPrometheus();
        var (front, targets) = (ServerProcess.FreePort(), ServerProcess.FreePort());
        string[] urls = [$"http://127.0.0.1:{ServerProcess.FreePort()}", $"http://127.0.0.1:{ServerProcess.FreePort()}"];
        var builder = WebApplication.CreateSlimBuilder(["--urls", string.Join(';', urls)]);
        builder.Logging.ClearProviders();
        await using var app = builder.Build();
        app.Run(static context => context.Response.WriteAsync($"port {context.Connection.LocalPort}\n"));
        await app.StartAsync(cancel);
        await using var first = await _registry.RegisterAsync(
            At("orders", urls[0]) with { Metadata = new Dictionary<string, string> { ["build-id"] = "7" } }, cancel);
        // Add a service whose ACL denies "quorate dns" read access. Prometheus must still discover the other services.
        await using var owner = await QuorateSession.ConnectAsync(_server.Endpoint, cancel);
        await owner.AddAuthAsync("digest", "bob:secret"u8.ToArray(), cancel);
        await owner.CreateAsync("/services/secret", acl: AclRule.Creator, cancellationToken: cancel);
        using var dns = Start("--http", $"127.0.0.1:{targets}");

        var guide = MarkdownFile.All.Single(static document => document.Name.EndsWith("dns.md", StringComparison.Ordinal)).Text;
        var job = string.Join(", ", guide[guide.IndexOf("job_name", StringComparison.Ordinal)..].Split('\n')[..3]);
        using var prometheus = new PrometheusProcess($"{{ {job.Replace(":8680", $":{targets}", StringComparison.Ordinal)} }}", "");
        var config = await HAProxyConfig(front);
        using var haproxy = Process.Start(Tools.HAProxy!, ["-db", "-q", "-f", _folder.Write("haproxy.cfg", config)]);
        try
        {
            using var http = new HttpClient { BaseAddress = new($"http://127.0.0.1:{front}") };
            await Until(() => OnlyReaches(http, urls[0]));
            await Until(async () => await prometheus.Query("""port{service="orders"}""", cancel) is [_]);
            await Register("orders", urls[1]);
            await first.DisposeAsync();
            await Until(() => OnlyReaches(http, urls[1]));
        }
        finally
        {
            haproxy.Kill();
        }

        async Task<bool> OnlyReaches(HttpClient http, string url)
        {
            try
            {
                var answers = await Task.WhenAll(Enumerable.Range(0, 6).Select(_ => http.GetStringAsync(http.BaseAddress, cancel)));
                return answers.All(answer => answer == $"port {new Uri(url).Port}\n");
            }
            catch (HttpRequestException)
            {
                return false;
            }
        }
    }

    [Fact(Timeout = 300_000)]
    public async Task Instance_host_names_resolve_through_dnsmasq_but_arbitrary_host_names_do_not()
    {
        Tools.NeedDnsmasq();
        var (host, addresses) = await OwnHost.Resolve(TestContext.Current.CancellationToken);
        await Register("orders", $"http://{host}:80");
        await Register("orders", "http://0.0.0.7:80");
        await Register("orders", "http://gone.invalid:80");
        using var dns = Start();
        var port = ServerProcess.FreePort();
        using var dnsmasq = Process.Start(Tools.Dnsmasq!,
        [
            "--keep-in-foreground", "--conf-file=/dev/null", "--pid-file", "--no-resolv", "--no-hosts", "--bind-interfaces",
            "--listen-address=127.0.0.1", $"--port={port}", $"--server=/quorate/127.0.0.1#{_port}",
        ]);
        try
        {
            await Becomes($"0.0.0.7\n{addresses[0]}", "-p", $"{port}", "orders.service.quorate", "A");
        }
        finally
        {
            dnsmasq.Kill();
        }
        Assert.Equal("REFUSED", await Dig($"{host}.", "A"));
        Assert.Equal("NXDOMAIN", await Dig($"{host}.addr.quorate", "A"));
    }

    [Theory(Timeout = 300_000)]
    [InlineData(9, 1)]
    [InlineData(900, 100)]
    public async Task HAProxy_honors_the_SRV_weight_of_a_canary_instance_registered_by_host_name(int weight, int canaryWeight)
    {
        var cancel = TestContext.Current.CancellationToken;
        Tools.NeedHAProxy();
        var (host, addresses) = await OwnHost.Resolve(cancel);
        var front = ServerProcess.FreePorts(3);
        await _registry.RegisterAsync(At("orders", $"http://127.0.0.1:{front + 1}") with { Weight = weight }, cancel);
        await _registry.RegisterAsync(At("orders", $"http://{host}:{front + 2}") with { Weight = canaryWeight }, cancel);
        using var dns = Start();
        var config = (await HAProxyConfig(front)).Replace("balance leastconn", "balance roundrobin", StringComparison.Ordinal)
            .Replace(" check\n", " resolve-prefer ipv4\n", StringComparison.Ordinal) + $"""
            frontend stable
                bind 127.0.0.1:{front + 1}
                http-request return status 200
            frontend canary
                bind {addresses[0]}:{front + 2}
                http-request return status 201

            """;
        using var haproxy = Process.Start(Tools.HAProxy!, ["-db", "-q", "-f", _folder.Write("haproxy.cfg", config)]);
        try
        {
            using var http = new HttpClient { BaseAddress = new($"http://127.0.0.1:{front}") };
            // Measure twice. A single batch of 100 requests could send a tenth to the canary by chance, if HAProxy discovers it partway
            // through.
            await Until(async () => await CanaryGetsATenth(http) && await CanaryGetsATenth(http));
        }
        finally
        {
            haproxy.Kill();
        }

        async Task<bool> CanaryGetsATenth(HttpClient http)
        {
            var calls = 0;
            try
            {
                for (var i = 0; i < 100; i++)
                {
                    using var response = await http.GetAsync(http.BaseAddress, cancel);
                    calls += response.EnsureSuccessStatusCode().StatusCode == HttpStatusCode.Created ? 1 : 0;
                }
            }
            catch (HttpRequestException)
            {
                return false;
            }
            return calls is >= 8 and <= 12;
        }
    }

    [Theory(Timeout = 300_000)]
    [InlineData("--listen", "53", "is not an IP address and port")]
    [InlineData("--http", "192.0.2.1:80", "Choose another address with --http")]
    [InlineData("--leader", "/billing", "such as billing=/billing/leader")]
    public async Task The_dns_command_rejects_an_invalid_option_and_suggests_a_fix(string option, string value, string advice)
    {
        var cancel = TestContext.Current.CancellationToken;
        string[] listen = option == "--listen" ? [] : ["--listen", $"127.0.0.1:{_port}"];
        var (code, _, errors) = await QuorateProcess.Run(cancel, ["dns", "--server", _server.Endpoint, .. listen, option, value]);
        Assert.Equal(1, code);
        Assert.Contains(advice, errors, StringComparison.Ordinal);
    }

    [Fact(Timeout = 300_000)]
    public async Task A_restarted_DNS_server_binds_its_port_while_old_TCP_connections_linger()
    {
        using var client = new TcpClient();
        await Register("orders", "http://10.0.0.7:8080");
        using (var first = Start())
        {
            await Becomes("10.0.0.7", "orders.service.quorate", "A");
            await client.ConnectAsync(IPAddress.Loopback, _port, TestContext.Current.CancellationToken);
            // Connections are accepted in order, so this answer proves that the idle connection above was accepted too.
            await Becomes("10.0.0.7", "orders.service.quorate", "A", "+tcp");
            first.Signal(15);
            await first.Exit(Cancel);
        }
        using var second = Start();
        await Until(() => Task.FromResult(second.Output.Length > 0));
        Assert.Contains("Serving DNS", second.Output, StringComparison.Ordinal);
    }

    [Fact(Timeout = 300_000)]
    public async Task The_dns_and_register_commands_log_a_server_outage_and_the_reconnect()
    {
        using var dns = Start();
        using var register = new CommandProcess(
            "register", "--server", _server.Endpoint, "orders", $"tcp://127.0.0.1:{_port}", "--", "sleep", "300");
        await Becomes("127.0.0.1", "orders.service.quorate", "A");
        await _server.Kill();
        await BothLog("Connection refused");
        await _server.Start(TestContext.Current.CancellationToken);
        await BothLog("Reconnected");

        Task BothLog(string words) => Until(() => Task.FromResult(
            dns.Output.Contains(words, StringComparison.Ordinal) && register.Output.Contains(words, StringComparison.Ordinal)));
    }

    private async Task<string> HAProxyConfig(int front) => (await File.ReadAllTextAsync(MarkdownFile.Files("haproxy.cfg").Single(), Cancel))
        .Replace(":8600", $":{_port}", StringComparison.Ordinal).Replace(":8080", $":{front}", StringComparison.Ordinal);

    private static ServiceInstance At(string service, string url) => new() { Service = service, Endpoint = new(url) };

    private Task<ServiceRegistration> Register(string service, string url) => _registry.RegisterAsync(At(service, url), Cancel).AsTask();

    private CommandProcess Start(params string[] options) =>
        new(["dns", "--server", _server.Endpoint, "--listen", $"127.0.0.1:{_port}", .. options]);

    private Task Becomes(string answer, params string[] question) => Until(async () => await Dig(question) == answer);

    private async Task Until(Func<Task<bool>> holds)
    {
        while (!await holds())
            await Task.Delay(200, Cancel);
    }

    /// <summary>Returns the sorted answer data, the status if there are no answers, or "" if the server is unreachable.</summary>
    private async Task<string> Dig(params string[] question)
    {
        var (_, output) = await Script.Run(
            new(Tools.Dig!, ["-r", "@127.0.0.1", "-p", $"{_port}", "+timeout=10", "+noall", "+comments", "+answer", .. question]), Cancel);
        var records = output.Split('\n').Where(static line => line is [not ';', ..])
            .Select(static line => line.Split([' ', '\t'], 5, StringSplitOptions.RemoveEmptyEntries)).ToList();
        Assert.All(records, static record => Assert.Equal("0", record[1]));
        Assert.DoesNotContain("malformed", output, StringComparison.Ordinal);
        return records.Count > 0
            ? string.Join('\n', records.Select(static record => record[4].Trim()).Order(StringComparer.Ordinal))
            : Status().Match(output).Groups[1].Value;
    }

    [GeneratedRegex(@"status: (\w+)")]
    private static partial Regex Status();
}
