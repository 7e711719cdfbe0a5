using Quorate.Simulation;

namespace Quorate.Tests.Simulation.ChaosKit;

/// <summary>
/// Tests the chaos kit's per-key fencing, its continuously checked invariants, and the replay of minimized failure scenarios.
/// </summary>
public class InvariantTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    [Fact]
    public void Fencing_is_per_key_and_a_violation_on_one_key_also_fails_the_database() => Chaos.Check(seeds: 1, async world =>
    {
        var database = world.Database("shop");
        var reads = 0;
        world.Computer("a").Run(async _ =>
        {
            await database.Key("x").TransactAsync(9, "write", () => { });
            await database.Key("y").TransactAsync(5, "write", () => { });
            Assert.Null(database.NeverTwoActors.Find());
            await Assert.ThrowsAsync<StaleFencingTokenException>(
                () => database.Key("x").TransactAsync(5, "write", () => { }, CancellationToken.None).AsTask());
            while (reads < 100)
                await database.Key("x").TransactAsync("read", () => reads++);
        });
        await world.CalmAsync(Second);
        // All reads finish within one second, because the simulated database adds long delays only while faults are injected.
        Assert.Equal(100, reads);
        Assert.Equal([("shop/x", true), ("shop/y", true), ("shop/x", false)], database.Acts.Select(act => (act.Resource, act.Accepted)));
        Assert.NotNull(database.NeverTwoActors.Find());
        Assert.Null(database.Key("y").NeverTwoActors.Find());
    });

    [Fact]
    public void The_failure_summary_ends_at_the_action_that_broke_the_invariant()
    {
        var found = Assert.Throws<ChaosException>(() => Chaos.Check(seeds: 1, async world =>
        {
            var database = world.Database("shop");
            var paid = new List<int>();
            world.Computer("a").Run(async _ =>
            {
                foreach (var number in (int[])[1, 2, 3, 4, 5, 6, 7, 2, 8])
                {
                    await database.Key("payments").TransactAsync($"pay {number}", () => paid.Add(number));
                    await database.Key("other").TransactAsync("ship", () => { });
                }
            });
            world.RequireAlways(Requirement.That("Once", () => paid.Distinct().Count() < paid.Count ? $"Paid {paid[^1]} twice." : null));
            await world.CalmAsync(Second);
        }));
        int[] told = [2, 5, 6, 7, 2];
        Assert.Equal(
            [.. told.Select(static number => $"shop/payments accepted \"pay {number}\" from a with no token"), "Paid 2 twice."],
            found.Story!.Split('\n').Select(static line => line.Split(" s  ")[1]));
    }

    [Fact]
    public void A_minimized_failure_scenario_passes_once_the_application_bug_is_fixed()
    {
        var found = Assert.Throws<ChaosException>(() => Chaos.Check(seeds: 20, world => Worker(world, retakes: false)));
        Assert.Equal("KeepsAdvancing", found.Verdict);
        Assert.Throws<ChaosException>(() => Chaos.Replay(found.Scenario!, world => Worker(world, retakes: false)));
        Chaos.Replay(found.Scenario!, world => Worker(world, retakes: true));
    }

    private static async Task Worker(ChaosWorld world, bool retakes)
    {
        var ensemble = world.Ensemble();
        var ledger = world.Resource("ledger");
        world.Computer("worker").Run(async computer =>
        {
            await using var connection = new QuorateConnection(computer.Options(ensemble));
            do
            {
                await using var lease = await connection.Lock("/partition").AcquireAsync();
                for (; lease.MayAct; await Task.Delay(Second, computer.Time))
                    ledger.Act(lease);
            }
            while (retakes);
        });
        await world.StormAsync(Faults.Pauses, 120 * Second);
        await world.CalmAsync(40 * Second);
        world.Require(ledger.KeepsAdvancing);
    }
}
