using Quorate.Kernel;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Members;

/// <summary>Tests when a server writes snapshots, and that they are correct even if the tree changes meanwhile.</summary>
public class SnapshotTests
{
    private static SoloWorld Populated(int znodes, Limits? limits = null)
    {
        var world = SoloWorld.Serving(limits: limits ?? new() { SnapshotBytesInFlight = 1, LogRingBytes = 8 << 20 });
        var client = world.Client(timeout: 40_000);
        client.Create("/n").SendAll();
        for (var i = 0; i < znodes; i++)
            client.Create($"/n/{i}", new string('d', 100));
        client.SendAll().Take();
        return world;
    }

    [Fact]
    public void A_snapshot_in_progress_completes_even_if_the_server_is_idle()
    {
        var world = Populated(5000);
        world.Execute(OperatorRequest.Snapshot);
        Assert.DoesNotContain(world.Log, note => note.Contains("Wrote snapshot 1", StringComparison.Ordinal));
        world.Wait(1);
        Assert.Contains(world.Log, note => note.Contains("Wrote snapshot 1", StringComparison.Ordinal));
        AssertSameAfterRestart(world);
    }

    [Fact]
    public void Closing_a_session_with_many_ephemerals_during_a_snapshot_leaves_the_snapshot_consistent()
    {
        var world = Populated(500);
        var client = world.Client(timeout: 40_000);
        for (var i = 0; i < 5000; i++)
            client.Ephemeral($"/n/e{i}");
        client.SendAll().Take();
        world.Execute(OperatorRequest.Snapshot);
        world.SlowDisk = true;
        client.CloseSession().SendAll();
        for (var turns = 0; world.Disk.Waiting > 0; turns++)
        {
            Assert.True(turns < 100_000);
            world.Finish(1);
            world.Wait(0.001);
        }
        world.SlowDisk = false;
        world.Wait(1);
        client.Expect("close");
        Assert.Contains(world.Log, note => note.Contains("Wrote snapshot 1", StringComparison.Ordinal));
        Assert.Equal(0, world.Server.Machine.Tree.EphemeralCount);
        AssertSameAfterRestart(world);
    }

    [Fact]
    public void Rolling_back_a_multi_during_a_snapshot_leaves_the_snapshot_consistent()
    {
        var world = Populated(3000);
        var client = world.Client(timeout: 40_000);
        world.Execute(OperatorRequest.Snapshot);
        for (var i = 0; i < 200; i++)
        {
            var path = $"/n/{2999 - i}";
            client.Multi(MultiOperations.Delete(path), MultiOperations.Create(path + "x", "new"), MultiOperations.Check("/n", version: 99))
                .SendAll();
            client.Set(path, "later").SendAll();
        }
        world.Wait(1);
        Assert.Contains(world.Log, note => note.Contains("Wrote snapshot 1", StringComparison.Ordinal));
        AssertSameAfterRestart(world);
    }

    [Fact]
    public void Writes_made_after_a_snapshot_are_replayed_from_the_journal_on_restart()
    {
        var world = Populated(100);
        world.Execute(OperatorRequest.Snapshot);
        world.Wait(1);
        var client = world.Client();
        client.Create("/later").SendAll().Expect("create /later");
        AssertSameAfterRestart(world);
        world.Client().Exists("/later").SendAll().Expect("exists v0");
    }

    [Fact]
    public void Shutdown_is_immediate_if_nothing_was_written_since_the_last_snapshot()
    {
        var world = Populated(10);
        world.Execute(OperatorRequest.Snapshot);
        world.Wait(1);
        world.Execute(OperatorRequest.Stop);
        Assert.Equal(ServerState.Stopped, world.Server.State);
    }

    [Fact]
    public void Shutdown_writes_a_snapshot_of_new_data_and_closes_every_connection()
    {
        var world = Populated(2000);
        var client = world.Client();
        client.Create("/last").SendAll().Expect("create /last");
        world.Execute(OperatorRequest.Stop);
        world.Wait(1);
        Assert.Equal(ServerState.Stopped, world.Server.State);
        client.ExpectClose();
        Assert.True(world.Disk.Has(DiskFileKind.Snapshot, 1));
        world.KillAndRestart();
        client.Reattach().Exists("/last").SendAll().Expect("granted", "exists v0");
    }

    [Theory]
    [InlineData(1), InlineData(2)]
    public void A_leader_or_follower_deletes_all_segments_that_its_last_snapshot_replaces_before_it_stops(int id)
    {
        var world = new ServerWorld(3, 0, new() { SegmentBytes = 4096, SnapshotsKept = 1 }, new(), static (_, _) => { }, static _ => { });
        world.Elect(1);
        world.Connect("writer", 1);
        for (var i = 0; i < 20; i++)
        {
            world.Client("writer").Set("/", $"{i}");
            world.Settle();
        }
        world.Run(world.Settings.ElectionTimeout);
        var member = world[id];
        Assert.InRange(Segments(), 20, 30);

        member.IsDiskSlow = true;
        member.Step(InputKind.Operator, (ulong)OperatorRequest.Stop, default);
        for (var steps = 0; member.Server.State != ServerState.Stopped; steps++)
        {
            Assert.True(steps < 200, "the member does not stop");
            world.Settle();
            if (member.Disk.Waiting > 0)
                member.FinishDisk();
        }

        Assert.InRange(Segments(), 1, 2);

        int Segments() => member.Disk.Files.Count(static file => file.Kind == DiskFileKind.Journal);
    }

