using Quorate.Kernel;
using Quorate.Kernel.Consensus;
using Quorate.Tests.Kits;
using static Quorate.Tests.Kits.Zones;

namespace Quorate.Tests.Members;

/// <summary>Tests syncs, session keep-alives and snapshot transfers over high-latency links between members.</summary>
public class FarZoneTests
{
    [Theory]
    [InlineData(1, 2, 30)]
    [InlineData(1, 3, 150)]
    [InlineData(3, 1, 150)]
    public void With_three_voters_a_sync_at_a_follower_takes_one_round_trip_under_load(int leader, int follower, int milliseconds) =>
        Assert.InRange(LongestSync(LedBy(leader), follower, other: 6 - leader - follower), milliseconds, milliseconds + 6);

    [Theory]
    [InlineData(5, 0), InlineData(4, 0), InlineData(4, 1)]
    public void A_sync_at_a_follower_takes_two_round_trips_if_follower_and_leader_are_not_a_quorum(int members, int observers) =>
        Assert.InRange(LongestSync(new(new int[members], observers), follower: 4, other: 1), 300, 311);

    [Fact]
    public void ReadIndex_rounds_for_an_observers_pings_do_not_delay_a_sync_at_a_voter() =>
        Assert.InRange(LongestSync(new(new int[4], observers: 1), follower: 1, other: 4), 150, 156);

    /// <summary>
    /// Sends 200 syncs through the given follower while a client of another member pings, and returns the worst sync latency in
    /// milliseconds. The result includes up to 5 ms of batching at each member that handles the sync.
    /// </summary>
    private static double LongestSync(Zones zones, int follower, int other)
    {
        var (world, sent, longest) = (zones.World, new Queue<Instant>(), TimeSpan.Zero);
        world.Connect("syncer", follower);
        world.Connect("other", other);
        zones.Replied = line =>
        {
            if (line.StartsWith("syncer <- sync / Ok", StringComparison.Ordinal))
                longest = new(Math.Max(longest.Ticks, (world.Now - sent.Dequeue()).Ticks));
        };
        for (var i = 0; i < 200; i++)
        {
            sent.Enqueue(world.Now);
            world.Client("syncer").Sync();
            world.Client("other").Ping();
            zones.Run(TimeSpan.FromMilliseconds(1 + i % 23));
        }
        zones.Until(() => sent.Count == 0);
        return longest.TotalMilliseconds;
    }

    [Theory]
    [InlineData(0), InlineData(1), InlineData(3)]
    public void CloseSession_is_answered_even_if_the_follower_hears_that_the_session_is_gone_before_applying_the_close(int writesBefore)
    {
        var (zones, replies) = (LedBy(1), new List<string>());
        zones.World.Connect("closer", 3);
        zones.Run(Second);
        zones.Replied = replies.Add;
        zones.Fate = static (flight, kind) => flight.To.Value == 3 && kind == PeerKind.Append ? null : TimeSpan.Zero;
        // Each read makes the follower report the session as active. The first report is sent immediately. The second reaches the leader
        // only after it has closed the session, so the leader rejects it.
        zones.World.Client("closer").Get("/");
        zones.Run(Second / 1000);
        zones.World.Client("closer").Get("/");
        for (var i = 0; i < writesBefore; i++)
        {
            zones.World.Client("closer").Create($"/last-{i}", "");
            zones.World.Client("closer").Get($"/last-{i}");
        }
        zones.World.Client("closer").CloseSession();
        zones.Run(0.4 * Second);
        zones.Fate = static (_, _) => TimeSpan.Zero;
        zones.Run(3 * Second);
        Assert.Contains(replies, static line => line.StartsWith("closer <- close / Ok", StringComparison.Ordinal));
        Assert.Equal(2 * writesBefore, replies.Count(static line => line.Contains(" /last-", StringComparison.Ordinal)));
    }

