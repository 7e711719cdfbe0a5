using CsCheck;
using Quorate.Kernel;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Members;

/// <summary>Tests that the cluster status report and the metrics reflect the actual health of the members.</summary>
public class EnsembleReportTests
{
    private static readonly TimeSpan SyncTimeout = 10 * new Settings().ElectionTimeout;

    [Fact]
    public void The_cluster_survives_exactly_as_many_member_failures_as_its_status_report_predicts() =>
        Gen.Select(Gen.Int[3, 5], Gen.Int[0, 1], Gen.Int[0, 2].Array[6]).Sample(
            static (voters, observers, fates) =>
            {
                var world = World(voters, observers);
                var working = Enumerable.Range(1, voters).ToList();
                for (var id = 2; id <= voters + observers; id++)
                    if (fates[id - 1] == 0)
                        Fail(id);
                if (Report(world, 1).FailuresSurvived is not { } survived)
                {
                    Assert.True(working.Count <= voters / 2);
                    return;
                }
                for (var failed = 0; failed <= survived; failed++)
                {
                    Assert.True(HasLeader());
                    Fail(working[0]);
                }
                Assert.False(HasLeader());

                void Fail(int id)
                {
                    if (fates[^id] == 0)
                        world.End(id, keeps: null);
                    else
                        world.Suspend(id);
                    working.Remove(id);
                }

                bool HasLeader()
                {
                    world.Run(4 * SyncTimeout);
                    return working.Exists(id => world[id].Server.Leads);
                }
            },
            iter: 20);

    [Fact]
    public void The_report_shows_no_fault_tolerance_if_the_followers_cannot_reach_each_other()
    {
        var world = World();
        Assert.Equal(1, Report(world, 1).FailuresSurvived);
        world[2].Step(InputKind.PeerDisconnected, 3, default);
        world[3].Step(InputKind.PeerDisconnected, 2, default);
        var report = Report(world, 1);
        Assert.Equal(0, report.FailuresSurvived);
        Assert.Equal([new ServerId(3)], report.Members[1].NotConnectedTo);
    }

    [Theory]
    [InlineData("23 24 25", 1)]
    [InlineData("25 35 45", 1)]
    [InlineData("23 45", 0)]
    [InlineData("23 24 25 34 35 45", 0)]
    public void Reported_fault_tolerance_accounts_for_missing_links_between_followers(string cuts, int survived)
    {
        var world = World(voters: 5);
        foreach (var cut in cuts.Split(' '))
        {
            var (one, other) = (cut[0] - '0', cut[1] - '0');
            world[one].Step(InputKind.PeerDisconnected, (ulong)other, default);
            world[other].Step(InputKind.PeerDisconnected, (ulong)one, default);
        }
        Assert.Equal(survived, Report(world, 1).FailuresSurvived);
    }

    [Fact]
    public void A_follower_whose_disk_hangs_is_reported_as_behind_and_not_synced()
    {
        var world = World();
        world.Connect("client", 1);
        world[3].IsDiskSlow = true;
        world.Client("client").Create("/a", "x");
        world.Run(2 * SyncTimeout);
        var report = Report(world, 2);
        Assert.Equal((0, "follower", true), (report.FailuresSurvived, report.Members[2].State?.Mode, report.Members[2].IsBehind));
        Assert.Equal(1, Metric(world[1], "synced_followers"));

        world[3].IsDiskSlow = false;
        world.Run(SyncTimeout / 2);
        Assert.Equal(1, Report(world, 2).FailuresSurvived);
    }

