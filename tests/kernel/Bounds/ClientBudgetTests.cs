using System.Runtime.InteropServices;
using CsCheck;
using Quorate.Kernel;
using Quorate.Kernel.Frontend;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Bounds;

/// <summary>
/// Tests which clients are served, delayed or evicted when the memory budget for clients runs low
/// (kernel/docs/design/flow.md#the-budget-of-clients).
/// </summary>
public class ClientBudgetTests
{
    private const int Megabyte = 1 << 20;

    private static readonly Limits Small = new() { FrameBytes = 64 << 10, ClientBytes = 256 << 10, ConnectionBytes = 500 };
    private static readonly string Padding = new('x', 400);

    private enum Act { ReadLarge, ReadSmall, Write, Sync, Fill, Empty, Stall, Drain }

    /// <summary>Some clients add watches in turn until memory is short. Then 20 more clients each try to add five.</summary>
    [Theory]
    [InlineData(1, false), InlineData(2, false), InlineData(2, true), InlineData(40, false), InlineData(40, true)]
    public void New_sessions_and_a_few_watches_are_accepted_despite_any_number_of_heavy_watchers(int count, bool isRestored)
    {
        var world = SoloWorld.Serving(limits: Small);
        var bystander = world.Client();
        var holders = Enumerable.Range(0, count).Select(i => new Watcher(world, i)).ToList();
        foreach (var holder in holders.Where(_ => isRestored))
            holder.ArriveWith(330 / count);
        for (var round = 0; round < 500 / count; round++)
            holders.ForEach(static holder => holder.Grow(1));
        for (var i = 0; i < 20; i++)
            new Watcher(world, count + i).Grow(5);

        for (var i = 0; i < 15; i++)
            bystander.Exists($"/app/{i}", watch: true).SendAll().Expect("exists NoNode");
        for (var i = 0; i < 40; i++)
            world.Open().Handshake(0, new byte[16], 8000).SendAll().Expect("granted");
    }

    [Theory]
    [InlineData(1), InlineData(2), InlineData(3)]
    public void A_heavy_watcher_evicts_only_connections_that_use_eight_times_as_much_memory(int leaks)
    {
        var world = SoloWorld.Serving(limits: Small);
        var leakers = Enumerable.Range(0, leaks).Select(i => new Watcher(world, i)).ToList();
        for (var round = 0; round < 500 / leaks; round++)
            leakers.ForEach(static leaker => leaker.Grow(1));
        Assert.DoesNotContain(leakers, static leaker => leaker.Client.IsGone);

        var cache = new Watcher(world, leaks);
        cache.Grow(60);
        Assert.Equal(60, cache.Paths.Count);
        Assert.Single(leakers, static leaker => leaker.Client.IsGone);
    }

    [Fact]
    public void Exhausting_client_memory_closes_the_connection_that_uses_the_most_but_keeps_its_session()
    {
        var world = SoloWorld.Serving(limits: Small);
        var (smaller, largest) = (new Watcher(world, 0), new Watcher(world, 1));
        smaller.Grow(100);
        largest.Grow(500);
        for (var i = 0; i < 40; i++)
            world.Client();
        largest.Client.ExpectClose();
        smaller.AssertHasItsWatches();
        largest.Client.Reattach().Exists("/d", watch: true).SendAll().Expect("granted", "exists NoNode");
    }

    /// <summary>
    /// Eight of this test's watches use 1/64 of the client memory budget, so 6 watches are normal use and 300 represent a leak.
    /// </summary>
    [Theory]
    [InlineData(6, false), InlineData(300, true)]
    public void Unauthenticated_sessions_evict_only_a_connection_that_leaks_watches(int watches, bool isDisplaced)
    {
        var world = SoloWorld.Serving(new() { RequiredSchemes = ["digest"] }, Small);
        var holder = new Watcher(world, 0);
        holder.Client.Auth("digest", "bob:pw").SendAll().Take();
        holder.Grow(watches);
        Assert.Equal(watches, holder.Paths.Count);
        for (var i = 0; i < 500; i++)
            world.Open().Handshake(0, new byte[16], 8000).SendAll();
        Assert.Equal(isDisplaced, holder.Client.IsGone);
    }

