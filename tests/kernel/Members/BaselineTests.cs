using Quorate.Kernel;
using Quorate.Kernel.Consensus;
using Quorate.Kernel.Members;
using Quorate.Tests.Consensus;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Members;

/// <summary>Tests that a member leaks no memory or files: after its last client has left, it must return to its idle baseline.</summary>
public sealed class BaselineTests
{
    private readonly List<string> _log = [];
    private readonly ServerWorld _world;

    public BaselineTests()
    {
        var settings = new Settings { SegmentBytes = 4096, SnapshotsKept = 1 };
        _world = new(3, 0, settings, new() { LogRingEntries = 16 }, (_, text) => _log.Add(text), static _ => { });
        _world.Elect(1);
    }

    [Fact]
    public void The_leak_check_fails_on_an_open_session_or_a_leftover_file()
    {
        _world.Connect("client", 1);
        Assert.Throws<BrokenInvariantException>(() => _world[1].Server.CheckBaseline([]));
        CloseSessionAndCheckBaseline(member: 1);
        Assert.Throws<BrokenInvariantException>(() => _world[1].Server.CheckBaseline([new(DiskFileKind.Snapshot, 99)]));
        Assert.Throws<BrokenInvariantException>(() => _world[1].Server.CheckBaseline([new(DiskFileKind.Journal, 99)]));
    }

    [Fact]
    public void A_follower_that_becomes_leader_does_not_leak_connections_whose_pings_it_had_not_reported()
    {
        _world.Connect("client", 2);
        _world.End(1, keeps: null);
        _world.Client("client").Ping();
        _world.Elect(2);
        CloseSessionAndCheckBaseline(member: 2);
    }

    [Fact]
    public void A_leader_deletes_an_old_snapshot_if_the_follower_receiving_it_stays_down()
    {
        BeginTransfer(znodeBytes: 10);
        _world.End(3, keeps: null);
        TakeSnapshot();
        CloseSessionAndCheckBaseline(member: 1);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_leader_aborts_a_snapshot_transfer_to_an_unresponsive_follower_and_retries_when_it_responds(bool restarts)
    {
        BeginTransfer(znodeBytes: 50_000);
        if (restarts)
        {
            SendRestToHungDisk();
            _world.End(3, keeps: null);
            _world[3].HungFiles = [];
            _world.Restart(3);
        }
        _world.Isolate(3);
        TakeSnapshot();
        CloseSessionAndCheckBaseline(member: 1);

        _world.Heal();
        _world.Run(4 * _world.Settings.ElectionTimeout);
        Assert.Equal(_world[1].Server.LogEnd, _world[3].Server.LogEnd);
    }

    [Fact]
    public void A_leader_does_not_abort_a_snapshot_transfer_while_the_follower_may_be_loading_the_snapshot()
    {
        BeginTransfer(znodeBytes: 10_000);
        SendRestToHungDisk();
        _world.Isolate(3);
        _world.Run(2 * FollowerCatchUp.ResumeTimeout);
        Assert.True(_world[1].Server.Raft.AwaitsSnapshot(new(3)));
    }

    [Fact]
    public void A_follower_deletes_a_rejected_snapshot_even_if_disk_writes_to_it_were_in_flight()
    {
        BeginTransfer(znodeBytes: 50_000);
        var follower = _world[3];
        follower.IsDiskSlow = true;
        _world.Settle(until: () => follower.Disk.Waiting > 0);
        for (var turns = 0; !HasLogged("Rejected a snapshot"); turns++)
        {
            Assert.True(turns < 1000, "The follower rejects no snapshot.");
            DeliverCorrupted(RunUntilSnapshotIsSent());
        }
        follower.IsDiskSlow = false;
        CloseSessionAndCheckBaseline(member: 3);
    }

    [Fact]
    public void A_follower_deletes_a_received_snapshot_if_it_has_meanwhile_caught_up_from_the_log()
    {
        _world[3].HungFiles = [DiskFileKind.Snapshot];
        BeginTransfer(znodeBytes: 10);
        _world.Settle();

        // Member 2 has not compacted its log, so as leader it catches member 3 up with log entries instead of a snapshot.
        _world[1].Step(InputKind.Operator, (ulong)OperatorRequest.MoveLeadership, [2]);
        _world.Run(4 * _world.Settings.ElectionTimeout);
        Assert.Equal(_world[2].Server.LogEnd, _world[3].Server.LogEnd);
        _world[3].HungFiles = [];
        _world[3].ResumeHung();
        CloseSessionAndCheckBaseline(member: 3);
    }

    /// <summary>
    /// Makes member 3 miss entries that the leader then compacts into a snapshot, and delivers the snapshot's first chunk.
    /// </summary>
    private void BeginTransfer(int znodeBytes)
    {
        _world.Connect("client", 1);
        _world.End(3, keeps: null);
        for (var i = 0; i < 60; i++)
        {
            _world.Client("client").Create($"/{i}", new('x', znodeBytes));
            _world.Settle();
        }
        TakeSnapshot();
        _world.Restart(3);
        while (!HasLogged("Receiving a snapshot"))
            _world.Deliver(RunUntilSnapshotIsSent());
    }

    private void SendRestToHungDisk()
    {
        _world[3].HungFiles = [DiskFileKind.Snapshot];
        _world.Settle();
    }

    private bool HasLogged(string text) => _log.Exists(line => line.Contains(text, StringComparison.Ordinal));

    private void TakeSnapshot()
    {
        _world[1].Step(InputKind.Operator, (ulong)OperatorRequest.Snapshot, default);
        _world.Run(_world.Settings.HeartbeatInterval);
    }

    private FrameInFlight RunUntilSnapshotIsSent()
    {
        for (var turns = 0; ; turns++)
        {
            Assert.True(turns < 1000, "The leader sends no snapshot.");
            _world.Settle(until: () => _world.Flights.Exists(IsPortion));
            if (_world.Flights.Find(IsPortion) is { } portion)
                return portion;
            _world.Wait(_world.Settings.HeartbeatInterval);
        }
    }

    private static bool IsPortion(FrameInFlight flight) => PeerCodec.KindOf(flight.Frame) == PeerKind.SnapshotChunk;

    private void DeliverCorrupted(FrameInFlight portion)
    {
        _world.Flights.Remove(portion);
        Assert.True(PeerCodec.TryRead(portion.Frame, out var message));
        var body = message.Body.ToArray();
        body.AsSpan(SnapshotPortion.HeaderBytes).Clear();
        var effects = new Effects();
        var frame = PeerCodec.Write(effects, message.Kind, message.Sender, message.Term, body);
        _world[3].Step(InputKind.PeerFrame, portion.From.Value, effects.Arena[frame]);
    }

    private void CloseSessionAndCheckBaseline(int member)
    {
        _world.Client("client").CloseSession();
        _world.Run(TimeSpan.FromSeconds(40));
        _world[member].Server.CheckBaseline([.. _world[member].Disk.Files.Select(static file => new DiskFile(file.Kind, file.Number))]);
    }
}