    [Fact]
    public void The_report_includes_a_members_host_description_unless_it_is_too_large()
    {
        var world = World();
        world[2].Step(InputKind.Operator, (ulong)OperatorRequest.DescribeHost, "disk"u8);
        world[3].Step(InputKind.Operator, (ulong)OperatorRequest.DescribeHost, new byte[(16 << 10) + 1]);
        Assert.Equal([0, 4, 0], Report(world, 1).Members.Select(static member => member.HostReport.Length));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Synced_followers_drops_when_a_voter_exits_or_freezes_despite_an_observer(bool isFrozen)
    {
        var world = World(observers: 1);
        Assert.Equal((2, 1), (Metric(world[1], "synced_followers"), Metric(world[1], "synced_observers")));
        if (isFrozen)
            world.Suspend(3);
        else
            world.End(3, keeps: null);
        world.Run(SyncTimeout);
        Assert.Equal((1, 1), (Metric(world[1], "synced_followers"), Metric(world[1], "synced_observers")));
    }

    [Fact]
    public void A_follower_that_is_always_one_write_behind_still_counts_in_synced_followers()
    {
        var world = World();
        world.Connect("client", 1);
        world.Client("client").Create("/a", "x");
        world.Settle();
        world[3].IsDiskSlow = true;
        for (var write = 0; write < 100; write++)
        {
            var earlier = world[3].Disk.Waiting;
            world.Client("client").Set("/a", "x");
            world.Run(SyncTimeout / 20);
            for (; earlier > 0; earlier--)
                world[3].FinishDisk();
            world.Settle();
            Assert.True(world[1].Server.Raft.FurthestBehind > 0);
            Assert.Equal(2, Metric(world[1], "synced_followers"));
        }
    }

    [Fact]
    public void Metrics_count_catch_ups_leader_losses_and_resumed_sessions()
    {
        var world = World();
        world.Connect("client", 1);
        world.Connect("client", 2);
        world.End(3, keeps: null);
        world.Restart(3);
        world.Run(SyncTimeout / 2);
        Assert.Equal((3, 0), (Metric(world[1], "diff_count"), Metric(world[1], "snap_count")));
        Assert.Equal((1, 1), (Metric(world[2], "connection_revalidate_count"), Metric(world[1], "revalidate_count")));
        var before = Metric(world[2], "looking_count");
        world.End(1, keeps: null);
        world.Run(SyncTimeout);
        Assert.Equal(before + 1, Metric(world[2], "looking_count"));
    }

    [Theory]
    [InlineData("server.5=member-5:2888:3888;2181")]
    [InlineData("server.4=member-4:2888:3888:participant;2181")]
    public void A_reconfig_that_makes_an_unreachable_server_a_voter_is_rejected(string line)
    {
        var replies = new List<string>();
        var world = new ServerWorld(3, 1, new(), new(), static (_, _) => { }, replies.Add);
        world.Elect(1);
        world.End(4, keeps: null);
        world.Connect("operator", 2, isOperator: true);
        world.Client("operator").Reconfig(line, leaving: null);
        world.Run(SyncTimeout / 2);
        Assert.Contains(replies, static reply => reply.Contains("NewConfigNoQuorum", StringComparison.Ordinal));
        Assert.Equal(1, Report(world, 1).FailuresSurvived);
    }

    [Fact]
    public void Members_that_have_never_started_are_not_reported_as_copies_of_one_data_directory()
    {
        var world = World();
        foreach (var id in (byte[])[4, 5])
            world.Replace(new(world, world.Settings with { Id = new(id) }));
        world.Connect("operator", 1, isOperator: true);
        world.Client("operator").Reconfig($"{ReconfigHelpers.Line(4, "observer")},{ReconfigHelpers.Line(5, "observer")}", leaving: null);
        world.Run(SyncTimeout);

        var members = Report(world, 1).Members;
        Assert.Equal(2, members.Count(static member => member.Member.Id.Value > 3));
        Assert.All(members, static member => Assert.Null(member.SharesDiskIdWith));
        Assert.Equal([false, false, false, true, true], members.Select(static member => member.HasNoDiskId));
    }

    [Fact]
    public void A_peers_host_report_survives_a_status_query_but_not_its_link()
    {
        var world = World();
        world[3].Step(InputKind.Operator, (ulong)OperatorRequest.DescribeHost, [7]);
        world[2].Step(InputKind.Operator, (ulong)OperatorRequest.AskHosts, [3]);
        world.Settle();
        world[2].Step(InputKind.Operator, (ulong)OperatorRequest.AskMembers, []);
        Assert.Equal([7], ReportOfThird());

        world.End(3, keeps: null);
        world.Restart(3);
        world.Run(SyncTimeout);
        Assert.Empty(ReportOfThird());

        byte[] ReportOfThird() => world[2].Server.PeerHosts.Single(static host => host.Id.Value == 3).Report;
    }

    [Fact]
    public void Asking_for_host_reports_keeps_the_responses_to_a_status_query()
    {
        var world = World();
        Assert.True(Report(world, 1).IsComplete);
        world.Suspend(2);
        world[1].Step(InputKind.Operator, (ulong)OperatorRequest.AskHosts, [2]);
        Assert.True(world[1].Server.ReportEnsemble().IsComplete);
    }

    private static ServerWorld World(int voters = 3, int observers = 0)
    {
        var world = new ServerWorld(voters, observers, new(), new(), static (_, _) => { }, static _ => { });
        world.Elect(1);
        return world;
    }

    private static EnsembleReport Report(ServerWorld world, int id)
    {
        world[id].Step(InputKind.Operator, (ulong)OperatorRequest.AskMembers, []);
        world.Settle();
        return world[id].Server.ReportEnsemble();
    }

    private static long Metric(ServerMember member, string name) =>
        Metrics.All.Zip(member.Server.ReadMetrics()).Single(row => row.First.Name == name).Second!.Number;
}
