using System.Globalization;
using System.Text;
using Quorate.Tests.EndToEnd.Foreign;
using Quorate.Tests.Hosts.Clients;

namespace Quorate.Tests.Hosts.Recipes;

/// <summary>Tests the counter, queue, barrier and group recipes against both Quorate and ZooKeeper.</summary>
public abstract class CollectionTests : TwoServers
{
    private protected CollectionTests(IServerFixture fixture)
        : base(fixture) { }

    private static byte[] Bytes(int value) => Encoding.ASCII.GetBytes(value.ToString(CultureInfo.InvariantCulture));

    private static int Number(byte[] data) => int.Parse(data, CultureInfo.InvariantCulture);

    [Fact]
    public async Task A_shared_counter_loses_no_concurrent_increment()
    {
        await using var one = await Connect();
        await using var other = await Connect();
        var sums = await Task.WhenAll(
            Enumerable.Range(0, 40).Select(i => (i % 2 == 0 ? one : other).Counter("/c/n").AddAsync(1, Cancel).AsTask()));
        Assert.Equal(Enumerable.Range(1, 40).Select(i => (long)i), sums.Order());
        var counter = one.Counter("/c/n");
        Assert.False(await counter.TrySetAsync(39, 7, Cancel));
        Assert.True(await counter.TrySetAsync(40, -7, Cancel));
        Assert.Equal(-7, await counter.GetAsync(Cancel));
        Assert.Equal("-7", Encoding.ASCII.GetString((await other.GetDataAsync("/c/n", Cancel)).Data));
    }

    [Fact]
    public async Task A_counter_throws_if_its_znode_data_is_not_a_number()
    {
        await using var client = await Connect();
        await client.CreateAsync("/words", "many"u8.ToArray(), cancellationToken: Cancel);
        var refusal =
            await Assert.ThrowsAsync<InvalidDataException>(() => client.Counter("/words").AddAsync(1, Cancel).AsTask());
        Assert.Contains("/words", refusal.Message, StringComparison.Ordinal);
        Assert.Contains("many", refusal.Message, StringComparison.Ordinal);
        await client.Counter("/max").AddAsync(long.MaxValue, Cancel);
        await Assert.ThrowsAsync<OverflowException>(() => client.Counter("/max").AddAsync(1, Cancel).AsTask());
    }

    [Fact]
    public async Task A_counter_throws_if_the_chroot_was_deleted()
    {
        await using var client = await Connect();
        await client.DeleteAsync("/", cancellationToken: Cancel);
        using var hung = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        await Assert.ThrowsAsync<NoNodeException>(() => client.Counter("/c/n").AddAsync(1, hung.Token).AsTask());
        await Assert.ThrowsAsync<NoNodeException>(() => client.Counter("/c/n").TrySetAsync(0, 1, hung.Token).AsTask());
    }

    [Fact]
    public async Task A_missing_permission_to_create_a_queue_is_reported()
    {
        await using var owner = await Connect();
        await using var stranger = await Connect();
        await owner.AddAuthAsync("digest", "me:secret"u8.ToArray(), Cancel);
        await owner.CreateAsync("/private", acl: AclRule.Creator, cancellationToken: Cancel);
        var queue = stranger.Queue("/private/work/queue");
        await Assert.ThrowsAsync<NoAuthException>(() => queue.EnqueueAsync(Bytes(1), Cancel).AsTask());
        await Assert.ThrowsAsync<NoAuthException>(() => queue.DequeueAsync(Cancel).AsTask());
        await Assert.ThrowsAsync<NoAuthException>(() => stranger.EnsureExistsAsync("/private/a/b/c", Cancel).AsTask());
    }

    [Fact]
    public async Task A_queue_returns_items_in_order()
    {
        await using var client = await Connect();
        var queue = client.Queue("/queue");
        Assert.Null(await queue.TryDequeueAsync(Cancel));
        for (var i = 0; i < 5; i++)
            await queue.EnqueueAsync(Bytes(i), Cancel);
        Assert.Equal(5, await queue.CountAsync(Cancel));
        for (var i = 0; i < 5; i++)
            Assert.Equal(i, Number(await queue.DequeueAsync(Cancel)));
        Assert.Null(await queue.TryDequeueAsync(Cancel));
    }