    [Fact]
    public void A_ping_whose_touch_report_was_lost_gets_no_pong_until_the_report_is_resent()
    {
        var zones = LedBy(1);
        var (answers, reports) = (new List<string>(), 0);
        zones.World.Connect("lost", 3);
        zones.World.Connect("later", 3);
        zones.Run(Second);
        zones.Replied = answers.Add;
        zones.Fate = (_, kind) => kind == PeerKind.TouchReport && reports++ == 0 ? null : TimeSpan.Zero;
        zones.World.Client("lost").Ping();
        zones.Run(Second / 100);
        zones.World.Client("later").Ping();
        zones.Run(0.45 * Second);
        Assert.Equal((2, 0), (reports, answers.Count));
        zones.Run(0.25 * Second);
        Assert.Equal((3, 2), (reports, answers.Count));
    }

    [Fact]
    public void A_snapshot_of_25_MB_is_transferred_at_nearly_the_link_bandwidth()
    {
        var zones = WithFarMemberBehind(megabytes: 25);
        Assert.InRange(Transfer(zones).TotalSeconds, 2.5, 3.1);
        // Sender and receiver both flush the snapshot file incrementally, so that journal flushes never wait behind one huge flush.
        foreach (var member in (int[])[1, 3])
            Assert.InRange(
                zones.World[member].Disk.Log.Count(static line => line.StartsWith("DiskFlush Snapshot", StringComparison.Ordinal)), 6, 7);
    }

    [Fact]
    public void The_leader_stays_in_office_during_a_slow_snapshot_transfer_to_a_follower_needed_for_quorum()
    {
        var zones = WithFarMemberBehind(megabytes: 6);
        zones.BytesPerSecond = 1_000_000;
        zones.World.End(2, keeps: null);
        Assert.InRange(Transfer(zones).TotalSeconds, 6, 6.5);
        Assert.Equal([1], zones.Leaders);
    }

    [Theory]
    [InlineData(PeerKind.SnapshotChunk, null)]
    [InlineData(PeerKind.SnapshotChunk, 60)]
    [InlineData(PeerKind.SnapshotResponse, null)]
    [InlineData(PeerKind.SnapshotResponse, 200)]
    internal void A_snapshot_transfer_completes_despite_lost_or_reordered_frames(PeerKind affected, int? milliseconds)
    {
        var (zones, frames, bytes) = (WithFarMemberBehind(megabytes: 4), 0, 0);
        zones.Fate = (flight, kind) =>
        {
            bytes += flight.Frame.Length;
            return kind != affected || ++frames % 9 != 0 ? TimeSpan.Zero : milliseconds * TimeSpan.FromMilliseconds(1);
        };
        Transfer(zones);
        Assert.InRange(bytes, 4_000_000, 16_000_000);
    }

    private static Zones LedBy(int leader, Settings? settings = null, Limits? limits = null)
    {
        var zones = new Zones([0, 0, 0], settings: settings, limits: limits);
        zones.World[3].Step(InputKind.Operator, (ulong)OperatorRequest.MoveLeadership, [(byte)leader]);
        zones.World.Run(Second);
        Assert.Equal(leader, zones.Leader);
        return zones;
    }

    private static Zones WithFarMemberBehind(int megabytes)
    {
        var zones = LedBy(1, new() { SegmentBytes = 1 << 20, SnapshotsKept = 1 }, new() { LogRingBytes = 4 << 20, LogRingEntries = 16 });
        var world = zones.World;
        world.Connect("writer", 1);
        world.End(3, keeps: null);
        world.Run(Second);
        for (var i = 0; i < 300; i++)
        {
            world.Client("writer").Create($"/{i}", new('x', i < 10 * megabytes ? 100_000 : 0));
            world.Settle();
        }
        world[1].Step(InputKind.Operator, (ulong)OperatorRequest.Snapshot, default);
        world.Run(Second);
        world.Restart(3);
        return zones;
    }

    /// <summary>Returns the time from the leader's decision to send a snapshot until member 3 has installed it.</summary>
    private static TimeSpan Transfer(Zones zones)
    {
        var (leader, far) = (zones.World[1].Server, zones.World[3]);
        zones.Until(() => leader.Raft.AwaitsSnapshot(far.Id));
        // Preallocate the file, because the test disk would otherwise copy it each time it grows.
        far.Disk[DiskFileKind.Snapshot, 1] = new byte[zones.World[1].Disk[DiskFileKind.Snapshot, 1].Length];
        var time = zones.Until(() => far.Server.ZnodeCount == leader.ZnodeCount);
        zones.Until(() => far.Server.Machine.Digest == leader.Machine.Digest);
        return time;
    }
}
