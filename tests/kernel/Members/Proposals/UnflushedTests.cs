using Quorate.Kernel;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Members;

/// <summary>
/// Tests forceSync=no, with which writes are acknowledged before they are flushed, as long as the unflushed bytes stay within a limit.
/// Every entry is still written to disk eventually.
/// </summary>
public class UnflushedTests
{
    private static readonly Settings Hasty = new() { FlushBeforeReply = false };

    [Fact]
    public void With_forceSync_off_a_write_is_answered_before_its_flush_and_startup_warns()
    {
        var world = SoloWorld.Serving(Hasty);
        Assert.Contains(world.Log, note => note.StartsWith("Warning: Writes are acknowledged before", StringComparison.Ordinal));
        var client = world.Client();
        world.SlowDisk = true;
        client.Create("/a").SendAll().Expect("create /a");
        Assert.True(world.Disk.Waiting > 0, "nothing is on its way to the disk");
        client.Create("/b").Set("/a", "x").Get("/a").SendAll().Expect("create /b", "set v1", "get x");
        world.SlowDisk = false;
        world.Finish();
        world.Wait(1);
        world.CrashAndRestart(keeps: () => false);
        world.CheckInvariants();
        client.Reattach().Get("/a").Exists("/b").SendAll().Expect("granted", "get x", "exists v0");
    }

    [Fact]
    public void With_forceSync_on_a_write_waits_for_its_flush_and_startup_does_not_warn()
    {
        var world = SoloWorld.Serving();
        Assert.DoesNotContain(world.Log, note => note.StartsWith("Warning:", StringComparison.Ordinal));
        var client = world.Client();
        world.SlowDisk = true;
        client.Create("/a").SendAll().Expect();
        world.SlowDisk = false;
        world.Finish();
        client.Expect("create /a");
    }

    [Fact]
    public void Replies_wait_for_the_disk_once_the_unflushed_bytes_exceed_their_limit()
    {
        var world = SoloWorld.Serving(Hasty, new() { UnflushedBytes = 4000, LogRingBytes = 8 << 20 });
        var client = world.Client();
        world.SlowDisk = true;
        for (var i = 0; i < 20; i++)
            client.Create($"/n{i}", new string('d', 500)).SendAll();
        var answered = client.Take();
        Assert.InRange(answered.Length, 4, 7);
        world.SlowDisk = false;
        world.Finish();
        Assert.Equal(Enumerable.Range(answered.Length, 20 - answered.Length).Select(i => $"create /n{i}"), client.Take());
    }

    [Fact]
    public void A_disk_error_stops_the_server_even_with_forceSync_off()
    {
        var world = SoloWorld.Serving(Hasty);
        var client = world.Client();
        world.Disk.OutcomeOf = effect => effect.Kind == EffectKind.DiskFlush ? DiskOutcome.Full : DiskOutcome.Done;
        client.Create("/a").SendAll();
        Assert.Equal(ServerState.Failed, world.Server.State);
        client.ExpectClose();
    }

    [Theory]
    [InlineData(ServerState.Serving), InlineData(ServerState.Looking)]
    public void With_forceSync_off_a_member_flushes_all_acknowledged_entries_before_it_shuts_down(ServerState state)
    {
        var replies = new List<string>();
        var world = new ServerWorld(3, 0, Hasty, new(), static (_, _) => { }, replies.Add);
        var follower = world[2];
        world.Elect(1);
        world.Connect("writer", 1);
        world.Run(TimeSpan.FromSeconds(1));
        world.Isolate(3);
        follower.HungFiles = [DiskFileKind.Journal];
        replies.Clear();
        world.Client("writer").Create("/a", "first");
        world.Client("writer").Create("/b", "second");
        world.Settle(until: () => replies.Count == 2);
        Assert.Equal(2, replies.Count);
        // Keep the follower from learning that the writes are committed, so that it takes no snapshot at shutdown (as also happens with a
        // large tree). A snapshot would wait for the journal flush anyway, and so mask a shutdown that does not.
        world.Isolate(2);
        while (follower.Server.State != state)
            world.Run(world.Settings.HeartbeatInterval);

        follower.Step(InputKind.Operator, (ulong)OperatorRequest.Stop, default);
        world.Settle();
        Assert.NotEqual(ServerState.Stopped, follower.Server.State);
        follower.HungFiles = [];
        follower.ResumeHung();
        world.Settle(until: () => follower.Server.State == ServerState.Stopped);

        Assert.Equal(ServerState.Stopped, follower.Server.State);
        world.End(1, keeps: null);
        world.End(2, keeps: static () => false);
        world.Heal();
        world.Restart(2);
        world.Run(TimeSpan.FromSeconds(5));
        Assert.True(follower.Server.Machine.Tree.Find("/b"u8) >= 0, "an acknowledged write is lost");
    }

    [Fact]
    public void A_follower_completes_its_shutdown_even_while_the_leader_keeps_sending_writes()
    {
        var world = new ServerWorld(3, 0, Hasty, new(), static (_, _) => { }, static _ => { });
        var follower = world[2];
        world.Elect(1);
        world.Connect("writer", 1);
        follower.IsDiskSlow = true;

        follower.Step(InputKind.Operator, (ulong)OperatorRequest.Stop, default);
        for (var writes = 0; follower.Server.State != ServerState.Stopped; writes++)
        {
            Assert.True(writes < 200, "the member does not stop");
            world.Client("writer").Set("/", $"{writes}");
            world.Settle();
            if (follower.Disk.Waiting > 0)
                follower.FinishDisk();
        }
    }

    /// <summary>
    /// With forceSync off, a power failure may lose acknowledged writes that were not yet flushed. The server must still recover a
    /// consistent earlier state, and serve from it.
    /// </summary>
    [Fact]
    public void With_forceSync_off_a_power_failure_loses_only_the_most_recent_writes()
    {
        for (var seed = 0; seed < 50; seed++)
        {
            var random = new Random(seed);
            var world = SoloWorld.Serving(Hasty with { SnapshotEveryEntries = 25 }, seed: (ulong)seed);
            var client = world.Client();
            client.Create("/n").SendAll();
            world.Wait(1);
            world.SlowDisk = true;
            var writes = random.Next(1, 60);
            for (var i = 0; i < writes; i++)
            {
                client.Set("/n", $"{i}").SendAll();
                world.Finish(random.Next(3));
            }
            world.SlowDisk = false;
            world.CrashAndRestart(() => random.Next(2) == 0);
            Assert.True(world.Server.State == ServerState.Serving, $"seed {seed}: {world.Server.Failure}");
            world.CheckInvariants();
            var again = world.Client();
            var version = int.Parse(again.Exists("/n").Call()["exists v".Length..]);
            Assert.InRange(version, 0, writes);
            Assert.Equal(version == 0 ? "get " : $"get {version - 1}", again.Get("/n").Call());
        }
    }
}
