using System.Net;
using System.Net.Sockets;
using Quorate.Hosts.Embedded;
using Quorate.Hosts.Tcp;
using Quorate.Kernel;
using Quorate.Tests.Hosts.Tcp;

namespace Quorate.Tests.EndToEnd.Mistakes;

/// <summary>
/// Tests in which an operator gives a member a wrong or unusable address. Quorate must report the mistake, and following its advice must
/// restore a healthy cluster.
/// </summary>
[Slow]
public sealed class AddressMistakeTests : IAsyncLifetime
{
    private readonly LiteralOperator _operator = new();

    public ValueTask InitializeAsync() => _operator.SetUpOrDispose();

    public ValueTask DisposeAsync() => _operator.DisposeAsync();

    [Theory]
    [InlineData(1, "192.0.2.1:1:2", null), InlineData(3, "192.0.2.1:1:2:observer", null)]
    [InlineData(1, "mistyped.invalid:1:2", null), InlineData(1, null, "192.0.2.1:3")]
    public async Task Members_add_reverts_a_working_members_address_if_the_new_one_fails(int at, string? peers, string? clients)
    {
        var member = _operator[3];
        await _operator.Recovers(at);
        var line = $"server.3={peers ?? member.Address};{clients ?? $"127.0.0.1:{member.ClientPort}"}";
        await _operator.IsNotAdded(at, line, $"The member list was reverted to {member.Line}.");
        await _operator.Until(async () => await _operator[at].Status() is { Problems: [], FailuresSurvived: 1 });
        Assert.Equal(member.Address, (await member.Status()).Self!.PeerAddress);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task A_wrong_address_for_a_running_member_is_reported_and_can_be_corrected(int at)
    {
        var line = $"server.3=192.0.2.1:1:2;127.0.0.1:{_operator[3].ClientPort}";
        await _operator.Reconfigure(at, line);
        Assert.NotEmpty((await _operator[at].Status()).Problems);
        await _operator.Finds(at: 3, "address-unreachable", member: 3);
        Assert.Equal(0, (await LiteralOperator.Run(_operator[at], "members", "add", _operator[3].Line, "--wait", "120")).Code);
        await _operator.Recovers(at: 1);
    }

    [Fact]
    public Task A_probe_explains_that_a_client_port_was_given_as_the_peer_port() => _operator.Until(async () =>
        await _operator[1].Queries.Probe(new(3), $"127.0.0.1:{_operator[3].ClientPort}:2") is (_, { } remedy, _)
        && remedy.Contains("The first port in its server line must be its peer port", StringComparison.Ordinal));

    [Fact]
    public async Task A_member_that_cannot_bind_its_client_port_fails_the_readiness_check()
    {
        var (cancel, port) = (TestContext.Current.CancellationToken, ServerProcess.FreePort());
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();
        await _operator.Reconfigure(at: 1, $"server.3={_operator[3].Address};{taken.LocalEndpoint}");
        await _operator.Finds(at: 1, "port-unavailable", member: 3);
        _operator[3].Settings["admin.serverPort"] = $"{port}";
        await _operator[3].Start();
        await _operator.Until(async () => await _operator[3].Status() is { FailuresSurvived: 0, Self.Mode.Length: > 0 });
        using var client = new HttpClient { BaseAddress = new($"http://127.0.0.1:{port}") };
        using var answer = await client.GetAsync(new Uri("/readyz", UriKind.Relative), cancel);
        Assert.Contains("A client port is not open", await answer.Content.ReadAsStringAsync(cancel), StringComparison.Ordinal);
        Assert.Contains("\nquorate_serving 0\n", await client.GetStringAsync(new Uri("/metrics", UriKind.Relative), cancel));
        taken.Stop();
        await _operator.Until(async () => (await _operator[1].Status()).FailuresSurvived == 1);
    }

    [Fact]
    public void A_restart_is_predicted_to_fail_if_clientPortAddress_conflicts_with_the_member_list()
    {
        var member = _operator[3];
        var listed = new MemberList([new(new(3), member.Address, "192.0.2.1:2181", false)], IsReconfigured: true);
        var next = new ZooConfig().AddFile(member.Config).Build();
        var now = next with { Clients = next.Clients! with { Restriction = null } };
        var refusal = Assert.Throws<StartRefusedException>(() => new RestartCheck(now, next, listed).Verify(null));
        Assert.Contains("clientPortAddress=127.0.0.1 does not allow 192.0.2.1", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Members_add_fails_if_a_wildcard_client_port_is_in_use_on_one_address()
    {
        var member = _operator[3];
        member.RestrictsClients = false;
        await member.Start();
        await _operator.Until(async () => await _operator[1].Status() is { Problems: [] });
        using var taken = new TcpListener(IPAddress.Parse("127.0.0.2"), member.ClientPort);
        taken.Start();
        await _operator.IsNotAdded(at: 1, $"server.3={member.Address};{member.ClientPort}", "is not listening for clients at 0.0.0.0");
    }

    [Fact]
    public async Task The_startup_error_for_an_occupied_client_port_gives_advice_that_works_after_a_reconfig()
    {
        var member = _operator[3];
        await _operator.Reconfigure(at: 3, member.Line);
        await member.Stop();
        using var taken = new TcpListener(IPAddress.Loopback, member.ClientPort);
        taken.Start();
        await member.Start();
        Assert.Contains("first with quorate members add on a running member, and then in the configuration", member.Refusal);
        member.ClientPort = ServerProcess.FreePort();
        await _operator.IsNotAdded(at: 1, member.Line, $"The member list now contains {member.Line}");
        await member.Start();
        await _operator.Until(async () => await _operator[1].Status() is { Problems: [], FailuresSurvived: 1 });
    }

    [Fact]
    public async Task Members_add_reports_that_the_new_peer_port_is_in_use()
    {
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();
        var line = $"server.3={taken.LocalEndpoint}:2;127.0.0.1:{_operator[3].ClientPort}";
        await _operator.Until(async () => (await _operator.Refused(at: 1, "members", "add", line, "--wait", "2"))
            .Contains("is in use by another process. Choose another port", StringComparison.Ordinal));
        Assert.Equal(0, (await LiteralOperator.Run(_operator[1], "members", "add", _operator[3].Line, "--wait", "120")).Code);
        await _operator.Recovers(at: 1);
    }

    /// <summary>The member list holds unroutable TEST-NET addresses, as if all machines had moved to another network.</summary>
    [Fact]
    public async Task A_cluster_recovers_when_every_address_in_the_member_list_is_stale()
    {
        string[] lines = [_operator[1].Line, _operator[2].Line, _operator[3].Line];
        string[] former = [.. lines.Select(static line => line.Replace("=127.0.0.1", "=192.0.2.200", StringComparison.Ordinal))];
        await _operator.Reconfigure(at: 1, former);
        for (var id = 1; id <= 3; id++)
            await _operator.Finds(at: id, "port-unavailable", member: id, quoting: "quorate members add");
        for (var id = 1; id <= 3; id++)
            await _operator[id].Stop();
        await _operator.StartThree();
        await _operator.Recovers(at: 1);
    }

    /// <summary>
    /// Real examples of such an address are localhost and a Docker bridge address. The test simulates one with a TCP relay that forwards
    /// connections from member 3 to itself, and drops those from the other members.
    /// </summary>
    [Fact]
    public async Task Members_add_rejects_an_address_that_only_the_member_itself_can_reach()
    {
        var cancel = TestContext.Current.CancellationToken;
        using var relay = new TcpListener(IPAddress.Loopback, 0);
        relay.Start();
        _ = Task.Run(Relay, cancel);
        var line = $"server.3={relay.LocalEndpoint}:2;127.0.0.1:{_operator[3].ClientPort}";
        await _operator.Until(async () => (await _operator.Refused(at: 3, "members", "add", line, "--wait", "0"))
            .Contains("address-unreachable", StringComparison.Ordinal));
        Assert.Equal(0, (await LiteralOperator.Run(_operator[3], "members", "add", _operator[3].Line, "--wait", "120")).Code);
        await _operator.Recovers(at: 1);

        async Task Relay()
        {
            while (true)
                _ = Pass(await relay.AcceptTcpClientAsync(cancel));
        }

        async Task Pass(TcpClient accepted)
        {
            using TcpClient caller = accepted, member = new();
            var hello = new byte[HandshakeRecord.Length];
            await caller.GetStream().ReadExactlyAsync(hello, cancel);
            if (new HandshakeRecord(hello).From.Value != 3)
                return;
            await member.ConnectAsync(IPEndPoint.Parse(_operator[3].Address[.._operator[3].Address.LastIndexOf(':')]), cancel);
            await member.GetStream().WriteAsync(hello, cancel);
            await member.GetStream().CopyToAsync(caller.GetStream(), cancel);
        }
    }

    [Fact]
    public async Task A_partial_partition_fails_members_add_and_blocks_leader_transfer()
    {
        // Different secrets simulate a firewall between members 2 and 3. Only member 1 knows both secrets.
        const string Other = "the-secret-of-the-third-member";
        _operator[1].Settings.Remove(MemberMachine.SecretKey);
        _operator[1].Settings["quorate.peerSecretFile"] = _operator[1].Files.Write("secret", $"{MemberMachine.Secret}\n{Other}");
        _operator[3].Settings[MemberMachine.SecretKey] = Other;
        await _operator[1].Start();
        await _operator[3].Start();
        await _operator.Until(async () => await _operator[1].Status() is { Members: [_, _, { NotConnectedTo: [2] }] });
        await _operator.Until(async () => (await _operator.Refused(at: 1, "members", "add", _operator[3].Line, "--wait", "0"))
            .Contains($"The member list now contains {_operator[3].Line}.", StringComparison.Ordinal));
        // Moving leadership to member 2 or 3 must be rejected, because the other of the two could not reach the new leader.
        await _operator.Until(async () => (await _operator[1].Status()).Leader is { } leader
            && (await LiteralOperator.Run(_operator[1], "leader", "move", leader == 3 ? "2" : "3")).Errors
                .Contains("Cannot transfer leadership.", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Members_add_fails_but_keeps_the_new_address_of_a_stopped_member()
    {
        await _operator[3].Stop();
        await _operator.Until(async () => (await _operator[1].Status()).FailuresSurvived == 0);
        var line = $"server.3=127.0.0.1:1:2;127.0.0.1:{_operator[3].ClientPort}";
        await _operator.Until(async () => (await _operator.Refused(at: 1, "members", "add", line, "--wait", "0"))
            .Contains($"The member list now contains {line}.", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Members_add_does_not_roll_back_a_role_and_client_port_change_if_the_member_is_down()
    {
        await _operator[3].Stop();
        var line = $"server.3={_operator[3].Address}:observer;127.0.0.1:1";
        await _operator.Until(async () => (await _operator.Refused(at: 1, "members", "add", line, "--wait", "0"))
            .Contains($"The member list now contains {line}.", StringComparison.Ordinal));
        var listed = await QuorateProcess.Run(TestContext.Current.CancellationToken, "members", "list", _operator[1].Config);
        Assert.Contains("not connected (observer)", listed.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Members_add_reports_a_client_address_that_the_member_cannot_bind()
    {
        var line = $"server.3={_operator[3].Address};192.0.2.1:{ServerProcess.FreePort()}";
        await _operator.Until(async () => (await LiteralOperator.Run(_operator[1], "members", "add", line, "--wait", "2")).Errors
            .Contains("It reports: clientPortAddress=127.0.0.1 does not allow 192.0.2.1", StringComparison.Ordinal));
        Assert.Equal(0, (await LiteralOperator.Run(_operator[1], "members", "add", _operator[3].Line, "--wait", "120")).Code);
        await _operator.Recovers(at: 1);
    }

    [Fact]
    public async Task A_member_still_starts_after_its_TLS_port_was_listed_as_its_plaintext_port()
    {
        var (member, port) = (_operator[3], ServerProcess.FreePort());
        (member.Settings["secureClientPort"], member.Settings["ssl.clientAuth"]) = ($"{port}", "none");
        member.Settings["ssl.keyStore.location"] = member.Files.Write("key.pem", Certificates.SelfSignedPem(days: 365));
        await member.Stop();
        await member.Start();
        var line = $"server.3={member.Address};{port}";
        await _operator.Reconfigure(at: 1, line);
        await _operator.Finds(at: 3, "port-unavailable", quoting: "secureClientPort");
        await member.Stop();
        await member.Start();
        Assert.Null(member.Refusal);
        Assert.Equal(0, (await LiteralOperator.Run(_operator[1], "members", "add", member.Line, "--wait", "120")).Code);
    }

    [Fact]
    public async Task A_wrong_address_is_still_reported_after_its_member_restarts()
    {
        var line = $"server.3=192.0.2.1:1:2;127.0.0.1:{_operator[3].ClientPort}";
        await _operator.Reconfigure(1, line);
        await _operator[3].Stop();
        await _operator.Until(async () => !(await _operator[1].Status()).Members[2].IsConnected);
        await _operator[3].Start();
        await _operator.Finds(at: 1, "address-unreachable", member: 3);
        Assert.Equal(0, (await LiteralOperator.Run(_operator[1], "members", "add", _operator[3].Line, "--wait", "120")).Code);
        await _operator.Recovers(at: 1);
    }

    [Fact]
    public async Task A_wrong_address_is_reported_once_after_the_other_members_have_restarted()
    {
        var line = $"server.3=192.0.2.1:1:2;127.0.0.1:{_operator[3].ClientPort}";
        await _operator.Reconfigure(1, line);
        await _operator[1].Start();
        await _operator[2].Start();
        await _operator.Until(async () => await _operator[1].Status() is var status
            && status.Members is [_, _, { NotReachedBy: [1, 2] }]
            && status.Problems.Count(static problem => problem is { Code: "address-unreachable", Member: 3 }) == 1);
    }
}
