using System.Text;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Members;

/// <summary>
/// Tests every result that a reconfig request can return, and the contents of /zookeeper/config (kernel/docs/semantics.md#reconfig).
/// </summary>
public class ReconfigTests
{
    private static ErrorCode Answer(
        MemoryTrio trio, string? joining = null, string? leaving = null, string? members = null, long version = -1)
    {
        var client = trio.Operator(trio.Follower);
        return (ErrorCode)client.Await(client.BeginReconfig(joining, leaving, members, version)).Error;
    }

    [Fact]
    public void Reconfig_is_refused_while_it_is_disabled()
    {
        using var trio = new MemoryTrio(settings: ReconfigHelpers.Settings with { ReconfigEnabled = false });
        Assert.Equal(ErrorCode.ReconfigDisabled, Answer(trio, leaving: "3"));
    }

    [Fact]
    public void A_standalone_server_refuses_reconfig()
    {
        using var trio = new MemoryTrio(settings: ReconfigHelpers.Settings, members: 1);
        var client = trio.Operator(trio.Leader);
        var before = client.Await(client.BeginSync()).Zxid;
        var reply = client.Await(client.BeginReconfig(ReconfigHelpers.Line(2)));
        Assert.Equal((ErrorCode.Unimplemented, before + 1), ((ErrorCode)reply.Error, reply.Zxid));
    }

    [Theory]
    [InlineData(null, "2,3", null)]                                          // only one voter would be left
    [InlineData("server.2=member-2:2888:3888:observer;2181", "3", null)]     // only one voter would be left
    [InlineData("server.4=member-4:2888;2181", null, null)]                  // no election port
    [InlineData("server.4=member-4:2888:3888;", null, null)]                 // an empty client port
    [InlineData("server.4=member-4:2888:3888:king;2181", null, null)]        // an unknown role
    [InlineData("server.4=member-1:2888:3888;2181", null, null)]             // member 1 already has this address
    [InlineData("server.300=member-4:2888:3888;2181", null, null)]           // the id is out of range
    [InlineData("member-4", null, null)]                                     // not a server line
    [InlineData(null, null, "server.1=member-1:2888:3888;2181")]             // only one voter
    [InlineData(null, null, "group.1=1:2:3")]                                // hierarchical quorums are not supported
    public void A_reconfig_to_an_invalid_membership_fails_with_BadArguments(string? joining, string? leaving, string? members)
    {
        using var trio = new MemoryTrio(settings: ReconfigHelpers.Settings);
        Assert.Equal(ErrorCode.BadArguments, Answer(trio, joining, leaving, members));
        Assert.Equal("1 2 3", trio.Leader.Server.Membership.ToString());
    }

    [Theory]
    [InlineData("server.x=member-4:2888:3888;2181", null)]
    [InlineData(null, "x")]
    public void A_reconfig_with_a_non_numeric_server_id_fails_with_MarshallingError(string? joining, string? leaving)
    {
        using var trio = new MemoryTrio(settings: ReconfigHelpers.Settings);
        Assert.Equal(ErrorCode.MarshallingError, Answer(trio, joining, leaving));
    }

    [Fact]
    public void A_reconfig_with_the_wrong_config_version_fails_with_BadVersion()
    {
        using var trio = new MemoryTrio(settings: ReconfigHelpers.Settings);
        var version = Convert.ToInt64(trio.Configuration(trio.Follower)[^1]["version=".Length..], 16);
        Assert.Equal(ErrorCode.BadVersion, Answer(trio, leaving: "3", version: version + 1));
        Assert.Equal(ErrorCode.Ok, Answer(trio, ReconfigHelpers.Line(3), version: version));
        Assert.Equal(ErrorCode.BadVersion, Answer(trio, leaving: "3", version: version));
    }

    [Fact]
    public void Reconfig_requires_write_permission_on_the_config_znode_unless_ACLs_are_skipped()
    {
        using var trio = new MemoryTrio(settings: ReconfigHelpers.Settings);
        var client = trio.Connect(trio.Follower);
        foreach (var leaving in (string[])["3", "x", "1,2,3"])
            Assert.Equal(ErrorCode.NoAuth, (ErrorCode)client.Await(client.BeginReconfig(leaving: leaving)).Error);
        Assert.Equal(ErrorCode.NoAuth, (ErrorCode)client.Await(client.BeginReconfig(leaving: "3", version: 1)).Error);
        Assert.Equal("1 2 3", trio.Leader.Server.Membership.ToString());
        using var open = new MemoryTrio(settings: ReconfigHelpers.Settings with { SkipAcl = true });
        var anonymous = open.Connect(open.Follower);
        Assert.Equal(ErrorCode.Ok, (ErrorCode)anonymous.Await(anonymous.BeginReconfig(leaving: "3")).Error);
    }

    [Fact]
    public void With_ClosedRoot_set_only_the_superuser_may_reconfig_even_if_ACLs_are_skipped()
    {
        using var trio = new MemoryTrio(settings: ReconfigHelpers.Settings with { SkipAcl = true, ClosedRoot = true });
        var client = trio.Connect(trio.Follower);
        Assert.Equal(ErrorCode.NoAuth, (ErrorCode)client.Await(client.BeginReconfig(leaving: "3")).Error);
        Assert.Equal(ErrorCode.Ok, Answer(trio, leaving: "3"));
    }

