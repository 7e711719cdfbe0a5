using System.Globalization;
using Quorate.Simulation;

namespace Quorate.Tests.Simulation;

/// <summary>Members that are stopped cleanly while the others continue.</summary>
public class StoppingTests
{
    [Fact]
    public void A_member_that_stops_does_not_wait_for_the_writes_of_others()
    {
        // The journal is never idle: at each flush, there are entries for the next one.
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

    /// <summary>Returns the seconds from a fault until the next server stops.</summary>
    private static double GoneAfter(Outcome outcome, string fault)
    {
        var lines = outcome.Log.SkipWhile(line => !line.Text.EndsWith(fault, StringComparison.Ordinal)).ToList();
        return (lines.First(static line => line.Text.EndsWith("has stopped.", StringComparison.Ordinal)).At - lines[0].At).TotalSeconds;
    }
}
