using CsCheck;
using Quorate.Kernel;
using Quorate.Kernel.Wire;

namespace Quorate.Tests.Frontend;

/// <summary>
/// Tests that the server delays one-shot child watch events of a znode with many children and many watchers, so that the watchers re-read
/// the child list less often (kernel/docs/design/watches.md#delayed-events).
/// </summary>
public class DelayedEventTests
{
    private const string Changed = "NodeChildrenChanged /d";

    /// <summary>A pacing rate so low that even a few watchers count as a thundering herd and have their events delayed.</summary>
    private static readonly Limits LowRate = new() { PacedBytesPerSecond = 256 << 10 };

    /// <summary>
    /// Models a Dubbo service registry: 100 providers register within 5 s, and every consumer re-reads the whole child list after each
    /// watch event.
    /// </summary>
    [Theory]
    [InlineData(1000, 600), InlineData(300, 600), InlineData(1000, 200)]
    public void In_a_thundering_herd_a_watcher_reads_at_most_8_times_the_final_child_list_size(int consumers, int nameBytes)
    {
        var registry = new Registry(consumers, children: 0, nameBytes, new());
        var (consumer, total, last) = (registry.Watchers[0], 0, 0);
        for (var time = 0; time < 6000; time += 10)
        {
            if (time % 50 == 0 && time < 5000)
                registry.Add();
            registry.World.Wait(10);
            foreach (var watcher in registry.Watchers.Where(static watcher => watcher.TakeAll().Length > 0))
                if (registry.List(watcher).Body.Length is var length && watcher == consumer)
                    (total, last) = (total + length, length);
        }
        Assert.Equal(4 + 100 * (4 + nameBytes), last);
        Assert.InRange(total, last, 8 * last);
    }

    /// <summary>
    /// Models ClickHouse's distributed DDL queue. The next entry is added only after all hosts have read the previous one, so any event
    /// delay slows the whole queue.
    /// </summary>
    [Theory]
    [InlineData(12, 15), InlineData(30, 40)]
    public void Child_events_of_a_long_queue_with_few_watchers_are_delayed_only_briefly(int hosts, int millisecondsMax)
    {
        var registry = new Registry(hosts, children: 1000, nameBytes: 16, new());
        for (var entry = 0; entry < 20; entry++)
        {
            registry.Add();
            for (var waited = 0; !registry.Watchers[0].HasReceived; waited++)
            {
                Assert.True(waited < millisecondsMax);
                registry.World.Wait(1);
            }
            registry.ListAll();
        }
    }

    /// <summary>
    /// Models a lock whose waiters all watch the children of the lock's parent znode. That znode also has older children that do not
    /// contend for the lock.
    /// </summary>
    [Theory]
    [InlineData(false), InlineData(true)]
    public void The_next_waiter_for_a_lock_is_notified_of_its_release_without_delay(bool isEventHeldAlready)
    {
        var registry = new Registry(watchers: 6, children: 100);
        var waiters = registry.Watchers;
        foreach (var waiter in waiters)
        {
            waiter.Send(RequestFrames.Create(1, "/d/lock-", flags: 3));
            registry.World.Settle();
        }
        registry.ListAll();
        if (isEventHeldAlready)
            registry.Add();
        Assert.False(waiters[1].HasReceived);
        Assert.Equal(ErrorCode.Ok, registry.Writer.Call(RequestFrames.Delete(1, "/d/lock-0000000100")).Error);
        Assert.Equal([Changed], waiters[1].TakeAll());
        Assert.DoesNotContain(waiters[2..], static waiter => waiter.HasReceived);
    }

    [Fact]
    public void The_first_child_event_and_the_first_after_a_quiet_second_are_not_delayed()
    {
        var registry = new Registry().Holding();
        var watcher = registry.Watchers[0];
        var zxid = registry.World.Machine.Zxid.Value;
        registry.World.Wait(1000);
        var held = watcher.Take();
        Assert.Equal((Changed, zxid), (held.Event, held.Zxid));
        registry.ListAll().Add();
        Assert.Equal([Changed], watcher.TakeAll());
    }

    [Theory]
    [InlineData(4, 8, 73), InlineData(8, 8, 147), InlineData(4, 16, 147), InlineData(100, 100, 900)]
    public void The_event_delay_grows_with_the_list_size_and_the_number_of_watchers(int watchers, int children, int milliseconds)
    {
        var registry = new Registry(watchers, children - 1).Holding();
        Assert.Equal(registry.World.Now.Instant + TimeSpan.FromMilliseconds(milliseconds), registry.World.Front.NextDeadline);
        registry.World.Wait(milliseconds - 1);
        Assert.DoesNotContain(registry.Watchers, static watcher => watcher.HasReceived);
        registry.World.Wait(1);
        Assert.All(registry.Watchers, static watcher => Assert.Equal([Changed], watcher.TakeAll()));
        Assert.Equal(Instant.Never, registry.World.Front.NextDeadline);
    }

