using Quorate.Kernel;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Members;

/// <summary>
/// Tests guarantees of the design that can only be observed in a multi-member cluster, such as exactly-once writes across a leader change.
/// </summary>
public class DesignRuleTests
{
    [Fact]
    public void Installing_a_snapshot_closes_client_connections_so_that_no_watch_misses_a_change()
    {
        using var trio = new MemoryTrio(Small, new() { SnapshotEveryEntries = 20, SnapshotsKept = 1, SegmentBytes = 4 << 10 });
        var behind = trio.Follower;
        var watcher = trio.Connect(behind);
        var creator = trio.Connect(trio.Leader);
        creator.Await(creator.BeginCreate("/x"));
        var seen = watcher.Await(watcher.BeginSync());
        Assert.Equal(0, watcher.Await(watcher.BeginGet("/x", watch: true)).Error);

        trio.Ensemble.Partition(behind.Id.Value);
        creator.Await(creator.BeginSet("/x", "changed"));
        for (var i = 0; i < 1000; i++)
            creator.Await(creator.BeginCreate($"/filler-{i}"));
        trio.Ensemble.Heal();
        trio.Until(trio.Agree);

        // The leader had compacted the entries that the follower missed, so the follower installed a snapshot and disconnected its clients.
        Assert.True(watcher.IsClosed);
        Assert.DoesNotContain("/x", watcher.Events);
        watcher.Reconnect(behind);
        trio.Until(() => watcher.IsConnected);
        Assert.NotEqual(0, watcher.Session);
        watcher.BeginSetWatches(seen.Zxid, "/x");
        trio.Until(() => watcher.Events.Contains("/x"));
    }

    [Fact]
    public void A_session_request_resent_after_a_leader_change_creates_only_one_session()
    {
        using var trio = new MemoryTrio();
        var (leader, origin, third) = (trio.Leader, trio.Follower, trio.OtherFollower);
        origin.HangDisk();
        third.HangDisk();
        // The entry that creates the session reaches every member, but cannot commit while two of the three disks hang.
        var client = trio.Connect(origin);
        trio.Advance(TimeSpan.FromMilliseconds(50));
        Assert.False(client.IsConnected);
        leader.Kill();
        origin.ReleaseDisk();
        third.ReleaseDisk();
        trio.Until(() => client.IsConnected);              // the client's member resends the session request to the new leader
        trio.Advance(TimeSpan.FromSeconds(2));
        Assert.Equal(1, trio.Leader.Server.SessionCount);
        Assert.Equal(0, client.Await(client.BeginCreate("/mine", flags: 1)).Error);
    }

    [Fact]
    public void Writes_resent_after_a_leader_change_are_applied_exactly_once_and_in_order()
    {
        using var trio = new MemoryTrio();
        var (leader, origin, third) = (trio.Leader, trio.Follower, trio.OtherFollower);
        var client = trio.Connect(origin);
        client.Await(client.BeginCreate("/log"));
        origin.HangDisk();
        third.HangDisk();
        var sent = Enumerable.Range(0, 5).Select(_ => client.BeginCreate("/log/entry-", flags: 2)).ToArray();
        trio.Advance(TimeSpan.FromMilliseconds(50));
        leader.Kill();
        origin.ReleaseDisk();
        third.ReleaseDisk();
        Assert.All(sent, xid => Assert.Equal(0, client.Await(xid).Error));
        trio.Advance(TimeSpan.FromSeconds(2));
        Assert.Equal(
            ["entry-0000000000", "entry-0000000001", "entry-0000000002", "entry-0000000003", "entry-0000000004"],
            client.Await(client.BeginChildren("/log")).Names);
    }

    [Fact]
    public void A_follower_resends_a_forwarded_write_after_reconnecting_to_the_same_leader()
    {
        using var trio = new MemoryTrio();
        var (leader, origin) = (trio.Leader, trio.Follower);
        var term = leader.Server.Term;
        var client = trio.Connect(origin);
        client.Await(client.BeginSync());
        trio.Ensemble.Partition(origin.Id.Value);
        var lost = client.BeginCreate("/last");
        trio.Advance(TimeSpan.FromMilliseconds(100));
        Assert.Null(client.Find(lost));
        trio.Ensemble.Heal();
        Assert.Equal(0, client.Await(lost).Error);
        Assert.Equal((leader, term), (trio.Leader, trio.Leader.Server.Term));
    }

    [Fact]
    public void A_member_with_an_empty_disk_does_not_vote()
    {
        using var trio = new MemoryTrio();
        var (first, second, third) = (trio.Leader, trio.Follower, trio.OtherFollower);
        third.Kill();
        var client = trio.Connect(first);
        client.Await(client.BeginCreate("/acknowledged"));
        first.Kill();
        second.Kill();
        second.Wipe();
        second.Restart();
        third.Restart();
        trio.Advance(TimeSpan.FromSeconds(30));
        Assert.Null(trio.Ensemble.Leader);
        first.Restart();
        trio.Until(() => trio.Ensemble.Leader is not null);
        Assert.NotEqual(second, trio.Leader);
        client.Reconnect(trio.Leader);
        trio.Until(() => client.IsConnected);
        Assert.Equal(0, client.Await(client.BeginGet("/acknowledged")).Error);
    }

    private static Limits Small => new() { LogRingBytes = 8 << 20, LogRingEntries = 64 };
}
