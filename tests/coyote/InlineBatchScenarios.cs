using Microsoft.Coyote.Specifications;
using Microsoft.Extensions.Logging.Abstractions;
using Quorate.Hosts.Tcp;
using Quorate.Kernel;

namespace Quorate.Tests.Coyote;

/// <summary>
/// Tests races between the kernel thread and producer threads that run a batch inline, on their own thread, while the kernel thread is
/// idle.
/// </summary>
[Collection("coyote")]
[Slow]
public class InlineBatchScenarios
{
    private const int Producers = 2, InputsEach = 2;

    /// <summary>What the server does after the last input.</summary>
    public enum Ending
    {
        Stops,
        StopsAtNextTick,
        Throws,
    }

    [Theory]
    [InlineData(Ending.Stops)]
    [InlineData(Ending.StopsAtNextTick)]
    [InlineData(Ending.Throws)]
    public void Batches_never_overlap_and_each_input_arrives_once_and_in_order(Ending ending) => Exploration.Holds(() => Serve(ending));

    [Fact]
    public void Coyote_detects_an_inline_batch_that_overlaps_the_kernel_thread() =>
        Exploration.Finds(Race.InlineWhileAwake, () => Serve(Ending.Stops), "out of order");

    [Fact]
    public void Coyote_detects_a_lost_kernel_thread_wakeup_for_input_queued_during_an_inline_batch() =>
        Exploration.Finds(Race.InlineForgetsInputs, () => Serve(Ending.Stops), "Deadlock");

    [Fact]
    public void Coyote_detects_a_missed_deadline_that_an_inline_batch_set() =>
        Exploration.Finds(Race.InlineForgetsDeadline, () => Serve(Ending.StopsAtNextTick), "Deadlock");

    [Fact]
    public void Coyote_detects_a_batch_that_runs_after_an_inline_batch_threw() =>
        Exploration.Finds(Race.BatchAfterException, () => Serve(Ending.Throws), "after the end");

    [Fact]
    public void A_woken_mailbox_consumer_waits_until_the_inline_batch_finishes() => Exploration.Holds(WakeDuringInline);

    [Fact]
    public void Coyote_detects_a_consumer_that_does_not_wait_for_the_inline_batch() =>
        Exploration.Finds(Race.WakeDuringInline, WakeDuringInline, "overlap");

    private static async Task Serve(Ending ending)
    {
        var mailbox = new Mailbox<QueuedInput>(16, 1 << 20);
        var kernel = new KernelThread(new CheckingRunner(ending), mailbox, NullLogger.Instance);
        var running = Task.Run(kernel.Run);
        await kernel.Started;
        await Task.WhenAll(Enumerable.Range(0, Producers).Select(producer => Task.Run(async () =>
        {
            for (var number = 0; number < InputsEach; number++)
            {
                var input = QueuedInput.WakeUp with { Subject = (ulong)producer, Length = number };
                if (!mailbox.TryProcessInline(new(in input)))
                    await mailbox.Put(input);
            }
        })).ToArray());
        await running;
        Specification.Assert(await kernel.Ended is not null == (ending == Ending.Throws), "the end has the wrong reason");
    }

    /// <summary>Closes the mailbox to wake the consumer at an arbitrary moment, as an expiring deadline would.</summary>
    private static async Task WakeDuringInline()
    {
        var mailbox = new Mailbox<QueuedInput>(16, 1 << 20);
        var runner = new CheckingRunner(Ending.Stops);
        Task[] others = [Task.Run(() => mailbox.TryProcessInline([])), Task.Run(mailbox.Close)];
        mailbox.Take(new QueuedInput[1], TimeSpan.MaxValue, new KernelThread(runner, mailbox, NullLogger.Instance));
        runner.Run([], inOrder: 0, queued: 0);
        await Task.WhenAll(others);
    }

    /// <summary>A fake server that checks its batches. An input's Subject is its producer, and its Length a sequence number.</summary>
    private sealed class CheckingRunner(Ending ending) : IBatchRunner
    {
        private readonly int[] _next = new int[Producers];
        private int _running;
        private bool _hasThrown;

        public bool HasStarted => true;

        public bool HasEnded { get; private set; }

        public string? Failure => null;

        public bool AllowsInline => true;

        public Instant NextDeadline => HasAllInputs ? Instant.Origin : Instant.Never;

        private bool HasAllInputs => _next.Sum() == Producers * InputsEach;

        public void Run(ReadOnlySpan<QueuedInput> inputs, int inOrder, int queued)
        {
            Specification.Assert(Interlocked.Increment(ref _running) == 1, "a batch is out of order: two of them overlap");
            Specification.Assert(!HasEnded && !_hasThrown, "a batch runs after the end");
            foreach (var input in inputs)
                Specification.Assert(input.Length == _next[input.Subject]++, "an input is out of order");
            HasEnded = HasAllInputs && (ending == Ending.Stops || inputs.IsEmpty);
            _hasThrown = HasAllInputs && ending == Ending.Throws;
            Interlocked.Decrement(ref _running);
            if (_hasThrown)
                throw new InvalidOperationException("an invariant is broken");
        }

        public void Close(bool afterException) =>
            Specification.Assert(_running == 0 && afterException == _hasThrown, "the connections are closed in the wrong way");
    }
}
