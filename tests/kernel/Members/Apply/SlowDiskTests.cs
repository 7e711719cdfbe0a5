using Quorate.Kernel;
using Quorate.Kernel.Consensus;
using Quorate.Tests.Kits;
using static Quorate.Tests.Kits.Zones;

namespace Quorate.Tests.Members;

/// <summary>
/// Tests that a slow disk delays only the operations that have to wait for the log. Member 3 is the leader, and the session timeout is 30
/// s.
/// </summary>
public class SlowDiskTests
{
    private readonly Zones _zones = new([0, 0, 0]);
    private readonly List<string> _replies = [];

    public SlowDiskTests()
    {
        World.Connect("writer", 3);
        _zones.Replied = _replies.Add;
    }

    private ServerWorld World => _zones.World;

    [Theory]
    [InlineData(new[] { 1, 2, 3 }, 0), InlineData(new[] { 1, 2 }, 0), InlineData(new[] { 2, 3 }, 0)]
    [InlineData(new[] { 2, 3 }, 1), InlineData(new[] { 2 }, 1), InlineData(new[] { 3 }, 1)]
    public void A_disk_stall_causes_no_leader_change_if_no_other_member_could_commit_either(int[] stalled, int down)
    {
        if (down != 0)
            World.End(down, keeps: null);
        StallAndWrite(stalled);
        _zones.Run(9.9 * Second);
        Assert.Empty(_replies);
        foreach (var member in stalled)
        {
            World[member].IsDiskSlow = false;
            _zones.Run(0.3 * Second);
        }
        Assert.True(HasReply("writer <- create"));
        Assert.Equal((3, 0, 0), (_zones.Leader, _zones.Leaders.Count, _zones.Transfers));
    }

    [Fact]
    public void The_leader_steps_down_after_all_disks_have_stalled_for_ten_seconds()
    {
        StallAndWrite(1, 2, 3);
        Assert.InRange(_zones.Until(() => _zones.Leader == 0).TotalSeconds, 10, 12);
    }

    [Fact]
    public void A_leader_with_a_stalled_disk_and_an_unreachable_follower_steps_down_within_two_seconds()
    {
        _zones.Fate = static (flight, _) => flight.From.Value + flight.To.Value == 1 + 3 ? null : TimeSpan.Zero;
        StallAndWrite(3);
        Assert.InRange(_zones.Until(() => _zones.Leader != 3).TotalSeconds, 1, 2);
    }

    [Fact]
    public void A_leader_whose_appends_are_all_dropped_steps_down_within_two_seconds()
    {
        _zones.Fate = static (_, kind) => kind == PeerKind.Append ? null : TimeSpan.Zero;
        StallAndWrite();
        Assert.InRange(_zones.Until(() => _zones.Leader != 3).TotalSeconds, 1, 2);
    }

    [Theory]
    [InlineData(1), InlineData(3)]
    public void During_a_disk_stall_pings_are_answered_except_for_sessions_recorded_as_silent(int member)
    {
        World.Connect("silent", member);
        _zones.Run(16 * Second);
        World.Connect("lively", member);
        StallAndWrite(1, 2, 3);
        World.Client("silent").Ping();
        World.Client("lively").Ping();
        _zones.Run(5 * Second);
        Assert.True(HasReply("lively <- ping"));
        Assert.False(HasReply("silent <- ping"));
        foreach (var one in World.All)
            one.IsDiskSlow = false;
        _zones.Run(Second);
        Assert.True(HasReply("silent <- ping"));
    }

    [Fact]
    public void A_lagging_follower_stops_answering_pings_once_a_sync_has_waited_ten_seconds()
    {
        World.Connect("reader", 1);
        StallAndWrite(1);
        _zones.Run(Second);
        World.Client("reader").Sync();
        _zones.Run(9 * Second);
        World.Client("reader").Ping();
        _zones.Run(2 * Second);
        World.Client("reader").Ping();
        _zones.Run(2 * Second);
        Assert.Single(_replies, static line => line.StartsWith("reader <- ping", StringComparison.Ordinal));
        Assert.False(HasReply("reader <- sync"));
    }

    [Fact]
    public void A_session_does_not_expire_while_its_reconnect_waits_for_slow_disks()
    {
        var zones = new Zones([0, 0, 0], settings: new() { MaxSessionTimeout = 4 * Second });
        var world = zones.World;
        world.Connect("client", 1);
        world[1].IsDiskSlow = world[2].IsDiskSlow = true;
        var again = new ServerClient("client", world[2], _replies.Add, before: world.Client("client"));
        zones.Run(8 * Second);
        world[1].IsDiskSlow = world[2].IsDiskSlow = false;
        zones.Run(Second);
        Assert.Equal((world.Client("client").Session, 1), (again.Session, world[3].Server.SessionCount));
    }

    [Fact]
    public void A_stalled_follower_does_not_fill_the_log_with_resent_proposals()
    {
        World.Connect("forwarded", 1);
        StallAndWrite(1, 2, 3);
        for (var i = 0; i < 100; i++)
        {
            World.Client("forwarded").Set("/n", "");
            _zones.Run(Second / 100);
        }
        _zones.Run(2 * Second);
        var end = World[3].Server.LogEnd;
        _zones.Run(5 * Second);
        Assert.Equal(end, World[3].Server.LogEnd);
    }

    [Fact]
    public void Members_take_their_snapshots_at_different_entries()
    {
        var world = new Zones([0, 0, 0, 0, 0], settings: new() { SnapshotEveryEntries = 200 }).World;
        var firstAt = new Dictionary<ServerId, int>();
        world.Connect("writer", 3);
        for (var writes = 1; writes <= 200; writes++)
        {
            world.Client("writer").Set("/", "");
            world.Settle();
            foreach (var member in world.All)
                if (member.Disk.Log.Any(static line => line.StartsWith("DiskFlush Snapshot", StringComparison.Ordinal)))
                    firstAt.TryAdd(member.Id, writes);
        }
        Assert.Equal(5, firstAt.Values.Distinct().Count());
        Assert.InRange(firstAt.Values.Min(), 150, 200);
    }

    private void StallAndWrite(params int[] members)
    {
        _zones.Run(Second);
        foreach (var member in members)
            World[member].IsDiskSlow = true;
        World.Client("writer").Create("/n", "");
    }

    private bool HasReply(string start) => _replies.Exists(line => line.StartsWith(start, StringComparison.Ordinal));
}