    [Fact]
    public void When_light_clients_exhaust_client_memory_new_sessions_are_rejected_and_no_client_is_evicted()
    {
        var world = SoloWorld.Serving(limits: Small);
        var watchers = Enumerable.Range(0, 100).Select(i => new Watcher(world, i)).ToList();
        watchers.ForEach(static watcher => watcher.Grow(3));
        watchers.ForEach(static watcher => watcher.Grow(1));
        var newcomers = Enumerable.Range(0, 100).Select(_ => world.Open().Handshake(0, new byte[16], 8000).SendAll()).ToList();
        newcomers[^1].Expect().ExpectClose();
        watchers.ForEach(static watcher => watcher.AssertHasItsWatches());
        Assert.True(watchers[0].Reconnect());
        watchers[0].AssertHasItsWatches();
    }

    [Theory]
    [InlineData(0), InlineData(200)]
    public void When_equally_heavy_watchers_fill_memory_their_new_watches_fail_but_no_client_is_evicted(int idleClients)
    {
        var world = SoloWorld.Serving(limits: Small);
        for (var i = 0; i < idleClients; i++)
            world.Client();
        var light = world.Client();
        var watchers = Enumerable.Range(0, 10).Select(i => new Watcher(world, i)).ToList();
        for (var round = 0; round < 50; round++)
            watchers.ForEach(static watcher => watcher.Grow(1));
        Assert.DoesNotContain(watchers, static watcher => watcher.Client.IsGone);
        watchers[0].Client.AddWatch("/more" + Padding, mode: 0).SendAll().Expect("add SystemError");
        watchers[0].Client.Exists("/more" + Padding, watch: true).SendAll().Expect("exists SystemError");
        Assert.Contains(world.Log, static note => note.Contains("exceeds quorate.maxClientBytes", StringComparison.Ordinal));

        light.Exists("/leader", watch: true).SendAll().Expect("exists NoNode").Ping().SendAll().Expect("pong");
        var fired = watchers[0].Paths[0];
        light.Create(fired).SendAll();
        watchers[0].Client.Exists(fired, watch: true).SendAll().Expect("! NodeCreated " + fired, "exists v0");
        Assert.True(watchers[1].Reconnect());
        for (var i = 0; i < 20; i++)
            world.Open().Handshake(0, new byte[16], 8000).SendAll().Expect("granted");
        watchers[1..].ForEach(static watcher => watcher.AssertHasItsWatches());
    }

    [Fact]
    public void A_session_rejected_for_lack_of_memory_can_reconnect_once_its_watches_on_shared_paths_fit()
    {
        var world = SoloWorld.Serving(limits: Small);
        var watchers = Enumerable.Range(0, 20).Select(_ => new Watcher(world, number: 0)).ToList();
        watchers.ForEach(static watcher => watcher.ArriveWith(250));
        var refused = watchers.FindAll(static watcher => watcher.Client.IsGone);
        Assert.DoesNotContain(refused, static watcher => watcher.Reconnect());

        watchers[..4].ForEach(watcher => world.Close(watcher.Client));
        Assert.True(refused[0].Reconnect());
        refused[0].AssertHasItsWatches();
    }

    [Fact]
    public void A_long_child_list_that_waits_for_memory_does_not_block_reads_that_fit()
    {
        var world = WithLargeZnode();
        var (lister, other) = (world.Client(), world.Client());
        for (var i = 0; i < 40; i++)
            lister.Create($"/{i}{new string('x', 50_000)}").SendAll().Take();
        ReportUnread(world, 5 * Megabyte);
        lister.Children("/").SendAll().Expect();
        Assert.StartsWith("get x", other.Get("/large").Call(), StringComparison.Ordinal);
        ReportUnread(world, 0);
        Assert.InRange(Assert.Single(lister.Take()).Length, 2_000_000, 3_000_000);
    }

