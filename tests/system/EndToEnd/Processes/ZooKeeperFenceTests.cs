using Quorate.Tests.Hosts.Clients;

namespace Quorate.Tests.EndToEnd.Processes;

/// <summary>
/// Tests client leases against a real ZooKeeper cluster. A ZooKeeper follower answers pings without consulting the leader, so it looks
/// healthy even after losing it. The client must therefore not extend a lease based on those ping replies.
/// </summary>
[Slow]
public sealed class ZooKeeperFenceTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_lease_held_through_a_leaderless_ZooKeeper_follower_expires_by_the_clients_clock()
    {
        Tools.NeedZooKeeper();
        await using var trio = Trio.OfZooKeeper();
        await trio.Start(Cancel);
        var leader = await trio.Leader(Cancel);
        var (follower, third) = (trio.Others(leader)[0], trio.Others(leader)[1]);
        await using var client = await QuorateSession.ConnectAsync(new QuorateOptions
        {
            ConnectionString = follower.Endpoint,
            SessionTimeout = TimeSpan.FromSeconds(10),
            ConnectTimeout = TimeSpan.FromSeconds(60),
        }, Cancel);
        Assert.False(client.ArePongsConfirmed);
        await using var election = client.Election("/master");
        var master = await election.AcquireLeadershipAsync(Cancel);
        var atFirst = master.Handle.Deadline;
        await trio.Until(() => master.Handle.Deadline > atFirst, "the fence moves on while all is well", Cancel);

        // Suspend the leader, and also the third member so that no new leader is elected. Any lease extension after this point could only
        // come from the follower's own replies, which would be a bug.
        leader.Signal(Signals.Stop);
        third.Signal(Signals.Stop);
        var stopped = client.Now;
        await master.CancellationToken.WhenFired();
        await master.Handle.Ended.WhenFired();
        Assert.Equal((LeaseEndReason.Fenced, false), (master.EndReason, master.MayAct));
        Assert.True(master.Handle.Deadline <= stopped + client.SessionTimeout, "What a follower alone has answered moved the fence on.");
        Assert.True(client.FenceAt <= stopped + client.SessionTimeout, "What a follower alone has answered moved the fence on.");
        leader.Signal(Signals.Continue);
        third.Signal(Signals.Continue);
    }
}
