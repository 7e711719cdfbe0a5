using Microsoft.Coyote.Specifications;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Coyote;

/// <summary>
/// Tests that the client's deadline and callback threads run all due work and then exit, in all explored thread interleavings.
/// </summary>
[Collection("coyote")]
public class DeadlineScenarios
{
    [Fact]
    public void Setting_an_earlier_deadline_wakes_the_deadline_thread() => Exploration.Holds(SetEarlierDeadline);

    [Fact]
    public void Coyote_detects_a_deadline_thread_that_is_not_woken_for_an_earlier_deadline() =>
        Exploration.Finds(Race.DeadlineWakesNobody, SetEarlierDeadline, "Deadlock");

    [Fact]
    public void A_timer_set_while_the_deadline_thread_exits_still_fires() => Exploration.Holds(SetUnderLockOfClient);

    [Fact]
    public void Coyote_detects_a_lost_timer_that_was_set_while_the_deadline_thread_was_exiting() =>
        Exploration.Finds(Race.DeadlinesEndAfterLooking, SetUnderLockOfClient, "Deadlock");

    [Fact]
    public void A_callback_that_blocks_does_not_hold_up_the_others() => Exploration.Holds(BlockInCallback);

    [Fact]
    public void Coyote_detects_a_deadlock_if_no_second_thread_takes_over_from_a_blocked_callback() =>
        Exploration.Finds(Race.CallbackWithoutNextThread, BlockInCallback, "Deadlock");

    private static async Task SetEarlierDeadline()
    {
        var threads = new Threads();
        var deadlines = new DeadlineThread(static () => TimeSpan.Zero, threads.Start);
        var fired = new TaskCompletionSource();
        using (var late = deadlines.CreateTimer(static () => Specification.Assert(false, "a timer has fired early")))
        {
            using var early = deadlines.CreateTimer(fired.SetResult);
            late.Change(TimeSpan.FromHours(1), Timeout.InfiniteTimeSpan);
            early.Change(TimeSpan.FromHours(2), Timeout.InfiniteTimeSpan);
            early.Change(TimeSpan.Zero, Timeout.InfiniteTimeSpan);
            await fired.Task;
        }
        await threads.Ended();
    }

    private static async Task SetUnderLockOfClient()
    {
        var threads = new Threads();
        var deadlines = new DeadlineThread(static () => TimeSpan.Zero, threads.Start);
        var client = new object();
        var calls = 0;
        await Task.WhenAll(Enumerable.Range(0, 3).Select(_ => Task.Run(async () =>
        {
            var fired = new TaskCompletionSource();
            using var timer = deadlines.CreateTimer(() =>
            {
                lock (client)
                    calls++;
                fired.SetResult();
            });
            lock (client)
                timer.Change(TimeSpan.Zero, Timeout.InfiniteTimeSpan);
            await fired.Task;
        })).ToArray());
        await threads.Ended();
        Specification.Assert(calls == 3, "called {0} times", calls);
    }

    private static async Task BlockInCallback()
    {
        var callbacks = new CallbackThreads(new Threads().Start, idleTime: TimeSpan.Zero);
        var second = new TaskCompletionSource();
        var calls = 0;
        void Count() => Interlocked.Increment(ref calls);
        callbacks.Post([() => second.Task.Wait(), second.SetResult, Count]);
        await second.Task;
        callbacks.Post([Count, Count, Count]);
        await callbacks.WhenIdle();
        Specification.Assert(calls == 4, "idle after {0} calls", calls);
    }

    /// <summary>Starts "threads" as tasks, so that Coyote can control their scheduling.</summary>
    private sealed class Threads
    {
        private readonly List<Task> _started = [];

        public void Start(Action run)
        {
            lock (_started)
                _started.Add(Task.Run(run));
        }

        public Task Ended()
        {
            lock (_started)
                return Task.WhenAll(_started.ToArray());
        }
    }
}