    [Fact]
    public void A_child_list_too_large_for_the_memory_budget_is_rejected_immediately()
    {
        var world = WithLargeZnode();
        var lister = world.Client();
        for (var i = 0; i < 100; i++)
            lister.Create($"/{i}{new string('x', 50_000)}").SendAll().Take();
        ReportUnread(world, 5 * Megabyte);
        lister.Children("/").SendAll().Expect("children SystemError");
    }

    /// <summary>
    /// In each random step, a client either adds watches, or reconnects and restores them as if it came from another member. Afterwards,
    /// evicted clients try to reconnect.
    /// </summary>
    [Fact]
    public void Under_memory_pressure_open_connections_keep_all_watches_and_evictions_do_not_loop() =>
        Gen.Select(Gen.Int[0, 5], Gen.Int[1, 200], Gen.Bool).Array[1, 10].Sample(static steps =>
        {
            var world = SoloWorld.Serving(limits: Small);
            var watchers = Enumerable.Range(0, 40).Select(i => new Watcher(world, i)).ToList();
            foreach (var (client, count, isMoving) in steps)
            {
                if (isMoving)
                    watchers[client].ArriveWith(count);
                else
                    watchers[client].Grow(count);
                Assert.InRange(world.Server.ClientBudget!.Usage.Used, 0, Small.ClientBytes);
            }
            for (var round = 0; round < 3; round++)
                ReconnectClosed();
            Assert.Equal(0, ReconnectClosed());
            Assert.DoesNotContain(watchers, static watcher => watcher.Paths.Count == 0 && watcher.Client.IsGone);
            watchers.FindAll(static watcher => !watcher.Client.IsGone).ForEach(static watcher => watcher.AssertHasItsWatches());

            int ReconnectClosed() => watchers.Count(static watcher => watcher.Client.IsGone && watcher.Reconnect());
        }, iter: 40);

    [Fact]
    public void When_unread_replies_fill_memory_large_reads_wait_in_FIFO_order_without_blocking_other_clients()
    {
        var world = WithLargeZnode();
        var (first, second, other) = (world.Client(), world.Client(), world.Client());
        ReportUnread(world, world.Limits.ClientBytes);
        first.Get("/large").Exists("/large").Ping().SendAll().Expect("pong");
        second.Get("/large").SendAll().Expect();
        other.Exists("/large").Create("/a").SendAll().Expect("exists v0", "create /a");

        var order = new List<ConnectionId>();
        world.Replied = order.Add;
        ReportUnread(world, 0);
        Assert.Equal([first.Id, second.Id], order.Distinct());
        Assert.Equal((2, 1), (first.Count, second.Count));
    }

    [Fact]
    public void Replies_stay_in_request_order_when_reads_wait_for_memory() =>
        Gen.Select(Gen.Int[0, 2], Gen.Enum<Act>()).Array[1, 12].Array[1, 12].Sample(static batches =>
        {
            var world = WithLargeZnode();
            var clients = Enumerable.Range(0, 3).Select(i => (Client: world.Client(), Expected: new List<string>())).ToList();
            var large = clients[0].Client.Get("/large").Call();
            foreach (var batch in batches)
                world.Batch(() => Array.ForEach(batch, step => Perform(step.Item1, step.Item2)));
            clients.ForEach(it => world.Deliver(InputKind.ClientDrained, it.Client.Id.Value, default));
            ReportUnread(world, 0);
            clients.ForEach(static it => it.Client.Expect([.. it.Expected]));

            void Perform(int index, Act act)
            {
                var (client, expected) = clients[index];
                switch (act)
                {
                    case Act.ReadLarge:
                        client.Get("/large").SendAll();
                        expected.Add(large);
                        break;
                    case Act.ReadSmall:
                        client.Exists($"/{index}-{expected.Count + 1}").SendAll();   // the read must not see the next write
                        expected.Add("exists NoNode");
                        break;
                    case Act.Write:
                        client.Create($"/{index}-{expected.Count}").SendAll();
                        expected.Add($"create /{index}-{expected.Count}");
                        break;
                    case Act.Sync:
                        client.Sync("/").SendAll();
                        expected.Add("sync");
                        break;
                    case Act.Fill or Act.Empty:
                        ReportUnread(world, act == Act.Fill ? world.Limits.ClientBytes : 0);
                        break;
                    default:
                        world.Deliver(act == Act.Stall ? InputKind.ClientStalled : InputKind.ClientDrained, client.Id.Value, default);
                        break;
                }
            }
        }, iter: 200);

