using Shop;

namespace Quorate.Tests.Hosting;

/// <summary>Tests that the Shop sample passes its chaos test, and that bugs planted in it are detected.</summary>
[NeedsDotnet10]
public class ShopTests
{
    private const string Crashes = """
        at 49s crash c1 for 1s keep
        at 62s crash c1 for 1s keep
        at 109s crash c1 for 1s keep
        """;

    [Fact]
    public void The_Shop_sample_passes_deterministically_and_its_databases_are_garbage_collected()
    {
        var histories = new List<string>();
        var databases = new List<WeakReference>();
        Chaos.Check(seeds: 2, World);
        Chaos.Replay(seed: 1, World);
        Assert.Equal([0, 0, 2, 0, 0], histories.Select(history => histories.IndexOf(history)));
        for (var round = 0; round < 3; round++)
        {
            GC.Collect();
            GC.WaitForPendingFinalizers();
        }
        // Check only the first three runs. Threads of the last two may still be running and keeping their databases alive.
        Assert.DoesNotContain(databases[..3], static database => database.IsAlive);

        async Task World(ChaosWorld world)
        {
            await ShopWorld.RunAsync(world);
            histories.Add(string.Concat(world.SqlDatabase("shop").Acts.Select(static act => $"{act.At.Ticks} {act}")));
            databases.Add(new(world.SqlDatabase("shop")));
        }
    }

    /// <summary>
    /// The server's clock jumps ahead by eight minutes. When fault injection ends, all other clocks are advanced to match it, so eight
    /// billing runs become due at once.
    /// </summary>
    [Fact]
    public void Billing_catches_up_after_the_clocks_jump_ahead() => Chaos.Replay("""
        members 1
        client 1 program=orders-1
        client 2 program=checkout-1
        client 3 program=worker-1
        at 20s jump 1 by 480s
        """, ShopWorld.RunAsync);

    [Theory]
    [InlineData(Bug.IgnoresCancellation, "worker-1", "at 43s pause c1 for 20s", "StaleMaster",
        "worker-1's lease (ended|expired).*(ignores its cancellation token|only MayAct showed).*guard bills.*after its lease had ended$")]
    [InlineData(Bug.CheckpointFirst, "worker-1", Crashes, "BilledOnce",
        @"worker-1 crashed.*logged: Billing continues with bill \S+.*Bill \S+ was left out.$")]
    [InlineData(Bug.BillsTwice, "worker-1", Crashes, "BilledOnce",
        @"INTO bills.*worker-1 crashed.*logged: Billing continues with bill ([\d-]+).*INTO bills.*COMMIT.*Bill \1 exists twice.$")]
    [InlineData(Bug.NeverRetakes, "worker-1", "at 20s pause c1 for 15s", "KeepsAdvancing",
        "worker-1 was paused.*worker-1's lease (ended|expired).*warned: Lost partition-0.*No action on shop/partition-0")]
    [InlineData(Bug.RetryPaysTwice, "orders-1 checkout-1 checkout-2", "", "PaidOnce",
        @"logged: Sending payment (\w+).*logged: Added payment \1.*accepted .REPLACE INTO orders[^\n]*\1.*Payment \1 is stored twice.$")]
    public void The_failure_summary_of_a_planted_bug_shows_its_cause(Bug bug, string computers, string faults, string verdict, string story)
    {
        Planted.Active.Value = bug;
        var clients = string.Concat(computers.Split(' ').Select(static (name, index) => $"client {index + 1} program={name}\n"));
        // Try several seeds and take the first failure, because the seed determines which transactions are slow and so whether the bug is
        // triggered.
        var found = Enumerable.Range(31, 30)
            .Select(seed => Record.Exception(() => Chaos.Replay($"seed {seed}\nmembers 1\n{clients}{faults}", World, $"{bug}")))
            .OfType<ChaosException>().First();
        TestContext.Current.TestOutputHelper!.WriteLine(found.Story!);
        Assert.Equal(verdict, found.Verdict);
        Assert.Matches($"(?s){story}", found.Story);
        Assert.Contains("<circle class='log", File.ReadAllText(found.Page!), StringComparison.Ordinal);

        // These scenarios run only some of the shop's machines, so its liveness requirements cannot all be met. Check only the invariants,
        // except for NeverRetakes, which is a liveness bug.
        Task World(ChaosWorld world) => bug == Bug.NeverRetakes ? ShopWorld.RunAsync(world) : Storm(world);
    }

    /// <summary>
    /// Searches for a failing seed and shrinks the failure, as a user's test would, and prints the report. Runs only on request, because it
    /// takes minutes.
    /// </summary>
    [Theory(Explicit = true), MemberData(nameof(Bugs))]
    public void A_random_seed_search_detects_each_bug_planted_in_the_Shop_sample(Bug bug)
    {
        Planted.Active.Value = bug;
        var found = Assert.Throws<ChaosException>(() => Chaos.Check(seeds: 500, ShopWorld.RunAsync, $"{bug}"));
        TestContext.Current.TestOutputHelper!.WriteLine(found.Message);
        Planted.Active.Value = Bug.None;
        Chaos.Replay(found.Scenario!, ShopWorld.RunAsync);
    }

    /// <summary>
    /// The planted bugs to search for. UnfencedRead is excluded because 500 seeds do not trigger it: a delayed write would have to arrive
    /// between a read and the next write.
    /// </summary>
    public static TheoryData<Bug> Bugs => [.. Enum.GetValues<Bug>().Except([Bug.None, Bug.UnfencedRead])];

    private static async Task Storm(ChaosWorld world)
    {
        var database = world.SqlDatabase("shop");
        ShopWorld.Start(world, database, "orders", "orders-1");
        ShopWorld.Start(world, database, "checkout", "checkout-1", "checkout-2");
        ShopWorld.Start(world, database, "worker", "worker-1");
        world.RequireAlways(ShopWorld.Invariants(database));
        await world.StormAsync(Faults.All, Seconds(120));
    }
}
