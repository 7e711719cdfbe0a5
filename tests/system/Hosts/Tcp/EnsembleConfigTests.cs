using System.Collections;
using System.Security.Authentication;
using Microsoft.Extensions.Logging;
using Quorate.Hosts.Embedded;
using Quorate.Hosts.Tcp;
using Quorate.Kernel;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>Tests how the cluster configuration is parsed and validated: <c>server.N</c> lines, myid, and peer settings.</summary>
public sealed class EnsembleConfigTests : IDisposable
{
    /// <summary>The configuration keys that this class covers, and that the table-driven test of all keys may therefore omit.</summary>
    internal static readonly string[] Keys =
    [
        "dynamicConfigFile", "peerType", "standaloneEnabled", "quorumListenOnAllIPs", "quorate.peerSecret", "quorate.peerSecretFile",
        "quorate.peerInsecure", "quorate.autopilot", "quorate.founders", "quorate.myId",
        "sslQuorum", "ssl.quorum.keyStore.location", "ssl.quorum.keyStore.password", "ssl.quorum.keyStore.passwordPath",
        "ssl.quorum.trustStore.location",
        "ssl.quorum.trustStore.password", "ssl.quorum.trustStore.passwordPath", "ssl.quorum.hostnameVerification", "ssl.quorum.protocol",
        "ssl.quorum.enabledProtocols", "ssl.quorum.crl", "ssl.quorum.ocsp",
    ];

