using System.Globalization;
using System.Text;
using Quorate.Hosts.Memory;
using Quorate.Tests.Hosts.Clients;

namespace Quorate.Tests.Hosts.Recipes;

/// <summary>
/// Tests the counter, queue, barrier, group and tree cache recipes while servers are killed, paused or isolated, and sessions expire.
/// </summary>
[Slow]
public class CollectionsUnderFaults
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private static QuorateOptions At(MemoryEnsemble ensemble) => new()
    {
        ConnectionString = "member-1,member-2,member-3",
        Transport = new MemoryTransport(ensemble),
        SessionTimeout = TimeSpan.FromSeconds(30),
    };

    private static Task<QuorateSession> Connect(MemoryEnsemble ensemble) => QuorateSession.ConnectAsync(At(ensemble), Cancel).AsTask();

    private static byte[] Bytes(int value) => Encoding.ASCII.GetBytes(value.ToString(CultureInfo.InvariantCulture));

    /// <summary>
    /// Kills and restarts the members in turn until <paramref name="work"/> completes, pausing between kills so that it can make progress.
    /// </summary>
    private static async Task KillMembers(MemoryEnsemble ensemble, Task work)
    {
        for (var round = 0; !work.IsCompleted; round++)
        {
            var member = ensemble.Members[round % ensemble.Members.Count];
            member.Kill();
            await Task.WhenAny(work, Task.Delay(30, Cancel));
            member.Restart();
            await Task.WhenAny(work, Task.Delay(300, Cancel));
        }
        await work;
    }

    [Fact]
    public async Task Under_server_failures_a_counter_includes_each_acknowledged_addition_and_applies_none_twice()
    {
        using var ensemble = MemoryEnsemble.Start(members: 3);
        await using var client = await Connect(ensemble);
        var (known, unknown) = (0, 0);
        async Task Add()
        {
            var counter = client.Counter("/n");
            for (var i = 0; i < 100; i++)
                try
                {
                    await counter.AddAsync(1, Cancel);
                    Interlocked.Increment(ref known);
                }
                catch (UnknownOutcomeException)
                {
                    Interlocked.Increment(ref unknown);
                }
                catch (ConnectionLossException)
                {
                    // ConnectionLossException guarantees that the addition was not applied, so do not count it.
                }
        }
        await KillMembers(ensemble, Task.WhenAll([Add(), Add(), Add()]));
        await using var reader = await Connect(ensemble);
        Assert.InRange(await reader.Counter("/n").GetAsync(Cancel), known, known + unknown);
    }

    [Fact]
    public async Task Under_server_failures_a_queue_neither_repeats_nor_loses_an_item()
    {
        const int Items = 60;
        using var ensemble = MemoryEnsemble.Start(members: 3);
        await using var client = await Connect(ensemble);
        for (var i = 0; i < Items; i++)
            await client.Queue("/q").EnqueueAsync(Bytes(i), Cancel);
        async Task<List<int>> Take()
        {
            await using var taker = await Connect(ensemble);
            var (queue, taken) = (taker.Queue("/q"), new List<int>());
            while (await queue.TryDequeueAsync(Cancel) is { } item)
                taken.Add(int.Parse(item, CultureInfo.InvariantCulture));
            return taken;
        }
        Task<List<int>>[] takers = [Take(), Take(), Take()];
        await KillMembers(ensemble, Task.WhenAll(takers));
        Assert.Equal(Enumerable.Range(0, Items), takers.SelectMany(taker => taker.Result).Order());
    }

    [Fact]
    public async Task A_client_at_a_barrier_continues_to_wait_when_its_server_fails()
    {
        using var ensemble = MemoryEnsemble.Start(members: 3);
        await using var client = await Connect(ensemble);
        await client.Barrier("/gate").RaiseAsync(Cancel);
        await using var waiter = await Connect(ensemble);
        var waiting = waiter.Barrier("/gate").WaitAsync(Cancel);
        foreach (var member in ensemble.Members)
        {
            member.Kill();
            Assert.NotNull(await RecipeRetries.Retry(() => waiter.ExistsAsync("/gate", Cancel)));
            member.Restart();
        }
        Assert.False(waiting.IsCompleted);
        await RecipeRetries.Retry(async () =>
        {
            await client.DeleteAsync("/gate", cancellationToken: Cancel);
            return true;
        });
        await waiting;
    }

    [Fact]
    public async Task A_double_barrier_works_while_servers_fail()
    {
        using var ensemble = MemoryEnsemble.Start(members: 3);
        var meetings = new BarrierRounds(participants: 3, rounds: 10);
        async Task Meet()
        {
            await using var client = await Connect(ensemble);
            await meetings.TakePart(client, Cancel);
        }
        await KillMembers(ensemble, Task.WhenAll([Meet(), Meet(), Meet()]));
    }

    [Fact]
    public async Task A_queue_waiter_gets_the_next_item_after_the_session_of_the_waiter_ahead_of_it_expires()
    {
        using var ensemble = MemoryEnsemble.Start(members: 3);
        await using var client = await Connect(ensemble);
        await using var front = await Connect(ensemble);
        await using var behind = await Connect(ensemble);
        var lost = front.Queue("/q").DequeueAsync(Cancel);
        while ((await client.ExistsAsync("/q/line", Cancel))?.NumChildren is not 1)
            await Task.Delay(5, Cancel);
        var waiting = behind.Queue("/q").DequeueAsync(Cancel);
        ensemble.ExpireSession(front.Id);
        await Assert.ThrowsAsync<SessionExpiredException>(() => lost.AsTask());
        await client.Queue("/q").EnqueueAsync(Bytes(7), Cancel);
        Assert.Equal(Bytes(7), await waiting);
    }

    [Fact]
    public async Task Barrier_and_queue_waiters_set_their_watch_again_when_it_is_removed()
    {
        using var ensemble = MemoryEnsemble.Start();
        await using var client = await Connect(ensemble);
        await using var other = await Connect(ensemble);
        var gate = other.Barrier("/gate");
        await gate.RaiseAsync(Cancel);
        var through = client.Barrier("/gate").WaitAsync(Cancel).AsTask();
        await Unwatch(client, "/gate", through);
        await gate.LiftAsync(Cancel);
        await through;

        var taking = client.Queue("/q").DequeueAsync(Cancel).AsTask();
        await Unwatch(client, "/q/items", taking);
        await other.Queue("/q").EnqueueAsync(Bytes(7), Cancel);
        Assert.Equal(Bytes(7), await taking);

        var (one, two) = (client.DoubleBarrier("/meet", 2), other.DoubleBarrier("/meet", 2));
        var entering = one.EnterAsync(Cancel).AsTask();
        await Unwatch(client, "/meet/ready", entering);
        await Task.WhenAll(entering, two.EnterAsync(Cancel).AsTask());
        var leaving = one.LeaveAsync(Cancel).AsTask();
        await Unwatch(client, "/meet/ready", leaving);
        await Task.WhenAll(leaving, two.LeaveAsync(Cancel).AsTask());
    }

    /// <summary>
    /// Removes the client's watch on the given path twice. The second removal proves that the waiting recipe has set its watch again.
    /// </summary>
    private static async Task Unwatch(QuorateSession client, string path, Task waiting)
    {
        for (var removed = 0; removed < 2;)
            try
            {
                await client.RemoveWatchesAsync(path, WatcherType.Any, Cancel);
                removed++;
            }
            catch (NoWatcherException)
            {
                Assert.False(waiting.IsCompleted);
                await Task.Delay(5, Cancel);
            }
    }

    [Fact]
    public async Task A_dequeue_cancelled_after_its_delete_was_sent_still_returns_the_item()
    {
        const int StatBytes = 68;
        using var given = new CancellationTokenSource();
        var server = new ScriptedServer
        {
            Answer = (xid, op) =>
            {
                if (op == OpCode.Multi)
                    given.Cancel();   // cancel when the server has already received the delete
                var reply = ScriptedServer.Reply(xid);
                return op switch
                {
                    OpCode.GetChildren2 => reply.Int(1).Text("item-0000000000").Raw(new byte[StatBytes]).ToArray(),
                    OpCode.GetData => reply.Buffer(Bytes(7)).Raw(new byte[StatBytes]).ToArray(),
                    OpCode.Multi => reply.Int((int)OpCode.Delete).Bool(false).Int(0).Int(-1).Bool(true).Int(-1).ToArray(),
                    _ => reply.ToArray(),
                };
            },
        };
        var options = new QuorateOptions { ConnectionString = "played", Transport = server };
        await using var client = await QuorateSession.ConnectAsync(options, Cancel);
        Assert.Equal(Bytes(7), await client.Queue("/q").DequeueAsync(given.Token));
    }

    [Fact]
    public async Task A_group_member_rejoins_after_its_session_expires()
    {
        using var ensemble = MemoryEnsemble.Start(members: 3);
        var wire = new BreakableTransport(new MemoryTransport(ensemble));
        await using var one = new QuorateConnection(At(ensemble) with { Transport = wire });
        await using var other = new QuorateConnection(At(ensemble));
        await using var first = await one.JoinGroupAsync("/g", "first", cancellationToken: Cancel);
        await using var second = await other.JoinGroupAsync("/g", "second", cancellationToken: Cancel);
        wire.Cut();   // keeps "first" from rejoining before the test has seen it leave the group
        ensemble.ExpireSession(one.Current!.Id);
        await Until(second, "second");
        wire.Heal();
        await Until(second, "first", "second");
    }

    private static async Task Until(GroupMembership group, params string[] names)
    {
        await foreach (var members in group.ReadChangesAsync(Cancel))
            if (members.Select(member => member.Name).SequenceEqual(names))
                return;
        Assert.Fail("the group ended");
    }

    [Fact]
    public async Task A_cached_subtree_is_correct_after_a_lost_connection_and_after_a_new_session()
    {
        using var ensemble = MemoryEnsemble.Start(members: 3);
        await using var client = await Connect(ensemble);
        await client.CreateAsync("/t", cancellationToken: Cancel);
        await using var connection = new QuorateConnection(At(ensemble));
        await using var cache = await connection.OpenTreeCacheAsync("/t", cancellationToken: Cancel);
        for (var round = 0; round < 6; round++)
        {
            if (round % 2 == 0)
                ensemble.Partition(round / 2 + 1);
            else
                ensemble.ExpireSession((await connection.GetSessionAsync(Cancel)).Id);
            var value = Bytes(round);
            await RecipeRetries.Retry(() => client.SetDataAsync("/t", value, cancellationToken: Cancel));
            ensemble.Heal();
            await foreach (var snapshot in cache.ReadSnapshotsAsync(Cancel))
                if (snapshot["/t"].AsSpan().SequenceEqual(value))
                    break;
        }
    }

    [Fact]
    public async Task A_tree_cache_reloads_when_its_watch_event_queue_overflows()
    {
        const int Last = 200;
        using var ensemble = MemoryEnsemble.Start();
        await using var client = await Connect(ensemble);
        await client.CreateAsync("/t", cancellationToken: Cancel);
        await using var connection = new QuorateConnection(At(ensemble) with { MaxQueuedEvents = 2 });
        await using var cache = await connection.OpenTreeCacheAsync("/t", cancellationToken: Cancel);
        await Task.WhenAll(
            Enumerable.Range(0, Last + 1).Select(i => client.SetDataAsync("/t", Bytes(i), cancellationToken: Cancel).AsTask()));
        await foreach (var snapshot in cache.ReadSnapshotsAsync(Cancel))
            if (snapshot["/t"].AsSpan().SequenceEqual(Bytes(Last)))
                break;
    }

    [Fact]
    public async Task Cancelling_barrier_and_queue_waits_while_the_server_is_paused_leaves_no_ephemerals()
    {
        using var ensemble = MemoryEnsemble.Start();
        await using var client = await Connect(ensemble);
        await using var other = await Connect(ensemble);
        await other.Queue("/q").EnqueueAsync(Bytes(1), Cancel);
        await other.Queue("/q").DequeueAsync(Cancel);
        ensemble.Members[0].Pause();
        using var timeout = new CancellationTokenSource();
        var entering = client.DoubleBarrier("/meet", 2, "gone").EnterAsync(timeout.Token);
        var waiting = client.Queue("/q").DequeueAsync(timeout.Token);
        await timeout.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => entering.AsTask());
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting.AsTask());
        ensemble.Members[0].Resume();
        await client.SyncAsync(Cancel);
        while ((await other.GetEphemeralsAsync("/", Cancel)).Count + (await client.GetEphemeralsAsync("/", Cancel)).Count > 0)
            await Task.Delay(5, Cancel);
    }
}
