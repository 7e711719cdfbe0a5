using Quorate.Cli.Chaos;

namespace Quorate.Tests.Hosts.Command;

/// <summary>
/// Tests what <c>quorate chaos</c> learns from fault-free runs of a program: which faults to inject, and which ephemerals and watches the
/// program must restore after a fault.
/// </summary>
public sealed class BaselineTests
{
    private static readonly Ephemeral OfFirst = new("/members/a", 1, Instance: 1), OfSecond = new("/members/b", 2, Instance: 2);
    private static readonly PathWatch Setting = new(WatcherType.Data, "/setting");

    [Fact]
    public void Faults_are_planned_once_per_kind_of_request_before_and_after_the_handover()
    {
        var run = Started().Create(1, "/q/ab12-").Create(1, "/q/cd34-").Call(1, Timeline.RequestOf(OpCode.GetData, "/zookeeper/config"))
            .Call(2, Timeline.RequestOf(OpCode.GetChildren2, "/q")).Add(1, new RunEvent.Killed(IsForGood: true))
            .Call(2, Timeline.RequestOf(OpCode.GetChildren, "/q"));
        var plans = new Baseline([Record(run, [], [])]).Plans;
        string[] expected =
        [
            "silence 1", "silence 2", "outage", "silence at handover", "restart 1", "restart 2", "lost-reply 1 at create /q/*",
            "lost-request 1 at create /q/*", "lost-reply 2 at getChildren /q", "lost-reply 2 at getChildren /q after handover",
        ];
        Assert.Equal(expected, plans.Select(static plan => $"{plan}"));
        Assert.Equal(plans, expected.Select(Plan.Parse));
    }

    [Theory, InlineData(""), InlineData("silence"), InlineData("outage 1"), InlineData("restart 0"), InlineData("lost-reply 1")]
    public void Parsing_a_malformed_fault_plan_returns_null(string text) => Assert.Null(Plan.Parse(text));

    [Fact]
    public void Ephemerals_and_watches_that_persist_in_a_fault_free_run_are_required_after_a_fault()
    {
        var baseline = new Baseline([Record(Started(), [OfFirst, OfSecond], [OfSecond], (2, Setting))]);
        Assert.Equal(["2 ephemerals in /members", "1 instance watching /setting"], Expected(baseline, 1, 2));
        Assert.Equal(["1 ephemeral in /members", "1 instance watching /setting"], Expected(baseline, 2));
    }

    [Fact]
    public void A_surviving_instance_need_not_restore_a_watch_that_only_another_instance_had() => Assert.Equal(
        ["1 ephemeral in /members"], Expected(new([Record(Started(), [OfFirst, OfSecond], [OfSecond], (2, Setting))]), 1));

    [Fact]
    public void A_path_that_differs_between_fault_free_runs_is_neither_checked_nor_targeted_by_a_fault()
    {
        var baseline = new Baseline([WithName("red"), WithName("green")]);
        Assert.Empty(Expected(baseline, 1, 2));
        Assert.DoesNotContain(baseline.Plans, static plan => plan.Request is not null);

        static CleanRun WithName(string name) => Record(Started().Create(1, $"/{name}/a"), [OfFirst with { Path = $"/{name}/a" }], []);
    }

    [Fact]
    public void An_ephemeral_that_the_program_itself_deletes_is_not_required_after_a_fault() => Assert.Equal(
        ["1 ephemeral in /members"], Expected(new([Record(Started().Delete(2, OfSecond.Path), [OfFirst, OfSecond], [])]), 1, 2));

    [Fact]
    public void A_fired_watch_is_required_after_a_fault_only_if_the_program_normally_sets_it_again()
    {
        var run = Started().Add(1, new RunEvent.Notified(WatchEvent.NodeDataChanged, Setting.Path, [Setting]));
        Assert.Empty(Expected(new([Record(run, [], [], (2, Setting))]), 1, 2));
        run.Call(1, Timeline.RequestOf(OpCode.GetData, Setting.Path, watches: Setting));
        Assert.Single(Expected(new([Record(run, [], [], (2, Setting))]), 1, 2));
    }

    [Fact]
    public void A_lock_waiters_watch_on_its_predecessor_is_not_required_after_a_fault() =>
        Assert.Empty(Expected(new([Record(Started(), [], [], (2, new(WatcherType.Data, "/q/n-0000000001")))]), 1, 2));

    [Fact]
    public void A_lock_queue_is_expected_to_advance_only_if_no_ephemeral_stays_in_it_permanently()
    {
        var run = Started().Create(2, "/members/c").Create(2, "/members/d");
        Assert.Equal(["/members"], new Baseline([Record(run, [], [])]).Expect([1, 2]).MovingQueues);
        Assert.Empty(new Baseline([Record(run, [OfFirst], [])]).Expect([1, 2]).MovingQueues);
    }

    [Fact]
    public void Ephemerals_that_only_accumulate_are_not_mistaken_for_an_advancing_lock_queue()
    {
        var run = Started().Create(1, OfFirst.Path).Create(2, OfSecond.Path);
        Assert.Empty(RecordSamples(run, [], [OfFirst, OfSecond], [OfSecond]).MovingQueues(0));
    }

    [Fact]
    public void A_read_only_program_yields_a_baseline_with_nothing_to_check() =>
        Assert.False(new Baseline([Record(Started().Call(1, Timeline.RequestOf(OpCode.GetData, "/a")), [], [])]).HasSubject);

    [Fact]
    public void A_slow_startup_is_suspected_if_an_instance_creates_its_ephemeral_after_sampling_begins() =>
        Assert.True(RecordSamples(Started(), [OfFirst], [OfFirst, OfSecond], [OfSecond]).MayHaveStartedLate());

