using Quorate.Kernel.Consensus;
using Quorate.Simulation;

namespace Quorate.Tests.Simulation;

/// <summary>
/// Tests failpoints, which let a scenario force the kernel into a rare branch, or inject a fault exactly when the kernel reaches a given
/// point.
/// </summary>
public sealed class FailpointTests
{
    [Fact]
    public void A_run_lists_the_failpoints_that_it_never_reached()
    {
        var unreached = Run("at 3s enable leader for 1s logFull").Faults.UnreachedFailpoints.ToList();
        Assert.DoesNotContain("logFull", unreached);
        Assert.Contains("upkeepFull", unreached);
    }

    [Fact]
    public void A_one_shot_failpoint_fires_only_once_while_it_is_enabled() =>
        Assert.Equal(1, Run("at 3s enable leader for 3s transferNow\nexpect elections 2..2").Faults[FaultClass.RareBranch]);

    [Fact]
    public void A_fault_waiting_on_a_failpoint_immediately_hits_the_member_that_reaches_it()
    {
        var log = Run("at 3s kill 1,2,3 for 1s on elected\nat 4s transfer leader").Log;
        var elected = log.Where(static line => line.Text.Contains("Elected leader", StringComparison.Ordinal)).ElementAt(1);
        var stopped = Assert.Single(log, static line => line.Text.EndsWith("has stopped.", StringComparison.Ordinal));
        Assert.Equal((elected.At, elected.Member), (stopped.At, stopped.Member));
    }

    [Fact]
    public void A_failpoint_that_only_marks_an_event_cannot_be_enabled() =>
        Assert.Throws<FormatException>(() => Run("at 3s enable 1 for 1s elected"));

    [Fact]
    public void All_failpoints_fit_in_a_32_bit_mask() => Assert.InRange(Enum.GetValues<Failpoint>().Length, 1, 8 * sizeof(uint));

    private static Outcome Run(string faults)
    {
        var outcome = Outcome.Of(ScenarioText.Parse("members 3\nclient 1 workload=mixed\nstorm 4s\n" + faults));
        Assert.Null(outcome.Violation);
        Assert.Empty(outcome.IneffectiveFaults);
        return outcome;
    }
}
