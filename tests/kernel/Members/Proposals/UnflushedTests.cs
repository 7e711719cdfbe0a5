using Quorate.Kernel;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Members;

/// <summary>With forceSync=no, replies do not wait for the disk, up to a limit. The disk still gets all entries.</summary>
public class UnflushedTests
{
    private static readonly Settings Hasty = new() { FlushBeforeReply = false };

    [Fact]
    public void With_the_setting_a_write_is_answered_before_its_flush_and_the_start_warns()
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
    public void Without_the_setting_the_same_write_waits_and_no_start_warns()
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
    public void Beyond_the_limit_replies_wait_for_the_disk()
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
    public void A_disk_error_stops_this_server_too()
    {
        var world = SoloWorld.Serving(Hasty);
        var client = world.Client();
        world.Disk.OutcomeOf = effect => effect.Kind == EffectKind.DiskFlush ? DiskOutcome.Full : DiskOutcome.Done;
        client.Create("/a").SendAll();
        Assert.Equal(ServerState.Failed, world.Server.State);
        client.ExpectClose();
    }

    /// <summary>
    /// After a crash, acknowledged writes that were not flushed may be lost. The recovered state is an earlier one, and the server
    /// continues from there.
    /// </summary>
    [Fact]
    public void After_a_crash_only_the_newest_writes_may_be_missing()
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
