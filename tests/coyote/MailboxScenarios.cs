using Microsoft.Coyote.Specifications;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Coyote;

[Collection("coyote")]
[Slow]
public class MailboxScenarios
{
    private readonly record struct Item(int Number, bool HasPriority = false) : IQueueItem
    {
        public int MemorySize => 1;
    }

    [Fact]
    public void Every_message_is_taken_once_and_in_the_order_of_its_sender() => Exploration.Holds(PutAndTake);

    [Fact]
    public void A_consumer_that_unlocks_between_checking_and_sleeping_misses_a_wakeup() =>
        Exploration.Finds(Race.SleepAfterLooking, PutAndTake, "Deadlock");

    [Fact]
    public void Closing_the_mailbox_under_load_unblocks_every_sender() => Exploration.Holds(CloseUnderLoad);

    [Fact]
    public void Coyote_detects_senders_left_blocked_on_close() => Exploration.Finds(Race.CloseForgetsProducers, CloseUnderLoad, "Deadlock");

    private static async Task PutAndTake()
    {
        const int Each = 3;
        var box = new Mailbox<Item>(2, 100);
        var senders = Enumerable.Range(0, 2).Select(sender => Task.Run(async () =>
        {
            for (var i = 0; i < Each; i++)
                Specification.Assert(await box.Put(new(sender * 100 + i)), "an open mailbox refused an item");
        })).ToArray();

        var next = new[] { 0, 0 };
        var taken = new Item[4];
        for (var all = 0; all < 2 * Each;)
        {
            var count = box.Take(taken, TimeSpan.MaxValue);
            for (var i = 0; i < count; i++)
                Specification.Assert(taken[i].Number % 100 == next[taken[i].Number / 100]++, "an item came out of order");
            all += count;
        }
        await Task.WhenAll(senders);
    }

    private static async Task CloseUnderLoad()
    {
        var box = new Mailbox<Item>(1, 100);
        var accepted = 0;
        var senders = Enumerable.Range(0, 3).Select(_ => Task.Run(async () =>
        {
            while (await box.Put(new(1)))
                Interlocked.Increment(ref accepted);
        })).ToArray();

        var taken = new Item[1];
        var found = box.Take(taken, TimeSpan.MaxValue) + box.Take(taken, TimeSpan.MaxValue);
        box.Close();
        await Task.WhenAll(senders);
        while (!box.IsOver)
            found += box.Take(taken, TimeSpan.MaxValue);
        Specification.Assert(found == accepted, "accepted {0}, but found {1}", accepted, found);
    }
}
