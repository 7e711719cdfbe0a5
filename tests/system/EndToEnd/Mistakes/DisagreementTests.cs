using System.Text.RegularExpressions;
using Quorate.Hosts.Embedded;
using Quorate.Hosts.Tcp;
using Quorate.Tests.EndToEnd.Processes;
using Quorate.Tests.Hosts.Tcp;

namespace Quorate.Tests.EndToEnd.Mistakes;

/// <summary>
/// Tests that <c>quorate status</c> reports security or safety settings that differ between members, until they are corrected.
/// </summary>
[Slow]
public sealed class DisagreementTests : IAsyncDisposable
{
    private const string Bob = "bob:ikIaKsbtGweaHnb/jKn7OHqbunM=", Super = "super:lK75jTNcA+U9vtVEw5vB51mj/w4=";

    private readonly LiteralOperator _operator = new();

    private IEnumerable<MemberMachine> Three => Enumerable.Range(1, 3).Select(id => _operator[id]);

    public ValueTask DisposeAsync() => _operator.DisposeAsync();

    [Fact]
    public async Task Status_reports_that_only_some_members_require_authentication()
    {
        foreach (var machine in Three.Take(2))
            (machine.Settings["quorate.closed"], machine.Settings["DigestAuthenticationProvider.superDigest"]) = ("true", Super);
        await _operator.StartThree();
        await _operator.Finds(at: 1, "settings-differ", changing: "quorate.closed");
        await _operator.Finds(at: 3, "settings-differ", changing: "DigestAuthenticationProvider.superDigest");
        Assert.All((await _operator[1].Status()).Members, static member => Assert.Null(member.Host?.Settings));
        await _operator.Recovers(at: 1, "same setting");
    }

    [Fact]
    public async Task A_replaced_member_with_other_access_settings_is_reported_by_the_command_the_log_and_the_gauge()
    {
        await _operator.SetUp();
        await _operator[3].Empty();
        _operator[3].Settings["skipACL"] = "yes";
        await _operator[3].Start();
        var (code, output, errors) = await QuorateProcess.Run(
            TestContext.Current.CancellationToken, "members", "replace", "3", "--dir", _operator[1].Config);
        Assert.True(code == 0, errors);
        Assert.Contains("disagree on skipACL", output, StringComparison.Ordinal);
        Assert.Contains("serves no clients", output, StringComparison.Ordinal);
        Assert.False(await _operator[3].ServesReads());
        await GaugesAre(1, 1, 2);

        await _operator[3].Stop();
        await GaugesAre(0, 0);
        await _operator[3].Start();
        await GaugesAre(1, 1);
        Assert.Single(_operator[1].Log.All, static line => line.Contains("Server 3 and this server disagree", StringComparison.Ordinal));

        _operator[3].Settings.Remove("skipACL");
        await _operator[3].Start();
        await _operator[1].Log.Has("Server 3 and this server now have the same", TestContext.Current.CancellationToken);
        await GaugesAre(0, 0, 0);
    }

    [Fact]
    public async Task A_non_member_with_another_superuser_password_is_reported_on_both_sides_but_can_be_added()
    {
        await _operator.StartThree();
        _operator[4].Settings[SettingIds.SuperDigest] = Super;
        await _operator[4].Start();
        await GaugesAre(1, 1, 1, 3);
        await _operator.Finds(at: 2, "settings-differ", changing: SettingIds.SuperDigest, quoting: "server 4");
        await _operator.Finds(at: 4, "settings-differ", changing: SettingIds.SuperDigest, quoting: "server 1, 2, 3");
        Assert.Equal(0, (await LiteralOperator.Run(_operator[1], "members", "add", _operator[4].Line, "--wait", "120")).Code);
    }

    [Theory]
    [InlineData("quorate.maxZnodes", 16), InlineData("quorate.maxSessions", 1)]
    public async Task Status_fails_on_a_reached_limit_unless_told_that_it_is_being_changed(string key, int limit)
    {
        foreach (var machine in Three)
            machine.Settings[key] = $"{limit}";
        await _operator.StartThree();
        await _operator.Until(async () => (await LiteralOperator.Run(_operator[1], "status")).Code == 0);
        using var client = await RawClient.Connect(_operator[1].ClientPort, 40_000, TestContext.Current.CancellationToken);
        for (var i = 0; i < limit; i++)
            await client.Create($"/{i}", [], 0, TestContext.Current.CancellationToken);
        await _operator.Finds(at: 2, "limit-reached", changing: key);
        await _operator.Until(async () => (await LiteralOperator.Run(_operator[2], "status", "--changing", key)).Code == 0);
    }

