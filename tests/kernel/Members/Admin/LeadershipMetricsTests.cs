using Quorate.Hosts.Memory;
using Quorate.Kernel;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Members;

/// <summary>Tests the metrics for elections, leader uptime and server mode (leader or standalone).</summary>
public class LeadershipMetricsTests
{
    [Fact]
    public void Members_count_elections_and_measure_the_time_without_a_leader()
    {
        using var trio = new MemoryTrio();
        trio.Until(trio.Agree);
        trio.Advance(TimeSpan.FromSeconds(5));
        var former = trio.Leader;
        var status = former.Server.Admin.Ensemble!.Value;
        Assert.Equal((3, former.Id), (status.Voters, status.Leader));
        Assert.InRange(status.LeaderUptime, TimeSpan.FromSeconds(5), TimeSpan.FromSeconds(6));
        Assert.All(trio.Members, static member => Assert.Equal(1, Elections(member).Count));

        former.Kill();
        trio.Until(() => trio.Members.Count(static member => !member.IsDown && member.State is ServerState.Serving) == 2
            && trio.Members.Any(static member => member.Leads));
        var leader = trio.Leader;
        Assert.NotEqual(former, leader);
        Assert.InRange(leader.Server.Admin.Ensemble!.Value.LeaderUptime, TimeSpan.Zero, TimeSpan.FromSeconds(2));
        foreach (var member in trio.Members.Where(static member => !member.IsDown))
        {
            Assert.Equal((2, leader.Id), (Elections(member).Count, member.Server.Admin.Ensemble!.Value.Leader));
            Assert.True(Elections(member).Max > TimeSpan.Zero);
        }
    }

    [Fact]
    public void A_single_member_cluster_reports_its_mode_as_leader_and_not_standalone()
    {
        using var trio = new MemoryTrio(settings: new() { Ensemble = [new(new(1), "member-1:2888:3888")] }, members: 1);
        var admin = trio.Leader.Server.Admin;
        Assert.Equal(("leader", 1), (admin.Mode, admin.Ensemble?.Voters));
    }

    [Fact]
    public void A_server_without_a_configured_member_list_reports_its_mode_as_standalone()
    {
        using var trio = new MemoryTrio(members: 1);
        Assert.Equal("standalone", trio.Leader.Server.Admin.Mode);
        Assert.Null(trio.Leader.Server.Admin.Ensemble);
    }

    private static LatencySummary Elections(MemoryMember member) => member.Server.Admin.Statistics.Elections.Summary();
}
