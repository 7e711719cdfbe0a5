using Quorate.Simulation;
using Quorate.Simulation.Checking;

namespace Quorate.Tests.Simulation;

/// <summary>
/// Tests the metrics for how much work a simulator run completes, and two ways to increase it: fault-free periods (lulls) and clients that
/// write filler data.
/// </summary>
public sealed class UsefulWorkTests
{
    [Fact]
    public void A_fault_free_lull_starts_after_the_earlier_faults_end_and_postpones_the_later_faults()
    {
        var scenario = ScenarioText.Parse("""
            settings electionTimeout=500ms
            warm-up 2s
            storm 8s
            at 0s downgrade 1 for 7s
            at 2s enable 1 for 8s evictEntries
            at 3s kill 2 for 3s
            at 5s pause 3 for 1s
            """);
        var withLull = new FaultBudget(Patterns: 1, LullAt: TimeSpan.FromSeconds(4)).WithLull(scenario);
        Assert.Equal(TimeSpan.FromSeconds(14), withLull.Storm);
        string[] expected =
        [
            "at 0s downgrade 1 for 13s", "at 2s enable 1 for 4s evictEntries", "at 3s kill 2 for 3s",
            "at 10s enable 1 for 6s evictEntries", "at 11s pause 3 for 1s",
        ];
        Assert.Equal(expected, withLull.Faults.Select(FaultText.Print));
    }

    [Fact]
    public void Writes_count_as_useful_work_only_if_they_succeed_during_the_fault_phase()
    {
        Assert.Equal(new(Writes: 0, IsStalled: true, Acquisitions: null, HasCompacted: false), WorkOf("client 1 workload=batcher"));
        var steady = WorkOf("client 1 workload=writer think=100ms");
        Assert.InRange(steady.Writes, 39, 41);
        Assert.False(steady.IsStalled);
    }

    [Fact]
    public void A_run_counts_as_stalled_if_writes_stop_in_the_first_half_of_the_fault_phase()
    {
        var work = WorkOf("client 1 workload=writer think=100ms\nat 3s pause 1 for 3s");
        Assert.InRange(work.Writes, 9, 11);
        Assert.True(work.IsStalled);
    }

    [Fact]
    public void Lock_acquisitions_count_as_useful_work_only_during_the_fault_phase()
    {
        Assert.Equal(0, WorkOf("client 1 workload=job").Acquisitions);
        Assert.True(WorkOf("client 1 workload=turns").Acquisitions > 0);
    }

    [Theory, Slow]
    [InlineData(16, 6000, true), InlineData(16_384, 300, true), InlineData(500, 64, false)]
    public void The_filler_workload_triggers_compaction_if_it_writes_enough_data(int bytes, int znodes, bool compacts) =>
        Assert.Equal(compacts, WorkOf($"client 1 workload=filler bytes={bytes} names={znodes} think=5ms operations=800").HasCompacted);

    private static UsefulWork WorkOf(string lines)
    {
        var outcome = Outcome.Of(ScenarioText.Parse($"members 1\nwarm-up 2s\nstorm 4s\ndisk stalls=0\n{lines}"));
        Assert.Null(outcome.Violation);
        return outcome.UsefulWork;
    }
}
