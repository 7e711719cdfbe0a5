using Quorate.Kernel;
using Quorate.Kernel.Consensus;

namespace Quorate.Tests.Consensus;

/// <summary>
/// Tests how Raft copes with slow members: election timeouts adapt, and a leader whose process stalls repeatedly transfers leadership.
/// </summary>
public class SlowMemberTests
{
    private static readonly Settings Settings = new();

    [Fact]
    public void A_leader_that_stalls_repeatedly_transfers_leadership_to_a_healthy_member()
    {
        var world = new RaftWorld(3);
        world.Elect(1);
        PauseRepeatedly(world, seconds: 10, static member => member.Id.Value is 1 or 2);
        Assert.Equal(3, world.Leader.Id.Value);
        Assert.Contains(world[1].LogLines, static note => note.StartsWith("This member keeps stalling", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public void A_member_that_cannot_apply_entries_starts_no_election_after_its_pre_vote(bool cannotApply)
    {
        var world = new RaftWorld(3);
        world.Settle();
        var term = world[1].Raft.Term;
        while (world.Frames.Count == 0)
        {
            world.Pass(Settings.HeartbeatInterval);
            world.Tick();
        }

        foreach (var member in world.All)
            member.Raft.CannotApply = cannotApply;
        world.Settle();

        Assert.Equal(cannotApply, world.All.All(member => member.Raft.Term == term));
    }

    [Fact]
    public void A_leader_that_stalls_because_of_bulk_writers_keeps_its_leadership()
    {
        var world = new RaftWorld(3);
        world.Elect(1).Raft.IsSaturated = true;
        PauseRepeatedly(world, seconds: 10, static member => member.Id.Value == 1);
        Assert.Equal(1, world.Leader.Id.Value);
    }

    [Fact]
    public void A_duplicate_vote_request_does_not_increase_the_adaptive_election_timeout()
    {
        var voter = new RaftWorld(3)[2];
        var (term, body) = (voter.Raft.Term.Next, new byte[VoteRequest.Bytes]);
        new VoteRequest(term, voter.Raft.Log.Last, voter.Raft.Log.LastTerm, Forced: false).Write(body);
        for (var copies = 0; copies < 2; copies++)
            voter.Receive(new(1), RaftWorld.Frame(PeerKind.Vote, new(1), term, body));
        Assert.Equal((new ServerId(1), Settings.ElectionTimeout), (voter.Raft.VotedFor, voter.Raft.ElectionTimeout));
    }

    [Fact]
    public void A_single_process_pause_does_not_trigger_a_leadership_transfer()
    {
        var world = new RaftWorld(3);
        var term = world.Elect(1).Raft.Term;
        Late(world[1], TimeSpan.FromSeconds(3));
        PauseRepeatedly(world, seconds: 10, static _ => false);
        Assert.Equal((1, term), (world.Leader.Id.Value, world.Leader.Raft.Term));
    }

    [Fact]
    public void The_leader_keeps_its_leadership_if_all_members_stall()
    {
        var world = new RaftWorld(3);
        var term = world.Elect(1).Raft.Term;
        PauseRepeatedly(world, seconds: 60, static _ => true);
        Assert.Equal((1, term), (world.Leader.Id.Value, world.Leader.Raft.Term));
    }

    /// <summary>If the load of leading makes any member stall, leadership must not keep bouncing between them.</summary>
    [Fact]
    public void Leadership_transfers_back_off_if_every_leader_stalls()
    {
        var world = new RaftWorld(3);
        var first = world.Elect(1).Raft.Term.Value;
        PauseRepeatedly(world, seconds: 600, static member => member.Raft.Role == Role.Leader);
        Assert.InRange(world.Leader.Raft.Term.Value, first + 1, first + 20);
        var before = world.Leader.Raft.Term.Value;
        PauseRepeatedly(world, seconds: 600, static member => member.Raft.Role == Role.Leader);
        Assert.InRange(world.Leader.Raft.Term.Value, before, before + 6);
    }

    [Fact]
    public void Entries_in_transit_on_a_slow_link_are_not_sent_again()
    {
        var world = new RaftWorld(3);
        var leader = world.Elect(1);
        world.Hold(2, 1);
        world.Run(4 * Settings.HeartbeatInterval);
        leader.Propose("a");
        foreach (var answer in world.Frames.FindAll(static flight => flight.From.Value == 2))
            world.Deliver(answer);
        Assert.Single(world.Frames, static flight => flight.To.Value == 2 && PeerCodec.KindOf(flight.Frame) == PeerKind.Append);
        world.Frames.Clear();
        world.Heal();
        world.Run(3 * Settings.HeartbeatInterval);
        Assert.Contains("a", world[2].Applied);   // entries that are really lost are sent again
    }

    [Fact]
    public void A_leader_does_not_step_down_when_follower_disks_slow_down_gradually()
    {
        var world = new RaftWorld(3);
        var term = world.Elect(1).Raft.Term;
        foreach (var timeouts in (double[])[1.5, 3, 6])
            StallFollowers(world, timeouts * Settings.ElectionTimeout);
        Assert.Equal(term, world.Leader.Raft.Term);
    }

    [Fact]
    public void A_leader_that_steps_down_because_commits_stalled_doubles_its_election_timeout()
    {
        var world = new RaftWorld(3);
        var leader = world.Elect(1);
        StallFollowers(world, Raft.SlowDiskTimeout + 2.1 * Settings.ElectionTimeout);
        Assert.Equal((Role.Follower, 2 * Settings.ElectionTimeout), (leader.Raft.Role, leader.Raft.ElectionTimeout));
    }

    [Theory]
    [InlineData(2)]
    [InlineData(4)]
    public void The_successor_of_a_removed_leader_takes_over_as_soon_as_it_has_applied_the_change(int members)
    {
        var world = new RaftWorld(members);
        var leader = world.Elect(1);
        foreach (var member in world.All)
            member.IsApplySlow = member != leader;
        leader.Propose(leader.Raft.Membership.EnterJoint(new(RaftWorld.Members(2, members - 1), [])));
        world.Settle();
        Assert.False(world.HasLeader);
        foreach (var member in world.All)
            member.IsApplySlow = false;
        world.Run(TimeSpan.FromMilliseconds(1));
        Assert.True(world.HasLeader);
    }

    /// <summary>
    /// The adaptive election timeouts must stay close. Otherwise the leader would step down while its followers still trust it, or keep
    /// leading long after they have timed out.
    /// </summary>
    [Fact]
    public void Network_delays_raise_the_election_timeouts_of_leader_and_followers_together()
    {
        var world = new RaftWorld(3);
        var leader = world.Elect(1);
        var term = leader.Raft.Term;
        for (var i = 0; i < 20; i++)
        {
            foreach (var (from, to) in ((int, int)[])[(1, 2), (1, 3), (2, 1), (3, 1)])
                world.Hold(from, to);
            world.Run(TimeSpan.FromMilliseconds(350));
            world.Heal();
            world.Run(TimeSpan.FromMilliseconds(50));
        }
        Assert.Equal((Role.Leader, term), (leader.Raft.Role, leader.Raft.Term));
        Assert.InRange(leader.Raft.ElectionTimeout, 2 * Settings.ElectionTimeout, Settings.ElectionTimeoutMax);
        Assert.All(world.All, member =>
            Assert.InRange(member.Raft.ElectionTimeout, leader.Raft.ElectionTimeout, 3 * leader.Raft.ElectionTimeout / 2));

        world.Run(100 * Settings.ElectionTimeout);
        Assert.All(world.All, static member => Assert.Equal(Settings.ElectionTimeout, member.Raft.ElectionTimeout));
    }

    [Fact]
    public void An_adaptive_timeout_is_never_below_the_configured_one_and_has_a_maximum()
    {
        var (timeout, now) = (new AdaptiveTimeout(Settings), Instant.Origin + TimeSpan.FromHours(1));
        timeout.ObserveSilence(Settings.HeartbeatInterval, now);
        timeout.ObserveFlush(TimeSpan.FromMilliseconds(10), now);
        Assert.Equal(Settings.ElectionTimeout, timeout.Value);
        timeout.ObserveSilence(TimeSpan.FromHours(1), now);
        Assert.Equal(2 * Settings.ElectionTimeout, timeout.Value);
        timeout.ObserveFlush(TimeSpan.FromMilliseconds(300), now);
        Assert.Equal(TimeSpan.FromMilliseconds(1200), timeout.Value);
        for (var i = 0; i < 10; i++)
            timeout.ObserveFailure(now);
        Assert.Equal(Settings.ElectionTimeoutMax, timeout.Value);
        for (var seconds = 1; seconds < 15; seconds++)
            timeout.ObserveSilence(Settings.HeartbeatInterval, now + TimeSpan.FromSeconds(seconds));
        Assert.Equal(Settings.ElectionTimeoutMax, timeout.Value);
        for (var seconds = 15; seconds < 40; seconds++)
            timeout.ObserveSilence(Settings.HeartbeatInterval, now + TimeSpan.FromSeconds(seconds));
        Assert.Equal(Settings.ElectionTimeout, timeout.Value);
    }

    /// <summary>
    /// Runs for the given number of seconds. Every 400 ms, it reports a process pause to each member selected by <paramref name="isLate"/>,
    /// as if that member had woken up 250 ms late.
    /// </summary>
    private static void PauseRepeatedly(RaftWorld world, int seconds, Func<RaftMember, bool> isLate)
    {
        for (var end = world.Now + TimeSpan.FromSeconds(seconds); world.Now < end;)
        {
            world.Run(TimeSpan.FromMilliseconds(400));
            foreach (var member in world.All.Where(isLate))
                Late(member, TimeSpan.FromMilliseconds(250));
        }
    }

    private static void StallFollowers(RaftWorld world, TimeSpan span)
    {
        world[2].IsDiskSlow = world[3].IsDiskSlow = true;
        Assert.True(world[1].Propose("a"));
        world.Run(span);
        world[2].IsDiskSlow = world[3].IsDiskSlow = false;
        world.Settle();
    }

    private static void Late(RaftMember member, TimeSpan lateness) =>
        member.Raft.RecordHostPause(lateness, member.Now.Instant + -(lateness + Settings.HeartbeatInterval), member.Now);
}
