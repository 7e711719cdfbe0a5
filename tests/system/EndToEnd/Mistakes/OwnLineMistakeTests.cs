using Quorate.Tests.Hosts.Tcp;

namespace Quorate.Tests.EndToEnd.Mistakes;

/// <summary>
/// Tests that status reports a config edit after which a member would no longer listen on the address that its peers or clients connect to.
/// </summary>
[Slow]
public sealed class OwnLineMistakeTests : IAsyncDisposable
{
    private readonly LiteralOperator _operator = new();

    public ValueTask DisposeAsync() => _operator.DisposeAsync();

    [Theory]
    [InlineData("127.0.0.1", "127.0.0.1", "restart-wrong-line")]
    [InlineData("0.0.0.0", "0.0.0.0", "restart-moves-port"), InlineData("127.0.0.1", "[::]", "restart-moves-port")]
    public async Task Status_fails_on_an_edited_peer_port_unless_the_changing_option_names_it(string from, string to, string code)
    {
        (_operator[1].OwnHost, _operator[1].ChecksRestart) = (from, true);
        await _operator.SetUp();
        var lines = await File.ReadAllTextAsync(_operator[1].Config, TestContext.Current.CancellationToken);
        var moved = $"{to}:{ServerProcess.FreePort()}:{ServerProcess.FreePort()}";
        _operator[1].Files.Write("zoo.cfg", lines.Replace(_operator[1].Address.Replace("127.0.0.1", from), moved));
        await _operator.Finds(at: 1, code, changing: "server.1");
        await _operator.Until(async () => (await LiteralOperator.Run(_operator[1], "status", "--changing", "server.1")).Code == 0);
    }

    [Fact]
    public async Task Status_reports_a_wrong_host_in_a_members_own_server_line_even_with_quorumListenOnAllIPs()
    {
        (_operator[3].Settings["quorumListenOnAllIPs"], _operator[3].ChecksRestart) = ("true", true);
        await _operator.SetUp();
        var lines = await File.ReadAllTextAsync(_operator[3].Config, TestContext.Current.CancellationToken);
        _operator[3].Files.Write("zoo.cfg", lines.Replace("server.3=127.0.0.1", "server.3=typo.invalid", StringComparison.Ordinal));
        await _operator.Finds(at: 3, "restart-wrong-line", changing: "server.3");
    }

    [Fact]
    public async Task Status_reports_a_stale_plaintext_port_in_the_member_list_after_a_switch_to_TLS_only()
    {
        await _operator.SetUp();
        await _operator.Reconfigure(at: 1, _operator[3].Line);
        var member = _operator[3];
        (member.PortKey, member.ClientPort, member.Settings["ssl.clientAuth"]) = ("secureClientPort", ServerProcess.FreePort(), "none");
        member.Settings["ssl.keyStore.location"] = member.Files.Write("key.pem", Certificates.SelfSignedPem(days: 100));
        await member.Start();
        await _operator.Finds(at: 1, "client-address-differs", member: 3);
        string[] add = ["members", "add", $"server.3={member.Address}"];
        await _operator.Until(async () => (await LiteralOperator.Run(_operator[1], add)).Code == 0);
        Assert.DoesNotContain((await _operator[1].Status()).Problems, static problem => problem.Code is "client-address-differs");
    }

    /// <summary>
    /// The edited config binds only 127.0.0.2, but the peers connect to 127.0.0.1. Probing the new address cannot reveal this mistake,
    /// because the running server listens on all addresses and answers there too.
    /// </summary>
    [Theory]
    [InlineData(1, "127.0.0.1", "true"), InlineData(3, "127.0.0.1", "true"), InlineData(3, "0.0.0.0", "false")]
    public async Task Status_warns_if_a_restart_would_stop_listening_where_peers_connect(int id, string host, string listensOnAll)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "needs 127.0.0.2");
        var machine = _operator[id];
        (machine.Settings["quorumListenOnAllIPs"], machine.OwnHost, machine.ChecksRestart) = (listensOnAll, host, true);
        await _operator.SetUp();
        var lines = await File.ReadAllTextAsync(machine.Config, TestContext.Current.CancellationToken);

        ListenOnlyAt("127.0.0.2");
        await _operator.Finds(at: id, "restart-moves-port", quoting: "127.0.0.1:");
        await _operator.Until(async () => (await LiteralOperator.Run(machine, "status", "--changing", $"server.{id}")).Code == 0);

        ListenOnlyAt("127.0.0.1");
        await _operator.Recovers(at: id);

        void ListenOnlyAt(string only) => machine.Files.Write(
            "zoo.cfg", lines.Replace("AllIPs=true", "AllIPs=false").Replace($"server.{id}={host}", $"server.{id}={only}"));
    }
}