    [Theory]
    [InlineData(15, 1, true), InlineData(24, 1, false), InlineData(24, 5, true)]
    public void Shutdown_snapshots_a_large_tree_only_if_the_log_has_grown_enough(int megabytes, int writes, bool writesSnapshot)
    {
        var world = SoloWorld.Serving();
        var client = world.Client(timeout: 40_000);
        var megabyte = new string('d', 1_000_000);
        for (var i = 0; i < megabytes; i++)
            client.Create($"/{i}", megabyte).SendAll().Take();
        world.Execute(OperatorRequest.Snapshot);
        world.Wait(1);
        for (var i = 0; i < writes; i++)
            client.Set("/0", megabyte).SendAll().Take();
        world.Log.Clear();

        world.Execute(OperatorRequest.Stop);
        world.Wait(1);

        Assert.Equal(ServerState.Stopped, world.Server.State);
        Assert.Equal(writesSnapshot, world.Log.Exists(static note => note.Contains("Wrote snapshot", StringComparison.Ordinal)));
        var digest = world.Server.Machine.Digest;
        world.SlowDisk = true;
        world.CrashAndRestart(keeps: static () => false);
        while (world.Server.State == ServerState.Recovering)
            world.Finish(1);
        Assert.Equal(digest, world.Server.Machine.Digest);
    }

    [Fact]
    public void Startup_does_not_write_the_snapshot_that_shutdown_skipped()
    {
        var world = SoloWorld.Serving(new() { SnapshotEveryEntries = 50 });
        var client = world.Client(timeout: 40_000);
        for (var i = 0; i < 24; i++)
            client.Create($"/{i}", new string('d', 1_000_000)).SendAll().Take();
        world.Execute(OperatorRequest.Snapshot);
        world.Wait(1);
        world.Log.Clear();
        for (var i = 0; i < 60; i++)
            client.Set("/", $"{i}").SendAll().Take();
        world.Execute(OperatorRequest.Stop);
        world.Wait(1);

        world.SlowDisk = true;
        world.CrashAndRestart(keeps: static () => false);
        while (world.Disk.Waiting > 0)
            world.Finish(1);
        world.SlowDisk = false;
        world.Wait(1);

        Assert.Equal(ServerState.Serving, world.Server.State);
        Assert.DoesNotContain(world.Log, static note => note.Contains("Wrote snapshot", StringComparison.Ordinal));
    }

    /// <summary>
    /// The host checks whether the server has stopped only at the end of a batch. If a disk completion later in that batch resumed the
    /// startup, the host would never see the stop.
    /// </summary>
    [Fact]
    public void A_server_told_to_stop_during_startup_stays_stopped()
    {
        for (var completions = 0; ; completions++)
        {
            var world = new SoloWorld { SlowDisk = true }.Start();
            for (var i = 0; i < completions; i++)
                world.Finish(1);
            if (world.Server.State is ServerState.Serving)
            {
                Assert.InRange(completions, 3, 100);
                return;
            }
            world.Batch(() =>
            {
                world.Execute(OperatorRequest.Stop);
                world.Finish();
            });
            Assert.Equal((completions, ServerState.Stopped), (completions, world.Server.State));
        }
    }

    [Fact]
    public void Periodic_snapshots_keep_the_number_of_journal_segments_bounded()
    {
        var world = SoloWorld.Serving(new() { SegmentBytes = 12 << 10, SnapshotEveryEntries = 50, SnapshotsKept = 2 });
        var client = world.Client();
        client.Create("/a").SendAll().Take();
        for (var i = 0; i < 2000; i++)
        {
            client.Set("/a", $"{i}").SendAll();
            world.Wait(0.002);
        }
        Assert.Equal(2, world.Disk.Files.Count(file => file.Kind == DiskFileKind.Snapshot));
        Assert.InRange(world.Disk.Files.Count(file => file.Kind == DiskFileKind.Journal), 1, 8);
    }

    private static void AssertSameAfterRestart(SoloWorld world)
    {
        world.CheckInvariants();
        var (index, digest) = (world.Server.Machine.AppliedIndex, world.Server.Machine.Digest);
        world.SlowDisk = true;
        world.KillAndRestart();
        while (world.Server.State == ServerState.Recovering)
            world.Finish(1);
        Assert.Equal((index, digest), (world.Server.Machine.AppliedIndex, world.Server.Machine.Digest));
        world.SlowDisk = false;
        world.Settle();
        Assert.Equal(ServerState.Serving, world.Server.State);
        world.CheckInvariants();
    }
}
