using Quorate.Kernel;
using Quorate.Kernel.Frontend;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Members;

/// <summary>Tests recovery after an isolated leader has appended entries that the next leader then overwrites.</summary>
public class CutLogTests
{
    private readonly List<string> _answers = [];

    private ServerWorld World() =>
        new(3, 0, new() { ReconfigEnabled = true, SkipAcl = true }, new(), static (_, _) => { }, _answers.Add);

    [Fact]
    public void A_sync_at_a_reelected_leader_does_not_wait_for_entries_truncated_from_its_log()
    {
        var world = World();
        world.Elect(1);
        for (var i = 0; i < 50; i++)
            world.Connect($"silent-{i}", 1);
        // After half of their 30 s timeout, the sessions are recorded as silent in the log. Each ping below must therefore append an entry
        // that marks its session as active again.
        world.Run(TimeSpan.FromSeconds(20));
        world.Isolate(1);
        for (var i = 0; i < 50; i++)
        {
            world.Client($"silent-{i}").Ping();
            world.Client($"silent-{i}").Close();
        }
        var end = world[1].Server.LogEnd;
        world.Run(4 * world.Settings.ElectionTimeout);     // long enough for the other members to elect a new leader
        world.Heal();
        world.Run(2 * world.Settings.HeartbeatInterval);
        world.End(3, keeps: null);
        world[2].Step(InputKind.Operator, (ulong)OperatorRequest.TransferLeadership, default);
        world.Run(2 * world.Settings.HeartbeatInterval);
        Assert.True(world[1].Server.Leads);
        world.Connect("client", 1);
        world.Client("client").Sync();
        world.Run(world.Settings.HeartbeatInterval);
        Assert.True(world[1].Server.LogEnd < end);
        Assert.Single(_answers, static answer => answer.Contains("sync / Ok", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_reconfig_whose_entry_was_truncated_is_resubmitted_to_the_next_leader(bool clientStays)
    {
        var world = World();
        world.Elect(1);
        world.Connect("client", 1);
        world.Client("client").Reconfig(joining: null, leaving: "3");
        world.Settle(until: () => world[1].Server.Membership.IsJoint);
        world.Isolate(1);
        world.Settle();
        Assert.Empty(_answers);
        if (!clientStays)
            world.Client("client").Close();
        world.Run(4 * world.Settings.ElectionTimeout);     // long enough for the other members to elect a new leader
        world.Heal();
        world.Run(TimeSpan.FromSeconds(2));
        Assert.Equal(clientStays ? ["client <- reconfig 3 Ok"] : [], _answers.Select(static answer => answer.Split(" zxid")[0]));
        Assert.All(world.All, static member => Assert.Equal("1 2", member.Server.Membership.ToString()));
        // The proposals are equal in size only if the old leader resent the bare request, without the result that it had computed.
        Assert.Equal(LargestProposal(world[1]), LargestProposal(world[2]));
    }

    [Fact]
    public void A_crashed_member_that_is_readded_with_an_empty_disk_counts_toward_the_quorum()
    {
        var world = World();
        world.Elect(1);
        world.Connect("client", 1);
        world.End(3, keeps: static () => true);    // a power failure, so its peers do not see its connections close
        world.Run(4 * world.Settings.ElectionTimeout);
        world.Client("client").Reconfig(joining: null, leaving: "3");
        world.Run(world.Settings.ElectionTimeout);
        world.Client("client").Reconfig(joining: "server.3=member-3:2888:3888:participant;2181", leaving: null);
        world.Run(TimeSpan.FromSeconds(2));
        foreach (var (kind, number) in world[3].Disk.Files)
            world[3].Disk.Remove(kind, number);
        world.Restart(3);
        world.Run(TimeSpan.FromSeconds(2));
        world.End(2, keeps: static () => true);
        world.Client("client").Create("/x", "");   // committing this needs member 3
        world.Run(world.Settings.ElectionTimeout);
        Assert.Contains(_answers, static answer => answer.Contains("create /x Ok", StringComparison.Ordinal));
    }

    private static int LargestProposal(ServerMember leader) => leader.Server.Admin.Statistics.ProposalSize.Max;
}