    [Theory]
    [InlineData(8, "children 0")]
    [InlineData(3, "children SystemError")]
    public void GetChildren_succeeds_only_if_the_memory_budget_holds_twice_the_reply_size(int megabytes, string reply)
    {
        var client = SoloWorld.Serving(limits: Small with { ClientBytes = megabytes * Megabyte }).Client();
        client.Create("/d");
        for (var i = 0; i < 40; i++)
            client.Create($"/d/0{i}{new string('x', 50_000)}").SendAll().Take();
        Assert.StartsWith(reply, client.Children("/d").Call(), StringComparison.Ordinal);
    }

    [Fact]
    public void Replies_or_incomplete_requests_can_use_only_the_memory_that_the_other_buffers_leave_free() =>
        Gen.Long[0, 20 * Megabyte].Array[3].Sample(static bytes =>
        {
            const long room = 100 * Megabyte;
            var buffers = new HostBuffers(bytes[0], bytes[1], bytes[2]);
            Assert.Equal(room, (buffers with { Replies = buffers.RepliesMax(Small, room) }).Total);
            Assert.InRange((buffers with { PartialRequests = buffers.PartialRequestsMax(Small, room) }).Total, room - 1, room);
            Assert.True(Math.Min(buffers.RepliesMax(Small, room: 0), buffers.PartialRequestsMax(Small, room: 0)) > Small.FrameBytes);
        });

    private static SoloWorld WithLargeZnode()
    {
        var world = SoloWorld.Serving(limits: Small with { ClientBytes = 8 * Megabyte });
        world.Client().Create("/large", new('x', 20_000)).SendAll();
        return world;
    }

    private static void ReportUnread(SoloWorld world, long bytes)
    {
        world.Deliver(InputKind.HostBuffers, 0, MemoryMarshal.AsBytes([new HostBuffers(bytes, 0, 0)]));
        world.Settle();
    }

    /// <summary>A client that remembers the watches that it was granted, and sets them again on each connection.</summary>
    private sealed class Watcher(SoloWorld world, int number)
    {
        public WorldClient Client { get; private set; } = world.Client();

        public List<string> Paths { get; } = [];

        private string NextPath => $"/{number}-{Paths.Count}{Padding}";

        public void Grow(int count)
        {
            for (var i = 0; i < count && !Client.IsGone; i++)
                if (Client.Exists(NextPath, watch: true).SendAll().Take() is ["exists NoNode"])
                    Paths.Add(NextPath);
        }

        public void ArriveWith(int count)
        {
            for (var i = 0; i < count; i++)
                Paths.Add(NextPath);
            Reconnect();
        }

        /// <summary>Reconnects and restores the watches. Returns whether the server accepted the session.</summary>
        public bool Reconnect()
        {
            var next = Client.Reattach();
            if (next.Take() is not ["granted"])
                return false;
            Client = next;
            foreach (var some in Paths.Chunk(20))
                Client.Send(RequestFrames.SetWatches(0, [], some, [])).SendAll().Take();
            return true;
        }

        public void AssertHasItsWatches() => Paths.ForEach(path => Client.CheckWatches(path, type: 2).SendAll().Expect("check"));
    }
}
