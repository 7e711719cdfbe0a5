using Quorate.Tests.Hosts.Tcp;

namespace Quorate.Tests.EndToEnd.Processes;

/// <summary>
/// Tests the autopilot with real server processes that use peer TLS. As in a Kubernetes StatefulSet, membership is changed only by editing
/// the file that lists the desired members (<c>dynamicConfigFile</c>).
/// </summary>
[Slow]
public sealed class AutopilotProcessTests : IAsyncDisposable
{
    private readonly Certificates _certificates = new();
    private readonly TempFolder _files = new();
    private readonly List<QuorateProcess> _servers = [];
    private readonly string[] _lines =
        [.. Enumerable.Range(1, 5).Select(static id => $"server.{id}=localhost:{ServerProcess.FreePort()}:{ServerProcess.FreePort()}")];

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public async ValueTask DisposeAsync()
    {
        foreach (var server in _servers)
        {
            TestContext.Current.TestOutputHelper?.WriteLine(server.Output);
            await server.DisposeAsync();
        }
        _certificates.Dispose();
        _files.Dispose();
    }

    [Fact(Timeout = 600_000)]
    public async Task Autopilot_scales_a_cluster_up_and_down_and_replaces_a_lost_disk()
    {
        var cancel = TestContext.Current.CancellationToken;
        WriteCertificates();
        await Scale(1);
        var first = _servers[0];
        await using var client = await QuorateSession.ConnectAsync(
            new QuorateOptions { ConnectionString = first.Endpoint, SessionTimeout = TimeSpan.FromMinutes(1) }, cancel);
        await client.CreateAsync("/held", "yes"u8.ToArray(), ZnodeKind.Ephemeral, cancellationToken: cancel);

        _files.Write("members-1", "");
        await AwaitProblem("members-file-unusable");
        WriteFile(id: 1, members: 2);
        await AwaitProblem("members-pending");

        await Scale(3);
        await AssertRefused("remove", "3");
        await AssertRefused("add", $"{_lines[3]};2181");
        await AssertRefused("add", $"{_lines[2]}:observer;2181");
        await Scale(5);
        await Scale(3);

        var third = _servers[2];
        await third.Kill();
        third.Wipe();
        Launch(id: 3);
        await AwaitMetric(third, "zk_autopilot_replaced_disks\t1\n");
        Assert.Equal("yes", (await QuorateProcess.Run(cancel, "get", "/held", "--dir", third.Data)).Output.Trim());
        await Until(async () => (await QuorateProcess.Run(cancel, "status", first.Data, "--changing", "certificates")).Code == 0);
    }

    [Fact(Timeout = 600_000)]
    public async Task Autopilot_lets_a_voter_restart_while_its_removal_is_pending_and_applies_role_but_not_address_edits()
    {
        var cancel = TestContext.Current.CancellationToken;
        WriteCertificates();
        await Scale(1);
        await Scale(2);
        Assert.Equal(0, (await QuorateProcess.Run(cancel, "create", "/kept", "yes", "--dir", _servers[0].Data)).Code);

        // Replace server 2 with server 3 in the members file. Server 3 is not running, so server 2 remains a voter and is needed for a
        // quorum. It must be able to restart without its server line, and even without its myid.
        WriteFiles(_lines[0], _lines[2]);
        await RestartSecond();
        File.Delete(Path.Combine(_servers[1].Data, "myid"));
        await RestartSecond();
        await Until(async () => (await QuorateProcess.Run(cancel, "get", "/kept", "--dir", _servers[1].Data)).Output.Trim() == "yes");

        WriteFiles(_lines[0], $"{_lines[1]}:observer");
        await AwaitMetric(_servers[1], "zk_server_state\tobserver\n");
        WriteFiles(_lines[0], _lines[4].Replace("server.5", "server.2", StringComparison.Ordinal));
        await AwaitMetric(_servers[0], "zk_quorum_size\t2\n");
        await AwaitProblem("is not being applied");
    }

    [Fact(Timeout = 600_000)]
    public async Task A_cluster_grown_by_autopilot_can_be_moved_to_new_addresses_and_restored_from_a_backup()
    {
        var cancel = TestContext.Current.CancellationToken;
        WriteCertificates();
        await Scale(1);
        await Scale(3);
        Assert.Equal(0, (await QuorateProcess.Run(cancel, "create", "/kept", "yes", "--dir", _servers[0].Data)).Code);

        await StopAll();
        for (var id = 1; id <= 3; id++)
            _lines[id - 1] = $"server.{id}=localhost:{ServerProcess.FreePort()}:{ServerProcess.FreePort()}";
        await StartAll(_lines[..3]);
        var config = await QuorateProcess.Run(cancel, "get", "/zookeeper/config", "--dir", _servers[0].Data);
        Assert.All(_lines[..3], line => Assert.Contains(line, config.Output, StringComparison.Ordinal));

        Assert.Equal(0, (await QuorateProcess.Run(cancel, "snapshot", _servers[0].Data, "--to", _files["backup"])).Code);
        await StopAll();
        _servers.ForEach(static server => server.Wipe());
        Assert.Equal(0, (await QuorateProcess.Run(cancel, "restore", _files["backup"], "--to", _servers[1].Data, "--no-wait")).Code);
        await StartAll(["quorate.founders=1,2,3", .. _lines[..3]]);
        await Until(async () => (await QuorateProcess.Run(cancel, "get", "/kept", "--dir", _servers[2].Data)).Output.Trim() == "yes");
    }

