using Quorate.Simulation;

namespace Quorate.Tests.Simulation;

/// <summary>
/// Tests the "naive" workload, whose clients act as leader without checking a lease. Faults can target such a leader. Two of them acting at
/// once is expected, so it is counted but does not fail the run.
/// </summary>
public sealed class NaiveLeaderTests
{
    private const string Cut = "at 3s cut holder | others for 9s";

    [Theory]
    [InlineData("", 0)]
    [InlineData("at 3s cut holder | others for 100ms", 0)]
    [InlineData("at 3s crash holder for 5s", 0)]
    [InlineData("at 3s kill holder for 5s", 0)]
    [InlineData("at 3s pause holder for 5s", 1)]
    [InlineData(Cut, 1)]
    [InlineData(Cut + "\nat 7s cut holder | others for 5s", 3)]
    public void Each_pair_of_simultaneous_naive_leaders_is_counted_and_the_run_passes(string faults, int overlaps)
    {
        var outcome = Run(faults);
        Assert.Null(outcome.Violation);
        Assert.Empty(outcome.IneffectiveFaults);
        Assert.Equal(overlaps, outcome.NaiveOverlaps);
        Assert.Equal(0, outcome.LeaseOverlaps);
    }

    [Theory]
    [InlineData("none", "Expectations"), InlineData("0", "Expectations"), InlineData("1", null)]
    public void The_expect_overlaps_directive_counts_simultaneous_naive_leaders(string count, string? checker) =>
        Assert.Equal(checker, Run($"{Cut}\nexpect overlaps {count}").Violation?.Checker);

    [Fact]
    public void The_holder_fault_target_picks_a_client_with_a_lease_over_a_leader_without_one() =>
        Assert.Null(Run($"client 4 workload=job think=200ms session=2s\n{Cut}\nexpect fenced 1\nexpect overlaps none").Violation);

    private static Outcome Run(string lines) => Outcome.Of(ScenarioText.Parse($"""
        members 1
        settings minSession=1s
        warm-up 2s
        storm 12s
        client 1 workload=naive think=200ms session=2s
        client 2 workload=naive think=200ms session=2s
        client 3 workload=naive think=200ms session=2s
        {lines}
        """));
}
