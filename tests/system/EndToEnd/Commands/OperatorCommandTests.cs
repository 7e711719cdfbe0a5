using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using Quorate.Hosts.Tcp;
using Quorate.Tests.EndToEnd.Processes;
using Quorate.Tests.Hosts.Tcp;

namespace Quorate.Tests.EndToEnd.Commands;

/// <summary>
/// Tests the operator commands, such as <c>quorate status</c>, <c>members</c>, <c>leader</c> and <c>top</c>, run locally on a member's
/// machine. They must work even though reconfig is disabled and no super user is configured.
/// </summary>
[Slow]
public sealed class OperatorCommandTests
{
    private const int Timeout = 60_000;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact(Timeout = 640_000)]
    public async Task A_lost_disk_is_replaced_while_a_client_keeps_writing()
    {
        var cancel = TestContext.Current.CancellationToken;
        await using var trio = Trio.OfQuorate(Trio.KeepsLeader);
        await trio.Start(cancel);
        await IsHealthy(trio, trio.Members[0]);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var writer = new ConstantWriter(trio.Members[1]);
        var writing = writer.Write(stop.Token);

        var lost = trio.Members[2];
        await lost.Kill();
        lost.Wipe();
        File.WriteAllText(Path.Combine(lost.Data, "myid"), "3");
        await trio.Until(
            async () => await Run(trio.Members[0], "status") is (1, var advice)
                && advice.Contains("member-unreachable", StringComparison.Ordinal)
                && advice.Contains("survives  0 more", StringComparison.Ordinal),
            "the others have a leader, and miss the member", cancel);
        using (var replacing = new CommandProcess("members", "replace", "3", "--dir", trio.Members[0].Data))
        {
            await trio.Until(() => replacing.Output.Contains("Waiting for the new server 3", StringComparison.Ordinal), "it waits", cancel);
            await writer.Continues(trio);
            lost.Launch();
            Assert.Equal(0, await replacing.Exit(cancel));
            Assert.Contains("Member 3 has rejoined the cluster.", replacing.Output, StringComparison.Ordinal);
        }
        await IsHealthy(trio, trio.Members[0]);
        await writer.Continues(trio);

        await trio.Members[0].Kill();      // With member 1 down, writes can only commit if the replaced member counts toward the majority.
        await writer.Continues(trio);
        await stop.CancelAsync();
        await writing;
    }

    [Fact(Timeout = 640_000)]
    public async Task An_operator_can_transfer_leadership_and_remove_and_add_members()
    {
        var cancel = TestContext.Current.CancellationToken;
        await using var trio = Trio.OfQuorate(Trio.KeepsLeader);
        await trio.Start(cancel);
        foreach (var (through, to) in ((int, int)[])[(0, 3), (1, 2), (0, 1)])
        {
            await IsHealthy(trio, trio.Members[through]);
            Assert.Equal(0, (await Run(trio.Members[through], "leader", "move", $"{to}")).Code);
            await trio.Leader(cancel, trio.Members[to - 1]);
        }
        var stranger = await QuorateProcess.Run(Cancel, "leader", "move", "9", "--dir", trio.Members[0].Data);
        Assert.Equal(1, stranger.Code);
        Assert.Contains("Server 9 is not a member.", stranger.Errors, StringComparison.Ordinal);

        var third = (await List(trio.Members[0]))[2].GetProperty("address").GetString();
        Assert.Equal(0, (await Run(trio.Members[0], "members", "remove", "3")).Code);
        await trio.Until(async () => (await List(trio.Members[1])).Length == 2, "member 2 knows of the removal", cancel);
        Assert.Equal(0, (await Run(trio.Members[1], "members", "add", $"server.3={third};{trio.Members[2].Port}")).Code);
        await IsHealthy(trio, trio.Members[2]);
        // Replacing member 3 is rejected, because it has not lost its data.
        Assert.Equal(1, (await Run(trio.Members[0], "members", "replace", "3")).Code);
    }

    [Fact(Timeout = 640_000)]
    public async Task The_member_with_the_highest_priority_leads_and_status_shows_the_priorities()
    {
        var cancel = TestContext.Current.CancellationToken;
        await using var trio = Trio.OfQuorate();
        trio.Members[0].Configure("quorate.priority", "2");
        trio.Members[1].Variables["QUORATE_PRIORITY"] = "1";
        await trio.Start(cancel);
        await trio.Leader(cancel, trio.Members[0]);
        await trio.Until(
            async () => (await Run(trio.Members[2], "status")).Output
                .Contains("priority  member 1: 2, member 2: 1, member 3: 0", StringComparison.Ordinal),
            "status shows the priorities", cancel);
    }

    [Fact(Timeout = 300_000)]
    public async Task Znode_commands_with_the_dir_option_bypass_authentication_and_ACLs()
    {
        var cancel = TestContext.Current.CancellationToken;
        await using var server =
            new QuorateProcess(new Dictionary<string, string>(ServerSettings.LongSessions) { ["quorate.closed"] = "true" });
        await server.Start(cancel);
        Assert.Equal(0, (await Run(server, "create", "/mine", "--acl", "digest:nobody:x:cdrwa")).Code);
        Assert.Equal((0, "new"), ((await Run(server, "set", "/mine", "new")).Code, (await Run(server, "get", "/mine")).Output));
        Assert.Equal(1, (await QuorateProcess.Run(cancel, "get", "/mine", "--server", server.Endpoint)).Code);
    }

    [Fact(Timeout = 300_000)]
    public async Task The_log_level_changes_while_the_server_runs()
    {
        var cancel = TestContext.Current.CancellationToken;
        await using var server = new QuorateProcess(ServerSettings.LongSessions);
        await server.Start(cancel);
        Assert.Equal(0, (await Run(server, "log-level", "error")).Code);
        await (await QuorateSession.ConnectAsync(server.Endpoint, cancel)).DisposeAsync();
        var quiet = server.Output.Length;
        using (var client = await RawClient.Connect(server.Port, 4000, cancel))
            await client.Create("no path", [], 0, cancel);
        Assert.Equal(quiet, server.Output.Length);
        Assert.Equal(0, (await Run(server, "log-level", "debug")).Code);
        Assert.Equal(0, (await Run(server, "snapshot", "--to", server.Folder + "/backup")).Code);
        Assert.True(await server.Prints("Creating a backup at an operator's request.", TimeSpan.FromSeconds(60), cancel), server.Output);
    }

    [Fact(Timeout = 300_000)]
    public async Task Top_shows_the_request_counts_and_the_busiest_znode()
    {
        var cancel = TestContext.Current.CancellationToken;
        await using var server = new QuorateProcess(ServerSettings.LongSessions);
        await server.Start(cancel);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var writer = new ConstantWriter(server);
        var writing = writer.Write(stop.Token);
        using var sample = JsonDocument.Parse(await TopWithWriter("--json"));
        Assert.True(sample.RootElement.GetProperty("writes").GetProperty("count").GetInt64() > 0);
        Assert.Equal(ConstantWriter.Path, sample.RootElement.GetProperty("paths")[0].GetProperty("name").GetString());
        Assert.Matches(@"reads +\d+ +- +-\s+writes +\d+ +[\d.]+ ms", await TopWithWriter());
        await stop.CancelAsync();
        await writing;

        // Runs quorate top until its output shows the writer's znode. Top samples only one second, and a single slow flush can take longer,
        // so a sample may contain no write.
        async Task<string> TopWithWriter(params string[] options)
        {
            for (var samples = 1; ; samples++)
            {
                var (code, output) = await Run(server, ["top", .. options]);
                Assert.Equal(0, code);
                if (output.Contains(ConstantWriter.Path, StringComparison.Ordinal))
                    return output;
                Assert.True(samples < 10, output);
            }
        }
    }

    [Fact(Timeout = 300_000)]
    public async Task The_sessions_and_du_commands_list_the_largest_sessions_and_subtrees_first()
    {
        var cancel = TestContext.Current.CancellationToken;
        await using var server = new QuorateProcess(ServerSettings.LongSessions);
        await server.Start(cancel);
        var options = new QuorateOptions { ConnectionString = server.Endpoint, SessionTimeout = TimeSpan.FromMilliseconds(Timeout) };
        await using var idle = await QuorateSession.ConnectAsync(options, cancel);
        await using var client = await QuorateSession.ConnectAsync(options, cancel);
        await client.CreateAsync("/a ü", cancellationToken: cancel);
        await client.CreateAsync("/a ü/small", kind: ZnodeKind.Ephemeral, cancellationToken: cancel);
        var large = await client.CreateAsync("/a ü/large", new byte[1000], ZnodeKind.Ephemeral, cancellationToken: cancel);
        var sessions = await Run(server, "sessions", "--by", "ephemerals", "--limit", "1");
        Assert.Matches($@"\n{large.Stat.EphemeralOwner} +127.0.0.1:\d+ +0 +2 .*\n... and \d more", sessions.Output);
        var subtrees = await Run(server, "du", "/a ü", "--by", "bytes", "--limit", "2");
        Assert.Matches(@"\n3 +1027 +2 +/a ü\n1 +1011 +0 +/a ü/large\n... and 1 more", subtrees.Output);
        Assert.Equal(1, (await Run(server, "du", "/missing")).Code);
    }

    [Theory(Timeout = 300_000)]
    [InlineData("ls")]
    [InlineData("shell")]
    public async Task A_znode_command_exits_with_2_if_no_server_runs_on_the_data_directory(string command)
    {
        var cancel = TestContext.Current.CancellationToken;
        using var folder = new TempFolder();
        var (code, _, errors) = await QuorateProcess.Run(cancel, command, "--dir", folder.Path);
        Assert.Equal(2, code);
        Assert.StartsWith($"quorate: No server is running on {folder.Path}. ", errors, StringComparison.Ordinal);
    }

    [Fact(Timeout = 300_000)]
    public async Task Status_reports_a_data_directory_without_a_running_server()
    {
        var cancel = TestContext.Current.CancellationToken;
        using var folder = new TempFolder();
        var (code, _, errors) = await QuorateProcess.Run(cancel, "status", folder.Path);
        Assert.Equal(2, code);
        Assert.StartsWith($"quorate: No server is running on {folder.Path}. ", errors, StringComparison.Ordinal);
        (_, _, errors) = await QuorateProcess.Run(cancel, "status", folder.Write("zoo.cfg", "dataDir=elsewhere"));
        Assert.Contains("dataDir=elsewhere is relative", errors, StringComparison.Ordinal);
    }

    [Theory(Timeout = 300_000)]
    [InlineData("cp -a $0 $0.copy && rm -r $0 && mv $0.copy $0"), InlineData("mv $0 $0.old && cp -a $0.old $0")]
    [InlineData("cp -a $0 $0.copy && mv $0 $0.old && ln -s $0.copy $0"), InlineData("mv $0 $0.old && cp -a $0.old $0 && rm -r $0.old")]
    public async Task Commands_detect_that_a_running_servers_data_directory_was_replaced_by_a_copy(string moves)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "needs /proc");
        var cancel = TestContext.Current.CancellationToken;
        await using var server = new QuorateProcess(new Dictionary<string, string>());
        await server.Start(cancel);
        await JournalFiles.Created(server.Data);
        Assert.Equal(0, (await Script.Run(new("sh", ["-c", moves.Replace("$0", "\"$0\""), server.Data]), cancel)).Exit);
        foreach (var command in (string[][])[["status"], ["snapshot", "--to", server.Data + ".backup"]])
            Assert.Contains(
                "still running on the original", (await QuorateProcess.Run(cancel, [.. command, server.Data])).Errors,
                StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("status --server host1:2181"), InlineData("members list -s host1"), InlineData("snapshot --to x --server=host1")]
    public async Task Operator_commands_reject_the_server_option_with_advice(string line)
    {
        var (code, _, errors) = await QuorateProcess.Run(Cancel, line.Split(' '));
        Assert.Equal(1, code);
        Assert.Contains("Run it on a member's host", errors, StringComparison.Ordinal);
    }

    [Fact(Timeout = 300_000)]
    public async Task Status_warns_that_the_edited_config_file_would_make_a_restart_fail()
    {
        var cancel = TestContext.Current.CancellationToken;
        await using var server = new QuorateProcess(new Dictionary<string, string>());
        await server.Start(cancel);
        var usable = await File.ReadAllTextAsync(server.Config, cancel);
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();
        var port = ((IPEndPoint)taken.LocalEndpoint).Port;
        using var folder = new TempFolder();
        Directory.CreateDirectory(folder["copy"]);
        foreach (var file in Directory.GetFiles(server.Data, "quorate.journal-*").Append(Path.Combine(server.Data, "superblock")))
            File.Copy(file, Path.Combine(folder["copy"], Path.GetFileName(file)));
        foreach (var line in (string[])
            [
                $"dataDir={folder["copy"]}", $"dataLogDir={folder["copy"]}",
                "tickTime=soon", "quorate.digestFile=missing", $"clientPort={port}", $"admin.serverPort={port}",
                "clientPortAddress=192.0.2.1", $"dataDir={server.Data}/other", $"dataLogDir={server.Data}/other",
                $"java.security.auth.login.config={server.Config}",
                $"admin.serverAddress=0.0.0.0\nadmin.serverPort={server.Port}",
            ])
        {
            await File.WriteAllTextAsync(server.Config, usable + line, cancel);
            var (code, output) = await Run(server, "status");
            Assert.Equal(1, code);
            Assert.Contains("restart-would-fail", output, StringComparison.Ordinal);
        }
        var harmless = $"tickTime=1000\nclientPortAddress=0.0.0.0\nadmin.serverPort={ServerProcess.FreePort()}";
        if (OperatingSystem.IsLinux())
            harmless += $"\ndataDir={Directory.CreateSymbolicLink(folder["link"], server.Data).FullName}";
        await File.WriteAllTextAsync(server.Config, usable + harmless, cancel);
        Assert.Equal(0, (await Run(server, "status")).Code);
    }

    [Fact(Timeout = 300_000)]
    public async Task Status_lists_an_invalid_config_above_a_problem_whose_remedy_is_a_restart()
    {
        await using var server = new QuorateProcess(new Dictionary<string, string>());
        await server.Start(TestContext.Current.CancellationToken);
        File.Delete(Path.Combine(server.Data, JournalLocation.IdFile));
        server.Configure("tickTime", "soon");
        Assert.Matches("(?s)restart-would-fail.*file-missing", (await Run(server, "status")).Output);
    }

    [Fact(Timeout = 300_000)]
    public async Task Status_still_validates_the_config_after_the_servers_working_directory_is_deleted()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "a working folder cannot be deleted");
        var cancel = TestContext.Current.CancellationToken;
        using var folder = new TempFolder();
        var release = Directory.CreateDirectory(folder["release"]);
        await using var server = new QuorateProcess(new Dictionary<string, string>()) { WorkingFolder = release.FullName };
        await server.Start(cancel);
        release.Delete();
        Assert.Equal(0, (await Run(server, "status")).Code);
        server.Configure("tickTime", "soon");
        Assert.Contains("restart-would-fail", (await Run(server, "status")).Output, StringComparison.Ordinal);
    }

    [Fact(Timeout = 640_000)]
    public async Task Status_warns_that_the_server_lines_were_removed_from_the_config()
    {
        var cancel = TestContext.Current.CancellationToken;
        await using var trio = Trio.OfQuorate();
        await trio.Start(cancel);
        var member = trio.Members[0];
        await File.WriteAllLinesAsync(member.Config, [$"dataDir={member.Data}", "clientPort=2181"], cancel);
        var (code, output) = await Run(member, "status");
        Assert.Equal(1, code);
        Assert.Contains("Add server lines for all members", output, StringComparison.Ordinal);
    }

    [Fact(Timeout = 640_000)]
    public async Task Status_warns_that_an_edited_server_line_has_the_wrong_address()
    {
        var cancel = TestContext.Current.CancellationToken;
        await using var trio = Trio.OfQuorate();
        await trio.Start(cancel);
        var member = trio.Members[0];
        await IsHealthy(trio, member);
        var usable = await File.ReadAllTextAsync(member.Config, cancel);
        await Change("127.0.0.9");
        var (code, output) = await Run(member, "status");
        Assert.Equal(1, code);
        Assert.Matches(@"restart-wrong-line: .*server\.2", output);
        var lines = (await Run(member, "status", "--changing", "server.2")).Output.Split('\n');
        Assert.Matches("^problem ", Assert.Single(lines, static line => line.Contains("restart-wrong-line", StringComparison.Ordinal)));
        await Change("localhost");
        await IsHealthy(trio, member);

        Task Change(string host) => File.WriteAllTextAsync(
            member.Config, usable.Replace("server.2=127.0.0.1", $"server.2={host}", StringComparison.Ordinal), cancel);
    }

    [Fact(Timeout = 640_000)]
    public async Task Status_warns_that_edited_security_settings_would_make_peers_reject_the_member_after_a_restart()
    {
        var cancel = TestContext.Current.CancellationToken;
        using var folder = new TempFolder();
        using var other = new Certificates("CN=other");
        // A certificate that expires soon would be reported as a problem, and would hide the configuration problems.
        var own = Certificates.SelfSignedPem(days: 365, "CN=member");
        var renewed = folder.Write("renewed", own);
        await using var trio = Trio.OfQuorate(("sslQuorum", "true"), ("ssl.quorum.hostnameVerification", "false"),
            ("ssl.quorum.keyStore.location", folder.Write("key", own)),
            ("ssl.quorum.trustStore.location", folder.Write("trust", own[..own.IndexOf("-----BEGIN PRIVATE", StringComparison.Ordinal)])));
        await trio.Start(cancel);
        var member = trio.Members[0];
        var usable = await File.ReadAllTextAsync(member.Config, cancel);
        await File.WriteAllTextAsync(member.Config, $"{usable}\nssl.quorum.keyStore.location={renewed}\n", cancel);
        await IsHealthy(trio, member);
        var foreign = folder.Write("foreign", Certificates.Pem(other.Issue("CN=member")));
        (string Line, string Fault)[] changes =
        [
            ($"ssl.quorum.keyStore.location={foreign}", "was not issued by a trusted CA"),
            ("quorate.peerSecret=the-secret-of-another-ensemble", "only one side has a secret"),
            ("sslQuorum=false", "only one side uses TLS"),
        ];
        foreach (var (line, fault) in changes)
        {
            await File.WriteAllTextAsync(member.Config, $"{usable}\n{line}\n", cancel);
            Assert.Contains(fault, (await Run(member, "status")).Output, StringComparison.Ordinal);
        }
        var moved = usable.Replace("=127.0.0.1:", "=127.0.0.9:", StringComparison.Ordinal);
        await File.WriteAllTextAsync(member.Config, $"{moved}\nssl.quorum.hostnameVerification=true\n", cancel);
        Assert.Contains("does not match 127.0.0.9", (await Run(member, "status")).Output, StringComparison.Ordinal);
    }

    [Theory(Timeout = 640_000)]
    [InlineData("ssl.quorum.protocol", "TLSv1.2", "TLSv1.3", "with any TLS version or cipher suite")]
    [InlineData("ssl.quorum.ciphersuites", "TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384", "with any TLS version or cipher suite")]
    [InlineData("ssl.quorum.crl", "false", "true", "has no HTTP URL for an OCSP responder or for a CRL")]
    public async Task The_status_says_that_a_changed_TLS_setting_would_cut_a_member_off(string key, string now, string next, string fault)
    {
        var cancel = TestContext.Current.CancellationToken;
        using var folder = new TempFolder();
        using var certificates = new Certificates("CN=members", extraDays: 365) { IssuesUntil = DateTimeOffset.UtcNow.AddDays(90) };
        await using var trio = Trio.OfQuorate(("sslQuorum", "true"), ("ssl.quorum.hostnameVerification", "false"), (key, now),
            ("ssl.quorum.keyStore.location", folder.Write("key", Certificates.Pem(certificates.Issue("CN=member")))),
            ("ssl.quorum.trustStore.location", folder.Write("trust", certificates.Authority.ExportCertificatePem())));
        await trio.Start(cancel);
        var member = trio.Members[0];
        await IsHealthy(trio, member);
        await File.AppendAllTextAsync(member.Config, $"\n{key}={next}\n", cancel);
        var (_, status) = await Run(member, "status");
        Assert.Contains(fault, status, StringComparison.Ordinal);
        Assert.DoesNotContain("at the same time", status, StringComparison.Ordinal);
    }

    [Fact(Timeout = 640_000)]
    public async Task Status_during_a_failover_does_not_list_the_new_leader_as_a_follower()
    {
        var cancel = TestContext.Current.CancellationToken;
        // A long election timeout lets the status commands start before the new leader is elected.
        await using var trio = Trio.OfQuorate(("quorate.electionTimeout", "1000"));
        await trio.Start(cancel);
        var leader = await trio.Leader(cancel);
        leader.Signal(Signals.Stop);
        var answers = await Task.WhenAll(trio.Others(leader).Select(static member => Run(member, "status")));
        await leader.Kill();
        foreach (var (code, output) in answers)
        {
            Assert.Equal(1, code);
            Assert.DoesNotMatch(@"(?s)Member (\d) is the leader.*\n\1 +follower", output);
        }
    }

    [Fact(Timeout = 640_000)]
    public async Task Status_reports_a_missing_link_and_the_member_cut_off_from_the_leader()
    {
        var cancel = TestContext.Current.CancellationToken;
        await using var trio = Trio.OnAnyLinks(Trio.KeepsLeader);
        await trio.Start(cancel);
        var leader = await trio.Leader(cancel);
        var followers = trio.Others(leader);
        await IsHealthy(trio, leader);
        trio.Cut(followers[0], leader);
        foreach (var code in (string[])["link-missing", "not-serving"])
            await trio.Until(async () => (await Run(followers[1], "status")).Output.Contains(code), $"status reports {code}", cancel);
    }

    [Fact(Timeout = 640_000)]
    public async Task The_status_names_a_lossy_link()
    {
        const string Note = "note      link-degraded: The link between members 1 and 2 ";
        var cancel = TestContext.Current.CancellationToken;
        ProxyLinks? links = null;
        await using var trio = Trio.On(ports => links = new(ports), ("quorate.electionTimeout", "200"));
        await trio.Start(cancel);
        links!.MakeLossy(0, 1);
        while (!(await Run(trio.Members[2], "status")).Output.Contains(Note))
            await Task.Delay(TimeSpan.FromSeconds(2), cancel);   // Poll slowly, because each poll starts a new process.
    }

    [Fact(Timeout = 640_000)]
    public async Task Status_shows_the_client_address_even_if_the_member_list_lacks_it()
    {
        var cancel = TestContext.Current.CancellationToken;
        await using var machine = new Mistakes.MemberMachine(1, []) { Lines = [] };
        await machine.Start();
        var (_, output, _) = await QuorateProcess.Run(cancel, "status", machine.Config);
        Assert.Contains($" 127.0.0.1:{machine.ClientPort} ", output, StringComparison.Ordinal);
    }

    private static async Task<(int Code, string Output)> Run(ServerProcess member, params string[] arguments)
    {
        var (code, output, errors) = await QuorateProcess.Run(Cancel, [.. arguments, "--dir", member.Data]);
        TestContext.Current.TestOutputHelper?.WriteLine($"{string.Join(' ', arguments)}: {code}\n{output}{errors}");
        return (code, output);
    }

    /// <summary>
    /// Waits until <c>quorate status</c> reports no problem. Waiting until the member serves clients is not enough, because it may do so
    /// before it is connected to all of its peers.
    /// </summary>
    private static Task IsHealthy(Trio trio, ServerProcess member) =>
        trio.Until(async () => (await Run(member, "status")).Code == 0, "status reports no problem", Cancel);

    private static async Task<JsonElement[]> List(ServerProcess member) =>
        [.. (await Run(member, "members", "list", "--json")).Output.Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(static line => JsonDocument.Parse(line).RootElement)];

    /// <summary>A background client that keeps writing to one znode through the given member, in a single session.</summary>
    private sealed class ConstantWriter(ServerProcess member)
    {
        public const string Path = "/written";

        private int _acknowledged;

        /// <summary>The error code of the failed write; empty if every write was acknowledged.</summary>
        public string Fault { get; private set; } = "";

        public async Task Write(CancellationToken stop)
        {
            using var client = await RawClient.Connect(member.Port, Timeout, Cancel);
            await client.Create(Path, [], 0, Cancel);
            while (!stop.IsCancellationRequested && Fault.Length == 0)
            {
                var error = (await client.Set(Path, [], Cancel)).Error;
                if (error != 0)
                    Fault = error.ToString(CultureInfo.InvariantCulture);
                Interlocked.Increment(ref _acknowledged);
            }
        }

        /// <summary>Waits until more than ten further writes are acknowledged, and fails the test if any write has failed.</summary>
        public async Task Continues(Trio trio)
        {
            var before = Volatile.Read(ref _acknowledged);
            await trio.Until(() => Fault.Length > 0 || Volatile.Read(ref _acknowledged) > before + 10, "a client writes", Cancel);
            Assert.Equal("", Fault);
        }
    }
}
