using CsCheck;

namespace Quorate.Tests.Simulation.Specs;

public class ElectionSpecTests(ITestOutputHelper output)
{
    [Fact]
    public void No_two_leaders_act_at_once_and_no_older_token_is_accepted()
    {
        var report = ElectionSpec.Make().Exhaustive(output.WriteLine);
        Assert.True(report.Closed);
        Assert.Empty(report.NeverFired);
    }

    [Theory]
    [InlineData("adopts the znode from before its crash", ElectionSpec.TwoAct)]
    [InlineData("leadership ends only through an event", ElectionSpec.TwoAct)]
    [InlineData("continues as the leader after a suspension", ElectionSpec.TwoAct)]
    [InlineData("ignores the clients ahead of it", ElectionSpec.TwoAct)]
    [InlineData("a resource that ignores tokens", ElectionSpec.OlderAfterNewer)]
    [InlineData("the other client does not wait", ElectionSpec.TwoAct)]
    [InlineData("the other client ignores the session of a crashed one", ElectionSpec.InOrder)]
    public void Each_bug_injected_into_the_election_model_violates_the_expected_property(string fault, string by)
    {
        var report = ElectionSpec.Make().Faults();
        Assert.Empty(report.Uncaught);
        Assert.Empty(report.Inconclusive);
        Assert.Equal(by, report.CaughtBy(fault));
    }

    /// <summary>
    /// Compares the model with two instances of the production election code, which share a simplified in-memory znode queue.
    /// </summary>
    [Fact]
    public void The_production_election_code_agrees_with_the_model_in_every_transition()
    {
        var report = ElectionSpec.Make().ConformExhaustive(
            static () => new ShippedElection(), static (shipped, transition) => shipped.Follow(transition), output.WriteLine);
        Assert.Equal(report.Transitions, report.ConformedTransitions);
    }
}
