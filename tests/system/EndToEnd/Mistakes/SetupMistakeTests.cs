using System.Diagnostics;
using System.Text.RegularExpressions;
using Quorate.Tests.Hosts.Tcp;

namespace Quorate.Tests.EndToEnd.Mistakes;

/// <summary>Tests mistakes made while setting up a new cluster. Following Quorate's advice must lead to a healthy cluster.</summary>
[Slow]
public sealed class SetupMistakeTests : IAsyncDisposable
{
    private readonly LiteralOperator _operator = new();

    public ValueTask DisposeAsync() => _operator.DisposeAsync();

    [Theory]
    [InlineData(null)]
    [InlineData("server.3")]
    [InlineData("7")]
    [InlineData("2")]
    public async Task A_missing_or_wrong_myid_is_fixed_by_following_the_advice(string? myId)
    {
        _operator[3].MyId = myId;
        await _operator.StartThree();
        await _operator.Recovers(at: 1, "write myid");
    }

    [Fact]
    public async Task The_cluster_forms_even_if_a_server_is_wiped_during_bootstrap()
    {
        await _operator[1].Start();
        await _operator[2].Start();
        await IsLinked(2);
        await _operator[2].Empty();
        await _operator.Finds(at: 1, "member-unreachable", member: 2);
        await _operator[3].Start();
        await IsLinked(3);
        await _operator[2].Start();
        await _operator.Recovers(at: 1);

        Task IsLinked(int id) => _operator.Until(async () =>
            !(await _operator[1].Status()).Problems.Any(problem => problem.Member == id));
    }

    [Fact]
    public async Task Servers_waiting_to_join_a_standalone_server_remain_non_members_when_that_server_is_wiped()
    {
        _operator[1].Lines = [1];
        await _operator[1].Start();
        await _operator.Until(async () => (await _operator[1].Status()).Leader == 1);
        _operator[1].Lines = [1, 2, 3];
        await _operator.StartThree();
        await _operator.Finds(at: 1, "single-server-data");
        await _operator.Finds(at: 2, "not-a-member");
        await _operator.Finds(at: 3, "not-a-member");
        await _operator[1].Empty();
        await _operator[1].Start();
        foreach (var id in new[] { 2, 3 })
            await _operator.Until(async () => await _operator[id].Status() is { Leader: null } status
                && status.Problems.Any(static problem => problem.Code is "not-a-member"));
        for (var id = 1; id <= 3; id++)
            await _operator[id].Empty();
        await _operator.StartThree();
        await _operator.Recovers(at: 1);
    }

    [Fact]
    public async Task Cloned_data_directories_are_reported_until_their_members_are_replaced()
    {
        await _operator[1].Start();
        await _operator.Finds(at: 1, "no-ensemble");
        await _operator[1].Stop();
        foreach (var id in new[] { 2, 3 })
        {
            foreach (var file in Directory.GetFiles(_operator[1].Data))
                File.Copy(file, Path.Combine(_operator[id].Data, Path.GetFileName(file)), overwrite: true);
            _operator[id].MyId = $"{id}";
        }
        await _operator.StartThree();
        await _operator.Until(async () => (await _operator[1].Status()).FailuresSurvived == 1);
        await _operator.StartThree();
        Assert.Null(_operator[2].Refusal ?? _operator[3].Refusal);
        foreach (var id in new[] { 3, 2 })
        {
            await _operator.Until(async () => await _operator[1].Status() is { FailuresSurvived: 1, Problems: [var only] }
                && only is { Code: "copied-directory" } && only.Member == id);
            await _operator[id].Empty();
            await _operator[id].Start();
            Assert.Equal(0, (await LiteralOperator.Run(_operator[1], "members", "replace", $"{id}", "--wait", "120")).Code);
        }
        await _operator.Recovers(at: 1);
    }

    [Fact]
    public async Task A_missing_peer_secret_is_fixed_by_following_the_advice()
    {
        _operator[3].Settings.Remove(MemberMachine.SecretKey);
        await _operator.StartThree();
        await _operator.Recovers(at: 3, "same secret");
    }

    [Fact]
    public async Task Mismatched_server_lines_are_fixed_by_following_the_advice()
    {
        _operator[3].Lines = [1, 2, 3, 4];
        await _operator.StartThree();
        await _operator.Recovers(at: 1, "same lines");
    }

    [Fact]
    public async Task Peer_TLS_on_only_one_member_is_fixed_by_following_the_advice()
    {
        using var authority = new Certificates();
        using var certificate = authority.Issue("CN=member");
        var odd = _operator[2];
        odd.Settings["sslQuorum"] = "true";
        odd.Settings["ssl.quorum.keyStore.location"] = odd.Files.Write("key.pem", Certificates.Pem(certificate));
        odd.Settings["ssl.quorum.trustStore.location"] = odd.Files.Write("authority.pem", authority.Authority.ExportCertificatePem());
        await _operator.StartThree();
        await _operator.Recovers(at: 3, "same sslQuorum");
    }

