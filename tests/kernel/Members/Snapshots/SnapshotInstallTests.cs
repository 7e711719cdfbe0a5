using System.Runtime.CompilerServices;
using Quorate.Kernel;
using Quorate.Kernel.Consensus;
using Quorate.Kernel.Members;
using Quorate.Kernel.Storage;
using Quorate.Tests.Consensus;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Members;

/// <summary>Tests the installation of a received snapshot, in particular while journal writes, backups or crashes interfere.</summary>
public class SnapshotInstallTests
{
    [Fact]
    public void Entries_queued_before_a_snapshot_install_are_not_written_to_the_new_journal_segments()
    {
        var settings = new Settings { SegmentBytes = 4096, SnapshotEveryEntries = 20, SnapshotsKept = 1 };
        var world = new ServerWorld(3, 0, settings, new() { LogRingEntries = 16 }, static (_, _) => { }, static _ => { });
        world.Elect(1);
        world.Connect("writer", 1);
        var follower = world[3];
        follower.IsSuspended = follower.IsDiskSlow = true;
        Write(world, 50);
        var late = new Queue<FrameInFlight>(world.Flights.Where(static flight => PeerCodec.KindOf(flight.Frame) == PeerKind.Append));
        world.Isolate(3);
        world.Run(2 * settings.ElectionTimeout);
        Write(world, 100);
        world.Heal();
        follower.IsSuspended = false;
        world.Run(4 * settings.HeartbeatInterval);
        Assert.True(world[1].Server.Raft.AwaitsSnapshot(follower.Id));

        // Deliver a delayed append before each disk step of the installation. The check is an assertion in the installer: once the
        // superblock names the first segment of the new log, the old log must not open another segment.
        for (var before = follower.Server.Machine; follower.Server.Machine == before; follower.FinishDisk())
        {
            world.Deliver(late.Dequeue());
            world.Settle();
        }
        follower.IsDiskSlow = false;
        world.Run(settings.ElectionTimeout);
        Assert.Equal(world[1].Server.Machine.Digest, follower.Server.Machine.Digest);
    }

    [Fact]
    public void A_member_does_not_send_its_old_snapshot_to_a_corrupt_peer_while_installing_a_new_one()
    {
        var settings = new Settings { SegmentBytes = 4096, SnapshotsKept = 1 };
        var world = new ServerWorld(3, 1, settings, new() { LogRingEntries = 16 }, static (_, _) => { }, static _ => { });
        var (corrupt, observer) = (world[3], world[4]);
        world.Elect(1);
        world.Connect("writer", 1);
        world.Client("writer").Create("/lost", "");
        world.Run(settings.ElectionTimeout);
        world.End(3, keeps: null);
        corrupt.Rot("/lost");
        WriteAndTrim(observer);
        world.End(4, keeps: null);
        WriteAndTrim(world[1]);

        world.Restart(4);
        world.Settle();
        observer.IsDiskSlow = true;
        for (var turns = 0; observer.Disk.Waiting == 0 || observer.Disk.Next.Place.File.Kind != DiskFileKind.Superblock; turns++)
        {
            Assert.True(turns < 100, "The observer installs no snapshot.");
            if (observer.Disk.Waiting > 0)
                observer.FinishDisk();
            world.Run(settings.HeartbeatInterval);
        }
        world.End(1, keeps: null);
        world.End(2, keeps: null);
        world.Restart(3);
        world.Run(2 * settings.ElectionTimeout);
        observer.IsDiskSlow = false;
        world.Run(4 * settings.ElectionTimeout);
        Assert.Equal(observer.Server.Machine.Digest, corrupt.Server.Machine.Digest);

        void WriteAndTrim(ServerMember member)
        {
            Write(world, 150);
            member.Step(InputKind.Operator, (ulong)OperatorRequest.Snapshot, default);
            world.Run(settings.HeartbeatInterval);
        }
    }

