using Quorate.Kernel;
using Quorate.Kernel.Consensus;
using Quorate.Tests.Kits;
using static Quorate.Tests.Kits.Zones;

namespace Quorate.Tests.Members;

/// <summary>
/// Tests that members do not resend what the slow links of member 3 are still delivering, and that they do resend what is lost.
/// </summary>
public class SlowLinkTests
{
    /// <summary>Where a member finds the entries that a corrupt member has lost.</summary>
    internal enum Source { Memory, Journal, Snapshot }

    private const double Megabit = 125_000;
    private const int ValueBytes = 900_000;

    private readonly Dictionary<PeerKind, long> _sentBytes = [];
    private Zones _zones = null!;
    private PeerKind? _dropsNext;

    private ServerWorld World => _zones.World;

    [Theory]
    [InlineData(1, false), InlineData(5, false), InlineData(1, true), InlineData(5, true)]
    public void A_forwarded_write_crosses_a_slow_link_once(int megabits, bool isNeededForQuorum)
    {
        // A leader that needs member 3 steps down unless its timeout allows for the write's way back.
        Start(new() { ElectionTimeout = isNeededForQuorum ? 8 * Second / megabits : Second / 2, LeaderlessTimeout = 16 * Second });
        if (isNeededForQuorum)
            World.End(2, keeps: null);
        World.Connect("far", 3);
        _zones.FarBytesPerSecond = megabits * Megabit;
        WriteAtFarMember(ValueBytes);
        _zones.Run(2 * Second);
        Assert.InRange(_sentBytes[PeerKind.Forward], ValueBytes, 1.1 * ValueBytes);
    }

    [Fact]
    public void A_forwarded_write_is_not_resent_while_it_waits_behind_the_entries_of_other_clients()
    {
        const int Bytes = 1000;
        Start(new());
        World.Connect("far", 3);
        _zones.FarBytesPerSecond = Megabit;
        for (var i = 0; i < 20; i++)
            World.Client("writer").Create($"/{i}", new('x', 20_000));
        var before = World[3].Server.ZnodeCount;
        World.Client("far").Create("/far", new('x', Bytes));
        _zones.Until(() => World[3].Server.ZnodeCount == before + 21);
        Assert.InRange(_sentBytes[PeerKind.Forward], Bytes, 1.5 * Bytes);
    }

    [Fact]
    public void A_lost_forwarded_write_is_resent_after_an_election_timeout_and_two_round_trips()
    {
        Start(new());
        World.Connect("far", 3);
        _zones.Run(2 * Second);
        var timeout = World[3].Server.ElectionTimeout;
        _dropsNext = PeerKind.Forward;
        Assert.InRange(WriteAtFarMember(1), timeout, timeout + 5 * RoundTrip(1, 3));
    }

    [Fact]
    public void A_forwarded_write_is_resent_immediately_if_the_link_was_replaced_while_the_leader_was_silent()
    {
        Start(new());
        World.Connect("far", 3);
        World.Isolate(3);
        World.Client("far").Create("/far", "");
        _zones.Until(() => World[3].Leader == default);
        World.Heal();
        _zones.Link(1, 3, isUp: false);
        _zones.Link(1, 3, isUp: true);
        _zones.Until(() => World[3].Leader != default);
        Assert.Contains(World.Flights, static flight => PeerCodec.KindOf(flight.Frame) == PeerKind.Forward);
    }

    [Theory]
    [InlineData(1, 300_000), InlineData(1, 2_000_000), InlineData(2, 2_000_000)]
    public void A_snapshot_crosses_a_slow_link_once_although_the_receiver_pauses(int megabits, int bytes)
    {
        BeginSnapshotTransfer(megabits, bytes);
        _zones.Run(Second);
        _zones.Pause(3, 5 * Second);
        AwaitFarMember();
        Assert.InRange(_sentBytes[PeerKind.SnapshotChunk], bytes, 1.1 * bytes);
    }

    [Theory]
    [InlineData(1), InlineData(2)]
    public void A_snapshot_crosses_a_slow_link_once_although_the_leader_needs_the_receiver_for_its_quorum(int megabits)
    {
        const int Bytes = 2_000_000;
        BeginSnapshotTransfer(megabits, Bytes);
        World.End(2, keeps: null);
        var term = World[1].Server.Raft.Term;
        AwaitFarMember();
        Assert.Equal(term, World[1].Server.Raft.Term);
        Assert.InRange(_sentBytes[PeerKind.SnapshotChunk], Bytes, 1.1 * Bytes);
    }

    [Fact]
    public void A_snapshot_is_not_resent_while_the_receiver_waits_for_its_disk()
    {
        const int Bytes = 300_000;
        BeginSnapshotTransfer(megabits: 2, Bytes);
        World[3].HungFiles = [DiskFileKind.Snapshot];
        _zones.Run(10 * Second);
        World[3].HungFiles = [];
        World[3].ResumeHung();
        AwaitFarMember();
        Assert.InRange(_sentBytes[PeerKind.SnapshotChunk], Bytes, 1.1 * Bytes);
    }