    [Fact]
    public async Task A_non_member_with_a_valid_certificate_is_told_to_run_members_add()
    {
        using var authority = new Certificates();
        for (var id = 1; id <= 4; id++)
        {
            var (settings, files) = (_operator[id].Settings, _operator[id].Files);
            settings["sslQuorum"] = "true";
            settings["ssl.quorum.keyStore.location"] = files.Write("key.pem", Certificates.Pem(authority.Issue("CN=member")));
            settings["ssl.quorum.trustStore.location"] = files.Write("authority.pem", authority.Authority.ExportCertificatePem());
        }
        await _operator.StartThree();
        await _operator.Until(async () => (await _operator[1].Status()).FailuresSurvived == 1);
        await _operator[4].Start();
        await _operator.Finds(at: 4, "handshake-failed", quoting: "quorate members add");
        Assert.Equal(0, (await LiteralOperator.Run(_operator[1], "members", "add", _operator[4].Line, "--wait", "120")).Code);
        await _operator.Until(async () => await _operator[4].Status() is { Members.Count: 4, FailuresSurvived: 1 });
    }

    [Fact]
    public async Task An_initial_cluster_member_with_data_from_a_standalone_run_is_told_to_wipe_it()
    {
        _operator[3].Lines = [];
        await _operator[3].Start();
        _operator[3].Lines = [1, 2, 3];
        await _operator.StartThree();
        await _operator.Recovers(at: 1, "empty");
    }

    [Theory]
    [InlineData("clientPort")]
    [InlineData("secureClientPort")]
    public async Task Members_add_works_when_server_lines_have_no_client_ports(string key)
    {
        for (var id = 1; id <= 4; id++)
        {
            var machine = _operator[id];
            machine.PortKey = key;
            machine.Settings["ssl.clientAuth"] = "none";
            machine.Settings["ssl.keyStore.location"] = machine.Files.Write("key.pem", Certificates.SelfSignedPem(days: 100));
        }
        await _operator.StartThree();
        await _operator.Until(async () => (await _operator[1].Status()).Problems.Count == 0);
        var added = _operator[4];
        await added.Start();

        var (code, output, _) = await QuorateProcess.Run(
            TestContext.Current.CancellationToken, "members", "add", added.Line, "--wait", "120", "--dir", _operator[1].Config);
        Assert.Equal(0, code);
        Assert.Contains($"Add {added.Line} to every member's configuration", output, StringComparison.Ordinal);
        var list = await QuorateProcess.Run(TestContext.Current.CancellationToken, "members", "list", "--dir", _operator[1].Config);
        Assert.Contains($"127.0.0.1:{_operator[1].ClientPort} ", list.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Status_reports_another_members_expiring_certificate()
    {
        for (var id = 1; id <= 3; id++)
        {
            var machine = _operator[id];
            machine.Settings["secureClientPort"] = $"{ServerProcess.FreePort()}";
            machine.Settings["ssl.clientAuth"] = "none";
            machine.Settings["ssl.keyStore.location"] = machine.Files.Write("key.pem", Certificates.SelfSignedPem(days: id == 3 ? 3 : 100));
        }
        await _operator.StartThree();
        await _operator.Recovers(at: 1, "renew");
        var members = (await _operator[1].Status()).Members;
        Assert.All(members, static member => Assert.True(member.Host!.FreeBytes > 0));
        Assert.Equal([false, false, true], members.Select(static it => it.Host!.CertificateExpires > DateTimeOffset.UtcNow.AddDays(300)));

        var (code, output) = (1, "");
        await _operator.Until(async () =>
        {
            (code, output, _) = await QuorateProcess.Run(TestContext.Current.CancellationToken, "status", "--dir", _operator[1].Config);
            return code == 0;
        });
        Assert.Matches(@"FREE +CERT EXPIRES\n([123] .*B +[\d.]+ .iB +\d{4}-\d\d-\d\d\n){3}", output);
        Assert.Contains("survives  1 more failure\n", output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(".")]
    [InlineData("journal-*")]
    public async Task The_startup_error_for_wrong_file_permissions_gives_a_command_that_fixes_them(string files)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "setpriv takes the privileges of root away");
        var cancel = TestContext.Current.CancellationToken;
        await using var server = new UnprivilegedProcess();
        await (await RunningServer.Start(server.Data, cancel)).DisposeAsync();
        await Shell($"cd {server.Data}; chmod 555 {files}; [ $(id -u) != 0 ] || chown nobody {files}");
        server.Launch();
        Assert.Equal(1, await server.Ended(cancel));
        Assert.DoesNotContain("device", server.Output, StringComparison.Ordinal);
        await Shell(Assert.Single(Regex.Matches(server.Output, "run as root: (.+)")).Groups[1].Value);
        await server.Start(cancel);

        async Task Shell(string command)
        {
            using var shell = Process.Start("sh", ["-ec", command]);
            await shell.WaitForExitAsync(cancel);
            Assert.Equal(0, shell.ExitCode);
        }
    }

    /// <summary>A server that is subject to file permissions even if the tests run as root.</summary>
    private sealed class UnprivilegedProcess() : ServerProcess(ServerSettings.LongSessions)
    {
        protected override ProcessStartInfo Command => new("setpriv", [
            .. Environment.IsPrivilegedProcess ? ["--bounding-set=-all", "--inh-caps=-all"] : (string[])["--no-new-privs"],
            .. QuorateProcess.Words, "serve", Config]);
    }
}
