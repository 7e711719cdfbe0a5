using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using Quorate.Hosts.Embedded;
using Quorate.Hosts.Tcp;
using Quorate.Kernel;
using Quorate.Kernel.Consensus;
using Quorate.Kernel.Members;

namespace Quorate.Tests.Hosts.Health;

/// <summary>
/// Tests which problems the health rules report. Also tests that a problem does not block a rolling restart if it is expected while the
/// operator changes the related configuration key.
/// </summary>
public sealed class RuleTests
{
    [Fact]
    public void A_member_that_the_clusters_access_rules_restrain_is_told_which_keys_to_set()
    {
        var laxer = Assert.Single(EnsembleRules.Check(Facts.Healthy with { Restraint = Restraint.LaxerRules }, null, []));
        Assert.Contains("quorate.closed and skipACL", laxer.NextStep, StringComparison.Ordinal);
        var withoutKey = SettingRules.CheckClosure(Facts.Healthy with { Restraint = Restraint.ClosedWithoutKey });
        Assert.Equal(["quorate.closed"], withoutKey!.ExpectedWhileChanging!);
        Assert.Null(SettingRules.CheckClosure(Facts.Healthy));
    }

    [Theory]
    [InlineData(SocketError.TryAgain, "name-server-silent"), InlineData(SocketError.HostNotFound, "name-unknown")]
    [InlineData(SocketError.ConnectionRefused, "member-unreachable")]
    public void A_connect_failure_is_classified_by_its_socket_error_and_not_by_its_message(SocketError error, string code)
    {
        var failure = LinkFailure.Of(
            new("host2", 2888), new SocketException((int)error, "no name server responded"), wasEndedByPeer: false);
        var status = Facts.WithSecond(MemberRules.Unreached(Facts.Absent, failure));
        Assert.Equal(code, Assert.Single(EnsembleRules.Check(status, null, [])).Code);
    }

    [Theory]
    [InlineData("HOST3:2888:3888;[::]:2181", null), InlineData("host3:2888:3888:observer;2181", "lists 1, 2, 3 (observer).")]
    [InlineData("other:2888:3888;2181", "is not being applied"), InlineData("host3:2888:3888;2182", "is not being applied")]
    public void A_different_role_or_address_in_the_members_file_is_reported_as_a_problem(string third, string? words)
    {
        Assert.Equal(ErrorCode.Ok, ServerSpec.Parse($"server.3={third}", out var line));
        var wanted = Reconfiguration.Apply(new([new(new(1), "host1:2888:3888"), new(new(2), "host2:2888:3888")], []), [line], []);
        var problem = EnsembleRules.CheckWantedMembers(Facts.Healthy, wanted);
        Assert.Equal(words is null, problem is null);
        Assert.Contains(words ?? "", problem?.Detail ?? "", StringComparison.Ordinal);
    }

    [Fact]
    public void No_capacity_note_is_given_if_clients_fit_on_the_other_members_or_the_server_is_standalone()
    {
        Assert.Null(CapacityRules.CheckLossOfMember(Facts.WithLoads(new(70, 100), new(70, 100), new(60, 100))));
        Assert.Null(CapacityRules.CheckLossOfMember(Facts.WithLoads(new ClientLoad(70, 100))));
    }

    [Fact]
    public void A_leader_that_has_just_lost_its_quorum_does_not_advise_replacing_or_removing_a_member()
    {
        var status = Facts.WithSecond(Facts.Follower with { HasOtherDisk = true });
        Assert.Contains("members replace", string.Concat(EnsembleRules.Check(status, null, [])), StringComparison.Ordinal);
        var problems = EnsembleRules.Check(status with { FailuresSurvived = null }, null, []);
        Assert.Equal(["no-leader", "other-disk"], problems.Select(static problem => problem.Code));
        Assert.DoesNotMatch("replace|remove", string.Concat(problems));
    }

    [Theory]
    [InlineData(true, true, false), InlineData(true, false, true), InlineData(false, true, true)]
    public void Status_names_members_replace_unless_the_leader_is_about_to_accept_the_disk(bool isEmpty, bool accepts, bool namesCommand)
    {
        var status = Facts.WithSecond(Facts.Follower with { HasOtherDisk = true, IsEmpty = isEmpty });
        var leader = status.Members[0] with { Host = status.Members[0].Host! with { AcceptsNewDisks = accepts } };
        var problem = Assert.Single(EnsembleRules.Check(status with { Members = [leader, .. status.Members.Skip(1)] }, null, []));
        Assert.Equal(namesCommand, problem.Text.Contains("members replace", StringComparison.Ordinal));
    }

    [Fact]
    public void A_replacement_that_copies_the_data_is_not_told_to_stop_or_to_be_added()
    {
        var status = Facts.Healthy with { Members = [.. Facts.Healthy.Members.Skip(1)], HoldsClientPorts = true };
        Assert.Equal("not-serving", Assert.Single(EnsembleRules.Check(status, null, [])).Code);
    }

