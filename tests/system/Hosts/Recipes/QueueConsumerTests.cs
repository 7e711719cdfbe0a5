using System.Collections.Concurrent;
using Quorate.Hosts.Memory;
using Quorate.Kernel;

namespace Quorate.Tests.Hosts.Recipes;

/// <summary>Tests which requests a dequeue sends, and what it does if they are lost or rejected.</summary>
public sealed class QueueConsumerTests : IAsyncDisposable
{
    private readonly ConcurrentQueue<OpCode> _sent = [];
    private MemoryEnsemble _ensemble = null!;
    private BreakableTransport _network = null!;
    private QuorateConnection _producer = null!, _consumer = null!;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public async ValueTask DisposeAsync()
    {
        await _consumer.DisposeAsync();
        await _producer.DisposeAsync();
        _ensemble.Dispose();
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task A_dequeue_whose_reply_is_lost_returns_its_item_even_if_it_is_cancelled(bool isCancelled)
    {
        await Start(items: 2);
        using var cancel = new CancellationTokenSource();
        var isFirst = true;
        _network.Intercept = (op, send) =>
        {
            if (op == OpCode.Multi && Interlocked.Exchange(ref isFirst, false))
            {
                _network.LoseNextReply();
                _ = isCancelled ? cancel.CancelAsync() : null;
            }
            send();
        };
        Assert.Equal(0, await Dequeue(_consumer, cancel.Token));
        Assert.False(isFirst);
        Assert.Equal(1, await Dequeue(_consumer, Cancel));
    }

    [Fact]
    public async Task A_dequeue_whose_request_is_lost_does_not_return_the_item_that_another_consumer_took()
    {
        await Start(items: 2);
        var lost = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _network.Intercept = (op, send) =>
        {
            if (op != OpCode.Multi || !lost.TrySetResult())
                send();
        };
        var taking = Dequeue(_consumer, Cancel);
        await lost.Task;
        _network.Cut();
        Assert.Equal(0, await Dequeue(_producer, Cancel));
        _network.Heal();
        Assert.Equal(1, await taking);
    }

    [Fact]
    public async Task A_backlog_is_listed_once_and_an_item_takes_one_read_and_one_write()
    {
        await Start(items: 300, new() { Time = new ManualTime(DateTimeOffset.UnixEpoch) });
        for (var i = 0; i < 100; i++)
            Assert.Equal(i, await Dequeue(_consumer, Cancel));
        Assert.Equal([(OpCode.GetChildren2, 1), (OpCode.GetData, 100), (OpCode.Multi, 100)], Requests());
    }

    [Fact]
    public async Task A_consumer_skips_taken_items_in_batches_and_misses_none_next_to_a_deleted_one()
    {
        var paths = await Start(items: 100, new() { Time = new ManualTime(DateTimeOffset.UnixEpoch) });
        await Dequeue(_consumer, Cancel);
        foreach (var path in (string[])[.. paths[1..60], paths[61], paths[63]])
            await _producer.DeleteAsync(path, cancellationToken: Cancel);
        _sent.Clear();
        Assert.Equal(60, await Dequeue(_consumer, Cancel));
        Assert.Equal([(OpCode.GetData, 2), (OpCode.MultiRead, 2), (OpCode.Multi, 1)], Requests());
        int?[] rest = await Task.WhenAll(Dequeue(_consumer, Cancel), Dequeue(_consumer, Cancel), Dequeue(_consumer, Cancel));
        Assert.Equal([62, 64, 65], rest);
    }

    [Fact]
    public async Task Concurrent_dequeues_share_a_transaction_and_get_the_items_in_call_order()
    {
        await Start(items: 20, new() { Time = new ManualTime(DateTimeOffset.UnixEpoch) });
        _ensemble.Members[0].Pause();
        using var cancel = new CancellationTokenSource();
        var first = Dequeue(_consumer, Cancel);
        var cancelled = Dequeue(_consumer, cancel.Token);
        var others = Enumerable.Range(0, 29).Select(_ => Dequeue(_consumer, Cancel)).ToList();
        await cancel.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled);
        _ensemble.Members[0].Resume();
        Assert.Equal(Enumerable.Range(0, 30).Select(static i => i < 20 ? i : (int?)null), await Task.WhenAll([first, .. others]));
        Assert.Equal([(OpCode.GetChildren2, 2), (OpCode.GetData, 20), (OpCode.Multi, 1)], Requests());
    }

