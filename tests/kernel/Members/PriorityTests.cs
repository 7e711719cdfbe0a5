using Quorate.Kernel;
using Quorate.Kernel.Consensus;
using Quorate.Tests.Kits;
using static Quorate.Tests.Kits.Zones;

namespace Quorate.Tests.Members;

/// <summary>
/// Tests that leadership moves to the healthy voter with the highest configured priority. Member 3, which is far from the others, is the
/// initial leader.
/// </summary>
public class PriorityTests
{
    [Theory]
    [InlineData(new[] { 1, 0, 0 }, new[] { 1 })]
    [InlineData(new[] { 1, 7, 0 }, new[] { 2 })]
    [InlineData(new[] { 2, 2, 1 }, new[] { 1 })]
    [InlineData(new[] { 1, 0, 0, 2, 0 }, new[] { 4 })]
    [InlineData(new[] { 2, 2, 2 }, new int[0])]
    [InlineData(new[] { 0, 1, 2 }, new int[0])]
    public void Leadership_moves_directly_to_the_highest_priority_member_and_stays_there(int[] priorities, int[] leaders)
    {
        var zones = new Zones(priorities);
        zones.Run(4 * Second);
        Assert.Empty(zones.Leaders);
        zones.Run(2 * Second);
        Assert.Equal(leaders, zones.Leaders);
        zones.Run(20 * Second);
        Assert.Equal(leaders, zones.Leaders);
    }

    [Fact]
    public void All_writes_succeed_during_a_transfer_of_leadership_to_a_higher_priority_member()
    {
        var (zones, written) = (new Zones([1, 0, 0]), 0);
        zones.World.Connect("writer", 2);
        zones.Replied = line => written += line.Contains("set / Ok", StringComparison.Ordinal) ? 1 : 0;
        for (var i = 0; i < 350; i++)
        {
            zones.World.Client("writer").Set("/", "");
            zones.Run(Second / 50);
        }
        zones.Run(Second);
        Assert.Equal([1], zones.Leaders);
        Assert.Equal(350, written);
    }

    [Fact]
    public void A_high_priority_observer_becomes_leader_only_after_it_is_promoted_to_voter()
    {
        var zones = new Zones([0, 0, 0, 1], observers: 1, new() { ReconfigEnabled = true, SkipAcl = true });
        zones.World.Connect("operator", 3);
        zones.Run(12 * Second);
        Assert.Equal(0, zones.Transfers);
        zones.World.Client("operator").Reconfig("server.4=member-4:2888:3888:participant;2181", null);
        zones.Until(() => zones.Leader == 4);
    }

    [Theory]
    [InlineData("disk")]
    [InlineData("entries")]
    [InlineData("pauses")]
    [InlineData("link to the leader")]
    [InlineData("link to a voter")]
    public void A_high_priority_member_becomes_leader_only_after_it_has_recovered_from_a_fault(string fault)
    {
        var zones = new Zones([1, 0, 0]);
        var (world, isFaulty) = (zones.World, true);
        world.Connect("writer", 3);
        world[1].IsDiskSlow = fault == "disk";
        zones.Fate = (flight, kind) =>
            isFaulty && fault == "entries" && flight.To.Value == 1 && kind == PeerKind.Append ? null : TimeSpan.Zero;
        if (fault == "link to a voter")
            zones.Link(1, 2, isUp: false);
        for (var i = 0; i < 20; i++)
        {
            world.Client("writer").Set("/", "");
            if (fault == "link to the leader" && i % 4 == 0)
            {
                zones.Link(1, 3, isUp: false);
                zones.Link(1, 3, isUp: true);
            }
            if (fault == "pauses")
                world[1].Ahead += 0.7 * Second;
            zones.Run(Second);
        }
        Assert.Equal(0, zones.Transfers);
        (world[1].IsDiskSlow, isFaulty) = (false, false);
        zones.Link(1, 2, isUp: true);
        zones.Until(() => zones.Leader == 1);
    }

    [Fact]
    public void A_high_priority_member_with_a_corrupt_log_becomes_leader_only_after_its_log_is_repaired()
    {
        var zones = new Zones([1, 0, 0]);
        zones.World.Connect("writer", 3);
        zones.World.Client("writer").Create("/lost", "");
        zones.Run(Second);
        zones.World.End(1, keeps: null);
        zones.World[1].Rot("/lost");
        zones.Fate = static (flight, kind) =>
            flight.To.Value == 1 && kind is PeerKind.Append or PeerKind.RepairEntries ? null : TimeSpan.Zero;
        zones.World.Restart(1);
        zones.Run(12 * Second);
        Assert.False(zones.World[1].Server.Raft.IsIntact);
        Assert.Equal(0, zones.Transfers);
        zones.Fate = static (_, _) => TimeSpan.Zero;
        zones.Until(() => zones.Leader == 1);
    }

