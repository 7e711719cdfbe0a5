using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using Quorate.Tests.EndToEnd.Foreign;
using Quorate.Tests.Hosts.Tcp;

namespace Quorate.Tests.EndToEnd.Processes;

/// <summary>Tests that each alert rule in hosts/deploy fires in a real Prometheus when a real server has the matching fault.</summary>
[Slow]
public sealed partial class AlertTests
{
    private const int Descriptors = 640;

    /// <summary>
    /// The C source of an LD_PRELOAD library that simulates slow flushes by delaying pwrite. It cannot delay fdatasync, because the server
    /// calls that directly in libc, bypassing LD_PRELOAD.
    /// </summary>
    private const string SlowFlushes = """
        #include <sys/syscall.h>
        #include <unistd.h>
        ssize_t pwrite64(int file, const void *bytes, size_t count, off_t at)
        {
            usleep(150000);
            return syscall(SYS_pwrite64, file, bytes, count, at);
        }
        """;

    private static readonly string[] OfEnsembles =
    [
        "QuorateFrequentElections", "QuorateMemberBehind", "QuorateMemberDown", "QuorateMembersNotConnected", "QuorateNotServing",
        "QuorateVoterMissing", "QuorateStateNearLimit", "QuorateClientsNearLimit", "QuorateClientsNeedAllMembers", "QuorateDiskReplaced",
        "QuorateAccessDiffers",
    ];

