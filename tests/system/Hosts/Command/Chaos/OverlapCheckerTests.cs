using CsCheck;
using Quorate.Cli.Chaos;

namespace Quorate.Tests.Hosts.Command;

/// <summary>
/// Tests when <c>quorate chaos</c> reports an overlap, which means that two instances acted as leader or lock holder concurrently.
/// </summary>
public sealed class OverlapCheckerTests
{
    private readonly Timeline _run = new Timeline().Start(1).Create(1, "/q/a").Start(2).Create(2, "/q/b");

    [Fact]
    public void A_leader_that_acts_after_its_successor_took_over_is_reported() => Assert.Equal(
        "Instance 1 kept acting after instance 2 took over.", Check(_run.Act(1).Disconnect(1).Act(2, 1))?.Detail);

    [Fact]
    public void A_clean_takeover_is_not_an_overlap() => Assert.Null(Check(_run.Act(1, 1).Disconnect(1).Act(2, 2)));

    [Fact]
    public void A_stale_lock_holder_is_reported_even_if_its_successor_has_released_the_lock() =>
        Assert.NotNull(Check(_run.Act(1).Disconnect(1).Act(2).Delete(2, "/q/b").Act(1)));

    [Fact]
    public void A_leader_that_keeps_acting_after_requeuing_is_reported() => Assert.NotNull(Check(_run.Create(1, "/q/c").Act(1, 2, 1)));

    [Fact]
    public void A_rejected_create_or_a_setData_does_not_count_as_reacquiring_the_lock() => Assert.NotNull(Check(
        _run.Act(1, 2).Create(1, "/q/b", new(ErrorCode.NodeExists, [])).Call(1, Timeline.RequestOf(OpCode.SetData, "/progress")).Act(1)));

    [Fact]
    public void Acting_after_a_lock_create_with_an_unknown_outcome_is_not_reported_as_an_overlap() =>
        Assert.Null(Check(_run.Act(1).Disconnect(1).Act(2).Create(1, "/q/c", Reply.Unknown).Act(1)));

    [Fact]
    public void A_restarted_instance_is_not_mistaken_for_a_stale_leader() => Assert.Null(Check(_run.Act(1, 2).Start(1).Act(1)));

    [Fact]
    public void In_a_program_without_ephemerals_any_write_counts_as_reacquiring_the_lock() => Assert.Null(Check(
        new Timeline().Start(1).Start(2).Act(1, 2).Call(1, Timeline.RequestOf(OpCode.SetData, "/lease")).Act(1)));

    [Fact]
    public void Output_lines_whose_order_is_unknown_are_not_an_overlap()
    {
        var lastRead = _run.Act(1).Now;
        Assert.Null(Check(_run.Act(2).Add(1, new RunEvent.Acted(lastRead, "work"))));
    }

    [Fact]
    public void An_overlap_is_reported_when_both_instances_print_in_every_polling_interval()
    {
        var lastRead = _run.Now;
        for (var round = 0; round < 10; round++)
        {
            var thisRead = _run.Now;
            _run.Add(1, new RunEvent.Acted(lastRead, "work")).Add(2, new RunEvent.Acted(lastRead, "work"));
            lastRead = thisRead;
        }
        Assert.NotNull(Check(_run));
    }

    [Theory, InlineData("/lock/n-0000000003"), InlineData("/guard-of-a-semaphore")]
    public void Acting_after_a_failed_lock_attempt_is_reported_as_an_overlap(string attempt)
    {
        Assert.Null(Check(SecondHoldsLock().Create(1, attempt).Delete(1, attempt).Act(2)));
        Assert.NotNull(Check(_run.Act(1)));
    }

    [Fact]
    public void Acting_while_waiting_for_the_lock_is_reported() => Assert.NotNull(Check(SecondHoldsLock().Create(1, Turn(3)).Act(1)));

    [Fact]
    public void An_output_line_just_after_the_lock_release_is_not_an_overlap() =>
        Assert.Null(Check(SecondHoldsLock().Create(1, Turn(3)).Delete(2, Turn(2)).Create(2, Turn(4)).Delete(1, Turn(3)).Act(1)));

    [Fact]
    public void Breaking_a_lock_is_not_an_overlap() => Assert.Null(Check(SecondHoldsLock().Create(1, Turn(3)).Delete(1, Turn(2)).Act(1)));

    /// <summary>
    /// Generates random histories of a correct lock. In each step, one of three instances adds a waiter to the queue, or the holder acts,
    /// or the holder releases the lock.
    /// </summary>
    [Fact]
    public void A_correct_lock_with_many_contenders_in_each_process_has_no_overlap() => Gen.Int[1, 6].Array[0, 60].Sample(static steps =>
    {
        var run = new Timeline().Start(1).Start(2).Start(3);
        Queue<(int Instance, string Path)> queue = [];
        foreach (var (index, step) in steps.Index())
            if (step <= 3)
            {
                run.Create(step, $"/q/{index:D10}");
                queue.Enqueue((step, $"/q/{index:D10}"));
            }
            else if (step <= 5 && queue.TryPeek(out var holder))
                run.Act(holder.Instance);
            else if (queue.TryDequeue(out var released))
                run.Delete(released.Instance, released.Path);
        Assert.Null(Check(run));
    }, iter: 2000, threads: 1);

    private static string Turn(int number) => $"/lock/n-{number:D10}";

    private Timeline SecondHoldsLock() => _run.Create(1, Turn(1)).Act(1).Delete(1, Turn(1)).Create(2, Turn(2)).Act(2);

    private static Finding? Check(Timeline run)
    {
        var checker = new OverlapChecker();
        run.Events.ForEach(checker.Observe);
        return checker.Finding;
    }
}