    [Fact]
    public async Task Status_reports_a_followers_lower_znode_limit_that_would_be_reached_if_it_became_leader()
    {
        (_operator[1].Settings["quorate.priority"], _operator[3].Settings["quorate.maxZnodes"]) = ("1", "16");
        await _operator.StartThree();
        await _operator.Until(async () => await _operator[1].Status() is { Leader: 1, Problems: [] });
        using var client = await RawClient.Connect(_operator[1].ClientPort, 40_000, TestContext.Current.CancellationToken);
        for (var i = 0; i < 16; i++)
            await client.Create($"/{i}", [], 0, TestContext.Current.CancellationToken);
        await _operator.Finds(at: 2, "limit-reached", member: 3, changing: "quorate.maxZnodes");
        await _operator.Until(async () => (await LiteralOperator.Run(_operator[2], "status", "--changing", "quorate.maxZnodes")).Code == 0);
    }

    [Theory]
    [InlineData("quorate.maxEphemeralsPerSession"), InlineData("quorate.maxMultiOperations"), InlineData("quorate.maxPathLevels")]
    [InlineData("quorate.maxAclEntries"), InlineData("quorate.maxBytesPerAcl"), InlineData("quorate.electionTimeout")]
    public async Task Status_reports_that_members_disagree_on_a_request_limit_or_the_election_timeout(string key)
    {
        _operator[3].Settings[key] = "2000";
        await _operator.StartThree();
        await _operator.Finds(at: 1, "settings-differ", changing: key);
    }

    [Theory]
    [InlineData("client.portUnification", "true"), InlineData("quorate.linearizableReads", "true"), InlineData("tickTime", "1000")]
    [InlineData("extendedTypesEnabled", "false")]
    public async Task Status_fails_if_members_differ_in_a_setting_unless_told_that_it_is_being_changed(string key, string value)
    {
        foreach (var machine in Three)
        {
            (machine.Settings["secureClientPort"], machine.Settings["ssl.clientAuth"]) = ($"{ServerProcess.FreePort()}", "none");
            machine.Settings["ssl.keyStore.location"] = machine.Files.Write("key", Certificates.SelfSignedPem(days: 365));
        }
        _operator[3].Settings[key] = value;
        await _operator.StartThree();
        await _operator.Finds(at: 1, "settings-differ", changing: key);
        await _operator.Until(async () => (await LiteralOperator.Run(_operator[1], "status", "--changing", key)).Code == 0);
    }

    [Theory]
    [InlineData("secureClientPort", "0", "restart-moves-port"), InlineData("clientPort", "0", "restart-moves-port")]
    [InlineData("quorate.maxZnodes", "16", "limit-reached")]
    public async Task Status_fails_if_a_pending_config_edit_would_lock_clients_out(string key, string to, string code)
    {
        foreach (var machine in Three)
        {
            (machine.Settings["secureClientPort"], machine.Settings["ssl.clientAuth"]) = ($"{ServerProcess.FreePort()}", "none");
            machine.Settings["ssl.keyStore.location"] = machine.Files.Write("key", Certificates.SelfSignedPem(days: 365));
        }
        _operator[1].ChecksRestart = true;
        await _operator.SetUp();
        using var client = await RawClient.Connect(_operator[1].ClientPort, 40_000, TestContext.Current.CancellationToken);
        for (var i = 0; i < 16; i++)
            await client.Create($"/{i}", [], 0, TestContext.Current.CancellationToken);
        var lines = await File.ReadAllTextAsync(_operator[1].Config, TestContext.Current.CancellationToken);
        _operator[1].Files.Write("zoo.cfg", $"{(key is "clientPort" ? Regex.Replace(lines, ";.*", "") : lines)}\n{key}={to}\n");
        await _operator.Finds(at: 1, code, changing: key);
        await _operator.Until(async () => (await LiteralOperator.Run(_operator[1], "status", "--changing", key)).Code == 0);
    }