    [Theory]
    [InlineData(1), InlineData(null)]
    public void A_member_that_was_added_while_it_was_down_gets_no_advice_about_a_previous_directory(int? leader)
    {
        var status = Facts.WithSecond(Facts.Follower with { HasOtherDisk = true, HasNoDiskId = true }) with { Leader = leader };
        var problem = Assert.Single(EnsembleRules.Check(status, null, []), static problem => problem.Code is "other-disk");
        Assert.DoesNotMatch("mount|previous|before|replace", problem.Text);
    }

    [Theory]
    [InlineData("quorate.closed", true), InlineData(SettingIds.RequiredSchemes, true), InlineData("skipACL", true)]
    [InlineData("ssl.clientAuth", true), InlineData(SettingIds.SuperDigest, false)]
    public void Each_access_setting_is_compared_but_the_superusers_password_does_not_block_adding_a_server(string id, bool blocks)
    {
        Dictionary<string, string> own = new() { [id] = "a", ["forceSync"] = "yes" }, other = new() { [id] = "b", ["forceSync"] = "no" };
        Assert.Equal([id], SettingRules.CompareAccess(own, other));
        Assert.Empty(SettingRules.CompareAccess(own, []));
        Assert.Equal(blocks, SettingRules.FindOtherAccess(own, other) is not null);
    }

    [Theory]
    [InlineData(1, 4, 1), InlineData(4, 1, 1), InlineData(1, 2, 0)]
    public void An_access_difference_is_a_separate_problem_only_if_one_of_the_servers_is_not_a_member(int own, int other, int problems) =>
        Assert.Equal(problems, SettingRules.CheckNonMembers(Facts.Healthy with { Id = own }, [new(other, ["skipACL"])]).Count());

    [Theory]
    [InlineData(false, "link-missing"), InlineData(true, "member-unreachable")]
    public void A_disconnected_member_that_keeps_up_with_the_leader_is_reported_as_a_missing_link(bool isBehind, string code) =>
        Assert.Equal(code, MemberRules.Check(Facts.Absent with { IsBehind = isBehind }, Facts.Healthy with { Id = 3 })?.Code);

    [Fact]
    public void Low_disk_space_on_another_member_is_reported_as_a_problem()
    {
        var status = Facts.WithSecond(Facts.Follower with { Host = new(FreeBytes: 1 << 20, null, null) });
        Assert.True(EnsembleRules.Check(status, null, []) is [{ Code: "disk-space-low", Member: 2 }]);
    }

    [Theory]
    [InlineData("""{"code":"of-a-newer-release","severity":"note","detail":"Odd.","nextStep":"Wait."}""", false)]
    [InlineData("""{"code":"of-a-newer-release","severity":"error","detail":"Odd.","nextStep":"Wait."}""", true)]
    [InlineData("""null,{},{"code":"of-a-newer-release"}""", true)]
    public void An_unknown_problem_code_from_another_member_is_reported_with_its_original_severity(string json, bool holdsUpRestart)
    {
        var host = HostReporter.Parse(Encoding.UTF8.GetBytes($"{{\"problems\":[{json}]}}"));
        var problem = Assert.Single(EnsembleRules.Check(Facts.WithSecond(Facts.Follower with { Host = host }), null, []));
        Assert.True(problem is { Code: "of-a-newer-release", Member: 2 });
        Assert.Equal(holdsUpRestart, RestartRules.ForbidsRestart(problem));
    }

    [Fact]
    public void A_serialized_problem_still_permits_a_restart_that_changes_the_related_configuration_key()
    {
        var report = HostReporter.Serialize(new(null, null, [HostRules.CheckShortage(ConnectionShortage.Connections)!]));
        var problem = Assert.Single(MemberRules.ReportedBy(2, HostReporter.Parse(report)!));
        Assert.False(RestartRules.ForbidsRestart(problem, "maxCnxns"));
    }

    [Theory]
    [InlineData(SettingIds.RequiredSchemes, "enforce.auth.enabled", false), InlineData(SettingIds.RequiredSchemes, "or", true)]
    [InlineData(SettingIds.MemberAuthority, "ssl.quorum.keyStore.location", false)]
    [InlineData(SettingIds.MemberAuthority, "certificates", true), InlineData("maxSessionTimeout", "tickTime", false)]
    public void A_settings_mismatch_blocks_a_restart_unless_its_key_is_being_changed(string id, string changing, bool holdsUpRestart)
    {
        var problem = Assert.Single(SettingRules.Differences(Facts.WithSettings(new() { [id] = "a" }, new() { [id] = "b" })));
        Assert.Equal(holdsUpRestart, RestartRules.ForbidsRestart(problem, changing));
    }

    [Fact]
    public void Shared_settings_refer_only_to_existing_configuration_keys()
    {
        var options = new ServerOptions { Tls = new() { KeyStore = "key" }, Sasl = new() { JaasFile = "jaas" } };
        string[] ofCertificates = [SettingIds.MemberAuthority, SettingIds.ClientAuthority, "ssl.quorum.crl", "ssl.quorum.enabledProtocols"];
        var ids = SharedSettings.Of(options, [], []).Keys.Concat(ofCertificates).Append(SettingIds.ClientHost);
        Assert.DoesNotContain(ids.SelectMany(static id => SettingIds.Describe(id).Keys), static key => ConfigKeys.Find(key) is null);
    }

