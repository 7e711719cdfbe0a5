using Quorate.Kernel;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Members;

/// <summary>
/// Tests zxid rollover: when the zxid counter is exhausted, a new term begins. Clients must notice nothing except a jump in the zxids
/// (kernel/docs/design/proposals.md#counter-rollover).
/// </summary>
public class RolloverTests
{
    private static readonly Limits Tiny = new() { ZxidCounter = 32, LogRingBytes = 8 << 20, LogRingEntries = 1 << 12 };

    [Fact]
    public void Zxid_rollovers_neither_fail_requests_nor_disconnect_clients()
    {
        var world = SoloWorld.Serving(limits: Tiny);
        var clients = new[] { world.Client(), world.Client(), world.Client() };
        clients[0].Create("/a").SendAll().Expect("create /a");
        for (var round = 1; round <= 100; round++)
        {
            foreach (var client in clients)
                client.Set("/a", $"{round}").Get("/a").Ping().Sync("/a").Set("/a", "again").SendAll();
            foreach (var client in clients)
                Assert.Equal(["pong", "set", "get", "sync", "set"], Verbs(client.Take()));
            world.Wait(0.001);
        }
        Assert.All(world.Applied, entry => Assert.True(entry.Zxid.Counter < Tiny.ZxidCounter));
        Assert.True(world.Server.Machine.Zxid.Epoch.Value > 600 / 32, $"{world.Server.Machine.Zxid}");
        world.CheckInvariants();
        var before = world.Server.Machine.Zxid;
        world.KillAndRestart();
        Assert.True(world.Server.Machine.Zxid > before);
        clients[0].Reattach().Get("/a").SendAll().Expect("granted", "get again");
    }

    [Fact]
    public void A_burst_of_writes_that_spans_several_zxid_rollovers_is_applied_in_order()
    {
        var world = SoloWorld.Serving(limits: Tiny);
        var client = world.Client();
        client.Create("/a").SendAll().Take();
        for (var i = 0; i < 200; i++)
            client.Set("/a", $"{i}").Get("/a");
        client.SendAll();
        Assert.Equal(Enumerable.Range(0, 200).SelectMany(i => new[] { $"set v{i + 1}", $"get {i}" }), client.Take());
        Assert.All(world.Applied, entry => Assert.True(entry.Zxid.Counter < Tiny.ZxidCounter));
    }

    [Fact]
    public void The_zxid_counter_does_not_overflow_while_writes_queue_up_behind_a_slow_disk()
    {
        var world = SoloWorld.Serving(limits: Tiny);
        var clients = Enumerable.Range(0, 10).Select(_ => world.Client()).ToArray();
        world.SlowDisk = true;
        foreach (var client in clients)
            for (var i = 0; i < 20; i++)
                client.Create($"/c{client.Session}-{i}").SendAll();
        for (var turns = 0; world.Disk.Waiting > 0; turns++)
        {
            Assert.True(turns < 10_000);
            world.Finish(1);
        }
        Assert.All(clients, client => Assert.Equal(20, client.Take().Length));
        Assert.All(world.Applied, entry => Assert.True(entry.Zxid.Counter < Tiny.ZxidCounter));
    }

    [Fact]
    public void A_zxid_rollover_keeps_the_session_idle_time_recorded_in_the_log()
    {
        var world = SoloWorld.Serving(limits: Tiny);
        var silent = world.Client(timeout: 4000);
        var busy = world.Client(timeout: 40_000);
        busy.Create("/a").SendAll().Take();
        world.Wait(3);
        for (var i = 0; i < 40; i++)
            busy.Set("/a", $"{i}").SendAll();
        // The session was idle for 3 s before the rollover, but only the first 2 s were recorded in the log. The new term resumes counting
        // from there, so the 4 s timeout expires 2 s from now.
        world.Wait(1.9);
        Assert.False(silent.IsClosedByServer);
        world.Wait(0.2);
        silent.ExpectClose();
    }

    [Fact]
    public void A_standalone_server_keeps_serving_during_a_zxid_rollover()
    {
        var world = SoloWorld.Serving(limits: Tiny);
        var client = world.Client();
        var firstTerm = world.Server.Term;
        world.SlowDisk = true;
        for (var i = 0; i < Tiny.ZxidCounter; i++)
            client.Create($"/{i}");
        client.SendAll();
        while (world.Disk.Waiting > 0)
        {
            world.Finish(requests: 1);
            Assert.Equal(ServerState.Serving, world.Server.State);
        }
        Assert.True(world.Server.Term > firstTerm);
    }

    /// <summary>Returns the operation name of each reply. Pongs are sorted first, because they may overtake other replies.</summary>
    private static IEnumerable<string> Verbs(string[] received) =>
        received.Select(line => line.Split(' ')[0]).OrderByDescending(verb => verb == "pong");
}
