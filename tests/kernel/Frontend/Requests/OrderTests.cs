using Quorate.Kernel;
using Quorate.Kernel.Wire;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Frontend;

/// <summary>Tests that a connection's requests take effect in the order they were sent, however they are batched and committed.</summary>
public class OrderTests
{
    [Fact]
    public void Reads_between_writes_see_earlier_writes_and_no_later_ones()
    {
        var client = SoloWorld.Serving().Client();
        client.Create("/a", "0").Get("/a").Set("/a", "1").Get("/a").Delete("/a").Exists("/a").SendAll();
        client.Expect("create /a", "get 0", "set v1", "get 1", "delete", "exists NoNode");
    }

    [Fact]
    public void Pipelined_reads_see_no_later_writes_even_when_one_slow_flush_commits_all_the_writes()
    {
        var world = SoloWorld.Serving();
        var (client, other) = (world.Client(), world.Client());
        other.Create("/a", "0").Create("/b").SendAll().Take();
        world.SlowDisk = true;
        world.Batch(() =>
        {
            client.Set("/a", "1").Get("/a").SendAll();
            other.Set("/b", "1").Get("/a").SendAll();
            client.Set("/a", "2").Get("/a").Delete("/a").SendAll();
            other.Set("/b", "2").Get("/a").SendAll();
        });
        client.Expect();
        world.Finish();
        client.Expect("set v1", "get 1", "set v2", "get 2", "delete");
        Assert.Equal(["set v1", "set v2"], other.Take().Where(received => received.StartsWith("set", StringComparison.Ordinal)));
    }

    [Fact]
    public void A_watch_set_by_a_read_sees_the_next_write()
    {
        var world = SoloWorld.Serving();
        var client = world.Client();
        client.Create("/a", "0").SendAll().Expect("create /a");
        client.Get("/a", watch: true).Set("/a", "1").SendAll().Expect("get 0", "! NodeDataChanged /a", "set v1");
        client.Create("/b").Exists("/b/c", watch: true).Create("/b/c").Children("/b", watch: true).Delete("/b/c").SendAll();
        client.Expect(
            "create /b", "exists NoNode", "! NodeCreated /b/c", "create /b/c", "children c", "! NodeChildrenChanged /b", "delete");
    }

    [Fact]
    public void Reads_sent_before_closeSession_are_answered_before_the_session_closes()
    {
        var world = SoloWorld.Serving();
        var client = world.Client();
        client.Create("/a", "0").Ephemeral("/e").Get("/a").Exists("/e").CloseSession().Get("/a").SendAll();
        client.Expect("create /a", "create /e", "get 0", "exists v0", "close");
        client.ExpectClose();
        world.Client().Exists("/e").SendAll().Expect("exists NoNode");
    }

    [Fact]
    public void A_read_received_before_its_sessions_expiry_is_applied_is_still_answered()
    {
        var world = SoloWorld.Serving();
        var client = world.Client(timeout: 4000);
        client.Create("/a", "0").Ephemeral("/e").SendAll().Take();
        world.Wait(3.99);
        world.SlowDisk = true;
        world.Wait(0.02);   // the entry that expires the session is now in the log, but not yet flushed
        world.Batch(() =>
        {
            client.Exists("/e").SendAll();
            world.Finish();
        });
        Assert.Equal("exists v0", Assert.Single(client.Take()));
        client.ExpectClose();
    }

    [Fact]
    public void A_request_that_arrives_in_the_same_batch_as_the_session_timeout_prevents_expiry()
    {
        var world = SoloWorld.Serving();
        var client = world.Client(timeout: 4000);
        client.Ephemeral("/e").SendAll().Take();
        world.Wait(3.99);
        world.Sleep(0.02);   // the session timeout has passed, but the delay is too short to count as a host pause
        world.Batch(() =>
        {
            world.Deliver(InputKind.Tick, 0, default);
            client.Exists("/e").SendAll();
        });
        client.Expect("exists v0");
        client.Exists("/e").SendAll().Expect("exists v0");
    }

