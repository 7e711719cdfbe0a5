using Quorate.Kernel.Wire;

namespace Quorate.Tests.Servers;

/// <summary>Events that depend only on time, except for the end of sessions.</summary>
public class UpkeepTests
{
    [Fact]
    public void All_containers_are_checked_for_the_same_instant_although_one_step_checks_only_some()
    {
        var world = World.Serving();
        var client = world.Client(timeout: 40_000);
        for (var i = 0; i < 1000; i++)
        {
            var path = $"/c{i}";
            client.Request("container", OpCode.CreateContainer, w => Create(w, path, 4));
            client.Create(path + "/child").Delete(path + "/child");
        }
        client.SendAll().Take();
        Assert.Equal(1004, world.Server.ZnodeCount);
        for (var seconds = 0; seconds < 61; seconds += 10)
        {
            client.Ping().SendAll();
            world.Wait(10);
        }
        Assert.Equal(4, world.Server.ZnodeCount);
    }

    [Fact]
    public void A_ttl_znode_is_deleted_after_its_ttl_and_not_before()
    {
        var world = World.Serving(new() { ContainerCheckInterval = TimeSpan.FromSeconds(1) });
        var client = world.Client(timeout: 40_000);
        client.Request("ttl", OpCode.CreateTtl, w =>
        {
            Create(w, "/t", 5);
            w.Long(5000);
        });
        client.SendAll().Take();
        world.Wait(4.9);
        client.Exists("/t", watch: true).SendAll().Expect("exists v0");
        world.Wait(2);
        client.Expect("! NodeDeleted /t");
    }

    [Fact]
    public void An_empty_container_is_deleted_although_clients_keep_the_log_full()
    {
        const int Ring = 16;
        var world = World.Serving(
            new() { ContainerCheckInterval = TimeSpan.FromSeconds(5) }, new() { LogRingBytes = 8 << 20, LogRingEntries = Ring });
        var client = world.Client(timeout: 40_000);
        client.Request("container", OpCode.CreateContainer, w => Create(w, "/c", 4))
            .Create("/c/child").Delete("/c/child").Exists("/c", watch: true).SendAll().Take();
        world.SlowDisk = true;
        for (var i = 0; i < 500; i++)
            client.Delete("/n");
        client.SendAll();
        world.Wait(6);
        world.SlowDisk = false;
        world.Finish();
        Assert.InRange(Array.IndexOf(client.Take(), "! NodeDeleted /c"), 0, 2 * Ring);
    }

    private static void Create(JuteWriter writer, string path, int flags)
    {
        RequestFrames.Text(writer, path);
        RequestFrames.Text(writer, "");
        RequestFrames.Open(writer);
        writer.Int(flags);
    }
}