    [Fact]
    public async Task Each_queue_item_is_delivered_to_exactly_one_waiting_client()
    {
        await using var producer = await Connect();
        await using var one = await Connect();
        await using var other = await Connect();
        var takers = Enumerable.Range(0, 6).Select(async i =>
        {
            var queue = (i % 2 == 0 ? one : other).Queue("/queue");
            var taken = new List<int>();
            while (Number(await queue.DequeueAsync(Cancel)) is var item && item >= 0)
                taken.Add(item);
            return taken;
        }).ToArray();
        var source = producer.Queue("/queue");
        for (var i = 0; i < 30; i++)
            await source.EnqueueAsync(Bytes(i), Cancel);
        for (var i = 0; i < takers.Length; i++)
            await source.EnqueueAsync(Bytes(-1), Cancel);
        var all = await Task.WhenAll(takers);
        Assert.Equal(Enumerable.Range(0, 30), all.SelectMany(taken => taken).Order());
    }

    [Fact]
    public async Task After_a_cancelled_dequeue_the_next_waiter_gets_the_item()
    {
        await using var client = await Connect();
        await using var other = await Connect();
        using var timeout = new CancellationTokenSource();
        var first = client.Queue("/queue").DequeueAsync(timeout.Token);
        while ((await other.ExistsAsync("/queue/line", Cancel))?.NumChildren is not 1)
            await Task.Delay(5, Cancel);
        var second = other.Queue("/queue").DequeueAsync(Cancel);
        await timeout.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => first.AsTask());
        await other.Queue("/queue").EnqueueAsync(Bytes(7), Cancel);
        Assert.Equal(7, Number(await second));
    }

    [Fact]
    public async Task A_barrier_blocks_all_waiters_until_it_is_lifted()
    {
        await using var client = await Connect();
        await using var other = await Connect();
        var barrier = client.Barrier("/gates/one");
        await barrier.WaitAsync(Cancel);
        Assert.True(await barrier.RaiseAsync(Cancel));
        Assert.False(await barrier.RaiseAsync(Cancel));
        var waiting = Enumerable.Range(0, 4).Select(_ => other.Barrier("/gates/one").WaitAsync(Cancel).AsTask())
            .ToArray();
        for (var i = 0; i < 5; i++)
        {
            await client.SetDataAsync("/gates/one", Bytes(i), cancellationToken: Cancel);
            await other.SyncAsync(Cancel);
        }
        Assert.DoesNotContain(waiting, waiter => waiter.IsCompleted);
        Assert.True(await barrier.LiftAsync(Cancel));
        await Task.WhenAll(waiting);
        Assert.False(await barrier.LiftAsync(Cancel));
    }

    [Fact]
    public async Task A_double_barrier_lets_all_enter_and_leave_together_in_every_round()
    {
        QuorateSession[] clients = [await Connect(), await Connect(), await Connect()];
        var meetings = new BarrierRounds(clients.Length, rounds: 4);
        await Task.WhenAll(clients.Select(client => meetings.TakePart(client, Cancel)));
        foreach (var client in clients)
            await client.DisposeAsync();
    }

    [Fact]
    public async Task A_double_barrier_keeps_the_data_of_its_znode()
    {
        await using var client = await Connect();
        await client.CreateAsync("/meet", Bytes(7), cancellationToken: Cancel);
        await new BarrierRounds(participants: 1, rounds: 2).TakePart(client, Cancel);
        Assert.Equal(Bytes(7), (await client.GetDataAsync("/meet", Cancel)).Data);
    }

    [Fact]
    public async Task A_double_barrier_ignores_data_changes_and_does_not_count_cancelled_participants()
    {
        await using var client = await Connect();
        await using var other = await Connect();
        using var timeout = new CancellationTokenSource();
        var gone = client.DoubleBarrier("/meet", 2, "gone").EnterAsync(timeout.Token);
        while (await other.ExistsAsync("/meet/gone", Cancel) is null)
            await Task.Delay(5, Cancel);
        await timeout.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => gone.AsTask());
        while (await other.ExistsAsync("/meet/gone", Cancel) is not null)
            await Task.Delay(5, Cancel);
        var first = client.DoubleBarrier("/meet", 2, "first").EnterAsync(Cancel);
        while (await other.ExistsAsync("/meet/first", Cancel) is null)
            await Task.Delay(5, Cancel);
        for (var i = 0; i < 5; i++)
        {
            await other.SetDataAsync("/meet/first", Bytes(i), cancellationToken: Cancel);
            await other.SetDataAsync("/meet", Bytes(i), cancellationToken: Cancel);
        }
        await client.SyncAsync(Cancel);
        Assert.False(first.IsCompleted);
        await Assert.ThrowsAsync<NodeExistsException>(
            () => other.DoubleBarrier("/meet", 2, "first").EnterAsync(Cancel).AsTask());
        await Task.WhenAll(first.AsTask(), other.DoubleBarrier("/meet", 2, "second").EnterAsync(Cancel).AsTask());
        foreach (var name in (string[])["ready", "a/b", "", ".."])
            Assert.Throws<ArgumentException>(() => client.DoubleBarrier("/meet", 2, name));
    }

    [Fact]
    public async Task A_double_barrier_throws_NoAuth_if_the_ACL_forbids_starting_or_ending_a_round()
    {
        await using var client = await Connect();
        await client.CreateAsync("/begin", acl: AclText.Parse(["world:anyone:cdr"]), cancellationToken: Cancel);
        await Assert.ThrowsAsync<NoAuthException>(() => client.DoubleBarrier("/begin", 1).EnterAsync(Cancel).AsTask());
        await client.Transaction().Create("/end", acl: AclText.Parse(["world:anyone:crw"])).Create("/end/ready").CommitAsync(Cancel);
        await Assert.ThrowsAsync<NoAuthException>(() => client.DoubleBarrier("/end", 1).EnterAsync(Cancel).AsTask());
    }

    [Fact]
    public async Task A_double_barrier_participant_whose_session_closes_blocks_neither_the_others_nor_the_next_round()
    {
        await using var client = await Connect();
        var other = await Connect();
        var barrier = client.DoubleBarrier("/meet", 2);
        await Task.WhenAll(
            barrier.EnterAsync(Cancel).AsTask(), other.DoubleBarrier("/meet", 2).EnterAsync(Cancel).AsTask());
        var leaving = barrier.LeaveAsync(Cancel);
        await other.DisposeAsync();
        await leaving;
        await using var third = await Connect();
        await Task.WhenAll(
            barrier.EnterAsync(Cancel).AsTask(), third.DoubleBarrier("/meet", 2).EnterAsync(Cancel).AsTask());
    }

    [Fact]
    public async Task Members_of_a_group_see_each_other()
    {
        await using var one = Connection();
        await using var other = Connection();
        await using var first = await one.JoinGroupAsync("/groups/g", "first", Bytes(1), Cancel);
        var second = await other.JoinGroupAsync("/groups/g", "second", Bytes(2), Cancel);
        await foreach (var members in first.ReadChangesAsync(Cancel))
            if (members.Select(member => member.Name).SequenceEqual(["first", "second"]))
                break;
        Assert.Equal(2, Number(first.Members[1].Data));
        await second.DisposeAsync();
        await foreach (var members in first.ReadChangesAsync(Cancel))
            if (members.Select(member => member.Name).SequenceEqual(["first"]))
                break;
        await Assert.ThrowsAsync<ArgumentException>(() => one.JoinGroupAsync("/groups/g", "a/b", default, Cancel).AsTask());
    }
}

[Slow]
public sealed class CollectionsAtQuorate(QuorateFixture fixture) : CollectionTests(fixture), IClassFixture<QuorateFixture>;

[Slow]
public sealed class CollectionsAtZooKeeper(ZooKeeperFixture fixture) : CollectionTests(fixture), IClassFixture<ZooKeeperFixture>;