    [Fact]
    public void Leadership_moves_to_the_next_highest_priority_if_the_highest_priority_voter_is_down()
    {
        var zones = new Zones([1, 2, 0]);
        zones.World.End(2, keeps: null);
        zones.Run(7 * Second);
        Assert.Equal([1], zones.Leaders);
    }

    [Fact]
    public void Leaders_back_off_from_transferring_leadership_to_a_member_that_cannot_win_the_election()
    {
        var zones = new Zones([1, 0, 0])
        {
            Fate = static (flight, kind) => flight.From.Value == 1 && kind is PeerKind.Vote or PeerKind.PreVote ? null : TimeSpan.Zero,
        };
        zones.Run(200 * Second);
        // With exponential backoff, each of the other two members retries as leader after 5, 10, 20, 40 and 80 s. Without backoff there
        // would be about 25 transfers.
        Assert.InRange(zones.Transfers, 4, 9);
    }

    [Fact]
    public void Leaders_back_off_from_transferring_leadership_to_a_member_that_crashes_whenever_it_leads()
    {
        var zones = new Zones([1, 0, 0]);
        for (var end = zones.World.Now + 200 * Second; zones.World.Now < end; zones.Run(Second))
            if (zones.Leader == 1)
            {
                zones.World.End(1, keeps: null);
                zones.World.Restart(1);
                zones.World[1].IsDiskSlow = true;
                zones.Until(() => zones.Leader > 1);
                zones.World[1].IsDiskSlow = false;
            }
        Assert.InRange(zones.Transfers, 4, 9);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void A_manual_leadership_transfer_overrides_priorities_for_ten_minutes(int through)
    {
        var settings = new Settings { HeartbeatInterval = Second / 2, ElectionTimeout = 2 * Second, LeaderlessTimeout = 8 * Second };
        var zones = new Zones([1, 0, 0], settings: settings);
        zones.Until(() => zones.Leader == 1);
        zones.Run(Second);
        zones.World[through].Step(InputKind.Operator, (ulong)OperatorRequest.MoveLeadership, [3]);
        zones.Run(598 * Second);
        Assert.Equal([1, 3], zones.Leaders);
        zones.Run(5 * Second);
        Assert.Equal([1, 3, 1], zones.Leaders);
    }

    [Fact]
    public void A_manual_transfer_does_not_override_priorities_when_its_target_is_reelected_later()
    {
        var zones = new Zones([1, 0, 0]);
        zones.World[3].Step(InputKind.Operator, (ulong)OperatorRequest.MoveLeadership, [2]);
        zones.Until(() => zones.Leader == 2);
        zones.Run(Second);
        zones.World[2].Step(InputKind.Operator, (ulong)OperatorRequest.MoveLeadership, [3]);
        zones.Until(() => zones.Leader == 3);
        zones.Run(Second);
        zones.Fate = static (flight, kind) => flight.From.Value == 1 && kind is PeerKind.Vote or PeerKind.PreVote ? null : TimeSpan.Zero;
        zones.World.End(3, keeps: null);
        zones.Until(() => zones.Leader == 2);
        zones.Fate = static (_, _) => TimeSpan.Zero;
        zones.Run(7 * Second);
        Assert.Equal([2, 3, 2, 1], zones.Leaders);
    }

    [Fact]
    public void A_leader_that_shuts_down_transfers_leadership_to_the_next_priority_and_does_not_get_it_back()
    {
        var zones = new Zones([3, 0, 1]);
        zones.Until(() => zones.Leader == 1);
        zones.Run(Second);
        zones.World[1].Step(InputKind.Operator, (ulong)OperatorRequest.Stop, default);
        zones.Run(15 * Second);
        Assert.Equal([1, 3], zones.Leaders);
    }

    [Theory]
    [InlineData(0, 3)]
    [InlineData(1, 2)]
    public void The_higher_priority_wins_when_two_members_campaign_simultaneously(int priority, int winner)
    {
        var zones = new Zones([2, priority, 0]);
        zones.Until(() => zones.Leader == 1);
        zones.Run(Second);
        // Delay the pre-vote messages, so that the two candidates' requests are in flight at the same time.
        zones.Fate = static (_, kind) => kind is PeerKind.PreVote or PeerKind.PreVoteResponse ? Second / 20 : TimeSpan.Zero;
        zones.World.End(1, keeps: null);
        zones.Until(() => zones.Leader != 0);
        Assert.Equal(winner, zones.Leader);
    }
}