    [Theory]
    [InlineData(200_000, true)]
    [InlineData(2_000_000, false)]
    public void A_follower_frees_its_tree_before_loading_a_snapshot_only_if_memory_is_short(int stateBytes, bool isReleased)
    {
        var world = WithFollowerBehind(stateBytes);
        var former = TreeOf(world[3]);
        FinishDiskUntil(world, static follower => follower.Disk.Next.Place.File.Kind == DiskFileKind.Superblock);
        GC.Collect();
        Assert.Equal(isReleased, !former.IsAlive);
        ExpectCatchUp(world);
    }

    [Fact]
    public void A_backup_in_progress_restarts_when_the_member_installs_a_snapshot()
    {
        var settings = new Settings { SegmentBytes = 4096, SnapshotsKept = 1 };
        var limits = new Limits { LogRingEntries = 16, SnapshotBytesInFlight = 4096 };
        var world = new ServerWorld(3, 0, settings, limits, static (_, _) => { }, static _ => { });
        world.Elect(1);
        world.Connect("writer", 1);
        var paths = Enumerable.Range(0, 40).Select(static i => $"/large{i}").ToList();
        paths.ForEach(path => world.Client("writer").Create(path, new('x', 100_000)));
        world.Run(settings.ElectionTimeout);
        world[3].IsDiskSlow = true;
        world[3].Step(InputKind.Operator, (ulong)OperatorRequest.Backup, default);
        world.Run(settings.HeartbeatInterval);
        var backup = world[3].Server.Backup;
        Assert.Equal(BackupStage.Writing, backup.Stage);
        var abandoned = backup.Snapshot;

        // Empty the large znodes, so that the leader's snapshot is small enough for member 3 to install it before it has finished writing
        // the backup.
        world.Cut(1, 3);
        paths.ForEach(path => world.Client("writer").Set(path, ""));
        Write(world, 150);
        world.Run(2 * settings.ElectionTimeout);
        world[1].Step(InputKind.Operator, (ulong)OperatorRequest.Snapshot, default);
        world.Run(settings.HeartbeatInterval);
        world.Heal();
        world.Run(4 * settings.HeartbeatInterval);
        Assert.True(world[1].Server.Raft.AwaitsSnapshot(world[3].Id));

        ExpectCatchUp(world);
        Assert.Equal(BackupStage.Ready, backup.Stage);
        Assert.NotEqual(abandoned, backup.Snapshot);
    }

