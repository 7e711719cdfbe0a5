using Quorate.Kernel;
using Quorate.Kernel.Frontend;
using Quorate.Kernel.Members;
using Quorate.Kernel.Wire;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Members;

/// <summary>Tests that the leader deletes empty containers and expired TTL znodes. Session expiry is tested separately.</summary>
public class HousekeepingTests
{
    private const int SystemZnodes = 4;
    private const string Worker = "/pool/worker", Touch = "/pool/worker/touch";

    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    [Fact]
    public void One_cleanup_round_checks_all_containers_although_it_takes_several_steps()
    {
        var world = SoloWorld.Serving();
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
        var world = SoloWorld.Serving(new() { ContainerCheckInterval = TimeSpan.FromSeconds(1) });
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
        var world = SoloWorld.Serving(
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

    /// <summary>
    /// A client keeps the log full of multis, each of which takes and releases 300 locks and leaves their empty containers behind. The
    /// clock never advances, so the server must delete them without waiting for the periodic cleanup.
    /// </summary>
    [Theory]
    [InlineData("/{0}", 12_000, 1 << 30)]
    [InlineData("/{0}/order/9", 40_000, 1 << 30)]
    [InlineData("/{0}", 1 << 20, 80_000)]
    public void Containers_left_by_unique_lock_paths_never_exhaust_the_tree_limits(string key, int znodes, int dataBytes)
    {
        var world = SoloWorld.Serving(
            limits: new() { Znodes = znodes, DataBytes = dataBytes, FrameBytes = 1 << 17, LogRingBytes = 1 << 19 });
        var client = world.Client();
        for (var first = 0; first < 30_000; first += 300)
            LockAndRelease(client, key, first, 300);
        Assert.Equal(Enumerable.Repeat("multi", 100), client.SendAll().Take());
        Assert.DoesNotContain(world.Log, static note => note.Contains("quorate.max", StringComparison.Ordinal));
    }

    [Fact]
    public void Empty_containers_are_deleted_ahead_of_the_periodic_cleanup_only_if_there_are_many()
    {
        var world = SoloWorld.Serving();
        var client = world.Client();
        const int Half = ContainerCleaner.EmptiedMax / 2;
        LockAndRelease(client, "/{0}", 0, Half).SendAll();
        world.Wait(2);
        Assert.Equal(SystemZnodes + Half, world.Server.ZnodeCount);
        LockAndRelease(client, "/{0}", Half, Half).SendAll();
        world.Wait(0);
        Assert.Equal(SystemZnodes, world.Server.ZnodeCount);
    }

    [Fact]
    public void A_new_leader_near_the_znode_limit_deletes_containers_within_a_second_at_the_configured_rate()
    {
        var world = SoloWorld.Serving(new() { ContainerDeletesPerMinute = 30 });
        LockAndRelease(world.Client(), "/{0}", 0, 90).SendAll();
        world.Limits = new() { Znodes = 100 };
        world.KillAndRestart().Wait(1.1);
        Assert.Equal(SystemZnodes + 60, world.Server.ZnodeCount);
        world.Wait(59);
        Assert.Equal(SystemZnodes + 60, world.Server.ZnodeCount);
        world.Wait(2);
        Assert.Equal(SystemZnodes + 30, world.Server.ZnodeCount);
    }

    [Fact]
    public void A_write_that_exceeds_a_quota_triggers_the_deletion_of_empty_containers()
    {
        var world = SoloWorld.Serving(new() { EnforceQuota = true });
        var client = world.Client().Create("/q").Create("/zookeeper/quota/q")
            .Create("/zookeeper/quota/q/zookeeper_limits", "count=-1,bytes=-1=;countHardLimit=3")
            .Create("/zookeeper/quota/q/zookeeper_stats", "count=0,bytes=0");
        client.Request("container", OpCode.CreateContainer, w => Create(w, "/q/c", 4)).Create("/q/c/k").Delete("/q/c/k");
        client.Create("/q/a").SendAll().Take();
        Assert.Contains("QuotaExceeded", client.Create("/q/b").Call(), StringComparison.Ordinal);
        Assert.DoesNotContain("QuotaExceeded", client.Create("/q/b").Call(), StringComparison.Ordinal);
    }

    [Fact]
    public void Cleanup_deletes_nested_empty_containers_in_one_pass_but_keeps_a_container_with_data()
    {
        var world = SoloWorld.Serving(new() { ContainerCheckInterval = Second });
        var client = LockAndRelease(world.Client(), "/locks/customer/7/order/9").Set("/locks/customer", "checkpoint").SendAll();
        world.Wait(1.5);
        Assert.Equal(SystemZnodes + 2, world.Server.ZnodeCount);
        client.Set("/locks/customer", "").SendAll();
        world.Wait(1);
        Assert.Equal(SystemZnodes, world.Server.ZnodeCount);
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public void A_container_written_or_recreated_while_its_deletion_is_in_flight_is_not_deleted(bool isCreatedAgain)
    {
        var world = SoloWorld.Serving(new() { ContainerCheckInterval = Second });
        var client = LockAndRelease(world.Client(), "/c").SendAll();
        world.SlowDisk = true;
        if (isCreatedAgain)
            client.Delete("/c").Request("container", OpCode.CreateContainer, w => Create(w, "/c", 4)).SendAll();
        else
            client.Set("/c", "checkpoint").SendAll();
        var written = world.Server.LogEnd;
        world.Wait(1.5);
        Assert.Equal(written.Next, world.Server.LogEnd);
        world.SlowDisk = false;
        world.Finish();
        Assert.Equal(SystemZnodes + 1, world.Server.ZnodeCount);
    }

    [Theory]
    [InlineData(16), InlineData(1 << 16)]
    public void A_backlog_of_container_deletions_does_not_delay_session_expiry(int ring)
    {
        var world = SoloWorld.Serving(new() { ContainerCheckInterval = Second }, new() { LogRingEntries = ring });
        world.Client(timeout: 4000).Ephemeral("/dead").SendAll();
        var watcher = LockAndRelease(world.Client(timeout: 40_000), "/{0}", 0, 2000).AddWatch("/", mode: 1).SendAll();
        var writer = world.Client(timeout: 40_000);
        watcher.Take();
        world.SlowDisk = true;
        for (var i = 0; i < 16; i++)
            writer.Delete("/n").SendAll();
        world.Wait(4.5);
        Assert.Contains(world.Log, static note => note.Contains("has timed out", StringComparison.Ordinal));
        world.SlowDisk = false;
        world.Finish();
        Assert.InRange(Array.IndexOf(watcher.Take(), "! NodeDeleted /dead"), 0, ContainerCleaner.Window);
    }

    [Theory]
    [InlineData("nothing", false), InlineData("a restart", false), InlineData("a restart from a snapshot", false)]
    [InlineData("a failed multi", false), InlineData("another TTL child", false)]
    [InlineData("new data", true), InlineData("a lock", true)]
    public void A_container_with_data_is_deleted_after_its_TTL_child_expires_unless_it_is_reused(string afterExpiry, bool stays)
    {
        var world = SoloWorld.Serving(new() { ContainerCheckInterval = Second, ContainerDeletesPerMinute = 1 });
        var client = Announce(world.Client(timeout: 40_000));
        world.Wait(2.5);
        Assert.Equal(SystemZnodes + 2, world.Server.ZnodeCount);
        switch (afterExpiry)
        {
            case "a restart":
                world.KillAndRestart();
                break;
            case "a restart from a snapshot":
                world.Execute(OperatorRequest.Snapshot);
                world.KillAndRestart();
                break;
            case "a failed multi":
                client.Multi(MultiOperations.Set(Worker, "idle"), MultiOperations.Check("/missing"));
                client.Multi(MultiOperations.Create(Touch), MultiOperations.Check("/missing")).SendAll();
                break;
            case "another TTL child":
                CreateTouch(client.Set(Worker, "idle")).SendAll();
                break;
            case "new data":
                client.Set(Worker, "idle").SendAll();
                break;
            case "a lock":
                client.Ephemeral(Touch).Delete(Touch).SendAll();
                break;
        }
        world.CheckInvariants();
        world.Wait(200);
        Assert.Equal(SystemZnodes + (stays ? 2 : 1), world.Server.ZnodeCount);
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public void A_container_with_data_stays_if_a_client_has_deleted_its_last_child(bool isAfterExpiry)
    {
        var world = SoloWorld.Serving(new() { ContainerCheckInterval = Second });
        var client = Announce(world.Client(timeout: 40_000)).Create(Worker + "/other").SendAll();
        if (isAfterExpiry)
            world.Wait(2.5);
        client.Delete(Worker + "/other").Delete(Touch).SendAll();
        world.Wait(5);
        Assert.Equal(SystemZnodes + 2, world.Server.ZnodeCount);
    }

    /// <summary>
    /// Creates the znodes that Curator's PersistentTtlNode uses: a container, /pool/worker, with a TTL child. The parent /pool is a
    /// container too, and both containers are given data.
    /// </summary>
    private static WorldClient Announce(WorldClient client)
    {
        foreach (var path in (string[])["/pool", Worker])
            client.Request("container", OpCode.CreateContainer, w => Create(w, path, 4)).Set(path, "busy");
        return CreateTouch(client).SendAll();
    }

    private static WorldClient CreateTouch(WorldClient client) => client.Request("ttl", OpCode.CreateTtl, static w =>
    {
        Create(w, Touch, 5);
        w.Long(1000);
    });

    /// <summary>
    /// Queues a multi that takes and releases <paramref name="count"/> locks, leaving their empty containers behind. The path of each lock
    /// is <paramref name="key"/> with {0} replaced by the lock's number.
    /// </summary>
    private static WorldClient LockAndRelease(WorldClient client, string key, int first = 0, int count = 1)
    {
        var operations = new List<(OpCode, Action<JuteWriter>)>();
        for (var number = first; number < first + count; number++)
        {
            var path = key.Replace("{0}", $"{number}", StringComparison.Ordinal) + "/lock";
            for (var end = path.IndexOf('/', 1); end > 0; end = path.IndexOf('/', end + 1))
            {
                var container = path[..end];
                operations.Add((OpCode.CreateContainer, w => Create(w, container, 4)));
            }
            operations.Add((OpCode.Create, w => Create(w, path, 1)));
            operations.Add((OpCode.Delete, w => Delete(w, path)));
        }
        return client.Multi([.. operations]);
    }

    private static void Delete(JuteWriter writer, string path)
    {
        RequestFrames.Text(writer, path);
        writer.Int(-1);
    }

    private static void Create(JuteWriter writer, string path, int flags)
    {
        RequestFrames.Text(writer, path);
        RequestFrames.Text(writer, "");
        RequestFrames.Open(writer);
        writer.Int(flags);
    }
}
