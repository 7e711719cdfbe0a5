using Quorate.Simulation;

namespace Quorate.Tests.Simulation;

/// <summary>
/// Tests when, and to which member, leadership is transferred if peer links are congested or lose packets. Member 1 is the initial leader.
/// </summary>
public class BadLinkTests
{
    private const string MovedToFirst = "at 3s ask leader moveLeadership 1";

    [Theory]
    [InlineData(2, 3), InlineData(3, 2)]
    public void A_leader_that_shuts_down_transfers_leadership_to_the_follower_with_lower_latency(int slow, int quick) =>
        Assert.Equal(quick, LeaderAt(9, Start(MovedToFirst, $"at 4s congest others -> {slow} for 9s by 40ms", "at 7s restart 1")));

    [Fact]
    public void A_leadership_transfer_prefers_a_slow_follower_to_an_unresponsive_one()
    {
        var world = Start(MovedToFirst, "at 4s congest others -> 3 for 9s by 20ms", "at 6.7s pause 2 for 1s", "at 7s transfer 1");
        Assert.Equal(3, LeaderAt(9, world));
    }

    [Theory]
    [InlineData(3, "congest others -> 1 for 60s by 40ms"), InlineData(5, "congest 1 -> others for 60s by 40ms")]
    [InlineData(3, "retransmit 1 | others for 60s 200000ppm"), InlineData(3, "retransmit others -> 1 for 60s 200000ppm")]
    public void A_leader_with_bad_links_hands_over_within_30_seconds_and_leads_again_when_they_heal(int members, string fault)
    {
        var world = Start($"members {members}", "priorities 1", $"at 10s {fault}");
        Assert.Equal(1, LeaderAt(10, world));
        Assert.NotEqual(1, LeaderAt(40, world));
        Assert.Equal(1, Assert.Single(world.Leader!.Server!.DegradedLinks).To);
        var term = world.Leader.Term;
        Assert.Equal(1, LeaderAt(115, world));
        Assert.Equal(term.Next, world.Leader.Term);
        Assert.Empty(world.Leader.Server!.DegradedLinks);
    }

    [Theory]
    [InlineData("at 10s congest 2 | others for 60s by 40ms")]
    [InlineData("at 10s congest 1 | others for 9s by 100ms")]
    [InlineData("at 10s congest 1 | others for 60s by 40ms\nat 10s congest 2 | 3 for 60s by 40ms")]
    [InlineData("at 10s congest 1 | others for 60s by 40ms\nat 10s kill 3 for 60s")]
    [InlineData("at 10s pause 1 for 70ms every 110ms")]
    [InlineData("zones 2\nlink 1 2 floor=40ms")]
    public void Leadership_does_not_move_for_brief_delays_or_problems_that_are_not_the_leaders_links(string lines)
    {
        var world = Start(MovedToFirst, lines);
        Assert.Equal(1, LeaderAt(10, world));
        var term = world.Leader!.Term;
        Assert.Equal(1, LeaderAt(50, world));
        Assert.Equal(term, world.Leader.Term);
    }

    [Fact]
    public void A_leader_with_one_congested_link_and_one_cut_link_transfers_leadership()
    {
        var world = Start(MovedToFirst, "at 10s congest 1 | 2 for 60s by 40ms", "at 10s cut 1 | 3 for 60s");
        Assert.Equal(1, LeaderAt(10, world));
        Assert.Equal(2, LeaderAt(45, world));
    }

    [Fact]
    public void A_bad_link_between_followers_is_reported()
    {
        var world = Start(MovedToFirst, "at 10s congest 2 -> 3 for 60s by 40ms");
        Assert.Equal(1, LeaderAt(40, world));
        Assert.Equal([3, 2], world.Members.SelectMany(static member => member.Server!.DegradedLinks).Select(static link => link.To));
    }

    private static World Start(params string[] lines)
    {
        var world = new World(ScenarioText.Parse($"storm 120s\n{string.Join('\n', lines)}"));
        world.Start();
        return world;
    }

    private static int LeaderAt(int seconds, World world)
    {
        Assert.True(world.RunUntil(new(seconds * TimeSpan.TicksPerSecond)), world.Checkers.Violation?.Text);
        return world.Leader!.Id.Value;
    }
}