    /// <summary>
    /// The production alert rules from hosts/deploy, with their "for" durations set to zero so that alerts fire immediately.
    /// </summary>
    private static readonly string Rules = Duration().Replace(
        File.ReadAllText(Path.Combine(DotnetCommand.Root, "hosts", "deploy", "prometheus-alerts.yml")), "for: 0s");

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact(Timeout = 600_000)]
    public async Task Cluster_health_alerts_fire_and_status_reports_a_suspended_member()
    {
        var cancel = TestContext.Current.CancellationToken;
        Tools.NeedPrometheus();
        await using var trio = Trio.OfQuorate(Trio.KeepsLeader);
        var targets = trio.Members.Select(OpenMetrics).ToArray();
        await trio.Start(cancel);
        using var prometheus = new PrometheusProcess("quorate", targets, Rules);
        await trio.Until(async () => (await prometheus.Query("election_time_count > 0", cancel)).Count == 3, "all members report", cancel);
        await trio.Until(async () => !await Fires("Quorate.*"), "no alert fires", cancel);

        // Cause more elections than the alert needs, because a member may not notice a very short term.
        for (var moves = 0; moves < 6; moves++)
            await MoveLeadership(trio);
        await Expect("QuorateFrequentElections");

        var leader = await trio.Leader(cancel);
        var (frozen, other) = (trio.Others(leader)[0], trio.Others(leader)[1]);
        frozen.Signal(Signals.Stop);
        var (code, status, _) = await QuorateProcess.Run(cancel, "status", other.Data);
        Assert.True(code == 1 && status.Contains("member-silent", StringComparison.Ordinal), status);
        Assert.DoesNotContain("1 more failure", status, StringComparison.Ordinal);
        var id = (await File.ReadAllTextAsync(Path.Combine(frozen.Data, "myid"), cancel)).Trim();
        var (_, _, advice) = await QuorateProcess.Run(cancel, "members", "replace", id, "--dir", other.Data, "--wait", "0");
        Assert.Matches("member-silent|If the member's disk is lost", advice);
        await Write(leader, 10_100);
        await Expect("QuorateMemberBehind");

        await frozen.Kill();
        await Expect("QuorateMemberDown");
        await Expect("QuorateVoterMissing");
        await Expect("QuorateMembersNotConnected");
        await leader.Kill();
        await Expect("QuorateNotServing");

        async Task<bool> Fires(string name) => (await prometheus.Query($"ALERTS{{alertname=~\"{name}\"}}", cancel)).Count > 0;

        Task Expect(string name) => trio.Until(() => Fires(name), $"{name} fires", cancel);
    }

    [Fact(Timeout = 600_000)]
    public async Task A_disk_that_the_autopilot_has_replaced_fires_an_alert()
    {
        var cancel = TestContext.Current.CancellationToken;
        Tools.NeedPrometheus();
        await using var trio = Trio.OfQuorate(("quorate.autopilot", "true"), ("quorate.peerSecret", "members-of-the-same-test"));
        var targets = trio.Members.Select(OpenMetrics).ToArray();
        await trio.Start(cancel);
        using var prometheus = new PrometheusProcess("quorate", targets, Rules);
        await Await("quorate_autopilot_replaced_disks == 0");

        var lost = trio.Members[0];
        await lost.Kill();
        lost.Wipe();
        await File.WriteAllTextAsync(Path.Combine(lost.Data, "myid"), "1", cancel);
        await trio.Restart(lost, cancel);

        await Await("ALERTS{alertname=\"QuorateDiskReplaced\"}");

        Task Await(string query) => trio.Until(async () => (await prometheus.Query(query, cancel)).Count > 0, query, cancel);
    }

    [Fact(Timeout = 600_000)]
    public async Task A_member_with_other_access_settings_fires_an_alert_on_all_members()
    {
        var cancel = TestContext.Current.CancellationToken;
        Tools.NeedPrometheus();
        await using var trio = Trio.OfQuorate(Trio.KeepsLeader);
        trio.Members[0].Configure("skipACL", "yes");
        var targets = trio.Members.Select(OpenMetrics).ToArray();
        await trio.Start(cancel);
        using var prometheus = new PrometheusProcess("quorate", targets, Rules);
        const string Query = "ALERTS{alertname=\"QuorateAccessDiffers\"}";
        await trio.Until(async () => (await prometheus.Query(Query, cancel)).Count == 3, Query, cancel);
    }

    [Fact(Timeout = 600_000)]
    public async Task Nearly_exhausted_memory_budgets_fire_alerts_without_making_status_fail()
    {
        var cancel = TestContext.Current.CancellationToken;
        Tools.NeedPrometheus();
        await using var trio = Trio.OfQuorate(Trio.KeepsLeader);
        foreach (var member in trio.Members)
        {
            member.Configure("quorate.maxStateBytes", $"{1 << 20}");
            member.Configure("quorate.maxClientBytes", $"{4 << 20}");
        }
        var targets = trio.Members.Select(OpenMetrics).ToArray();
        await trio.Start(cancel);
        using var prometheus = new PrometheusProcess("quorate", targets, Rules);
        using var first = await RawClient.Connect(trio.Members[0], 60_000, cancel);
        using var second = await RawClient.Connect(trio.Members[1], 60_000, cancel);
        using var third = await RawClient.Connect(trio.Members[2], 60_000, cancel);
        RawClient[] clients = [first, second, third];
        await first.Create("/large", new byte[900_000], 0, cancel);
        foreach (var client in clients)
            for (var i = 0; i < 27; i++)
                await client.Watch($"/{i}{new string('x', 100_000)}", cancel);

        string[] alerts = ["QuorateStateNearLimit", "QuorateClientsNearLimit", "QuorateClientsNeedAllMembers"];
        string[] notes = ["state-near-limit", "clients-near-limit", "clients-need-all-members"];
        await trio.Until(
            async () =>
            {
                await Task.WhenAll(clients.Select(client => client.Exists("/", cancel)));   // keeps the sessions from expiring
                var firing = (await prometheus.Query("ALERTS", cancel)).Select(static alert => alert["alertname"]);
                if (alerts.Except(firing).Any())
                    return false;
                var (code, status, _) = await QuorateProcess.Run(cancel, "status", trio.Members[0].Data, "--json");
                return code == 0 && notes.All(note => status.Contains(note, StringComparison.Ordinal));
            },
            "all budgets are announced", cancel);
    }

    [Fact(Timeout = 600_000)]
    public async Task All_single_server_alerts_fire()
    {
        var cancel = TestContext.Current.CancellationToken;
        Tools.NeedPrometheus();
        Tools.NeedCClient();
        using var files = new TempFolder();
        Assert.Equal(0, await Run(Tools.CCompiler!, "-shared", "-fPIC", "-o", files["slow.so"], files.Write("slow.c", SlowFlushes)));
        var securePort = ServerProcess.FreePort();
        await using var server = new LimitedProcess(
            new Dictionary<string, string>(ServerSettings.LongSessions)
            {
                ["dataLogDir"] = files["journal"],
                ["secureClientPort"] = $"{securePort}",
                ["quorate.maxTlsHandshakes"] = "1",
                ["ssl.clientAuth"] = "none",
                ["ssl.keyStore.location"] = files.Write("key.pem", Certificates.SelfSignedPem(days: 3)),
            },
            Descriptors);
        server.Variables["LD_PRELOAD"] = files["slow.so"];
        Assert.SkipUnless(await Run("mount", "-t", "tmpfs", "-o", "size=20m", "none", server.Data) == 0, "may not mount a small device");
        var idle = new List<Socket>();
        try
        {
            await File.WriteAllBytesAsync(Path.Combine(server.Data, "ballast"), new byte[19 << 20], cancel);
            using var prometheus = new PrometheusProcess("quorate", [OpenMetrics(server)], Rules);
            await server.Start(cancel);
            files.Write("key.pem", "no key");
            using var client = await RawClient.Connect(server, 60_000, cancel);
            using var stalled = await StalledHandshakes.Begin(securePort, 20, cancel);
            var silent = Names().Matches(Rules).Select(static name => name.Groups[1].Value).Except(OfEnsembles).ToHashSet();
            for (var waited = Stopwatch.StartNew(); silent.Count > 0; await Task.Delay(100, cancel))
            {
                Assert.True(waited.Elapsed.TotalSeconds < 120, $"These did not fire: {string.Join(", ", silent)}\n{server.Output}");
                await client.Create("/n", [], flags: 2, cancel);
                silent.ExceptWith((await prometheus.Query("ALERTS", cancel)).Select(static alert => alert["alertname"]));
                // The last two alerts need a connection flood that exhausts the server's file descriptors. Flood only after all other
                // alerts have fired, and pause regularly, so that Prometheus can reconnect after a scrape has timed out.
                var floods = silent.IsSubsetOf(["QuorateDescriptors", "QuorateRejectsConnections"]) && waited.Elapsed.Seconds % 15 < 12;
                if (!floods)
                    idle.ForEach(static socket => socket.Dispose());
                idle.RemoveAll(socket => !floods || IsClosed(socket));
                while (floods && idle.Count < Descriptors)
                {
                    idle.Add(new(SocketType.Stream, ProtocolType.Tcp));
                    await idle[^1].ConnectAsync(IPAddress.Loopback, server.Port, cancel);
                }
            }
        }
        finally
        {
            idle.ForEach(static socket => socket.Dispose());
            await server.Kill();
            await Run("umount", server.Data);
        }
    }

    /// <summary>
    /// Transfers leadership to another member. It talks to the control socket directly, which is faster than starting <c>quorate leader
    /// move</c>.
    /// </summary>
    private static async Task MoveLeadership(Trio trio)
    {
        var leader = await trio.Leader(Cancel);
        await trio.Until(
            async () =>
            {
                if (await trio.Leader(Cancel) != leader)
                    return true;
                using var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
                await socket.ConnectAsync(new UnixDomainSocketEndPoint(Path.Combine(leader.Data, "quorate.sock")), Cancel);
                await socket.SendAsync((leader == trio.Members[0] ? "move 2\n"u8 : "move 1\n"u8).ToArray(), Cancel);
                await socket.ReceiveAsync(new byte[1], Cancel);
                return false;
            },
            "another member leads", Cancel);
    }

    private static bool IsClosed(Socket socket)
    {
        if (!socket.Poll(0, SelectMode.SelectRead))
            return false;
        socket.Dispose();
        return true;
    }

    private static string OpenMetrics(ServerProcess server)
    {
        var port = ServerProcess.FreePort();
        server.Configure("admin.enableServer", "true");
        server.Configure("admin.serverPort", $"{port}");
        return $"127.0.0.1:{port}";
    }

    private static async Task Write(ServerProcess member, int count)
    {
        await using var client = await QuorateSession.ConnectAsync(member.Endpoint, Cancel);
        await client.CreateAsync("/n", Array.Empty<byte>(), cancellationToken: Cancel);
        await Parallel.ForAsync(
            0, count, new ParallelOptions { MaxDegreeOfParallelism = 500, CancellationToken = Cancel },
            async (_, cancel) => await client.SetDataAsync("/n", Array.Empty<byte>(), cancellationToken: cancel));
    }

    private static async Task<int> Run(string tool, params string[] arguments)
    {
        using var process = Process.Start(tool, arguments);
        await process.WaitForExitAsync(CancellationToken.None);
        return process.ExitCode;
    }

    [GeneratedRegex(@"for: \d+m")]
    private static partial Regex Duration();

    [GeneratedRegex(@"- alert: (\w+)")]
    private static partial Regex Names();
}
