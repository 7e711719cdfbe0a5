using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Hosts;

/// <summary>The status names the mistakes that keep three servers from becoming an ensemble.</summary>
public sealed class DiagnosisTests : IDisposable
{
    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact(Timeout = 120_000)]
    public async Task A_single_server_that_got_server_lines_says_that_it_still_serves_alone()
    {
        var cancel = TestContext.Current.CancellationToken;
        await using (var single = await RunningServer.Start(_folder.Path, cancel))
            Assert.DoesNotContain((await single.Server.Operators!.Status()).Problems, ServesAlone);
        await using var member = await RunningServer.Start(_folder.Path, cancel, _ => FirstOfThree("127.0.0.1"));
        Assert.Contains((await member.Server.Operators!.Status()).Problems, ServesAlone);

        static bool ServesAlone(string problem) => problem.StartsWith("This server serves alone", StringComparison.Ordinal);
    }

    [Fact(Timeout = 120_000)]
    public async Task A_dead_name_server_is_no_reason_to_start_a_member_or_to_replace_its_disk()
    {
        await using var server = await RunningServer.Start(_folder.Path, TestContext.Current.CancellationToken);
        var member = new MemberStatus
        {
            Id = 2,
            PeerAddress = "host2:2888:3888",
            ClientAddress = "",
            Unreached = "host2:2888: no name server answers for host2",
        };
        Assert.EndsWith(
            "Check the name servers of this machine, or put the name into /etc/hosts.",
            Diagnosis.ProblemOf(member, await server.Server.Operators!.Status()), StringComparison.Ordinal);
    }

    [Fact(Timeout = 120_000)]
    public async Task A_leader_that_has_just_lost_its_majority_advises_no_change_of_the_members()
    {
        await using var server = await RunningServer.Start(_folder.Path, TestContext.Current.CancellationToken);
        var status = await server.Server.Operators!.Status();
        status = status with { Members = [.. status.Members, new() { Id = 2, PeerAddress = "host2:2888:3888", ClientAddress = "" }] };
        Assert.Contains("members replace", string.Concat(Diagnosis.Problems(status, null, [])), StringComparison.Ordinal);
        var advice = string.Concat(Diagnosis.Problems(status with { FailuresSurvived = null }, null, []));
        Assert.StartsWith("No leader with a majority", advice, StringComparison.Ordinal);
        Assert.DoesNotMatch("replace|remove", advice);
    }

    [Fact(Timeout = 120_000)]
    public async Task The_advice_for_an_unknown_name_begins_with_DNS()
    {
        await using var server = await RunningServer.Start(_folder.Path, TestContext.Current.CancellationToken);
        var why = new SocketException((int)SocketError.HostNotFound).Message;
        var member = new MemberStatus { Id = 2, PeerAddress = "host2:2888:3888", ClientAddress = "", Unreached = $"host2:2888: {why}" };
        Assert.Contains(
            $"{why}). Correct DNS", Diagnosis.ProblemOf(member, await server.Server.Operators!.Status()), StringComparison.Ordinal);
    }

    [Fact]
    public void A_member_that_keeps_up_with_the_leader_is_not_to_be_started()
    {
        MemberStatus absent = new() { Id = 3, PeerAddress = "", ClientAddress = "" };
        var leader = absent with { Id = 2, IsConnected = true, Mode = "leader" };
        var status = new ServerStatus { Id = 1, Leader = 2, DataDir = "", Members = [leader, absent] };
        Assert.StartsWith("Member 3 follows the leader, but is not", Diagnosis.ProblemOf(absent, status), StringComparison.Ordinal);
        Assert.Contains("Start it", Diagnosis.ProblemOf(absent with { IsBehind = true }, status), StringComparison.Ordinal);
    }

    [Fact]
    public void A_member_whose_line_is_being_changed_need_not_be_at_its_former_address()
    {
        MemberStatus moved = new() { Id = 2, PeerAddress = "", ClientAddress = "", IsConnected = true, Mode = "follower" };
        var problem = Diagnosis.ProblemOf(moved with { NotReachedBy = [1] }, new() { Id = 1, DataDir = "", Members = [moved] })!;
        Assert.True(SharedSettings.IsAbout(problem, ["server.2"]));
        Assert.False(SharedSettings.IsAbout(problem, ["server.1", "server.22"]));
        problem = Diagnosis.ProblemOf(moved with { NotReachedBy = [1], IsBehind = true }, new() { Id = 1, DataDir = "", Members = [] })!;
        Assert.False(SharedSettings.IsAbout(problem, ["server.2"]));
    }

    [Theory]
    [InlineData(null, "127.0.0.1", true), InlineData("host1", "localhost", true), InlineData("203.0.113.1", "::1", true)]
    [InlineData("127.0.0.1", "127.0.0.2", false), InlineData("127.0.0.1", null, false)]
    public void Each_move_of_a_client_port_to_loopback_or_another_number_is_reported(string? now, string? next, bool isReported)
    {
        var (open, changed) = (new ListenAddress(now, 2181, "port"), new ListenAddress(next, 2181, "port"));
        Assert.Equal(isReported ? ["clientPortAddress", "secureClientPortAddress"] : [], KeysFor(changed));
        Assert.Equal(
            isReported ? ["clientPort", "clientPortAddress", "secureClientPort", "secureClientPortAddress"]
                : ["clientPort", "secureClientPort"],
            KeysFor(changed with { Port = 2182 }));

        IEnumerable<string> KeysFor(ListenAddress both) =>
            new RestartCheck(new() { Clients = open, SecureClients = open }, new() { Clients = both, SecureClients = both }, null)
                .LostClientPorts(hasRemoteMembers: true).Select(static problem => problem.Split("--changing ")[1]);
    }

    [Theory]
    [InlineData("superUser.2", "superUser"), InlineData("zookeeper.superUser.2", "superUser"), InlineData("zookeeper.skipACL", "skipACL")]
    [InlineData("QUORATE_CLOSED", "quorate.closed"), InlineData("QUORATE_SERVER_2", "server.2"), InlineData("unknown", "unknown")]
    public void A_changing_key_may_be_spelled_as_in_the_configuration(string name, string key) => Assert.Equal(key, ZooConfig.KeyOf(name));

    [Fact]
    public void The_name_of_each_key_stands_for_that_key() =>
        Assert.All(ConfigKeys.Honoured, static key => Assert.Equal(key.Name, ZooConfig.KeyOf(key.Name)));

    [Theory]
    [InlineData(false), InlineData(true)]
    public void A_member_must_not_restart_with_another_id(bool isReconfigured)
    {
        var now = FirstOfThree("127.0.0.1");
        var next = now with { Settings = now.Settings with { Id = new(2) } };
        var check = new RestartCheck(now, next, new(now.Settings.Ensemble, isReconfigured));
        Assert.Contains("it would have the id 2", Assert.Throws<StartRefusedException>(() => check.Verify(links: null)).Message);
    }

    [Fact]
    public void A_member_that_listens_for_clients_only_on_loopback_differs_from_the_others()
    {
        var members = ((string[])["203.0.113.1:2181", "127.0.0.1:2181"]).Select(static (open, i) => new MemberStatus
        {
            Id = i + 1,
            PeerAddress = "",
            ClientAddress = $"203.0.113.{i + 1}:2181",
            Host = new(null, null, [], Settings: SharedSettings.Of(new(), [], [IPEndPoint.Parse(open)]), Clients: open),
        }).ToArray();
        Assert.Contains("only loopback at member 2", Assert.Single(SharedSettings.Differences(members)), StringComparison.Ordinal);
        var problems = Diagnosis.SetupProblems(new() { Id = 1, DataDir = "", Members = members }, new(), new([], false), null, []);
        Assert.Contains("on 127.0.0.1:2181, but the member list has 203.0.113.2:2181", Assert.Single(problems), StringComparison.Ordinal);
    }

    [Fact]
    public void The_advice_to_make_room_names_the_folder_of_the_journal_too() => Assert.Contains(
        Diagnosis.Problems(
            new() { Id = 1, DataDir = "/data", DataLogDir = "/journal", Members = [], FreeBytes = 0 }, joinObstacle: null, awaited: []),
        static problem => problem.Contains("are free for /data or /journal.", StringComparison.Ordinal));

    [Fact]
    public void Members_that_seem_well_are_not_enough_without_the_answer_of_a_leader()
    {
        MemberStatus follower = new() { Id = 1, PeerAddress = "", ClientAddress = "", IsConnected = true, Mode = "follower" };
        ServerStatus status = new() { Id = 1, Leader = 2, DataDir = "", Members = [follower, follower with { Id = 2 }] };
        var problem = Assert.Single(Diagnosis.Problems(status, joinObstacle: null, awaited: []));
        Assert.StartsWith("No leader with a majority has answered.", problem, StringComparison.Ordinal);
        status = status with { Members = [follower, follower with { Id = 2, Mode = "leader" }], FailuresSurvived = 0 };
        Assert.Empty(Diagnosis.Problems(status, joinObstacle: null, awaited: []));
    }

    [Fact]
    public void The_full_disk_of_another_member_is_a_problem()
    {
        var other = new MemberStatus { Id = 2, PeerAddress = "a:1:2", ClientAddress = "", Host = new(FreeBytes: 1 << 20, null, null) };
        Assert.Contains(
            Diagnosis.Problems(new() { Id = 1, DataDir = "/data", Members = [other] }, joinObstacle: null, awaited: []),
            static problem => problem.StartsWith("Only 1 MiB are free for the data or the journal of member 2.", StringComparison.Ordinal));
    }

    [Fact]
    public void A_silent_member_is_restarted_only_if_the_network_is_not_the_cause() => Assert.EndsWith(
        "If it answers there, check the network and its MTU; else restart it.",
        Diagnosis.ProblemOf(
            new() { Id = 2, PeerAddress = "host2:2888:3888", ClientAddress = "", IsConnected = true },
            new() { Id = 1, DataDir = _folder.Path, Members = [] }),
        StringComparison.Ordinal);

    [Fact]
    public void A_name_that_does_not_resolve_is_not_blamed_on_the_server_line_alone()
    {
        // A label of 64 letters fails without a question to a name server.
        var address = new ListenAddress($"{new string('a', 64)}.invalid", 0, "peer port") { Line = "server.3" };
        var message = Assert.Throws<StartRefusedException>(() => address.Bind(backlog: 1)).Message;
        Assert.Contains("/etc/hosts", message, StringComparison.Ordinal);
    }

    [Fact]
    public void The_advice_to_add_or_move_an_observer_keeps_its_role()
    {
        var observer = new MemberStatus { Id = 4, PeerAddress = "a:1:2", ClientAddress = "", IsObserver = true, IsConnected = true };
        var status = new ServerStatus { Id = 4, DataDir = "/data", Members = [observer with { Id = 1 }], IsConfiguredAsObserver = true };
        var failed = new ContactAttempt(1, 4, new("a", 1), new(new("a", 1), "it does not answer", null));
        string?[] advice =
        [
            Diagnosis.Problems(status, joinObstacle: null, awaited: []).First(), Diagnosis.Misplaced(observer, "b:1"),
            Diagnosis.ProblemOf(observer with { Mode = "observer", NotReachedBy = [1], LastAttempt = failed }, status),
        ];
        Assert.All(advice, static it => Assert.EndsWith("=HOST:PEERPORT:ELECTIONPORT:observer;CLIENTPORT\"", it, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("10.0.0.2", SocketError.Success, "Its server line differs between the members: member 3 has 10.0.0.2:2888.")]
    [InlineData("host2", SocketError.HostNotFound, "Correct DNS or /etc/hosts on the machine of member 3.")]
    [InlineData("host2", SocketError.TryAgain, "Correct DNS or /etc/hosts on the machine of member 3.")]
    [InlineData("HOST2.", SocketError.ConnectionRefused, "The last attempt of member 3 failed: Connection refused. Check the firewall")]
    [InlineData("host2", SocketError.Success, "If that lasts, run quorate status on the machine of member 3.")]
    public void The_advice_for_an_unreached_member_follows_from_the_attempt_of_another(string host, SocketError error, string advice)
    {
        var tried = new PeerAddress(host, 2888);
        var failure = error == SocketError.Success ? null : LinkFailure.Of(tried, new SocketException((int)error), wasEndedByPeer: false);
        var report = HostReporter.Serialize(new(null, null, [], Attempts: [new(3, 1, new("host1", 1), null), new(3, 2, tried, failure)]));
        MemberStatus member = new() { Id = 2, PeerAddress = "host2:2888:3888", ClientAddress = "", IsConnected = true, Mode = "leader" };
        ServerStatus status = new() { Id = 1, DataDir = "", Members = [member with { Id = 3, Host = HostReporter.Parse(report) }] };
        member = member with { NotReachedBy = [3] };
        var problem = Diagnosis.ProblemOf(member with { LastAttempt = Diagnosis.LastAttempt(member, status) }, status);
        Assert.Contains(advice, problem, StringComparison.Ordinal);
    }

    [Fact]
    public void A_report_that_is_too_long_for_the_kernel_still_has_a_problem()
    {
        var report = HostReporter.Serialize(new(1, null, [new('x', 20_000)], CannotWrite: true, Attempts: []));
        Assert.InRange(report.Length, 1, 16 << 10);
        Assert.True(HostReporter.Parse(report) is { Problems: [_] } parsed && parsed.IsStuck());
    }

    [Theory]
    [InlineData(4, true), InlineData(3, false)]
    public void A_member_without_a_report_is_a_problem_unless_its_release_is_older(uint format, bool isProblem)
    {
        MemberStatus member = new() { Id = 2, PeerAddress = "", ClientAddress = "", IsConnected = true, Mode = "follower" };
        ServerStatus status = new() { Id = 1, DataDir = "", Members = [member], Upgrade = new(3, 4, [], [new(2, 3, format)]) };
        Assert.Equal(isProblem, Diagnosis.ProblemOf(member, status) is not null);
    }

    /// <summary>Member 1 leads. Members 2 and 3 are not connected to each other.</summary>
    [Theory]
    [InlineData(3, 1, 0, true), InlineData(3, 2, 0, false), InlineData(3, 1, 4, false), InlineData(4, 1, 0, false)]
    public void A_leader_may_leave_only_if_the_others_can_elect_a_successor(int voters, int leaving, int joining, bool stops)
    {
        var members = Enumerable.Range(1, voters).Select(static id => new MemberStatus
        {
            Id = id,
            PeerAddress = "",
            ClientAddress = "",
            NotConnectedTo = id is 2 or 3 ? [5 - id] : [],
            Host = new(null, null, null),
        });
        var status = new ServerStatus { Id = 1, Leader = 1, DataDir = _folder.Path, Members = [.. members] };
        Assert.Equal(stops, Diagnosis.WouldStop(status, [leaving], joining == 0 ? [] : [joining]));
    }

    [Fact]
    public void A_key_that_may_not_sign_is_named_as_the_reason()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=own", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.KeyAgreement, critical: false));
        var now = DateTimeOffset.UtcNow;
        using var own = request.Create(request.SubjectName, X509SignatureGenerator.CreateForECDsa(key), now, now.AddDays(99), [1]);
        var file = _folder.Write("own.pem", $"{key.ExportPkcs8PrivateKeyPem()}\n{own.ExportCertificatePem()}");
        Assert.Contains("lacks digitalSignature", Assert.Throws<StartRefusedException>(() => TlsFiles.Identity(file, null, "")).Message);
    }

    [Fact]
    public void An_empty_store_is_not_blamed_on_its_password() => Assert.EndsWith(
        "the file is empty.",
        Assert.Throws<StartRefusedException>(() => TlsFiles.Trusted(_folder.Write("ca.pem", ""), null, "ssl.trustStore")).Message,
        StringComparison.Ordinal);

    [Theory]
    [InlineData("host1", "127.0.1.1", true)]
    [InlineData("host1", "10.0.0.1", false)]
    [InlineData("localhost", "127.0.0.1", false)]
    [InlineData("127.0.0.1", "127.0.0.1", false)]
    public void A_host_name_with_a_loopback_address_is_a_problem(string host, string address, bool isProblem)
    {
        var waiting = new ServerStatus { Id = 1, DataDir = _folder.Path, Members = [] };
        Assert.Equal(isProblem, Diagnosis.SetupProblems(waiting, FirstOfThree(host), list: null, IPEndPoint.Parse(address), []).Any());
    }

    [Theory]
    [InlineData("*:2182", false, true)]
    [InlineData("[::1]:2182", false, true)]
    [InlineData("*:2181", false, false)]
    [InlineData("", false, false)]
    [InlineData("*:2182", true, false)]
    public void A_member_that_listens_on_another_client_port_than_the_list_has_is_a_problem(string bound, bool isChanged, bool isProblem)
    {
        _folder.Write("myid", "1");
        var options = new ZooConfig().AddFile(_folder.Write("zoo.cfg", $"""
            dataDir={_folder.Path}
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
        Assert.Equal(isProblem, Diagnosis.SetupProblems(status, options, new([], isChanged), listening: null, []).Any());
    }

    private ServerOptions FirstOfThree(string host)
    {
        var lines = Enumerable.Range(1, 3).Select(id => $"server.{id}={host}:{ServerProcess.FreePort()}:3888");
        _folder.Write("myid", "1");
        return new ZooConfig().AddFile(_folder.Write("zoo.cfg", $"""
            dataDir={_folder.Path}
            clientPort={ServerProcess.FreePort()}
            quorate.peerInsecure=true
            {string.Join('\n', lines)}
            """)).Build();
    }
}
