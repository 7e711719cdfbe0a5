using Quorate.Simulation;
using Quorate.Simulation.Checking;

namespace Quorate.Tests.Simulation;

/// <summary>
/// Tests the overload scenarios, which disturb a cluster under steady load, and the checker that verifies that the cluster recovers.
/// </summary>
public class OverloadTests
{
    [Theory]
    [InlineData(1), InlineData(3), InlineData(5)]
    public void Overload_scenarios_have_a_baseline_utilization_of_30_to_70_percent(int members)
    {
        var drawn = Enumerable.Range(1, 200).Select(seed => OverloadWorld.Steady(new() { Seed = (ulong)seed, Members = members }))
            .OrderBy(static scenario => scenario.Slowdown).ToList();
        var (least, most) = (UtilizationOf(drawn[0]), UtilizationOf(drawn[^1]));
        Assert.True(least is >= 0.3 and <= 0.4 && most is >= 0.6 and <= 0.7, $"The load is {least:P0} to {most:P0}.");
        (least, most) = (UtilizationOf(OverloadWorld.Enlarged(drawn[0])), UtilizationOf(OverloadWorld.Enlarged(drawn[^1])));
        Assert.True(least is >= 0.3 and <= 0.4 && most is >= 0.6 and <= 0.7, $"The enlarged load is {least:P0} to {most:P0}.");
    }

    [Theory]
    [InlineData("recovers", "at 6s cut clients | others for 5s", null)]
    [InlineData("stays", "at 6s kill 1,2,3 for 100ms", "should have cost no connection")]
    [InlineData("stays", "at 6s pause 1,2,3 for 8s", "A pong needs no log")]
    [InlineData("recovers", "limits connections=1", "not carried in the warm-up")]
    [InlineData("recovers", "next-limits connections=1\nat 6s kill 1,2,3 for 100ms", "only 3 of 8 clients are connected")]
    public void A_fleet_that_does_not_stay_connected_or_recover_as_declared_is_reported(string promise, string disturbance, string? finding)
    {
        var text = $"client 1 workload=provider count=8 session=12s promise={promise}\nwarm-up 5s\n{disturbance}";
        var violation = Outcome.Of(ScenarioText.Parse(text)).Violation;
        if (finding is null)
            Assert.Null(violation);
        else
            Assert.Contains(finding, violation?.Text, StringComparison.Ordinal);
    }

    private static double UtilizationOf(Scenario scenario)
    {
        var world = new World(scenario);
        Assert.Null(world.Run().Violation);
        return world.ActiveCheckers.OfType<LoadRecovery>().Single().Utilization;
    }
}