    [Fact]
    public void Redacted_status_omits_details_and_problem_codes_that_reveal_settings()
    {
        var members = Facts.WithSettings(new() { ["skipACL"] = "yes" }, new() { ["skipACL"] = "no" });
        var status = Facts.WithSecond(Facts.Absent with { UnreachableReason = "host2:2888: Connection refused" });
        status = status with { Problems = [.. EnsembleRules.Check(status, null, []), .. SettingRules.Differences(members)] };
        status = status with { Notes = [ProblemKinds.LinkDegraded.With("slow"), SettingRules.LinesDiffer("/data")] };
        var shown = PrivacyRules.WithoutSettings(status);
        Assert.True(shown.Notes is [{ Code: "link-degraded", Detail: "" }]);
        Assert.True(shown.Problems is [{ Code: "member-unreachable", Member: 2, Detail: "" }, { Code: "further-problems" }]);
        Assert.DoesNotMatch("skipACL|refused|/data", JsonSerializer.Serialize(shown, ControlJson.Default.ServerStatus));
    }

    [Fact]
    public void An_unreachable_address_does_not_block_a_restart_while_its_server_line_is_being_changed()
    {
        MemberStatus moved = new() { Id = 2, PeerAddress = "", ClientAddress = "", IsConnected = true, Mode = "follower" };
        var problem = MemberRules.Check(moved with { NotReachedBy = [1] }, new() { Id = 1, DataDir = "", Members = [moved] })!;
        Assert.False(RestartRules.ForbidsRestart(problem, "server.2"));
        Assert.True(RestartRules.ForbidsRestart(problem, "server.1", "server.22"));
        problem = MemberRules.Check(moved with { NotReachedBy = [1], IsBehind = true }, new() { Id = 1, DataDir = "", Members = [] })!;
        Assert.True(RestartRules.ForbidsRestart(problem, "server.2"));
    }

    [Fact]
    public void The_low_disk_space_problem_also_names_the_journal_directory() => Assert.Contains(
        EnsembleRules.Check(
            new() { Id = 1, DataDir = "/data", DataLogDir = "/journal", Members = [], FreeBytes = 0 }, joinObstacle: null, awaited: []),
        static problem => problem.Detail.Contains("/journal", StringComparison.Ordinal));

    [Fact]
    public void Status_reports_no_leader_if_the_followers_are_healthy_but_the_leader_does_not_reply()
    {
        MemberStatus follower = new() { Id = 1, PeerAddress = "", ClientAddress = "", IsConnected = true, Mode = "follower" };
        ServerStatus status = new() { Id = 1, Leader = 2, DataDir = "", Members = [follower, follower with { Id = 2 }] };
        var problem = Assert.Single(EnsembleRules.Check(status, joinObstacle: null, awaited: []));
        Assert.Equal("no-leader", problem.Code);
        status = status with { Members = [follower, follower with { Id = 2, Mode = "leader" }], FailuresSurvived = 0 };
        Assert.Empty(EnsembleRules.Check(status, joinObstacle: null, awaited: []));
    }

    [Theory]
    [InlineData("a:3", ":observer;CLIENTPORT\""), InlineData("", ":observer\"")]
    public void The_suggested_add_command_keeps_the_observer_role_and_has_a_client_port_only_if_members_do(string clients, string end)
    {
        var observer = new MemberStatus { Id = 4, PeerAddress = "a:1:2", ClientAddress = clients, IsObserver = true, IsConnected = true };
        var status = new ServerStatus { Id = 4, DataDir = "/data", Members = [observer with { Id = 1 }], IsConfiguredAsObserver = true };
        var problem = EnsembleRules.Check(status, joinObstacle: null, awaited: [])[0];
        Assert.EndsWith(end, problem.NextStep, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(4, true), InlineData(3, false)]
    public void A_missing_host_report_is_a_problem_unless_the_member_runs_an_older_release(uint format, bool isProblem)
    {
        MemberStatus member = new() { Id = 2, PeerAddress = "", ClientAddress = "", IsConnected = true, Mode = "follower" };
        ServerStatus status = new() { Id = 1, DataDir = "", Members = [member], Upgrade = new(3, 4, [], [new(2, 3, format)]) };
        Assert.Equal(isProblem, MemberRules.Check(member, status) is not null);
    }

    /// <summary>
    /// Member 1 is the leader, and members 2 and 3 cannot reach each other, so those two alone could not elect a successor.
    /// </summary>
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
        var status = new ServerStatus { Id = 1, Leader = 1, DataDir = "", Members = [.. members] };
        Assert.Equal(stops, ChangeRules.WouldLoseMajority(status, [leaving], joining == 0 ? [] : [joining]));
    }
}
