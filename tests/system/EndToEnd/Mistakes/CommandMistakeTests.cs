using System.Net;
using System.Net.Sockets;
using Quorate.Hosts.Tcp;
using Quorate.Kernel;
using Quorate.Tests.Hosts.Tcp;

namespace Quorate.Tests.EndToEnd.Mistakes;

/// <summary>
/// Tests in which an operator misuses <c>quorate members</c>. Quorate must report the mistake, and following its advice must restore a
/// healthy cluster.
/// </summary>
[Slow]
public sealed class CommandMistakeTests : IAsyncLifetime
{
    private readonly LiteralOperator _operator = new();

    public ValueTask InitializeAsync() => _operator.SetUpOrDispose();

    public ValueTask DisposeAsync() => _operator.DisposeAsync();

    /// <summary>
    /// A member without a quorum may have missed an ACL change, so by default it must not show znodes: they may no longer be public.
    /// </summary>
    [Theory]
    [InlineData("false", HttpStatusCode.ServiceUnavailable), InlineData("true", HttpStatusCode.OK)]
    public async Task Without_a_quorum_the_HTTP_API_shows_znodes_only_in_read_only_mode(string readOnlyMode, HttpStatusCode expected)
    {
        var port = ServerProcess.FreePort();
        (_operator[1].Settings["admin.serverPort"], _operator[1].Settings["readonlymode.enabled"]) = ($"{port}", readOnlyMode);
        await _operator[2].Stop();
        await _operator[3].Stop();
        await _operator[1].Start();
        await _operator.Finds(at: 1, "no-majority");
        using var client = new HttpClient();
        await _operator.Until(async () =>
        {
            using var answer = await client.GetAsync(new Uri($"http://127.0.0.1:{port}/api/znode/"), TestContext.Current.CancellationToken);
            return answer.StatusCode == expected;
        });
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task A_server_that_was_never_added_reports_that_it_is_not_a_member(bool isReconfigEnabled)
    {
        var (cancel, port) = (TestContext.Current.CancellationToken, ServerProcess.FreePort());
        _operator[4].Settings["admin.serverPort"] = $"{port}";
        if (isReconfigEnabled)
            await EnableReconfig();
        await _operator[4].Start();
        await _operator.Finds(at: 4, "not-a-member");
        using var client = new HttpClient();
        await _operator.Until(async () =>
        {
            using var answer = await client.GetAsync(new Uri($"http://127.0.0.1:{port}/readyz"), cancel);
            return (await answer.Content.ReadAsStringAsync(cancel)).Contains("is not a member", StringComparison.Ordinal);
        });
        await _operator.Until(async () => await _operator[4].ServesReads() == isReconfigEnabled);
        foreach (var page in (string[])["znode/kept", "subtrees?path=/"])
        {
            using var answer = await client.GetAsync(new Uri($"http://127.0.0.1:{port}/api/{page}"), cancel);
            Assert.Contains("is not a member", await answer.Content.ReadAsStringAsync(cancel), StringComparison.Ordinal);
        }
        await _operator.Recovers(at: 4, "add");

        async Task EnableReconfig()
        {
            for (var id = 1; id <= 4; id++)
                _operator[id].Settings["reconfigEnabled"] = "true";
            for (var id = 1; id <= 3; id++)
                await _operator[id].Start();
        }
    }

    [Theory]
    [InlineData("add", "server.4=0.0.0.0:2888:3888;2181", "uses a wildcard address")]
    [InlineData("replace", "4", "is not a member")]
    public async Task Members_add_rejects_a_wildcard_address_and_replace_rejects_a_non_member(string verb, string argument, string reason)
    {
        await _operator[4].Start();
        var message = await _operator.Refused(at: 1, "members", verb, argument);
        Assert.Contains(reason, message, StringComparison.Ordinal);
        await _operator.Follow(at: 1, message);
        await _operator.Recovers(at: 4, "add");
    }

    [Fact]
    public async Task Members_add_warns_when_the_server_line_has_no_client_port()
    {
        await _operator[4].Start();
        var (code, output, errors) = await QuorateProcess.Run(TestContext.Current.CancellationToken,
            "members", "add", $"server.4={_operator[4].Address}", "--wait", "120", "--dir", _operator[1].Config);
        Assert.True(code == 0, errors);
        Assert.Contains("no longer lists any client addresses", output, StringComparison.Ordinal);
        await _operator.Recovers(at: 4);
    }

    [Fact]
    public async Task Status_notes_that_a_new_member_is_missing_from_the_config_file()
    {
        Assert.Empty((await _operator[1].Status()).Notes!);
        var written = File.GetLastWriteTimeUtc(_operator[1].Config);
        await _operator[4].Start();
        await _operator.Recovers(at: 4, "add");
        Assert.Equal(written, File.GetLastWriteTimeUtc(_operator[1].Config));
        var (_, output, _) = await QuorateProcess.Run(TestContext.Current.CancellationToken, "status", _operator[1].Config);
        Assert.Matches(@"\nnote +server-lines-differ: .* server\.4 is missing from", output);
        Assert.Empty((await _operator[4].Status()).Notes!);
    }

    [Fact]
    public async Task Members_add_rejects_a_server_that_cannot_write_to_its_data_directory()
    {
        await _operator[4].Start();
        await _operator.Finds(at: 4, "not-a-member");
        var pid = Path.Combine(_operator[4].Data, "quorate.pid");
        File.Delete(pid);
        Directory.CreateDirectory(pid);
        await _operator.Until(async () => (await _operator[1].Queries.Examine(new(4))).IsStuck);
        Assert.Contains("its disk is full or failing", await _operator.Refused(at: 1, "members", "add", _operator[4].Line, "--wait", "0"));
        Assert.Equal(3, (await _operator[1].Status()).Members.Count);
    }

    [Fact]
    public async Task Members_add_rejects_a_server_whose_access_control_settings_differ_from_the_clusters()
    {
        _operator[4].Settings["skipACL"] = "yes";
        await _operator[4].Start();
        await _operator.Until(async () => (await _operator[1].Queries.Examine(new(4))).OtherAccess is not null);
        await _operator.IsNotAdded(at: 1, _operator[4].Line, "and this member disagree on skipACL");
        Assert.Equal(3, (await _operator[1].Status()).Members.Count);
    }

    [Fact]
    public async Task Adding_a_TLS_only_server_requires_its_secure_port()
    {
        var added = _operator[4];
        (added.PortKey, added.Settings["ssl.clientAuth"]) = ("secureClientPort", "none");
        added.Settings["ssl.keyStore.location"] = added.Files.Write("key.pem", Certificates.SelfSignedPem(days: 100));
        await added.Start();
        await _operator.IsNotAdded(at: 1, $"{added.Line};1", "with TLS. Specify that port");
        var (_, output, _) = await QuorateProcess.Run(TestContext.Current.CancellationToken,
            "members", "add", $"{added.Line};{added.ClientPort}", "--wait", "120", "--dir", _operator[1].Config);
        Assert.Contains($"Add {added.Line} to every member's configuration.", output);
        Assert.Contains("secureClientPort", output);
    }

    [Fact]
    public async Task Members_add_rejects_a_server_line_whose_id_differs_from_the_servers_myid()
    {
        await _operator[4].Start();
        var line = _operator[4].Line.Replace("server.4", "server.3", StringComparison.Ordinal);
        Assert.Contains("use the id in its myid", await _operator.Refused(at: 1, "members", "add", line, "--wait", "0"));
        Assert.DoesNotContain((await _operator[1].Status()).Members, member => member.PeerAddress == _operator[4].Address);
        await _operator.Recovers(at: 4, "add");
    }

    [Fact]
    public async Task A_rejected_membership_change_gives_its_specific_reason()
    {
        Assert.Contains("no voter would remain", await _operator.Refused(at: 1, "members", "remove", "1", "2", "3"));
        string[] observers =
            [.. Enumerable.Range(2, 2).Select(id => _operator[id].Line.Replace(";", ":observer;", StringComparison.Ordinal))];
        Assert.Contains("set standaloneEnabled=false", await _operator.Refused(at: 1, ["members", "add", .. observers]));
        var line = $"server.3={_operator[2].Address};127.0.0.1:{_operator[3].ClientPort}";
        Assert.Contains("because each port on a host can be used only once", await _operator.Refused(at: 1, "members", "add", line));
    }

    [Fact]
    public async Task Members_add_rejects_two_lines_with_the_same_id()
    {
        var message = await _operator.Refused(at: 1, "members", "add", _operator[2].Line, "server.2=127.0.0.1:1:2;3", "--wait", "0");
        Assert.Contains("Server 2 appears in more than one line", message, StringComparison.Ordinal);
        Assert.DoesNotContain((await _operator[1].Status()).Members, static member => member.PeerAddress == "127.0.0.1:1:2");
    }

    [Fact]
    public async Task Members_add_rejects_a_server_that_is_not_running_yet()
    {
        await _operator.Follow(at: 1, await _operator.Refused(at: 1, "members", "add", _operator[4].Line, "--wait", "0"));
        Assert.Equal(3, (await _operator[1].Status()).Members.Count);
        await _operator.Recovers(at: 4, "start", "add");
    }

    [Fact]
    public async Task A_stopped_observer_cannot_be_promoted()
    {
        var line = _operator[3].Line;
        Assert.Equal(0, (await LiteralOperator.Run(_operator[1], "members", "add", line.Replace(";", ":observer;"))).Code);
        await _operator[3].Stop();
        await _operator.Finds(at: 1, "member-unreachable", member: 3);
        Assert.Contains("member-unreachable", await _operator.Refused(at: 1, "members", "add", line, "--wait", "0"));
    }

    [Fact]
    public async Task Members_add_rejects_an_unresponsive_server()
    {
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        await _operator.IsNotAdded(at: 1, $"server.4={silent.LocalEndpoint}:2;3", "it is not responding");
    }

    [Fact]
    public async Task Members_add_rejects_a_wrong_port_even_if_the_server_has_already_connected()
    {
        await _operator[4].Start();
        await _operator.Finds(at: 4, "not-a-member");
        var message = await _operator.Refused(at: 1, "members", "add", "server.4=127.0.0.1:1:2;3", "--wait", "0");
        Assert.Contains("Check its server line", message, StringComparison.Ordinal);
        // The same error occurs if the new server's config has only its own server line. That server's status then reports no problem, so
        // this message must give the remedy for that case too.
        Assert.Contains("start it with an empty data directory and server lines for all members", message, StringComparison.Ordinal);
        await _operator.Recovers(at: 4, "add");
    }

    [Theory]
    [InlineData("members --dir d list", "--dir is an option for list"), InlineData("--dir=d status", "--dir is an option for status")]
    [InlineData("upgrade --json status", "--json is an option for status"), InlineData("--server s ls /", "--server is an option for ls")]
    public async Task An_option_before_its_command_is_rejected_with_advice(string line, string words)
    {
        var (code, _, errors) = await QuorateProcess.Run(TestContext.Current.CancellationToken, line.Split(' '));
        Assert.Equal((1, $"quorate: {words}. Put it after the command name."), (code, errors.TrimEnd()));
    }

    [Fact]
    public async Task Members_add_rejects_a_server_with_a_different_secret()
    {
        _operator[4].Settings[MemberMachine.SecretKey] = "the-secret-of-another-ensemble";
        await _operator[4].Start();
        await _operator.IsNotAdded(
            at: 1, _operator[4].Line,
            "different values of quorate.peerSecret, or their connection is intercepted. Give all members the same secret");
        await _operator.Recovers(at: 4, "same secret", "add");
    }

    [Fact]
    public async Task Members_add_rejects_an_observer_with_a_different_secret()
    {
        _operator[4].Settings[MemberMachine.SecretKey] = "the-secret-of-another-ensemble";
        await _operator[4].Start();
        await _operator.IsNotAdded(
            at: 1, $"server.4={_operator[4].Address}:observer;127.0.0.1:{_operator[4].ClientPort}", "the same secret");
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task Members_add_rejects_a_second_server_with_a_working_members_id(int at)
    {
        var clone = _operator[4];
        clone.MyId = "3";
        clone.Lines = [1, 2, 3];
        await clone.Start();
        await _operator.Finds(at: 4, "handshake-failed", quoting: "myid");
        await _operator.IsNotAdded(at, $"server.3={clone.Address};127.0.0.1:{clone.ClientPort}", "another server with the same id");
        await clone.Stop();
        await _operator.Recovers(at: 1);
    }

    [Fact]
    public async Task Members_add_advises_replace_for_a_member_with_a_new_disk()
    {
        await _operator[3].Empty();
        await _operator[3].Start();
        await _operator.Finds(at: 1, "other-disk", member: 3);
        await _operator.IsNotAdded(at: 1, _operator[3].Line, "quorate members replace 3");
        await _operator.Recovers(at: 1, "replace");
    }

    [Fact]
    public async Task If_only_one_member_is_restored_from_a_backup_status_advises_wiping_and_replacing_it()
    {
        var (cancel, backup) = (TestContext.Current.CancellationToken, _operator[3].Files["backup"]);
        Assert.Equal(0, (await LiteralOperator.Run(_operator[1], "snapshot", "--to", backup)).Code);
        await _operator[3].Empty();
        Assert.Equal(0, (await QuorateProcess.Run(cancel, "restore", backup, "--to", _operator[3].Data, "--no-wait")).Code);
        await _operator[3].Start();
        await _operator.Recovers(at: 3, "empty", "replace");
    }

    [Fact]
    public async Task Members_replace_rejects_a_member_that_holds_a_restored_backup()
    {
        var (cancel, backup) = (TestContext.Current.CancellationToken, _operator[3].Files["backup"]);
        Assert.Equal(0, (await LiteralOperator.Run(_operator[1], "snapshot", "--to", backup)).Code);
        await _operator[3].Empty();
        Assert.Equal(0, (await QuorateProcess.Run(cancel, "restore", backup, "--to", _operator[3].Data, "--no-wait")).Code);
        await _operator[3].Start();
        await _operator.Finds(at: 1, "other-ensemble", member: 3);
        // A server that holds restored data never copies the cluster's state, so it cannot become the replacement. The replace must be
        // rejected, or it would invalidate the member's old disk for nothing.
        Assert.Contains("start it with an empty data directory", await _operator.Refused(at: 1, "members", "replace", "3"));
        await _operator.Finds(at: 3, "cannot-join");
        await _operator.Recovers(at: 1, "empty", "replace");
    }

    [Fact]
    public async Task Members_add_warns_if_the_client_address_is_loopback_but_the_peer_address_is_a_host_name()
    {
        await _operator[4].Start();
        // Quorate treats "127.1" as a host name, yet it resolves to the loopback address without DNS.
        var peers = _operator[4].Address.Replace("127.0.0.1", "127.1", StringComparison.Ordinal);
        var (code, output, errors) = await QuorateProcess.Run(TestContext.Current.CancellationToken,
            "members", "add", $"server.4={peers};127.0.0.1:{_operator[4].ClientPort}", "--dir", _operator[1].Config, "--wait", "120");
        Assert.True(code == 0, errors);
        Assert.Contains("Clients on other machines cannot use 127.0.0.1", output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Members_remove_rejects_id_0() =>
        await _operator.Until(async () => (await _operator.Refused(at: 1, "members", "remove", "0"))
            .Contains("Server 0 is not a member", StringComparison.Ordinal));

    [Fact]
    public async Task A_working_member_cannot_be_removed_or_demoted_while_another_is_down()
    {
        await _operator[3].Stop();
        await _operator.Until(async () => (await _operator[1].Status()).FailuresSurvived == 0);
        var observer = $"server.2={_operator[2].Address}:observer;{_operator[2].ClientPort}";
        foreach (var change in (string[][])[["remove", "2"], ["add", observer]])
            Assert.Contains(
                "too few of the remaining voters are healthy. Fix the problems that quorate status reports first",
                await _operator.Refused(at: 1, ["members", .. change, "--wait", "0"]), StringComparison.Ordinal);
        await _operator.Recovers(at: 1, "start");
    }

    [Fact]
    public async Task Wiping_a_majority_leads_to_disaster_recovery_advice_instead_of_members_replace()
    {
        await _operator[2].Empty();
        await _operator[3].Empty();
        await _operator[2].Start();
        await _operator[3].Start();
        await _operator.Finds(at: 1, "other-disk", member: 2);
        await _operator.Finds(at: 1, "other-disk", member: 3);
        await _operator.Finds(at: 1, "no-majority");
        await _operator.Finds(at: 2, "cannot-join", quoting: "a different data directory");
        foreach (var id in (int[])[1, 2])
            Assert.DoesNotContain("members replace", string.Concat((await _operator[id].Status()).Problems), StringComparison.Ordinal);
        await _operator.Follow(at: 1, await _operator.Refused(at: 1, "members", "replace", "2"));
        await _operator.Recovers(at: 2, "lost majority");
    }
}