    private const string Three = "server.1=127.0.0.1:2881:3881\nserver.2=127.0.0.1:2882:3882\nserver.3=127.0.0.1:2883:3883\n";
    private const string Far = "server.1=one:2888:3888\nserver.2=two:2888:3888\nserver.3=three:2888:3888\n";

    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData(Three, "quorate.peerSecretFile")]
    [InlineData(Far + "quorate.peerInsecure=true\n", "quorate.peerSecretFile")]
    [InlineData("", "it needs server lines")]
    public void Autopilot_is_rejected_without_server_lines_and_peer_authentication(string lines, string advice)
    {
        var refusal = Assert.Throws<StartRefusedException>(() => Read(lines + "clientPort=2181\nquorate.autopilot=true\n", myid: "1"));
        Assert.Contains(advice, refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("quorate.founders=3, 1,2", true)]
    [InlineData("quorate.founders=1", false)]
    [InlineData("quorate.founders=1,2,3,4", false)]
    [InlineData("", false)]
    public void A_members_file_may_bootstrap_a_cluster_only_if_its_servers_match_quorate_founders(string founders, bool mayFound)
    {
        const string Common = "clientPort=2181\nquorate.autopilot=true\nquorate.peerSecret=members-of-the-same-test\n";
        var file = _folder.Write("members", Three + founders);
        var settings = Read($"{Common}dynamicConfigFile={PropertiesFile.Quote(file)}\n", myid: "1").Settings;
        Assert.Equal((file, mayFound), (settings.MembersFile, settings.MayFoundEnsemble));
        Assert.Equal("1 2 3", ZooConfig.ReadMembers(file).ToString());
    }

    [Theory]
    [InlineData(null), InlineData(""), InlineData(Three + "server.4=four:28"), InlineData(Three + "sever.4=four:2888:3888")]
    [InlineData(Three + "server.3=four:2888:3888"), InlineData(Three + "server.4=0.0.0.0:2888:3888")]
    [InlineData(Three + "server.4=127.0.0.1:2884:3883"), InlineData("server.1=one:2888:3888:observer")]
    public void A_missing_or_invalid_members_file_is_rejected(string? text)
    {
        var file = text is null ? _folder["members"] : _folder.Write("members", text);
        Assert.Contains(file, Assert.Throws<StartRefusedException>(() => ZooConfig.ReadMembers(file)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Three_server_lines_and_myid_configure_a_member_of_a_three_member_cluster()
    {
        var options = Read(Three + "clientPort=2181\ntickTime=2000\ninitLimit=10\nsyncLimit=5\n", myid: "2\n");
        Assert.Equal(new ServerId(2), options.Settings.Id);
        Assert.Equal(
            [
                new(new(1), "127.0.0.1:2881:3881"),
                new EnsembleMember(new(2), "127.0.0.1:2882:3882"),
                new(new(3), "127.0.0.1:2883:3883"),
            ],
            options.Settings.Ensemble);
        Assert.Equal(("127.0.0.1", 2882), (options.Peers!.Listen.Host, options.Peers.Listen.Port));
        Assert.Equal(2181, options.Clients!.Port);
        options.Settings.Validated();
        options.Limits.Validated();
        Assert.Equal(["serverId=2", "electionPort=3882", "quorumPort=2882", "peerType=0"], options.Settings.ConfLines.TakeLast(4));
        Assert.Contains(options.Notes, note => note.Text.EndsWith(": initLimit is ignored: quorate.electionTimeout and "
            + "quorate.heartbeat set how long members wait for each other.", StringComparison.Ordinal));
        Assert.Contains(
            options.Notes, note => note.Text.Contains("the election ports in the server lines are not used", StringComparison.Ordinal));
    }

    [Fact]
    public void Server_lines_accept_roles_client_ports_host_names_and_bracketed_IPv6_addresses()
    {
        var options = Read(
            "server.10=[::1]:2881:3881:participant;[::]:2181\nserver.3=LocalHost:2882:3882:Observer;127.0.0.1:2182\n"
            + "server.2=localhost:2883:3883;2183\n"
            + "quorate.peerInsecure=true\n", myid: "3");
        Assert.Equal(
            [
                new(new(2), "localhost:2883:3883", "0.0.0.0:2183"),
                new(new(3), "LocalHost:2882:3882", "127.0.0.1:2182", IsObserver: true),
                new EnsembleMember(new(10), "[::1]:2881:3881", "0.0.0.0:2181"),
            ],
            options.Settings.Ensemble);
        Assert.Equal(("127.0.0.1", 2182), (options.Clients!.Host, options.Clients.Port));
        Assert.Equal("peerType=1", options.Settings.ConfLines[^1]);
        // If a reconfig promotes this observer to a follower, conf must report the current role instead of the configured one.
        Assert.Equal("peerType=0", options.Settings.CurrentConfLines("follower", default)[^1]);
        Assert.True(PeerAddress.TryParse("[::1]:2881:3881", out var address));
        Assert.Equal(("::1", 2881, "[::1]:2881"), (address.Host, address.Port, address.ToString()));
    }

    [Theory]
    [InlineData("0.0.0.0")]
    [InlineData("[::]")]
    [InlineData("[0:0:0:0:0:0:0:0]")]
    [InlineData("[::ffff:0.0.0.0]")]
    public void A_wildcard_address_is_allowed_only_in_the_servers_own_line(string host)
    {
        var lines = $"server.1=127.0.0.1:2881:3881;2181\nserver.2={host}:2882:3882;{host}:2182\nserver.3=127.0.0.1:2883:3883;2183\n";
        var options = Read(lines, "2");
        Assert.Equal(["127.0.0.1:2881:3881", "", "127.0.0.1:2883:3883"], options.Settings.Ensemble.Select(member => member.PeerAddress));
        Assert.Equal("0.0.0.0:2182", options.Settings.Ensemble[1].ClientAddress);
        Assert.Equal(
            (null, 2882, null, 2182), (options.Peers!.Listen.Host, options.Peers.Listen.Port, options.Clients!.Host, options.Clients.Port));
        Assert.Contains("electionPort=3882", options.Settings.ConfLines);
        var refusal = Refuses(lines, "3", ", and this server is server.3 (according to its myid)");
        Assert.Contains("zoo.cfg:3: server.2=", refusal, StringComparison.Ordinal);
        Assert.Contains("as in server.2=host2:2882:3882", refusal, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("1", LogLevel.Information, "listens for members on all addresses", "", null)]
    [InlineData("2", LogLevel.Warning, "only members on the same machine can reach localhost, but server.2 is at two",
        "localhost:2888:3888", "two")]
    public void In_a_multi_host_cluster_localhost_means_all_addresses_in_the_own_server_line_and_warns_in_other_lines(
        string myid, LogLevel level, string words, string listed, string? host)
    {
        var options = Read(Far.Replace("one", "localhost", StringComparison.Ordinal) + "clientPort=1\nquorate.peerInsecure=true\n", myid);
        Assert.Contains(options.Notes, note => note.Level == level && note.Text.Contains(words, StringComparison.Ordinal));
        Assert.Equal((listed, host), (options.Settings.Ensemble[0].PeerAddress, options.Peers!.Listen.Host));
    }

    [Theory]
    [InlineData("host:2888:3888", "host:2888")]
    [InlineData("host:2888", "host:2888")]
    [InlineData("[fe80::1]:1:2", "[fe80::1]:1")]
    [InlineData("", null)]
    [InlineData("host", null)]
    [InlineData("host:", null)]
    [InlineData(":1", null)]
    [InlineData("host:0", null)]
    [InlineData("host:65536", null)]
    [InlineData("[::1", null)]
    [InlineData("[::1]", null)]
    [InlineData("[::1]1", null)]
    public void Parsing_a_peer_address_keeps_the_host_and_quorum_port_and_drops_the_election_port(string text, string? shown) =>
        Assert.Equal(shown, PeerAddress.TryParse(text, out var address) ? address.ToString() : null);

    [Fact]
    public void The_client_port_in_a_server_line_is_used_and_must_not_contradict_clientPort()
    {
        const string Lines = "server.1=127.0.0.1:1:2;2181\nserver.2=127.0.0.1:3:4;2182\n";
        Assert.Equal((null, 2182), (Read(Lines, "2").Clients!.Host, Read(Lines, "2").Clients!.Port));
        Assert.Equal(2182, Read(Lines + "clientPort=2182\n", "2").Clients!.Port);
        // The container image sets clientPortAddress=0.0.0.0, which must not conflict with a server line that gives only a port.
        Assert.Null(Read(Lines + "clientPortAddress=0.0.0.0\n", "2").Clients!.Host);
        Refuses(Lines + "clientPort=2181\n", "2",
            "zoo.cfg:3: server.2=127.0.0.1:3:4;2182 is not allowed: its client address differs from clientPort");
        Assert.Equal("10.0.0.1:2182", $"{Read(Lines + "clientPortAddress=10.0.0.1\n", "2").Clients}");
        Refuses(Lines + "clientPortAddress=10.0.0.1\nclientPort=2181\n", "2", "its client address differs from clientPort");
        Refuses(Lines.Replace("1=127.0.0.1", "1=0.0.0.0", StringComparison.Ordinal), "2", "If this server is member 1, write 1 to");
        const string Named = "server.1=127.0.0.1:1:2;2181\nserver.2=127.0.0.1:3:4;localhost:2182\n";
        Assert.Equal("localhost", Read(Named + "clientPortAddress=127.0.0.1\n", "2").Clients!.Host);
        Refuses(Named + "clientPortAddress=10.0.0.1\n", "2", "its client address differs from clientPort");
        Refuses("server.1=127.0.0.1:1:2\nserver.2=127.0.0.1:3:4\n", "2", "neither clientPort nor secureClientPort is set");
    }

    [Fact]
    public void A_single_server_line_configures_a_standalone_server_unless_standaloneEnabled_is_false()
    {
        const string Line = "server.7=10.0.0.1:2888:3888\nclientPort=2181\n";
        var alone = Read(Line, myid: null);
        Assert.Equal((new ServerId(7), 0, null), (alone.Settings.Id, alone.Settings.Ensemble.Count, alone.Peers));
        Refuses(Line, "6", "contains 6, but there is no line server.6, only server.7. ");
        Refuses(Line + "standaloneEnabled=false\n", null, "myid is missing");
        var member = Read(Line + "standaloneEnabled=false\nquorate.peerInsecure=true\n", "7");
        Assert.Equal((1, "10.0.0.1"), (member.Settings.Ensemble.Count, member.Peers!.Listen.Host));
    }

    [Fact]
    public void The_error_for_a_missing_myid_advises_creating_the_directory_if_that_is_missing_too() =>
        Refuses("server.7=10.0.0.1:2888:3888\nstandaloneEnabled=false\ndataDir=/no/such/folder\n", null, "Otherwise create the directory");

    [Theory]
    [InlineData(
        null,
        "myid is missing. Like QUORATE_MY_ID, it identifies the server's own server line, which could not be "
        + "determined from the hostname. If the directory is on an unmounted volume, mount it. "
        + "Otherwise write this server's id, the N in its own server.N")]
    [InlineData("", "myid: \"\" is not allowed: expected this server's id")]
    [InlineData("x1", "myid: \"x1\" is not allowed: expected this server's id")]
    [InlineData("0", "myid: \"0\" is not allowed: expected this server's id")]
    [InlineData("256", "myid: \"256\" is not allowed: expected this server's id")]
    [InlineData("4", "myid contains 4, but there is no line server.4, only server.1, server.2, server.3. ")]
    public void The_error_for_a_missing_or_invalid_myid_names_the_file_and_the_remedy(string? myid, string words)
    {
        Refuses(Three + "clientPort=1\n", myid, words);
        Refuses(Three + "clientPort=1\n", myid, _folder["myid"]);
    }

    [Theory]
    [InlineData("server.1=a:1:2:observer\nserver.2=b:1:2:observer", "all server lines are observers")]
    [InlineData("server.1=a:1:2\nserver.2=A:1:3", "server.2=A:1:3 is not allowed: server.1 has the same host and port")]
    [InlineData("server.1=a:1:2\nserver.01=b:1:2", "member 1 is defined twice")]
    [InlineData("peerType=observer", "there are no server lines")]
    public void Contradictory_server_lines_are_rejected(string lines, string words) => Refuses(lines + "\nclientPort=1\n", "1", words);

    [Fact]
    public void More_than_32_voters_or_3000_bytes_of_member_addresses_are_rejected()
    {
        var lines = string.Concat(Enumerable.Range(1, 33).Select(i => $"server.{i}=127.0.0.1:{i}:1\n"));
        Refuses(lines + "clientPort=1\n", "1", "there are 33 participants, but at most 32 are allowed");
        Assert.Equal(
            33, Read(lines.Replace(":33:1", ":33:1:observer", StringComparison.Ordinal) + "clientPort=1\n", "1").Settings.Ensemble.Count);
        var longNames = string.Concat(Enumerable.Range(1, 20).Select(i => $"server.{i}={new string('x', 150)}{i}:1:1\n"));
        Refuses(longNames + "clientPort=1\nquorate.peerInsecure=true\n", "1", "all member addresses exceeds 3000 bytes");
    }

    [Fact]
    public void The_role_in_a_server_line_overrides_a_conflicting_peerType_with_a_warning()
    {
        var options = Read(Three + "clientPort=1\npeerType=observer\n", "1");
        Assert.False(options.Settings.Ensemble[0].IsObserver);
        Assert.Contains(options.Notes,
            note => note.Level == LogLevel.Warning && note.Text.Contains("the server line is used", StringComparison.Ordinal));
        Assert.DoesNotContain(Read(Three + "clientPort=1\npeerType=participant\n", "1").Notes, note => note.Level == LogLevel.Warning);
    }

    [Fact]
    public void With_dynamicConfigFile_server_lines_are_read_from_that_file_and_rejected_in_zoo_cfg()
    {
        var dynamic = _folder.Write("zoo.cfg.dynamic", Three + "version=100000000\n");
        var options = Read($"clientPort=1\ndynamicConfigFile={PropertiesFile.Quote(dynamic)}\n", "3");
        Assert.Equal((new ServerId(3), 3), (options.Settings.Id, options.Settings.Ensemble.Count));
        Assert.DoesNotContain(options.Notes, note => note.Level == LogLevel.Warning);
        Refuses($"clientPort=1\nserver.1=a:1:2\ndynamicConfigFile={PropertiesFile.Quote(dynamic)}\n", "3",
            "server.1 is set outside that file");
        _folder.Write("zoo.cfg.dynamic", "server.1=nonsense\n");
        Refuses($"clientPort=1\ndynamicConfigFile={PropertiesFile.Quote(dynamic)}\n", "1",
            $"{dynamic}:1: server.1=nonsense is not allowed: ");
    }

    [Fact]
    public void Members_on_several_machines_must_authenticate()
    {
        Refuses(Far + "clientPort=1\n", "2",
            "zoo.cfg:2: server.1=one:2888:3888: members on different machines must authenticate to each other");
        Assert.Equal("0123456789abcdef", Read(Far + "clientPort=1\nquorate.peerSecret=0123456789abcdef\n", "2").Peers!.Secret);
        var file = _folder.Write("secret", "0123456789abcdef\n");
        Assert.Equal(
            "0123456789abcdef", Read(Far + $"clientPort=1\nquorate.peerSecretFile={PropertiesFile.Quote(file)}\n", "2").Peers!.Secret);
        var insecure = Read(Far + "clientPort=1\nquorate.peerInsecure=true\n", "2");
        Assert.True(insecure.Peers!.Insecure);
        Assert.Contains(
            insecure.Notes, note => note.Level == LogLevel.Warning && note.Text.Contains("peerInsecure", StringComparison.Ordinal));
        Refuses(Far + "clientPort=1\nquorate.peerInsecure=false\n", "2", "must authenticate to each other");
    }

    [Fact]
    public void An_invalid_peer_secret_is_rejected_without_appearing_in_the_error()
    {
        var refusal = Refuses(Far + "clientPort=1\nquorate.peerSecret=short\n", "2",
            "quorate.peerSecret=… is not allowed: expected one secret of at least 16 characters");
        Assert.DoesNotContain("short", refusal, StringComparison.Ordinal);
        var file = _folder.Write("secret", "short");
        Refuses(Far + $"clientPort=1\nquorate.peerSecretFile={PropertiesFile.Quote(file)}\n", "2",
            $"quorate.peerSecretFile={file} is not allowed: expected one secret of at least 16");
        Refuses(Far + "clientPort=1\nquorate.peerSecretFile=/does/not/exist\n", "2", "must be able to read it");
        Refuses(Far + $"clientPort=1\nquorate.peerSecret=0123456789abcdef\nquorate.peerSecretFile={PropertiesFile.Quote(file)}\n", "2",
            "Set only one of the two");
    }

    [Fact]
    public void Peer_TLS_is_configured_with_ZooKeepers_ssl_quorum_keys()
    {
        var secret = _folder.Write("password", "p w\n");
        var options = Read(
            Far + "clientPort=1\nsslQuorum=true\nssl.quorum.keyStore.location=/k\nssl.quorum.keyStore.password=x\n"
            + "ssl.quorum.trustStore.location=/t\n"
            + $"ssl.quorum.trustStore.passwordPath={PropertiesFile.Quote(secret)}\n"
            + "ssl.quorum.hostnameVerification=false\nssl.quorum.protocol=TLSv1.3\n"
            + $"ssl.quorum.crl=true\n", "1");
        var tls = options.Peers!.Tls!;
        Assert.Equal(("/k", "x", "/t", "p w"), (tls.KeyStore, tls.KeyStorePassword, tls.TrustStore, tls.TrustStorePassword));
        Assert.Equal((false, SslProtocols.Tls13, true), (options.Peers.VerifyHostNames, tls.Protocols, tls.CheckRevocation));
        Assert.Null(options.Tls);
        options = Read(
            Far + "clientPort=1\nsslQuorum=true\nssl.quorum.keyStore.location=/k\n"
            + $"ssl.quorum.keyStore.passwordPath={PropertiesFile.Quote(secret)}\n"
            + $"ssl.quorum.trustStore.location=/t\n"
            + "ssl.quorum.trustStore.password=y\nssl.quorum.enabledProtocols=TLSv1.2\nssl.quorum.ocsp=true\n", "1");
        tls = options.Peers!.Tls!;
        Assert.Equal(
            ("p w", "y", SslProtocols.Tls12, true), (tls.KeyStorePassword, tls.TrustStorePassword, tls.Protocols, tls.CheckRevocation));
        Assert.True(options.Peers.VerifyHostNames);
        Refuses(Far + "clientPort=1\nsslQuorum=true\n", "1", "sslQuorum=true, but ssl.quorum.keyStore.location is not set");
    }

    [Fact]
    public void QuorumListenOnAllIPs_binds_the_peer_port_to_all_addresses() =>
        Assert.Null(Read(Three + "clientPort=1\nquorumListenOnAllIPs=true\n", "1").Peers!.Listen.Host);

    [Theory]
    [InlineData("quorate.heartbeat=1000\nquorate.electionTimeout=5000",
        "quorate.heartbeat (1000 ms) is longer than a sixth of minSessionTimeout (4000 ms)")]
    [InlineData("quorate.leaderlessTimeout=900", "quorate.leaderlessTimeout (900 ms) is shorter than two election timeouts")]
    [InlineData("quorate.heartbeat=300", "quorate.electionTimeout (500 ms) is shorter than two heartbeats")]
    public void Inconsistent_heartbeat_and_timeout_settings_are_rejected(string lines, string words) =>
        Refuses("tickTime=2000\nclientPort=1\n" + lines, null, words);

    [Fact]
    public void Server_lines_and_the_peer_secret_can_be_set_by_environment_variables()
    {
        _folder.Write("myid", "1");
        var environment = new Hashtable
        {
            ["QUORATE_DATA_DIR"] = _folder.Path,
            ["QUORATE_SERVER_1"] = "one:1:2;2181",
            ["QUORATE_SERVER_2"] = "two:1:2;2181",
            ["QUORATE_PEER_SECRET"] = "0123456789abcdef",
            ["QUORATE_quorate.electionTimeout"] = "900",
        };
        var options = new ZooConfig().AddEnvironment(environment).Build();
        Assert.Equal((2, "0123456789abcdef"), (options.Settings.Ensemble.Count, options.Peers!.Secret));
        Assert.Equal(TimeSpan.FromMilliseconds(900), options.Settings.ElectionTimeout);
        Assert.Contains(options.Notes, note => note.Text.StartsWith("A cluster of two participants", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(null), InlineData("2")]
    public void The_server_id_can_be_set_with_quorate_myId(string? myid)
    {
        var options = Read(Three + "clientPort=2181\nquorate.myId=2\n", myid);
        Assert.Equal(new ServerId(2), options.Settings.Id);
        Assert.True(options.Peers!.KeepsId!());
    }

    [Theory]
    [InlineData("2", "3", "myid contains 3"), InlineData("4", null, "there is no line server.4"), InlineData("0", null, "from 1 to 255")]
    public void Quorate_myId_must_match_a_server_line_and_the_myid_file(string id, string? myid, string words) =>
        Refuses($"{Three}clientPort=2181\nquorate.myId={id}\n", myid, words);

    [Theory]
    [InlineData("2\n2\n"), InlineData("2\r\n# managed by Puppet\r\n"), InlineData("\ufeff\n 2 \r3")]
    public void Only_the_first_line_of_myid_counts(string myid) => Assert.Equal(new(2), Read(Three + "clientPort=1\n", myid).Settings.Id);

    private string Refuses(string text, string? myid, string words)
    {
        var message = Assert.Throws<StartRefusedException>(() => Read(text, myid)).Message;
        Assert.Contains(words, message, StringComparison.Ordinal);
        Assert.DoesNotContain('\n', message);
        return message;
    }

    private ServerOptions Read(string text, string? myid)
    {
        File.Delete(_folder["myid"]);
        if (myid is not null)
            _folder.Write("myid", myid);
        return new ZooConfig().AddFile(_folder.Write("zoo.cfg", $"dataDir={PropertiesFile.Quote(_folder.Path)}\n{text}")).Build();
    }
}