    [Fact]
    public void A_slow_startup_is_suspected_if_the_first_ephemeral_appears_only_after_the_handover() =>
        Assert.True(RecordSamples(Started(), [], [], [OfSecond]).MayHaveStartedLate());

    [Fact]
    public void An_instance_that_takes_over_from_another_is_not_suspected_of_a_slow_startup() =>
        Assert.False(RecordSamples(Started(), [OfFirst], [OfFirst], [OfSecond]).MayHaveStartedLate());

    [Fact]
    public void An_instance_that_joins_an_advancing_lock_queue_is_not_suspected_of_a_slow_startup()
    {
        var run = Started().Create(1, OfFirst.Path).Create(2, OfSecond.Path);
        Assert.False(RecordSamples(run, [], [OfSecond], [OfSecond]).MayHaveStartedLate());
    }

    [Fact]
    public void A_lock_taken_only_during_startup_must_stay_free_after_a_fault_but_need_not_be_taken_again()
    {
        var run = Started().Create(1, "/lock/a").Delete(1, "/lock/a");
        var record = new CleanRun(run.Events, [Stage(run, turns: 0)]);
        var expected = new Baseline([record]).Expect([1]);
        Assert.Equal(["/lock"], expected.MovingQueues);
        Assert.Empty(expected.RecurringQueues);
        Assert.True(record.MayShowMoreQueues());
    }

    [Fact]
    public void A_long_lock_hold_during_startup_counts_toward_the_longest_cycle()
    {
        var run = Started().Create(1, "/init/a").Wait(20).Delete(1, "/init/a");
        Assert.Equal(20, new Baseline([new(run.Events, [Stage(run, turns: 0)])]).LongestCycle.Seconds);
    }

    [Theory, InlineData(2, 1, 2, true), InlineData(2, 1, 1, false), InlineData(1, 1, 2, false), InlineData(2, 20, 2, false)]
    public void A_lock_must_be_retaken_if_the_survivor_took_it_regularly(int lastTurns, int idleSeconds, int survivor, bool recurs)
    {
        var run = Started();
        var baseline = new Baseline([new(run.Events, [Stage(run, turns: 2), Stage(run, lastTurns, idleSeconds)])]);
        Assert.Equal(recurs, baseline.Expect([survivor]).RecurringQueues.ContainsKey("/lock"));
    }

    [Fact]
    public void A_program_with_a_data_watch_gets_a_fault_plan_that_rewrites_the_watched_znode() =>
        Assert.Contains(Plan.Parse("rewrite")!, new Baseline([Record(Started(), [], [], (2, Setting))]).Plans);

    [Fact]
    public void A_fired_watch_counts_as_not_renewed_until_the_same_instance_sets_it_again()
    {
        var read = Timeline.RequestOf(OpCode.GetData, Setting.Path, watches: Setting);
        var run = Started().Add(1, new RunEvent.Notified(WatchEvent.NodeDataChanged, Setting.Path, [Setting])).Call(2, read).Wait(3);
        Assert.Equal([Holding.Of(Setting)], Record(run, [], []).SpentWatches());
        Assert.Empty(Record(run.Call(1, read), [], []).SpentWatches());
    }

    [Fact]
    public void A_fired_watch_need_not_be_renewed_if_its_znode_was_deleted_or_its_process_was_killed()
    {
        var run = Started().Add(2, new RunEvent.Notified(WatchEvent.NodeDeleted, Setting.Path, [Setting]))
            .Add(1, new RunEvent.Notified(WatchEvent.NodeDataChanged, Setting.Path, [Setting])).Add(1, new RunEvent.Killed(true)).Wait(3);
        Assert.Empty(Record(run, [], []).SpentWatches());
    }

    /// <summary>
    /// Extends the given run by a stage in which instance 2 takes a lock every 5 s. Returns empty state samples that mark the start and the
    /// end of that stage.
    /// </summary>
    private static Sample[] Stage(Timeline run, int turns, int idleSeconds = 1)
    {
        var began = run.Now;
        for (var turn = 0; turn < turns; turn++)
            run.Wait(5).Create(2, "/lock/b").Delete(2, "/lock/b");
        return [new(began, [], []), new(run.Wait(idleSeconds).Now, [], [])];
    }

    private static Timeline Started() => new Timeline().Start(1).Start(2);

    private static IEnumerable<string> Expected(Baseline baseline, params int[] instances) =>
        baseline.Expect(instances).Least.Select(static least => least.Key.Describe(least.Value));

    /// <summary>
    /// Builds a fault-free run with the given ephemerals before and after the handover, in which <c>quorate chaos</c> kills the holder
    /// and another instance takes over. All events of the given timeline fall before the handover.
    /// </summary>
    private static CleanRun Record(Timeline run, Ephemeral[] atFirst, Ephemeral[] afterHandover, params (int, PathWatch)[] watches) => new(
        run.Events,
        [[new(default, atFirst, watches), new(run.Now, atFirst, watches)], [new(run.Now * 2, afterHandover, watches)]]);

    /// <summary>
    /// Builds a fault-free run without watches, from the ephemerals that exist at its start, just before the handover and after it.
    /// </summary>
    private static CleanRun RecordSamples(Timeline run, Ephemeral[] atFirst, Ephemeral[] beforeHandover, Ephemeral[] afterHandover) => new(
        run.Events, [[new(default, atFirst, []), new(run.Now, beforeHandover, [])], [new(run.Now * 2, afterHandover, [])]]);
}