    [Fact]
    public void Zxids_in_reply_headers_never_decrease_after_a_sync()
    {
        // The assertion is in the test client, which checks that no reply has a lower zxid than the previous reply.
        var world = SoloWorld.Serving();
        var (client, other) = (world.Client(), world.Client());
        client.Create("/a").SendAll().Take();
        world.SlowDisk = true;
        world.Batch(() =>
        {
            client.Set("/a", "1").Sync("/a").Set("/a", "2").Get("/a").SendAll();
            other.Set("/a", "x").Set("/a", "y").SendAll();
        });
        world.Finish();
        world.Finish();
        world.SlowDisk = false;
        world.Settle();
        client.Expect("set v1", "sync", "set v4", "get 2");
        other.Expect("set v2", "set v3");
    }

    [Fact]
    public void Pongs_do_not_wait_for_the_disk()
    {
        var world = SoloWorld.Serving();
        var client = world.Client();
        client.Create("/a").SendAll().Take();
        world.SlowDisk = true;
        client.Set("/a", "1").Ping().Get("/a").Ping().SendAll();
        client.Expect("pong", "pong");
        world.Finish();
        client.Expect("set v1", "get 1");
        client.Sync("/a").Ping().Get("/a").SendAll();
        client.Expect("sync", "pong", "get 1");
    }

    [Fact]
    public void Pipelined_requests_that_add_check_and_remove_watches_take_effect_in_order()
    {
        var client = SoloWorld.Serving().Client();
        client.Create("/a", "0").SendAll().Take();
        client.Get("/a", watch: true).RemoveWatches("/a", 2).CheckWatches("/a", 2).Set("/a", "1").SendAll();
        client.Expect("get 0", "remove", "check NoWatcher", "set v1");
        client.CheckWatches("/a", 4).AddWatch("/a", 0).CheckWatches("/a", 4).RemoveWatches("/a", 4).Set("/a", "2").SendAll();
        client.Expect("check NoWatcher", "add", "check", "remove", "set v2");
        client.RemoveWatches("/a", 2).Get("/a", watch: true).Set("/a", "3").SendAll();
        client.Expect("remove NoWatcher", "get 2", "! NodeDataChanged /a", "set v3");
    }

    [Fact]
    public void Failed_writes_consume_a_zxid_but_reads_and_most_malformed_requests_do_not()
    {
        var world = SoloWorld.Serving();
        var client = world.Client();
        long Taken(Action request)
        {
            var before = world.Server.Machine.Zxid.Value;
            request();
            client.SendAll();
            return world.Server.Machine.Zxid.Value - before;
        }
        Assert.Equal(1, Taken(() => client.Create("/a")));
        Assert.Equal(1, Taken(() => client.Create("/a")));                                                  // fails with NodeExists
        Assert.Equal(1, Taken(() => client.Delete("/missing")));
        Assert.Equal(0, Taken(() => client.Request("malformed", OpCode.SetData, w => w.Int(77))));
        Assert.Equal(1, Taken(() => client.Request("malformed", OpCode.Multi, w => w.Int(77))));
        Assert.Equal(1, Taken(() => client.Request("container", OpCode.DeleteContainer, w => RequestFrames.Text(w, "/a"))));
        Assert.Equal(0, Taken(() => client.Get("/a")));
        Assert.Equal(0, Taken(() => client.Sync("/a").Ping()));
        Assert.Equal(0, Taken(() => client.Request("reconfig", OpCode.Reconfig, w => w.Int(1))));           // malformed
        // reattaching a session consumes no zxid
        var attached = client.Reattach();
        client = attached;
        Assert.Equal(1, Taken(() => client.Set("/a", "1")));
        Assert.Equal(0, Taken(() => client.Request("unknown", (OpCode)999, _ => { })));
        client.ExpectClose();
    }

    [Fact]
    public void A_well_formed_reconfig_consumes_a_zxid_even_if_it_is_rejected()
    {
        var world = SoloWorld.Serving(new() { ReconfigEnabled = true });
        var client = world.Client();
        var before = world.Server.Machine.Zxid.Value;
        var reconfig = (JuteWriter w) =>
        {
            RequestFrames.Text(w, "");
            RequestFrames.Text(w, "");
            RequestFrames.Text(w, "server.1=127.0.0.1:1:2");
            w.Long(-1);
        };
        client.Request("reconfig", OpCode.Reconfig, reconfig).SendAll();
        Assert.Equal(1, world.Server.Machine.Zxid.Value - before);
        client.Expect("reconfig Unimplemented");
    }
}