    [Theory, InlineData(1), InlineData(2), InlineData(3)]
    public async Task A_queue_works_under_any_limit_on_transactions(int operations)
    {
        await Start(items: 8, new() { Limits = new MemoryOptions().Limits with { MultiOperations = operations } });
        var items = await Task.WhenAll(Enumerable.Range(0, 8).Select(_ => Dequeue(_consumer, Cancel)));
        Assert.Equal([0, 1, 2, 3, 4, 5, 6, 7], items);
    }

    [Fact]
    public async Task A_consumer_that_may_not_create_a_receipt_still_takes_items()
    {
        await Start(items: 2);
        var admin = await _producer.GetSessionAsync(Cancel);
        await DenyCreates("/q", "/q/items");
        Assert.Equal(0, await Dequeue(_consumer, Cancel));
        await admin.SetAclAsync("/q/items", AclText.Parse(["world:anyone:rc"]), cancellationToken: Cancel);
        await Assert.ThrowsAsync<NoAuthException>(() => Dequeue(_consumer, Cancel));
    }

    [Fact]
    public async Task A_consumer_that_may_not_create_among_the_items_survives_a_lost_reply()
    {
        await Start(items: 3);
        await DenyCreates("/q/items");
        Assert.Equal(0, await Dequeue(_consumer, Cancel));
        LoseNextReplyToEach(OpCode.Multi, OpCode.Delete);
        Assert.Equal(1, await Dequeue(_consumer, Cancel));
        Assert.Equal(2, await Dequeue(_consumer, Cancel));
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task A_consumer_without_a_receipt_reports_a_lost_reply_and_takes_no_further_item(bool waits)
    {
        await Start(items: 2);
        await DenyCreates("/q", "/q/items");
        LoseNextReplyToEach(OpCode.Delete);
        var queue = _consumer.Queue("/q");
        await Assert.ThrowsAsync<UnknownOutcomeException>(async () =>
            _ = waits ? await queue.DequeueAsync(Cancel) : await queue.TryDequeueAsync(Cancel));
        Assert.Equal(1, await Dequeue(_consumer, Cancel));
    }

    [Fact]
    public async Task A_queue_that_has_filled_the_servers_can_be_drained()
    {
        await Start(items: 0, new() { Limits = new MemoryOptions().Limits with { Znodes = 20 } });
        var queue = _producer.Queue("/q");
        var items = 0;
        await Assert.ThrowsAsync<QuotaExceededException>(async () =>
        {
            for (; ; items++)
                await queue.EnqueueAsync(BitConverter.GetBytes(items), Cancel);
        });
        Assert.NotEqual(0, items);
        for (var i = 0; i < items; i++)
            Assert.Equal(i, await Dequeue(_consumer, Cancel));
    }

    private async Task<string[]> Start(int items, MemoryOptions? options = null)
    {
        _ensemble = MemoryEnsemble.Start(options ?? new());
        _network = new(new MemoryTransport(_ensemble));
        _producer = Connect(new MemoryTransport(_ensemble));
        _consumer = Connect(_network);
        await _consumer.GetSessionAsync(Cancel);
        _network.Intercept = (op, send) =>
        {
            _sent.Enqueue(op);
            send();
        };
        var paths = new string[items];
        for (var i = 0; i < items; i++)
            paths[i] = await _producer.Queue("/q").EnqueueAsync(BitConverter.GetBytes(i), Cancel);
        return paths;
    }

    private async Task DenyCreates(params string[] parents)
    {
        var admin = await _producer.GetSessionAsync(Cancel);
        foreach (var parent in parents)
            await admin.SetAclAsync(parent, AclText.Parse(["world:anyone:rda"]), cancellationToken: Cancel);
    }

    private void LoseNextReplyToEach(params OpCode[] writes)
    {
        var lost = new ConcurrentDictionary<OpCode, bool>();
        _network.Intercept = (op, send) =>
        {
            if (writes.Contains(op) && lost.TryAdd(op, true))
                _network.LoseNextReply();
            send();
        };
    }

    private static QuorateConnection Connect(ClientTransport transport) =>
        new(new QuorateOptions { ConnectionString = "member-1", Transport = transport, SessionTimeout = TimeSpan.FromSeconds(40) });

    private static async Task<int?> Dequeue(QuorateConnection connection, CancellationToken cancellationToken) =>
        await connection.Queue("/q").TryDequeueAsync(cancellationToken) is { } item ? BitConverter.ToInt32(item) : null;

    private IEnumerable<(OpCode, int)> Requests() =>
        _sent.Where(static op => op != OpCode.Ping).CountBy(static op => op).Select(static pair => (pair.Key, pair.Value));
}
