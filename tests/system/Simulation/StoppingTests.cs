using System.Globalization;
using Quorate.Simulation;

namespace Quorate.Tests.Simulation;

/// <summary>Tests the graceful shutdown of one member while the rest of the cluster keeps serving.</summary>
public class StoppingTests
{
    [Fact]
    public void Continuous_cluster_writes_do_not_delay_the_graceful_shutdown_of_a_member()
    {
        // The clients keep the journal busy: whenever a flush completes, more entries are waiting. Shutdown must not wait for an idle
        // journal.
        var outcome = Outcome.Of(ScenarioText.Parse("""
            seed 1
            members 3
            settings electionTimeout=300ms
            disk flush=3ms tail=50us
            client 1 workload=pipeline operations=100000 think=1ms
            client 2 workload=pipeline operations=100000 think=1ms
            client 3 workload=pipeline operations=100000 think=1ms
            warm-up 2s
            storm 8s
            calm 10s
            at 4s restart follower
            at 7s restart leader
            """));
        Assert.Null(outcome.Violation);
        Assert.Empty(outcome.IneffectiveFaults);
        Assert.InRange(GoneAfter(outcome, "restart follower"), 0, 0.5);
        Assert.InRange(GoneAfter(outcome, "restart leader"), 0, 0.5);
    }

    /// <summary>Returns the seconds between the log line of the given fault and the next log line that reports a stopped server.</summary>
    private static double GoneAfter(Outcome outcome, string fault)
    {
        var lines = outcome.Log.SkipWhile(line => !line.Text.EndsWith(fault, StringComparison.Ordinal)).ToList();
        return (lines.First(static line => line.Text.EndsWith("has stopped.", StringComparison.Ordinal)).At - lines[0].At).TotalSeconds;
    }
}