    [Fact]
    public void Unreachable_voters_can_be_added_only_if_the_running_voters_remain_a_majority()
    {
        using var trio = new MemoryTrio(settings: ReconfigHelpers.Settings);
        Assert.Equal(
            ErrorCode.NewConfigNoQuorum, Answer(trio, string.Join(',', Enumerable.Range(4, 3).Select(id => ReconfigHelpers.Line(id)))));
        Assert.Equal(ErrorCode.Ok, Answer(trio, $"{ReconfigHelpers.Line(4)},{ReconfigHelpers.Line(5)}"));
        Assert.Equal("1 2 3 4 5", trio.Leader.Server.Membership.ToString());
    }

    [Fact]
    public void A_reconfig_is_rejected_if_a_majority_of_the_new_voters_is_down()
    {
        using var trio = new MemoryTrio(settings: ReconfigHelpers.Settings, members: 5);
        var (leader, down) = (trio.Leader, trio.Members.Where(member => !member.Leads).Take(2).ToArray());
        foreach (var member in down)
            member.Kill();
        var stays = string.Join(',', down.Append(leader).Select(member => ReconfigHelpers.Line(member.Id.Value)));
        Assert.Equal(ErrorCode.NewConfigNoQuorum, Answer(trio, members: stays));
    }

    [Fact]
    public void A_second_concurrent_reconfig_fails_with_ReconfigInProgress()
    {
        using var trio = new MemoryTrio(settings: ReconfigHelpers.Settings);
        var (first, second) = (trio.Operator(trio.Follower), trio.Operator(trio.OtherFollower));
        var waits = first.BeginReconfig(string.Join(',', Enumerable.Range(4, 3).Select(id => ReconfigHelpers.Line(id))));
        trio.Advance(TimeSpan.FromMilliseconds(50));
        Assert.Equal(ErrorCode.ReconfigInProgress, (ErrorCode)second.Await(second.BeginReconfig(leaving: "3")).Error);
        Assert.Null(first.Find(waits));
        Assert.Equal(ErrorCode.NewConfigNoQuorum, (ErrorCode)first.Await(waits).Error);
    }

    [Fact]
    public void The_reconfig_reply_and_the_config_znode_show_the_new_members_with_the_zxid_as_version()
    {
        using var trio = new MemoryTrio(settings: ReconfigHelpers.Settings);
        Assert.Equal(
            ["server.1=member-1:2888:3888:participant", "server.2=member-2:2888:3888:participant",
                "server.3=member-3:2888:3888:participant",
                $"version={trio.Leader.Server.Term.Value:x}00000000"],
            trio.Configuration(trio.Follower));
        var client = trio.Operator(trio.Follower);
        var before = client.Await(client.BeginSync()).Zxid;
        var reply = client.Await(client.BeginReconfig(ReconfigHelpers.Line(2), leaving: "3"));
        var text = Encoding.UTF8.GetString(reply.Data);
        Assert.Equal(
            $"server.1=member-1:2888:3888:participant\nserver.2=member-2:2888:3888:participant\nversion={before + 1:x}", text);
        Assert.Equal(text, Encoding.UTF8.GetString(client.Await(client.BeginGet(ReconfigHelpers.Config)).Data));
    }

    [Fact]
    public void A_reconfig_fires_watches_on_the_config_znode_at_every_member()
    {
        using var trio = new MemoryTrio(settings: ReconfigHelpers.Settings);
        var watchers = trio.Members.Select(member => trio.Connect(member)).ToArray();
        foreach (var watcher in watchers)
            watcher.Await(watcher.BeginGet(ReconfigHelpers.Config, watch: true));
        Assert.Equal(ErrorCode.Ok, Answer(trio, ReconfigHelpers.Line(2)));
        Assert.All(watchers, watcher => Assert.Equal([ReconfigHelpers.Config], watcher.Events));
    }

    [Fact]
    public void The_content_of_the_config_znode_is_accepted_as_a_new_configuration()
    {
        using var trio = new MemoryTrio(settings: ReconfigHelpers.Settings);
        Assert.Equal(ErrorCode.Ok,
            Answer(trio, members: string.Join(',', ReconfigHelpers.Line(1), ReconfigHelpers.Line(2), ReconfigHelpers.Line(3, "observer"))));
        var text = string.Join('\n', trio.Configuration(trio.Leader));
        Assert.Contains("server.3=member-3:2888:3888:observer;0.0.0.0:2181", text, StringComparison.Ordinal);
        Assert.Equal(ErrorCode.Ok, Answer(trio, members: text));
    }

    [Fact]
    public void Later_requests_of_a_session_are_answered_after_its_reconfig()
    {
        using var trio = new MemoryTrio(settings: ReconfigHelpers.Settings);
        var client = trio.Operator(trio.Follower);
        int[] asked =
            [client.BeginCreate("/before"), client.BeginReconfig(leaving: "3"), client.BeginCreate("/behind"), client.BeginGet("/behind")];
        var replies = asked.Select(client.Await).ToArray();
        Assert.All(replies, reply => Assert.Equal(0, reply.Error));
        Assert.Equal(replies.Select(reply => reply.Zxid).Order(), replies.Select(reply => reply.Zxid));
    }
}