    [Fact(Timeout = 600_000)]
    public async Task Autopilot_migrates_the_cluster_when_the_members_file_lists_only_new_servers()
    {
        var cancel = TestContext.Current.CancellationToken;
        WriteCertificates();
        await Scale(1);
        Assert.Equal(0, (await QuorateProcess.Run(cancel, "create", "/kept", "yes", "--dir", _servers[0].Data)).Code);

        _servers.AddRange([Create(2), Create(3)]);
        WriteFiles(_lines[1], _lines[2]);
        Launch(id: 2);
        Launch(id: 3);

        await Until(async () => (await _servers[0].Word("srvr", cancel))?.Contains("not currently serving") == true
            && (await _servers[1].Word("mntr", cancel))?.Contains("zk_autopilot_pending_members\t0\n") == true);
        await _servers[0].Kill();
        await Until(async () => (await QuorateProcess.Run(Cancel, "get", "/kept", "--dir", _servers[2].Data)).Output.Trim() == "yes");
    }

    private async Task StopAll()
    {
        foreach (var server in _servers)
            await server.Terminate(Cancel);
    }

    /// <summary>
    /// Writes the given lines to every server's members file, starts all servers, and waits until the cluster is healthy.
    /// </summary>
    private async Task StartAll(string[] file)
    {
        WriteFiles(file);
        for (var id = 1; id <= _servers.Count; id++)
            Launch(id);
        await Until(async () => (await QuorateProcess.Run(Cancel, "status", _servers[0].Data, "--changing", "certificates")).Code == 0);
    }

    private async Task RestartSecond()
    {
        await _servers[1].Kill();
        _servers[1].Launch();
        await AwaitMetric(_servers[1], "zk_quorum_size\t2\n");
    }

    private void WriteFiles(params string[] lines)
    {
        for (var id = 1; id <= _servers.Count; id++)
            File.WriteAllLines(_files[$"members-{id}"], lines);
    }

    private void WriteCertificates()
    {
        using var certificate = _certificates.Issue("CN=quorate", "localhost");
        _files.Write("key.pem", Certificates.Pem(certificate));
        _files.Write("ca.pem", _certificates.Authority.ExportCertificatePem());
    }

    private static async Task Until(Func<Task<bool>> holds)
    {
        while (!await holds())
            await Task.Delay(500, Cancel);
    }

    private static Task AwaitMetric(QuorateProcess server, string line) =>
        Until(async () => (await server.Word("mntr", Cancel))?.Contains(line, StringComparison.Ordinal) == true);

    private Task AwaitProblem(string code) => Until(async () =>
        (await QuorateProcess.Run(Cancel, "status", _servers[0].Data)).Output.Contains(code, StringComparison.Ordinal));

    private async Task AssertRefused(string verb, string argument)
    {
        var (code, _, errors) = await QuorateProcess.Run(Cancel, "members", verb, argument, "--dir", _servers[0].Data);
        Assert.NotEqual(0, code);
        Assert.Contains(_files["members-1"], errors, StringComparison.Ordinal);
    }

    /// <summary>
    /// Scales the cluster to the given number of members. Surplus servers are stopped, and new ones started, before the existing servers'
    /// members files are updated.
    /// </summary>
    private async Task Scale(int members)
    {
        foreach (var server in _servers.Skip(members))
            await server.Terminate(Cancel);
        var running = _servers.Count;
        for (var id = running + 1; id <= members; id++)
        {
            WriteFile(id, members);
            _servers.Add(Create(id));
            Launch(id);
        }
        foreach (var server in _servers.Skip(running))
            Assert.True(await server.Prints("The data directory is empty", TimeSpan.FromMinutes(2), Cancel));
        for (var id = 1; id <= running; id++)
            WriteFile(id, members);
        foreach (var server in _servers.Take(members))
            await AwaitMetric(server, $"zk_quorum_size\t{members}\n");
        foreach (var server in _servers.Take(members))
            await AwaitMetric(server, "zk_autopilot_pending_members\t0\n");
    }

    private void WriteFile(int id, int members) =>
        File.WriteAllLines(_files[$"members-{id}"], ["quorate.founders=1", .. _lines[..members]]);

    private void Launch(int id)
    {
        File.WriteAllText(Path.Combine(_servers[id - 1].Data, "myid"), $"{id}");
        _servers[id - 1].Launch();
    }

    private QuorateProcess Create(int id) => new(new Dictionary<string, string>(ServerSettings.LongSessions)
    {
        ["quorate.autopilot"] = "true",
        ["dynamicConfigFile"] = _files[$"members-{id}"],
        ["sslQuorum"] = "true",
        ["ssl.quorum.keyStore.location"] = _files["key.pem"],
        ["ssl.quorum.trustStore.location"] = _files["ca.pem"],
    });
}