    [Fact]
    public void A_member_that_freed_its_tree_to_install_a_snapshot_serves_no_clients_and_takes_no_snapshot()
    {
        var told = new List<string>();
        var world = WithFollowerBehind(200_000, told);
        Assert.DoesNotContain("reader is disconnected", told);
        FinishDiskUntil(world, static follower => follower.Server.HasReleasedState);
        _ = new ServerClient("late", world[3], told.Add, null, false);
        world[3].Step(InputKind.Operator, (ulong)OperatorRequest.Snapshot, default);
        Write(world, 5);
        world.Run(TimeSpan.FromSeconds(1));
        Assert.Contains("reader is disconnected", told);
        Assert.Contains("late is disconnected", told);
        Assert.False(world[3].Server.ServesReads);
        // The only pending disk request reads the received snapshot, so the member has not started a snapshot of its own.
        Assert.Equal(1, world[3].Disk.Waiting);
        ExpectCatchUp(world);
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public void A_follower_that_freed_its_tree_recovers_it_from_disk_if_the_snapshot_install_fails(bool isCorrupt)
    {
        var world = WithFollowerBehind(200_000);
        var logEnd = world[3].Server.LogEnd;
        FinishDiskUntil(world, static follower => follower.Server.HasReleasedState);
        if (isCorrupt)
        {
            world[3].Step(InputKind.DiskDone, world[3].Disk.Next.Ticket.Value, new byte[100]);
            Assert.Contains("still has the previous state", world[3].Server.Failure, StringComparison.Ordinal);
        }
        world.End(3, keeps: null);
        world.Isolate(3);
        world[3].IsDiskSlow = false;
        world.Restart(3);
        world.Settle();
        Assert.Equal(logEnd, world[3].Server.LogEnd);
        world.Heal();
        ExpectCatchUp(world);
    }

    [Fact]
    public void A_read_only_member_resumes_serving_reads_after_installing_a_snapshot()
    {
        var world = WithFollowerBehind(2_000_000, readOnlyMode: true);
        FinishDiskUntil(world, static follower => follower.Disk.Next.Place.File.Kind == DiskFileKind.Superblock);
        world.Isolate(3);
        world.Run(TimeSpan.FromSeconds(10));
        Assert.True(world[3].Server.Admin.IsReadOnly);
        var former = world[3].Server.Machine;
        world[3].IsDiskSlow = false;
        world.Run(TimeSpan.FromSeconds(1));
        Assert.NotSame(former, world[3].Server.Machine);
        var told = new List<string>();
        new ServerClient("late", world[3], told.Add, acceptsReadOnly: true).Get("/");
        Assert.StartsWith("late <- get / Ok", Assert.Single(told), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public void A_follower_still_catches_up_if_more_chunks_arrive_for_a_snapshot_that_it_rejected(bool isDiskSlow)
    {
        var notes = new List<string>();
        var world = new ServerWorld(3, 0, new(), new(), (_, text) => notes.Add(text), static _ => { });
        world.Elect(1);
        world.Cut(1, 3);
        world.Connect("writer", 1);
        world[3].IsDiskSlow = isDiskSlow;
        var (leader, effects, corrupted) = (world[1].Server, new Effects(), new byte[SnapshotPortion.HeaderBytes + 1000]);
        new SnapshotPortion(Snapshot: 1, leader.Flushed, SnapshotBytes: 1000, Offset: 0).Write(corrupted, []);
        var frame = PeerCodec.Write(effects, PeerKind.SnapshotChunk, leader.Identity, leader.Term, corrupted);
        for (var i = 0; i < SnapshotReceiver.CorruptedMax + 2; i++)
        {
            world[3].Step(InputKind.PeerFrame, 1, effects.Arena[frame]);
            world.Settle();
        }
        Assert.Single(notes, static note => note.Contains("Rejected a snapshot", StringComparison.Ordinal));
        world.Heal();
        ExpectCatchUp(world);
    }

    [Fact]
    public void A_leader_with_a_corrupt_snapshot_writes_a_new_one_for_a_follower()
    {
        var settings = new Settings { SegmentBytes = 4096, SnapshotsKept = 1 };
        var world = new ServerWorld(3, 0, settings, new() { LogRingEntries = 16 }, static (_, _) => { }, static _ => { });
        var leader = world[1];
        world.Elect(1);
        world.Connect("writer", 1);
        world.End(3, keeps: null);
        Write(world, 100);
        leader.Step(InputKind.Operator, (ulong)OperatorRequest.Snapshot, default);
        world.Run(settings.ElectionTimeout);
        var corrupt = leader.Disk.Files.Single(static file => file.Kind == DiskFileKind.Snapshot);
        leader.Disk.Flip(corrupt.Kind, corrupt.Number, sector: 0);

        world.Restart(3);
        world.Run(4 * settings.ElectionTimeout);
        Assert.DoesNotContain(corrupt, leader.Disk.Files);
        Assert.Equal(leader.Server.Machine.Digest, world[3].Server.Machine.Digest);
    }

    [Fact]
    public void A_follower_accepts_a_new_leaders_snapshot_while_it_deletes_a_partial_one()
    {
        var world = WithFollowerBehind(stateBytes: 2_000_000);
        world[1].Step(InputKind.Operator, (ulong)OperatorRequest.MoveLeadership, [2]);
        world.Run(2 * world.Settings.HeartbeatInterval);
        Assert.True(world[2].Server.Leads);

        world[3].IsDiskSlow = false;
        world.Run(3 * world.Settings.HeartbeatInterval);

        Assert.Equal(world[2].Server.Machine.Digest, world[3].Server.Machine.Digest);
        Assert.Single(world[3].Disk.Files, static file => file.Kind == DiskFileKind.Snapshot);
    }

    [Fact]
    public void Entries_after_a_corrupt_record_in_the_leaders_open_segment_need_only_one_snapshot()
    {
        var notes = new List<string>();
        var world = new ServerWorld(3, 0, new(), new() { LogRingEntries = 16 }, (_, text) => notes.Add(text), static _ => { });
        world.Elect(1);
        world.Connect("writer", 1);
        var segment = world[1].Disk.Files.Single(static file => file.Kind == DiskFileKind.Journal).Number;
        var bytes = world[1].Disk[DiskFileKind.Journal, segment];
        bytes[SegmentHeader.RecordsAt] ^= 1;
        world[1].Disk[DiskFileKind.Journal, segment] = bytes;

        for (var absences = 0; absences < 3; absences++)
        {
            world.Cut(1, 3);
            Write(world, 50);
            world.Heal();
            ExpectCatchUp(world);
        }

        Assert.Single(notes, static note => note.Contains("Installed a snapshot", StringComparison.Ordinal));
    }

    [Fact]
    public void The_leader_abandons_a_snapshot_transfer_if_the_follower_asks_for_an_offset_beyond_the_file()
    {
        var world = WithFollowerBehind(stateBytes: 2_000_000);
        var (leader, follower) = (world[1], world[3]);
        var snapshot = leader.Disk.Files.Where(static file => file.Kind == DiskFileKind.Snapshot).Max(static file => file.Number);
        var frame = new byte[PeerCodec.HeaderBytes + SnapshotProgressReport.Length];
        var report = new SnapshotProgressReport(snapshot, Wanted: 1, ChunkOffset: long.MaxValue, PortionResponse.Continue);
        report.Write(frame.AsSpan(PeerCodec.HeaderBytes));
        PeerCodec.Seal(frame, PeerKind.SnapshotResponse, follower.Server.Raft.Identity, follower.Server.Raft.Term);
        leader.Step(InputKind.PeerFrame, follower.Id.Value, frame);

        // A leader that kept the transfer would spin on its expired resend timer, which ServerMember detects.
        world.Run(2 * world.Settings.ElectionTimeout);
        ExpectCatchUp(world);
    }

    /// <summary>
    /// Returns a cluster with 150 kB of data, in which member 3 has fallen behind and is being sent a snapshot. Member 3 has a connected
    /// client, and its disk requests stay pending until the test completes them.
    /// </summary>
    private static ServerWorld WithFollowerBehind(int stateBytes, List<string>? told = null, bool readOnlyMode = false)
    {
        var settings = new Settings { SegmentBytes = 4096, SnapshotEveryEntries = 20, SnapshotsKept = 1, ReadOnlyMode = readOnlyMode };
        var limits = new Limits { LogRingEntries = 16, StateBytes = stateBytes };
        var world = new ServerWorld(3, 0, settings, limits, static (_, _) => { }, line => told?.Add(line));
        world.Elect(1);
        world.Connect("writer", 1);
        world.Connect("reader", 3);
        world.Client("writer").Create("/large", new('x', 150_000));
        world.Run(settings.HeartbeatInterval);
        world.Cut(1, 3);
        Write(world, 150);
        world[3].IsDiskSlow = true;
        world.Heal();
        world.Run(4 * settings.HeartbeatInterval);
        Assert.True(world[1].Server.Raft.AwaitsSnapshot(world[3].Id));
        return world;
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static WeakReference TreeOf(ServerMember member) => new(member.Server.Machine.Tree);

    private static void FinishDiskUntil(ServerWorld world, Predicate<ServerMember> isReached)
    {
        while (!isReached(world[3]))
        {
            world[3].FinishDisk();
            world.Settle();
        }
    }

    private static void ExpectCatchUp(ServerWorld world)
    {
        world[3].IsDiskSlow = false;
        world.Run(TimeSpan.FromSeconds(2));
        Assert.Equal(ServerState.Serving, world[3].Server.State);
        Assert.Equal(world[1].Server.Machine.Digest, world[3].Server.Machine.Digest);
    }

    private static void Write(ServerWorld world, int count)
    {
        for (var i = 0; i < count; i++)
        {
            world.Client("writer").Set("/", $"{i}");
            world.Settle();
        }
    }
}