    [Theory]
    [InlineData(200, 100, 20), InlineData(200, 3, 600), InlineData(3, 500, 600)]
    public void Child_events_are_not_delayed_for_short_child_lists_or_few_watchers(int watchers, int children, int nameBytes)
    {
        var registry = new Registry(watchers, children, nameBytes);
        for (var change = 0; change < 3; change++)
        {
            registry.ListAll().Add();
            Assert.All(registry.Watchers, static watcher => Assert.Equal([Changed], watcher.TakeAll()));
        }
    }

    [Fact]
    public void Events_of_persistent_watches_and_exists_watches_are_not_delayed()
    {
        var registry = new Registry();
        var (lasting, waiter) = (registry.World.Client(), registry.World.Client());
        registry.Holding();
        lasting.Call(RequestFrames.PathInt(1, OpCode.AddWatch, "/d", 0));
        registry.List(lasting);
        waiter.Call(RequestFrames.Read(1, OpCode.Exists, registry.Child(0), watch: true));
        registry.Writer.Call(RequestFrames.Delete(1, registry.Child(0)));
        Assert.Equal([Changed], lasting.TakeAll());
        Assert.Equal([$"NodeDeleted {registry.Child(0)}"], waiter.TakeAll());
        Assert.False(registry.Watchers[0].HasReceived);
    }

    public static TheoryData<string, byte[]> Requests => new()
    {
        { "-2 Ok", RequestFrames.Ping },
        { "1 Ok", RequestFrames.Read(1, OpCode.Exists, "/") },
        { "1 Ok", RequestFrames.Read(1, OpCode.GetChildren, "/d") },
        { "1 NoNode", RequestFrames.Read(1, OpCode.GetData, "/missing") },
        { "1 Ok", RequestFrames.Create(1, "/other") },
        { "1 NoNode", RequestFrames.Delete(1, "/missing") },
        { "1 Ok", RequestFrames.Path(1, OpCode.Sync, "/") },
        { "-4 Ok", RequestFrames.Auth("digest", "user:secret") },
        { "-4 AuthFailed", RequestFrames.Auth("unheard-of", "") },
        { "-8 Ok", RequestFrames.SetWatches(0, [], ["/missing"], []) },
        { "NodeDeleted /missing", RequestFrames.SetWatches(0, ["/missing"], [], []) },
        { "1 NoWatcher", RequestFrames.PathInt(1, OpCode.RemoveWatches, "/d", 1) },
        { "1 NoWatcher", RequestFrames.PathInt(1, OpCode.CheckWatches, "/d", 1) },
        { "1 Unimplemented", RequestFrames.Request(1, (OpCode)108, static _ => { }) },
        { "1 Ok", RequestFrames.Close(1) },
    };

    [Theory]
    [MemberData(nameof(Requests))]
    public void Delayed_watch_events_are_sent_before_any_reply_on_the_same_connection(string reply, byte[] request)
    {
        var registry = new Registry().Holding();
        var watcher = registry.Watchers[0];
        watcher.Send(request);
        registry.World.Settle();
        Assert.Equal([Changed, reply], watcher.TakeAll().Take(2));
        Assert.False(registry.Watchers[1].HasReceived);
        registry.World.Wait(1000);
        Assert.False(watcher.HasReceived);
    }

    [Fact]
    public void Delayed_watch_events_are_sent_before_a_later_undelayed_event()
    {
        var registry = new Registry();
        registry.Watchers[0].Call(RequestFrames.Read(1, OpCode.GetData, "/d", watch: true));
        registry.Holding().Writer.Call(RequestFrames.SetData(1, "/d", "new"));
        Assert.Equal([Changed, "NodeDataChanged /d"], registry.Watchers[0].TakeAll());
    }

