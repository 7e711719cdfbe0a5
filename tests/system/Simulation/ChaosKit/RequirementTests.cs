using Quorate.Simulation;

namespace Quorate.Tests.Simulation.ChaosKit;

/// <summary>Tests that no overload, default or order of calls lets a requirement pass without being checked.</summary>
public class RequirementTests
{
    /// <summary>Nobody takes over, so the order of tokens cannot reveal the stale leader.</summary>
    [Theory]
    [InlineData("Act"), InlineData("Send"), InlineData("SendAsync"), InlineData("TransactAsync")]
    public void An_action_with_the_token_of_an_ended_lease_violates_NeverTwoActors(string call)
    {
        const string Scenario = "members 1\nclient 1 program=job\n";
        Chaos.Replay(Scenario, World);
        var found = Assert.Throws<ChaosException>(() => Chaos.Replay(Scenario + "at 4s cut c1 | others for 40s", World));
        Assert.Equal("StaleMaster", found.Verdict);
        Assert.Contains("its lease had ended", found.Message, StringComparison.Ordinal);

        async Task World(ChaosWorld world)
        {
            var (ensemble, ledger) = (world.Ensemble(), world.Database("ledger"));
            world.Computer("job").Run(async computer =>
            {
                await using var client = await computer.ConnectAsync(ensemble);
                var token = (await client.Election("/jobs").AcquireLeadershipAsync()).FencingToken;
                await Task.Delay(TimeSpan.FromSeconds(40), computer.Time);
                if (call == "Act")
                    ledger.Act(token);
                else if (call == "Send")
                    ledger.Send(token);
                else if (call == "SendAsync")
                    await ledger.SendAsync(token);
                else
                    await ledger.TransactAsync(token, "a bill", static () => { });
            });
            await world.StormAsync(Faults.Partitions, TimeSpan.FromSeconds(45));
            world.Require(ledger.NeverTwoActors);
        }
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public void A_token_without_a_known_lease_is_judged_by_the_callers_own_belief(bool mayAct) => Chaos.Check(seeds: 1, async world =>
    {
        var ledger = world.Resource("ledger");
        world.Computer("job").Run(_ => Task.FromResult(ledger.Act(7, mayAct)));
        await world.CalmAsync(TimeSpan.FromSeconds(1));
        Assert.Equal(mayAct, ledger.NeverTwoActors.Find() is null);
    });

    [Fact]
    public void Options_that_an_existing_resource_would_ignore_are_rejected() => Chaos.Check(seeds: 1, static async world =>
    {
        _ = (world.Resource("ledger"), world.Database("invoices"), world.WebService("payments"));
        Assert.Throws<ArgumentException>("comparesTokens", () => world.Resource("ledger", comparesTokens: false));
        Assert.Throws<ArgumentException>("comparesTokens", () => world.Database("invoices", comparesTokens: false));
        Assert.Throws<ArgumentException>("comparesTokens", () => world.WebService("payments", comparesTokens: false));
        Assert.Throws<ArgumentException>("respond", () => world.WebService("payments", static (_, _) => new()));
        Assert.Same(world.Resource("files", comparesTokens: false), world.Resource("files"));
        world.Computer("job").Run(static _ => Task.CompletedTask);
        await world.CalmAsync(TimeSpan.FromSeconds(1));
    });

    [Fact]
    public void Require_before_the_first_period_is_rejected()
    {
        var problem = Assert.Throws<InvalidOperationException>(static () => Chaos.Check(seeds: 1, static async world =>
        {
            world.Computer("job").Run(static _ => Task.CompletedTask);
            world.Require(world.Resource("ledger").NeverTwoActors);
            await world.CalmAsync(TimeSpan.FromSeconds(1));
        }));
        Assert.Contains("RequireAlways", problem.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void An_invariant_that_is_added_after_the_last_period_is_checked()
    {
        var found = Assert.Throws<ChaosException>(static () => Chaos.Check(seeds: 1, static async world =>
        {
            world.Computer("job").Run(static _ => Task.CompletedTask);
            await world.CalmAsync(TimeSpan.FromSeconds(1));
            world.RequireAlways(Requirement.That("Balanced", static () => "The books do not balance."));
        }));
        Assert.Equal("Balanced", found.Verdict);
    }
}
