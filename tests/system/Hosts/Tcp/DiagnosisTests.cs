using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Quorate.Hosts.Embedded;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>
/// Tests that status output and startup errors identify configuration mistakes, such as those that keep servers from forming a cluster.
/// </summary>
public sealed class DiagnosisTests : IDisposable
{
    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact(Timeout = 120_000)]
    public async Task A_standalone_server_restarted_with_server_lines_reports_that_it_is_still_standalone()
    {
        var cancel = TestContext.Current.CancellationToken;
        await using (var single = await RunningServer.Start(_folder.Path, cancel))
            Assert.DoesNotContain((await single.Server.Operators!.Status()).Problems, ServesAlone);
        await using var member = await RunningServer.Start(_folder.Path, cancel, _ => FirstOfThree("127.0.0.1"));
        Assert.Contains((await member.Server.Operators!.Status()).Problems, ServesAlone);

        static bool ServesAlone(Problem problem) => problem.Is(ProblemKinds.SingleServerData);
    }

    [Theory]
    [InlineData(null, "127.0.0.1", true), InlineData("host1", "localhost", true), InlineData("203.0.113.1", "::1", true)]
    [InlineData("127.0.0.1", "127.0.0.2", false), InlineData("127.0.0.1", null, false)]
    public void A_restart_that_would_change_a_client_port_or_bind_it_to_loopback_is_reported(string? now, string? next, bool isReported)
    {
        var (open, changed) = (new ListenAddress(now, 2181, "port"), new ListenAddress(next, 2181, "port"));
        Assert.Equal(isReported ? ["clientPortAddress", "secureClientPortAddress"] : [], KeysFor(changed));
        Assert.Equal(
            isReported ? ["clientPort", "clientPortAddress", "secureClientPort", "secureClientPortAddress"]
                : ["clientPort", "secureClientPort"],
            KeysFor(changed with { Port = 2182 }));

        IEnumerable<string> KeysFor(ListenAddress both) =>
            new RestartCheck(new() { Clients = open, SecureClients = open }, new() { Clients = both, SecureClients = both }, null)
                .LostClientPorts(hasRemoteMembers: true).SelectMany(static problem => problem.ExpectedWhileChanging);
    }

    [Theory]
    [InlineData("superUser.2", "superUser"), InlineData("zookeeper.superUser.2", "superUser"), InlineData("zookeeper.skipACL", "skipACL")]
    [InlineData("QUORATE_CLOSED", "quorate.closed"), InlineData("QUORATE_SERVER_2", "server.2"), InlineData("unknown", "unknown")]
    public void Configuration_key_aliases_map_to_the_canonical_name(string name, string key) => Assert.Equal(key, KeyNames.KeyOf(name));

    [Fact]
    public void Each_canonical_key_name_maps_to_itself() =>
        Assert.All(ConfigKeys.Honoured, static key => Assert.Equal(key.Name, KeyNames.KeyOf(key.Name)));

    [Theory]
    [InlineData(false), InlineData(true)]
    public void The_restart_check_rejects_a_configuration_that_changes_the_members_id(bool isReconfigured)
    {
        var now = FirstOfThree("127.0.0.1");
        var next = now with { Settings = now.Settings with { Id = new(2) } };
        var check = new RestartCheck(now, next, new(now.Settings.Ensemble, isReconfigured));
        Assert.Contains("this server would have id 2", Assert.Throws<StartRefusedException>(() => check.Verify(links: null)).Message);
    }

    [Fact]
    public void Status_reports_a_member_that_listens_for_clients_only_on_loopback_while_others_do_not()
    {
        var members = ((string[])["203.0.113.1:2181", "127.0.0.1:2181"]).Select(static (open, i) => new MemberStatus
        {
            Id = i + 1,
            PeerAddress = "",
            ClientAddress = $"203.0.113.{i + 1}:2181",
            Host = new(null, null, [], Settings: SharedSettings.Of(new(), [], [IPEndPoint.Parse(open)]), Clients: open),
        }).ToArray();
        Assert.Equal(["clientPortAddress"], Assert.Single(SettingRules.Differences(members)).ExpectedWhileChanging);
        var problems = EnsembleRules.CheckSetup(new() { Id = 1, DataDir = "", Members = members }, new(), new([], false), null, []);
        Assert.True(Assert.Single(problems) is { Code: "client-address-differs", Member: 2 });
    }

    [Fact]
    public void The_error_for_an_unresolvable_listen_address_mentions_etc_hosts()
    {
        // A 64-character DNS label is invalid, so the lookup fails without querying a name server.
        var address = new ListenAddress($"{new string('a', 64)}.invalid", 0, "peer port") { Line = "server.3" };
        var message = Assert.Throws<StartRefusedException>(() => address.Bind(backlog: 1)).Message;
        Assert.Contains("/etc/hosts", message, StringComparison.Ordinal);
    }

    [Fact]
    public void An_oversized_host_report_is_truncated_but_keeps_its_problem()
    {
        var problem = HostRules.PortUnavailable(new('x', 20_000));
        var report = HostReporter.Serialize(new(1, null, [problem], CannotWrite: true, Attempts: []));
        Assert.InRange(report.Length, 1, 16 << 10);
        Assert.True(HostReporter.Parse(report) is { Problems: [_] } parsed && parsed.IsStuck());
    }

    [Fact]
    public void The_error_for_a_certificate_without_digitalSignature_names_that_key_usage()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "expects the key types of OpenSSL");
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=own", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.KeyAgreement, critical: false));
        var now = DateTimeOffset.UtcNow;
        using var own = request.Create(request.SubjectName, X509SignatureGenerator.CreateForECDsa(key), now, now.AddDays(99), [1]);
        var file = _folder.Write("own.pem", $"{key.ExportPkcs8PrivateKeyPem()}\n{own.ExportCertificatePem()}");
        Assert.Contains("but not digitalSignature", Assert.Throws<StartRefusedException>(() => TlsFiles.Identity(file, null, "")).Message);
    }

    [Fact]
    public void The_error_for_an_empty_trust_store_says_that_it_is_empty_instead_of_blaming_the_password() => Assert.EndsWith(
        "the file is empty.",
        Assert.Throws<StartRefusedException>(() => TlsFiles.Trusted(_folder.Write("ca.pem", ""), null, "ssl.trustStore")).Message,
        StringComparison.Ordinal);

    [Theory]
    [InlineData("host1", "127.0.1.1", true)]
    [InlineData("host1", "10.0.0.1", false)]
    [InlineData("localhost", "127.0.0.1", false)]
    [InlineData("127.0.0.1", "127.0.0.1", false)]
    public void Status_reports_a_member_host_name_that_resolves_to_a_loopback_address(string host, string address, bool isProblem)
    {
        var waiting = new ServerStatus { Id = 1, DataDir = _folder.Path, Members = [] };
        Assert.Equal(isProblem, EnsembleRules.CheckSetup(waiting, FirstOfThree(host), list: null, IPEndPoint.Parse(address), []).Any());
    }

    [Theory]
    [InlineData("*:2182", false, true)]
    [InlineData("[::1]:2182", false, true)]
    [InlineData("*:2181", false, false)]
    [InlineData("", false, false)]
    [InlineData("*:2182", true, false)]
    public void Status_reports_a_client_port_that_differs_from_the_members_server_line(string bound, bool isChanged, bool isProblem)
    {
        _folder.Write("myid", "1");
        var options = new ZooConfig().AddFile(_folder.Write("zoo.cfg", $"""
            dataDir={PropertiesFile.Quote(_folder.Path)}
            quorate.peerInsecure=true
            server.1=127.0.0.1:2887:3887;2180
            server.2=127.0.0.1:2888:3888;2181
            server.3=127.0.0.1:2889:3889;2183
            """)).Build();
        var second = new MemberStatus
        {
            Id = 2,
            PeerAddress = "127.0.0.1:2888:3888",
            ClientAddress = "0.0.0.0:2181",
            Host = new(0, null, null, Clients: bound),
        };
        var status = new ServerStatus { Id = 1, DataDir = _folder.Path, Members = [second] };
        Assert.Equal(isProblem, EnsembleRules.CheckSetup(status, options, new([], isChanged), listening: null, []).Any());
    }

    private ServerOptions FirstOfThree(string host)
    {
        var lines = Enumerable.Range(1, 3).Select(id => $"server.{id}={host}:{ServerProcess.FreePort()}:3888");
        _folder.Write("myid", "1");
        return new ZooConfig().AddFile(_folder.Write("zoo.cfg", $"""
            dataDir={PropertiesFile.Quote(_folder.Path)}
            clientPort={ServerProcess.FreePort()}
            quorate.peerInsecure=true
            {string.Join('\n', lines)}
            """)).Build();
    }
}
