using Quorate.Kernel;

namespace Quorate.Tests.Consensus;

/// <summary>
/// Tests that followers track entry timestamps, so that a new leader does not mistake a clock jump for elapsed time and expire TTL znodes
/// early.
/// </summary>
public sealed class LeaderTimeTests
{
    [Fact]
    public void A_member_that_was_partitioned_during_a_clock_jump_detects_it_when_it_catches_up()
    {
        var time = new Kernel.Consensus.LeaderTime();
        var ttl = TimeSpan.FromHours(2);
        time.Observe(default, At(0).Wall, At(0).Instant);
        time.Observe(At(0).Wall, At(540).Wall, At(600).Instant);
        for (var minute = 600; minute <= 655; minute++)
            time.Observe(At(minute - 1).Wall, At(minute).Wall, At(655).Instant);
        Assert.False(time.ConfirmsAge(At(540).Wall, ttl, At(655).Wall, At(719)));
        Assert.True(time.ConfirmsAge(At(540).Wall, ttl, At(655).Wall, At(775)));

        static ClockReading At(int minute) => new(Instant.Origin + TimeSpan.FromMinutes(minute), new(minute * 60_000L));
    }

    [Fact]
    public void A_TTL_does_not_expire_early_because_the_previous_leaders_clock_was_behind()
    {
        var world = new RaftWorld(3);
        var leader = world.Elect(1);
        var ttl = TimeSpan.FromHours(2);
        var wrong = leader.Now with { Wall = new(leader.Now.Wall.Milliseconds - (long)ttl.TotalMilliseconds) };
        leader.Step(() =>
        {
            "a"u8.CopyTo(leader.Raft.BeginEntry(1, wrong));
            leader.Raft.Log.Seal();
        });
        world.Run(world.Settings.HeartbeatInterval * 2);
        var successor = world[2];
        Assert.Equal(wrong.Wall, successor.Raft.Log.LastTime);
        Assert.False(IsConfirmedAfter(TimeSpan.FromMinutes(1)));
        Assert.False(IsConfirmedAfter(ttl - TimeSpan.FromMinutes(1)));
        Assert.True(IsConfirmedAfter(ttl + TimeSpan.FromMinutes(1)));

        bool IsConfirmedAfter(TimeSpan span)
        {
            var now = new ClockReading(successor.Now.Instant + span, new(successor.Now.Wall.Milliseconds + (long)span.TotalMilliseconds));
            return successor.Raft.Time.ConfirmsAge(wrong.Wall, ttl, successor.Raft.Log.LastTime, now);
        }
    }
}
