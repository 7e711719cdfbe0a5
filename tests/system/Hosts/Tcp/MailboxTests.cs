using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Tcp;

public class MailboxTests
{
    private readonly record struct Item(int Number, int MemorySize, bool HasPriority = false) : IQueueItem;

    private readonly Item[] _taken = new Item[8];

    [Fact]
    public async Task A_priority_item_bypasses_a_full_queue_and_waits_only_for_other_priority_items()
    {
        var box = new Mailbox<Item>(1, 100);
        box.PutAllUrgent([new(1, 100), new(2, 100)]);
        Assert.True(box.Put(new(3, 1, HasPriority: true)).AsTask().IsCompleted);
        var second = box.Put(new(4, 1, HasPriority: true)).AsTask();
        Assert.False(second.IsCompleted);

        var one = new Item[1];
        box.Take(one, TimeSpan.Zero);
        Assert.Equal((3, 0), (one[0].Number, box.TakenInOrder));
        Assert.True(await second);
        Assert.Equal([4, 1, 2], _taken[..box.Take(_taken, TimeSpan.Zero)].Select(static item => item.Number));
        Assert.Equal(2, box.TakenInOrder);
    }

    [Fact]
    public void Messages_are_taken_in_order_and_up_to_the_requested_number()
    {
        var box = new Mailbox<Item>(100, 1000);
        for (var i = 0; i < 40; i++)
            box.PutUrgent(new(i, 0));
        for (var i = 0; i < 40; i += 8)
        {
            Assert.Equal(8, box.Take(_taken, TimeSpan.Zero));
            Assert.Equal(i, _taken[0].Number);
            Assert.Equal(i + 7, _taken[7].Number);
        }
        Assert.Equal(0, box.Take(_taken, TimeSpan.Zero));
    }

    [Theory]
    [InlineData(4, 1000)]
    [InlineData(100, 40)]
    public async Task A_full_mailbox_blocks_senders_until_half_of_it_is_free(int capacity, int weightMax)
    {
        var box = new Mailbox<Item>(capacity, weightMax);
        for (var i = 0; i < 4; i++)
            Assert.True(await box.Put(new(i, 10)));
        var fifth = box.Put(new(4, 10)).AsTask();
        Assert.False(fifth.IsCompleted);

        Assert.Equal(1, box.Take(new Item[1], TimeSpan.Zero));
        Assert.False(fifth.IsCompleted);
        Assert.Equal(1, box.Take(new Item[1], TimeSpan.Zero));
        Assert.True(await fifth);
    }

    [Fact]
    public void Urgent_messages_are_accepted_even_when_the_mailbox_is_full()
    {
        var box = new Mailbox<Item>(1, 1);
        Assert.True(box.PutUrgent(new(1, 5)));
        Assert.True(box.PutUrgent(new(2, 5)));
        Assert.Equal(2, box.Take(_taken, TimeSpan.Zero));
    }

    [Fact]
    public async Task A_closed_mailbox_rejects_new_messages_but_still_delivers_queued_ones()
    {
        var box = new Mailbox<Item>(1, 100);
        Assert.True(await box.Put(new(1, 0)));
        var waiting = box.Put(new(2, 0)).AsTask();
        box.Close();
        Assert.False(await waiting);
        Assert.False(await box.Put(new(3, 0)));
        Assert.False(box.PutUrgent(new(4, 0)));
        Assert.Equal(1, box.Take(_taken, TimeSpan.MaxValue));
        Assert.Equal(0, box.Take(_taken, TimeSpan.MaxValue));
    }

    [Fact]
    public async Task A_message_wakes_the_waiting_reader()
    {
        var box = new Mailbox<Item>(100, 100);
        var reader = Task.Run(() => box.Take(_taken, TimeSpan.FromMinutes(1)), TestContext.Current.CancellationToken);
        Assert.True(await box.Put(new(7, 0)));
        Assert.Equal(1, await reader.WaitAsync(TimeSpan.FromSeconds(30), TestContext.Current.CancellationToken));
    }

    [Fact]
    public void A_waiting_reader_wakes_at_its_deadline_and_not_before()
    {
        var box = new Mailbox<Item>(100, 100);
        var begun = SystemClock.Instant();
        Assert.Equal(0, box.Take(_taken, TimeSpan.FromMilliseconds(20)));
        Assert.True(SystemClock.Instant() - begun >= TimeSpan.FromMilliseconds(19));
    }

    [Fact]
    public async Task Concurrent_senders_neither_lose_nor_duplicate_messages()
    {
        const int Senders = 8, Each = 2_000;
        var box = new Mailbox<Item>(16, 1 << 20);
        var senders = Enumerable.Range(0, Senders).Select(p => Task.Run(async () =>
        {
            for (var i = 0; i < Each; i++)
                Assert.True(await box.Put(new(p * Each + i, 1)));
        })).ToArray();
        var next = Enumerable.Range(0, Senders).Select(p => p * Each).ToArray();
        for (var all = 0; all < Senders * Each;)
        {
            var count = box.Take(_taken, TimeSpan.FromSeconds(30));
            Assert.NotEqual(0, count);
            for (var i = 0; i < count; i++)
                Assert.Equal(next[_taken[i].Number / Each]++, _taken[i].Number);
            all += count;
        }
        await Task.WhenAll(senders);
    }
}