    [Fact]
    public void A_lost_snapshot_portion_on_a_slow_link_costs_only_one_window()
    {
        const int Bytes = 2_000_000;
        BeginSnapshotTransfer(megabits: 1, Bytes);
        _zones.Run(5 * Second);
        _dropsNext = PeerKind.SnapshotChunk;
        AwaitFarMember();
        Assert.InRange(_sentBytes[PeerKind.SnapshotChunk], Bytes, 1.3 * Bytes);
    }

    [Theory]
    [InlineData(Source.Memory, PeerKind.RepairEntries), InlineData(Source.Journal, PeerKind.RepairEntries)]
    [InlineData(Source.Snapshot, PeerKind.SnapshotChunk)]
    internal void A_repair_crosses_a_slow_link_once(Source source, PeerKind kind)
    {
        BeginRepair(source);
        _zones.Until(() => World[3].Server.Raft.IsIntact);
        Assert.InRange(_sentBytes[kind], ValueBytes, 1.1 * ValueBytes);
    }

    [Theory]
    [InlineData(false, 20), InlineData(true, 11)]
    public void Lost_repair_entries_are_resent_after_their_transit_time_or_on_a_new_link(bool isLinkReplaced, int secondsMax)
    {
        BeginRepair(Source.Memory);
        _zones.FarBytesPerSecond = 100 * Megabit;
        _dropsNext = PeerKind.RepairEntries;
        _zones.Until(() => _dropsNext is null);
        _zones.FarBytesPerSecond = Megabit;
        if (isLinkReplaced)
            World.Link(3);
        Assert.InRange(_zones.Until(() => World[3].Server.Raft.IsIntact), TimeSpan.Zero, secondsMax * Second);
    }

    /// <summary>Starts a cluster of three voters that member 1 leads, with a client there.</summary>
    private void Start(Settings settings, Limits? limits = null, int observers = 0)
    {
        _zones = new(new int[3 + observers], observers, settings, limits);
        World[3].Step(InputKind.Operator, (ulong)OperatorRequest.MoveLeadership, [1]);
        World.Run(Second);
        Assert.Equal(1, _zones.Leader);
        World.Connect("writer", 1);
        _zones.Fate = (flight, kind) =>
        {
            _sentBytes[kind] = _sentBytes.GetValueOrDefault(kind) + flight.Frame.Length;
            if (kind != _dropsNext)
                return TimeSpan.Zero;
            _dropsNext = null;
            return null;
        };
    }

    /// <summary>Creates a znode through member 3, and returns how long it takes until that member has applied the write.</summary>
    private TimeSpan WriteAtFarMember(int bytes)
    {
        var before = World[3].Server.ZnodeCount;
        World.Client("far").Create("/far", new('x', bytes));
        return _zones.Until(() => World[3].Server.ZnodeCount > before);
    }

    private void BeginSnapshotTransfer(int megabits, int bytes)
    {
        const int ZnodeBytes = 100_000;
        Start(new() { SegmentBytes = 1 << 16, SnapshotsKept = 1 }, new() { LogRingEntries = 16 });
        World.End(3, keeps: null);
        World.Run(Second);
        for (var i = 0; i < 60; i++)
        {
            World.Client("writer").Create($"/{i}", new('x', i < bytes / ZnodeBytes ? ZnodeBytes : 0));
            World.Settle();
        }
        World[1].Step(InputKind.Operator, (ulong)OperatorRequest.Snapshot, default);
        World.Run(Second);
        _zones.FarBytesPerSecond = megabits * Megabit;
        World.Restart(3);
        _zones.Until(() => World[1].Server.Raft.AwaitsSnapshot(World[3].Id));
    }

    private void AwaitFarMember() => _zones.Until(() => World[3].Server.ZnodeCount == World[1].Server.ZnodeCount);

    /// <summary>Leaves member 3 corrupt and without a leader. Only observer 4 has the lost entries.</summary>
    private void BeginRepair(Source source)
    {
        Start(new() { SegmentBytes = 4096, SnapshotsKept = 1 }, observers: 1);
        World.End(2, keeps: null);
        World.Client("writer").Create("/lost", new('x', ValueBytes));
        for (var i = 0; i < 10; i++)
        {
            World.Settle();
            World.Client("writer").Create($"/{i}", new('x', 2000));
        }
        World.Run(Second);
        if (source == Source.Snapshot)
        {
            World[4].Step(InputKind.Operator, (ulong)OperatorRequest.Snapshot, default);
            World.Run(Second);
        }
        World.End(1, keeps: null);
        if (source != Source.Memory)
        {
            // A restart clears the in-memory log.
            World.End(4, keeps: null);
            World.Restart(4);
            World.Settle();
        }
        World.End(3, keeps: null);
        World[3].Rot("/lost");
        _zones.FarBytesPerSecond = Megabit;
        World.Restart(3);
        World.Settle(until: () => World[3].Disk.Waiting == 0);
        Assert.False(World[3].Server.Raft.IsIntact);
    }
}
