using Quorate.Kernel;
using Quorate.Kernel.Consensus;
using Quorate.Tests.Consensus;
using Quorate.Tests.Scripts;

namespace Quorate.Tests.Ensembles;

/// <summary>A follower that installs a snapshot while its journal is still busy with the log before it.</summary>
public class SnapshotInstallTests
{
    [Fact]
    public void Entries_that_wait_for_the_disk_do_not_enter_the_segments_after_a_received_snapshot()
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

        // The installer asserts that no segment was opened after the superblock had named the first one.
        for (var before = follower.Server.Machine; follower.Server.Machine == before; follower.FinishDisk())
        {
            world.Deliver(late.Dequeue());
            world.Settle();
        }
        follower.IsDiskSlow = false;
        world.Run(settings.ElectionTimeout);
        Assert.Equal(world[1].Server.Machine.Digest, follower.Server.Machine.Digest);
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