    [Fact]
    public async Task A_standalone_server_explains_how_to_add_members_and_warns_if_a_config_edit_changes_its_id()
    {
        var machine = _operator[3];
        (machine.Lines, machine.ChecksRestart) = ([3], true);
        await machine.Start();
        await _operator.Until(async () => await machine.Status() is { Problems: [] });
        Assert.Contains("From one server to three", await _operator.Refused(at: 3, "members", "add", _operator[4].Line));

        var lines = await File.ReadAllTextAsync(machine.Config, TestContext.Current.CancellationToken);
        machine.Files.Write("zoo.cfg", $"{lines}\n{_operator[4].Line}\n");
        Assert.Empty((await machine.Status()).Problems);
        machine.Files.Write("zoo.cfg", Regex.Replace(lines, "server.3=.*", $"clientPort={machine.ClientPort}"));
        await _operator.Finds(at: 3, "restart-would-fail", quoting: "this server would have id 1");
    }

    [Fact]
    public async Task A_directory_in_place_of_the_pid_file_is_reported_by_status_and_prevents_a_restart()
    {
        await _operator.SetUp();
        File.Delete(Path.Combine(_operator[3].Data, "quorate.pid"));
        Directory.CreateDirectory(Path.Combine(_operator[3].Data, "quorate.pid"));
        await _operator.Finds(at: 1, "directory-unusable", member: 3, quoting: "quorate.pid");
        await _operator[3].Start();
        Assert.Contains("quorate.pid is a directory", _operator[3].Refusal, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Status_advises_wiping_and_replacing_a_member_that_accidentally_formed_its_own_cluster()
    {
        await _operator.SetUp();
        await _operator[3].Empty();
        (_operator[3].Lines, _operator[3].Settings["standaloneEnabled"]) = ([3], "false");
        await _operator[3].Start();
        await _operator.Recovers(at: 1, "empty", "replace");
    }

    [Fact]
    public async Task Host_names_in_server_lines_are_compared_case_insensitively()
    {
        foreach (var machine in Three)
            (machine.OwnHost, machine.Route) = ("LOCALHOST", machine.Address.Replace("127.0.0.1", "localhost", StringComparison.Ordinal));
        await _operator.SetUp();
        await _operator.Recovers(at: 1);
    }

    [Fact]
    public async Task Status_fails_at_a_members_connection_limit_unless_the_changing_option_names_maxCnxns()
    {
        _operator[1].Settings["maxCnxns"] = "1";
        await _operator.StartThree();
        await _operator.Until(async () => (await LiteralOperator.Run(_operator[1], "status")).Code == 0);
        using var client = await RawClient.Connect(_operator[1].ClientPort, 40_000, TestContext.Current.CancellationToken);
        await _operator.Finds(at: 2, "clients-rejected", member: 1);
        await _operator.Until(async () => (await LiteralOperator.Run(_operator[1], "status", "--changing", "maxCnxns")).Code == 0);
    }

    [Fact]
    public async Task The_changing_option_of_status_suppresses_only_problems_about_the_named_settings()
    {
        await _operator.StartThree();
        await Passes();
        _operator[1].Settings["quorate.closed"] = "true";
        await _operator[1].Start();
        await Passes("--changing", "quorate.closed");
        await _operator.Until(async () => (await QuorateProcess.Run(
            TestContext.Current.CancellationToken, "status", "--dir", _operator[1].Config, "--changing", "QUORATE_CLOSED")).Output
            .Contains("exempt    settings-differ: ", StringComparison.Ordinal));
        Assert.Equal(1, await Gate("--changing", "quorate.closed", "--changing", ""));
        Assert.Contains("unknown key", await _operator.Refused(at: 2, "status", "--changing", "closed"));
        Assert.Contains("matched no problems for: skipACL.", await _operator.Refused(at: 2, "status", "--changing", "skipACL"));

        (_operator[3].Settings["quorate.closed"], _operator[3].Settings["skipACL"]) = ("true", "yes");
        await _operator[3].Start();
        await Passes("--changing", "quorate.closed", "--changing", "skipACL");
        Assert.Equal(1, await Gate("--changing", "quorate.closed"));

        async Task<int> Gate(params string[] options) => (await LiteralOperator.Run(_operator[2], ["status", .. options])).Code;

        Task Passes(params string[] options) => _operator.Until(async () => await Gate(options) == 0);
    }

    [Fact]
    public async Task Status_reports_a_member_that_lacks_client_TLS_and_SASL()
    {
        var pem = Certificates.SelfSignedPem(days: 365);
        foreach (var machine in Three.Take(2))
        {
            machine.Settings["secureClientPort"] = $"{ServerProcess.FreePort()}";
            machine.Settings["ssl.trustStore.location"] = machine.Settings["ssl.keyStore.location"] = machine.Files.Write("key", pem);
            machine.Settings["java.security.auth.login.config"] =
                machine.Files.Write("jaas", "Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_bob=\"pw\"; };");
        }
        await _operator.StartThree();
        await _operator.Finds(at: 1, "settings-differ", changing: "secureClientPort");
        await _operator.Finds(at: 3, "settings-differ", changing: "java.security.auth.login.config");
    }

    [Fact]
    public async Task Status_tracks_a_rolling_rotation_of_the_CA_the_peer_secret_and_the_users()
    {
        using Certificates former = new("CN=former"), next = new("CN=next");
        former.IssuesUntil = next.IssuesUntil = DateTimeOffset.UtcNow.AddYears(1);
        foreach (var machine in Three)
        {
            machine.Settings.Remove(MemberMachine.SecretKey);
            machine.Settings["sslQuorum"] = "true";
            machine.Settings["ssl.quorum.keyStore.location"] = machine.Files.Write("key", Certificates.Pem(former.Issue("CN=member")));
            machine.Settings["ssl.quorum.trustStore.location"] = machine.Files.Write("trust", former.Authority.ExportCertificatePem());
            machine.Settings["quorate.peerSecretFile"] = machine.Files.Write("secret", MemberMachine.Secret);
            machine.Settings["quorate.digestFile"] = machine.Files.Write("users", Bob);
        }
        await _operator.StartThree();
        await _operator.Until(async () => (await _operator[1].Status()).FailuresSurvived == 1);
        Change(_operator[3], next, former);
        _operator[3].Files.Write("key", Certificates.Pem(next.Issue("CN=member")));
        _operator[3].Reload();
        await _operator.Finds(at: 3, "file-not-in-use", member: 3, quoting: "CN=member");
        // Restart member 1 to force new peer connections. They would fail if member 3 had switched to its not yet trusted certificate.
        await _operator[1].Start();
        await _operator.Until(async () => (await _operator[3].Status()).FailuresSurvived == 1);
        foreach (var key in (string[])["ssl.quorum.trustStore.location", "quorate.peerSecretFile", "quorate.digestFile"])
            await _operator.Finds(at: 1, "settings-differ", changing: key);

        foreach (var machine in Three.Take(2))
            Change(machine, former, next);   // Member 3 lists the two CAs in the opposite order, which must not count as a difference.
        await DiffersIn("ssl.quorum.keyStore.location");
        await _operator.Until(async () =>
            (await _operator[1].Status()).Problems.Any(static it => !RestartRules.ForbidsRestart(it, "ssl.quorum.keyStore.location")));
        foreach (var machine in Three.Take(2))
        {
            machine.Files.Write("key", Certificates.Pem(next.Issue("CN=member")));
            machine.Files.Write("secret", "the-secret-from-now-on\n" + MemberMachine.Secret);
            machine.Reload();
        }
        await DiffersIn("quorate.peerSecretFile");
        _operator[3].Files.Write("secret", "the-secret-from-now-on\n" + MemberMachine.Secret);
        _operator[3].Reload();
        await DiffersIn();

        Task DiffersIn(params string[] keys) => _operator.Until(async () =>
            await _operator[1].Status() is { FailuresSurvived: 1 } status
            && status.Problems.Where(static it => it.Is(ProblemKinds.SettingsDiffer))
                .SelectMany(static it => it.ExpectedWhileChanging).SequenceEqual(keys));

        static void Change(MemberMachine machine, params Certificates[] trusted)
        {
            machine.Files.Write("trust", string.Join('\n', trusted.Select(static it => it.Authority.ExportCertificatePem())));
            machine.Files.Write("secret", MemberMachine.Secret + "\nthe-secret-from-now-on");
            machine.Files.Write("users", $"{Bob}\n{Super}");
            machine.Reload();
        }
    }

    [Fact]
    public async Task The_CA_and_all_member_certificates_can_be_rotated_in_one_step()
    {
        using Certificates former = new("CN=former", extraDays: 300), next = new("CN=next", extraDays: 300);
        former.IssuesUntil = next.IssuesUntil = DateTimeOffset.UtcNow.AddDays(200);
        next.IssuesUntil += TimeSpan.FromDays(50);
        foreach (var machine in Three)
        {
            machine.Settings["sslQuorum"] = "true";
            machine.Settings["ssl.quorum.keyStore.location"] = machine.Files.Write("key", Certificates.Pem(former.Issue("CN=member")));
            machine.Settings["ssl.quorum.trustStore.location"] = machine.Files.Write("trust", former.Authority.ExportCertificatePem());
        }
        await _operator.SetUp();
        foreach (var machine in Three)
        {
            machine.Files.Write("trust", $"{former.Authority.ExportCertificatePem()}\n{next.Authority.ExportCertificatePem()}");
            machine.Files.Write("key", Certificates.Pem(next.Issue("CN=member")));
        }
        await _operator.Until(async () => await _operator[1].Status() is { Problems: [] } status
            && status.Members.All(it => it.Host?.CertificateExpires > former.IssuesUntil));
    }

    /// <summary>
    /// Each letter stands for one member's certificate. A and B are self-signed and in the trust store. c and d are issued by two
    /// intermediate CAs under the same trusted root.
    /// </summary>
    [Theory]
    [InlineData("AAA", false), InlineData("AB", false), InlineData("ABB", true), InlineData("cdd", false), InlineData("Ac", true)]
    public void Member_certificates_must_share_a_root_CA_or_be_individually_self_signed(string letters, bool differ)
    {
        using Certificates root = new("CN=root"), c = new("CN=c", root), d = new("CN=d", root);
        var keys = new Dictionary<char, string> { ['A'] = Certificates.SelfSignedPem(365), ['B'] = Certificates.SelfSignedPem(365) };
        (keys['c'], keys['d']) = (Certificates.Pem(c.Issue("CN=member")), Certificates.Pem(d.Issue("CN=member")));
        var trust = _operator[1].Files.Write(
            "trust", keys['A'] + keys['B'] + string.Join('\n', new[] { root, c, d }.Select(it => it.Authority.ExportCertificatePem())));
        var members = letters.Select(letter => new PeerTls(
            new() { KeyStore = _operator[1].Files.Write("key", keys[letter]), TrustStore = trust }, verifyHosts: true).Certificates);
        Assert.Equal(differ, SettingRules.Differences(members.Select((files, id) => Member(id + 1, "", files))).Any());
    }

    /// <summary>Member 1's edited configuration accepts its own certificate, but would reject member 3's.</summary>
    [Theory]
    [InlineData("ssl.quorum.hostnameVerification", "does not match")]
    [InlineData("ssl.quorum.trustStore.location", "was not issued by a trusted")]
    [InlineData("ssl.quorum.trustStore.location", "was not issued by a trusted", "trust")]
    public async Task Status_warns_if_a_restart_would_reject_a_peer_certificate(string key, string words, string newStore = "fewer")
    {
        using Certificates common = new(extraDays: 300), other = new("CN=other", extraDays: 300);
        common.IssuesUntil = other.IssuesUntil = DateTimeOffset.UtcNow.AddDays(200);
        _operator[1].ChecksRestart = true;
        foreach (var machine in Three)
        {
            var own = machine.Id == 3 ? other.Issue("CN=member", "elsewhere") : common.Issue("CN=member");
            (machine.Settings["sslQuorum"], machine.Settings["ssl.quorum.hostnameVerification"]) = ("true", "false");
            machine.Settings["sslQuorumReloadCertFiles"] = newStore is "trust" ? "false" : "true";
            machine.Settings["ssl.quorum.keyStore.location"] = machine.Files.Write("key", Certificates.Pem(own));
            machine.Settings["ssl.quorum.trustStore.location"] =
                machine.Files.Write("trust", common.Authority.ExportCertificatePem() + "\n" + other.Authority.ExportCertificatePem());
        }
        await _operator.StartThree();
        await _operator.Until(async () => (await _operator[1].Status()).FailuresSurvived == 1);
        var value = key.EndsWith("location", StringComparison.Ordinal)
            ? _operator[1].Files.Write(newStore, common.Authority.ExportCertificatePem()) : "true";
        var lines = await File.ReadAllTextAsync(_operator[1].Config, TestContext.Current.CancellationToken);
        _operator[1].Files.Write(
            "zoo.cfg", lines.Replace($"{key}={_operator[1].Settings[key]}", $"{key}={value}", StringComparison.Ordinal));
        var address = _operator[3].Address[.._operator[3].Address.LastIndexOf(':')];
        await _operator.Finds(at: 1, "restart-would-fail", quoting: $"{address}: its certificate CN=member {words}");
    }

    [Fact]
    public async Task A_member_listening_on_a_wildcard_address_validates_a_new_certificate_against_its_advertised_host()
    {
        using var issuer = new Certificates(extraDays: 300) { IssuesUntil = DateTimeOffset.UtcNow.AddDays(200) };
        _operator[3].OwnHost = "0.0.0.0";
        foreach (var machine in Three)
        {
            machine.Settings["sslQuorum"] = "true";
            machine.Settings["ssl.quorum.keyStore.location"] = machine.Files.Write("key", Certificates.Pem(issuer.Issue("CN=member")));
            machine.Settings["ssl.quorum.trustStore.location"] = machine.Files.Write("trust", issuer.Authority.ExportCertificatePem());
        }
        await _operator.SetUp();
        _operator[3].Files.Write("key", Certificates.Pem(issuer.Issue("CN=member", "other")));
        await _operator.Finds(at: 3, "file-not-in-use", member: 3, quoting: "127.0.0.1");
    }

    [Fact]
    public async Task A_new_trust_store_that_would_reject_the_other_members_is_not_loaded()
    {
        using var issuer = new Certificates(extraDays: 300) { IssuesUntil = DateTimeOffset.UtcNow.AddDays(200) };
        foreach (var machine in Three)
        {
            machine.Settings["sslQuorum"] = "true";
            machine.Settings["ssl.quorum.keyStore.location"] = machine.Files.Write("key", Certificates.Pem(issuer.Issue("CN=member")));
            machine.Settings["ssl.quorum.trustStore.location"] = machine.Files.Write("trust", issuer.Authority.ExportCertificatePem());
        }
        await _operator.SetUp();
        File.Copy(_operator[3].Files["key"], _operator[3].Files["trust"], overwrite: true);
        await _operator.Finds(at: 3, "file-not-in-use", member: 3, quoting: "would reject the others");
    }

    [Fact]
    public async Task Status_forbids_a_restart_with_a_certificate_that_peers_do_not_trust_even_during_a_CA_rotation()
    {
        using Certificates issuer = new(extraDays: 300) { IssuesUntil = DateTimeOffset.UtcNow.AddDays(200) },
            other = new("CN=other", extraDays: 300) { IssuesUntil = DateTimeOffset.UtcNow.AddDays(200) };
        foreach (var machine in Three)
        {
            machine.Settings["sslQuorum"] = "true";
            machine.Settings["ssl.quorum.keyStore.location"] = machine.Files.Write("key", Certificates.Pem(issuer.Issue("CN=member")));
            machine.Settings["ssl.quorum.trustStore.location"] = machine.Files.Write("trust", issuer.Authority.ExportCertificatePem());
        }
        await _operator.SetUp();
        _operator[3].Files.Write("trust", $"{issuer.Authority.ExportCertificatePem()}\n{other.Authority.ExportCertificatePem()}");
        _operator[3].Files.Write("key", Certificates.Pem(other.Issue("CN=member")));
        Assert.Contains((await _operator[3].Status()).Problems, static it => it.Is(ProblemKinds.FileNotInUse)
            && RestartRules.ForbidsRestart(it, PeerOptions.TrustStoreKey, "ssl.quorum.keyStore.location"));
    }

    [Fact]
    public async Task New_certificates_are_accepted_in_the_same_reload_that_removes_the_old_CA()
    {
        using Certificates old = new(extraDays: 300) { IssuesUntil = DateTimeOffset.UtcNow.AddDays(200) },
            next = new("CN=next", extraDays: 300) { IssuesUntil = DateTimeOffset.UtcNow.AddDays(200) };
        foreach (var machine in Three)
        {
            (machine.Settings["sslQuorum"], machine.Settings["sslQuorumReloadCertFiles"]) = ("true", "false");
            machine.Settings["ssl.quorum.keyStore.location"] = machine.Files.Write("key", Certificates.Pem(old.Issue("CN=member")));
            machine.Settings["ssl.quorum.trustStore.location"] =
                machine.Files.Write("trust", $"{old.Authority.ExportCertificatePem()}\n{next.Authority.ExportCertificatePem()}");
        }
        await _operator.SetUp();
        foreach (var machine in Three)
        {
            machine.Files.Write("trust", next.Authority.ExportCertificatePem());
            machine.Files.Write("key", Certificates.Pem(next.Issue("CN=member")));
            machine.Reload();
            Assert.DoesNotContain(machine.Log.All, static line => line.Contains("rejects the new certificate", StringComparison.Ordinal));
        }
        // Status may briefly report a stale problem, based on what another member sent before reloading. Wait for the problem to clear. Do
        // not call Recovers, because it would follow the advice that status prints for the stale problem.
        foreach (var machine in Three)
            await _operator.Until(async () => await machine.Status() is { Problems: [], FailuresSurvived: 1 });
    }

    [Theory]
    [InlineData("key"), InlineData("another")]
    public async Task Status_warns_that_a_restart_would_load_a_client_port_certificate_from_another_CA(string file)
    {
        using var issuer = new Certificates(extraDays: 300) { IssuesUntil = DateTimeOffset.UtcNow.AddDays(200) };
        _operator[3].ChecksRestart = true;
        foreach (var machine in Three)
        {
            (machine.Settings["secureClientPort"], machine.Settings["client.certReload"]) = ($"{ServerProcess.FreePort()}", "false");
            machine.Settings["ssl.keyStore.location"] = machine.Files.Write("key", Certificates.Pem(issuer.Issue("CN=member")));
            machine.Settings["ssl.trustStore.location"] = machine.Files.Write("trust", issuer.Authority.ExportCertificatePem());
        }
        await _operator.SetUp();
        using var other = new Certificates("CN=other", extraDays: 300) { IssuesUntil = DateTimeOffset.UtcNow.AddDays(200) };
        var path = _operator[3].Files.Write(file, Certificates.Pem(other.Issue("CN=member")));
        await File.AppendAllTextAsync(_operator[3].Config, $"\nssl.keyStore.location={path}", TestContext.Current.CancellationToken);
        await _operator.Finds(at: 3, "restart-changes-certificate", changing: "ssl.keyStore.location");
    }

    [Fact]
    public async Task Status_reports_a_member_whose_client_port_certificate_has_a_different_CA()
    {
        using var issuer = new Certificates(extraDays: 300) { IssuesUntil = DateTimeOffset.UtcNow.AddDays(200) };
        using var other = new Certificates("CN=other", extraDays: 300) { IssuesUntil = DateTimeOffset.UtcNow.AddDays(200) };
        foreach (var machine in Three)
        {
            machine.Settings["secureClientPort"] = $"{ServerProcess.FreePort()}";
            machine.Settings["ssl.keyStore.location"] =
                machine.Files.Write("key", Certificates.Pem((machine.Id == 3 ? other : issuer).Issue("CN=member")));
            machine.Settings["ssl.trustStore.location"] = machine.Files.Write("trust", issuer.Authority.ExportCertificatePem());
        }
        await _operator.StartThree();
        await _operator.Finds(at: 1, "settings-differ", changing: "ssl.keyStore.location");
    }

    [Fact]
    public async Task Status_forbids_a_restart_with_a_peer_secret_that_no_other_member_has_even_during_a_rotation()
    {
        foreach (var machine in Three)
        {
            machine.Settings.Remove(MemberMachine.SecretKey);
            machine.Settings["quorate.peerSecretFile"] = machine.Files.Write("shared", MemberMachine.Secret);
        }
        await _operator.SetUp();
        _operator[3].Files.Write("shared", "the-secret-of-one-member");
        Assert.Contains((await _operator[3].Status()).Problems, static it => RestartRules.ForbidsRestart(it, "quorate.peerSecretFile"));
        await _operator.Finds(at: 3, "secret-rejected");
    }

    /// <summary>
    /// With only portUnification set, members still connect to each other without TLS. Unless status reports a bad certificate now, it goes
    /// unnoticed until sslQuorum is enabled.
    /// </summary>
    [Theory]
    [InlineData("elsewhere", true, "does not match 127.0.0.1"), InlineData("localhost", false, "was not issued by a trusted CA")]
    public async Task Status_reports_a_bad_peer_certificate_before_peer_TLS_is_enabled(string host, bool isTrusted, string words)
    {
        using Certificates issuer = new(), other = new("CN=other");
        var machine = _operator[1];
        machine.Settings["portUnification"] = "true";
        machine.Settings["ssl.quorum.keyStore.location"] = machine.Files.Write("key", Certificates.Pem(issuer.Issue("CN=member", host)));
        machine.Settings["ssl.quorum.trustStore.location"] =
            machine.Files.Write("trust", (isTrusted ? issuer : other).Authority.ExportCertificatePem());
        await machine.Start();
        await _operator.Finds(at: 1, "certificate-rejected", quoting: words);
    }

    [Fact]
    public async Task Status_immediately_reports_a_key_store_that_has_become_invalid()
    {
        var machine = _operator[1];
        machine.Settings["secureClientPort"] = $"{ServerProcess.FreePort()}";
        machine.Settings["ssl.keyStore.location"] = machine.Files.Write("key", Certificates.SelfSignedPem(days: 365));
        machine.Settings["ssl.clientAuth"] = "none";
        await machine.Start();
        machine.Files.Write("key", "no certificate");
        Assert.Contains((await machine.Status()).Problems, static it => it.Is(ProblemKinds.FileNotInUse));
    }

    [Theory]
    [InlineData("skipACL=yes"), InlineData("forceSync=no"), InlineData("audit.enable=true"), InlineData("superUser=bob")]
    [InlineData("4lw.commands.whitelist=*"), InlineData("jute.maxbuffer=4096"), InlineData("reconfigEnabled=true")]
    [InlineData("sessionRequireClientSASLAuth=true"), InlineData("ssl.clientAuth=want"), InlineData("ssl.crl=true")]
    [InlineData("ssl.enabledProtocols=TLSv1.3"), InlineData("clientPort=0"), InlineData("kerberos.removeRealmFromPrincipal=true")]
    [InlineData("quorate.rollbackWindowEnd=2200-01-01"), InlineData("allowSaslFailedClients=true"), InlineData("enforceQuota=true")]
    public void Only_security_and_safety_settings_must_match_across_members(string line)
    {
        MemberStatus[] members = [Member(1, ""), Member(2, "snapCount=5000\nquorate.priority=3\nreadonlymode.enabled=true")];
        Assert.Empty(SettingRules.Differences(members));
        var problem = Assert.Single(SettingRules.Differences([.. members, Member(3, line)]));
        Assert.Contains(line.Split('=')[0], problem.ExpectedWhileChanging);
    }

    [Fact]
    public void The_console_guide_passes_the_setting_it_changes_to_the_changing_option_of_status()
    {
        var guide = Repository.Documents.MarkdownFile.Of("hosts/docs/operating/console.md");
        var problem = Assert.Single(SettingRules.Differences([Member(1, ""), Member(2, guide.Blocks("properties").Single())]));
        Assert.Contains($"until quorate status --changing {problem.ExpectedWhileChanging[0]};", guide.Text, StringComparison.Ordinal);
    }

    private MemberStatus Member(int id, string lines, params Reloadable[] files)
    {
        var options = new ZooConfig().AddFile(_operator[id].Files.Write("zoo.cfg", $"""
            dataDir=data
            clientPort=2181
            secureClientPort=2182
            ssl.keyStore.location=key
            ssl.trustStore.location=trust
            java.security.auth.login.config=jaas
            {lines}
            """)).Build();
        return new() { Id = id, PeerAddress = "", ClientAddress = "", Host = new(0, null, null, 0, SharedSettings.Of(options, files, [])) };
    }

    /// <summary>Waits until the first machines report the given numbers of servers with different access settings.</summary>
    private Task GaugesAre(params int[] expected) => _operator.Until(async () =>
        (await Task.WhenAll(expected.Select((_, i) => _operator[i + 1].DifferingAccess()))).SequenceEqual(expected));
}