    [Fact]
    public void Delayed_child_events_of_two_znodes_are_sent_together_and_in_order()
    {
        var registry = new Registry();
        registry.Writer.Call(RequestFrames.Create(1, "/e"));
        registry.Writer.Call(RequestFrames.Create(1, "/e/" + new string('x', 5000)));
        registry.ListAll("/e").Writer.Call(RequestFrames.Create(1, "/e/1"));
        registry.Add();
        registry.ListAll("/e").ListAll().Add();
        registry.Writer.Call(RequestFrames.Create(1, "/e/2"));
        Assert.False(registry.Watchers[0].HasReceived);
        registry.World.Wait(400);   // long enough for the event delay of /e to elapse, but not the longer delay of /d
        Assert.Equal([Changed, "NodeChildrenChanged /e"], registry.Watchers[0].TakeAll());
    }

    [Fact]
    public void The_server_sends_delayed_watch_events_before_it_closes_connections()
    {
        var registry = new Registry().Holding();
        registry.World.CloseAll();
        Assert.All(registry.Watchers, static watcher => Assert.Equal([Changed], watcher.TakeAll()));
        Assert.Equal(Instant.Never, registry.World.Front.NextDeadline);
    }

    [Fact]
    public void A_new_connection_does_not_get_the_delayed_events_of_the_connection_whose_slot_it_reuses()
    {
        var registry = new Registry().Holding();
        var seen = registry.World.Machine.Zxid.Value - 1;
        registry.World.Close(registry.Watchers[0]);
        var next = registry.World.Client();
        registry.World.Wait(1000);
        Assert.False(next.HasReceived);
        Assert.Equal(Changed, next.Call(RequestFrames.SetWatches(seen, [], [], ["/d"])).Event);
    }

    [Fact]
    public void Delayed_events_count_as_retained_memory_and_events_over_the_limit_are_sent_immediately()
    {
        var registry = new Registry(limits: LowRate with { NotificationBytesPerTransaction = 1000 });
        registry.Add();
        registry.ListAll().Add();
        Assert.InRange(registry.Watchers.Count(static watcher => !watcher.HasReceived), 1, 10);
        var held = registry.World.Front.RetainedBytes;
        registry.World.Wait(1000);
        Assert.InRange(held - registry.World.Front.RetainedBytes, 1000, 1200);
    }

    [Fact]
    public void At_any_pace_of_changes_each_watch_fires_once_within_a_second() => Gen.Int[0, 1200].Array[1, 12].Sample(static pauses =>
    {
        var registry = new Registry(watchers: 30, children: 20);
        var (watcher, unseenFor) = (registry.Watchers[0], (int?)null);
        foreach (var pause in pauses.Append(1000))
        {
            registry.Add();
            unseenFor ??= 0;
            for (var time = 0; time < pause; time += 50, unseenFor += 50)
            {
                if (watcher.HasReceived)
                {
                    Assert.Equal([Changed], watcher.TakeAll());
                    registry.ListAll();
                    unseenFor = null;
                }
                Assert.False(unseenFor >= 1000);
                registry.World.Wait(50);
            }
        }
        Assert.Null(unseenFor);
    }, iter: 20);

    /// <summary>A test harness with a znode /d, a client that adds children to /d, and clients that watch those children.</summary>
    private sealed class Registry
    {
        private readonly int _nameBytes;
        private int _children;

        public Registry(int watchers = 20, int children = 100, int nameBytes = 600, Limits? limits = null)
        {
            (World, _nameBytes) = (new(limits: limits ?? LowRate), nameBytes);
            Writer = World.Client();
            Watchers = [.. Enumerable.Range(0, watchers).Select(_ => World.Client())];
            Writer.Call(RequestFrames.Create(1, "/d"));
            while (_children < children)
                Add();
            ListAll();
        }

        public FrontWorld World { get; }
        public TestClient Writer { get; }
        public TestClient[] Watchers { get; }

        public string Child(int number) => "/d/" + $"{number}".PadRight(_nameBytes, 'x');

        public void Add() => Assert.Equal(ErrorCode.Ok, Writer.Call(RequestFrames.Create(1, Child(_children++))).Error);

        public ReceivedReply List(TestClient client, string path = "/d")
        {
            client.Send(RequestFrames.Read(1, OpCode.GetChildren, path, watch: true));
            World.Settle();
            return client.Take();
        }

        public Registry ListAll(string path = "/d")
        {
            foreach (var watcher in Watchers)
            {
                watcher.TakeAll();
                List(watcher, path);
            }
            return this;
        }

        /// <summary>
        /// Leaves every watcher with a delayed event. This takes two new children, because the first event is never delayed.
        /// </summary>
        public Registry Holding()
        {
            Add();
            Assert.All(Watchers, static watcher => Assert.Equal([Changed], watcher.TakeAll()));
            ListAll().Add();
            Assert.DoesNotContain(Watchers, static watcher => watcher.HasReceived);
            return this;
        }
    }
}
