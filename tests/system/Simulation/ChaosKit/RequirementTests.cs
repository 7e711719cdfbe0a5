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
    public void Two_workers_that_share_a_token_violate_NeverTwoActors()
    {
        var found = Assert.Throws<ChaosException>(static () => Chaos.Check(seeds: 1, static async world =>
        {
            var ledger = world.Resource("ledger");
            world.Computer("worker-1").Run(_ => Task.FromResult(ledger.Act(7)));
            world.Computer("worker-2").Run(_ => Task.FromResult(ledger.Act(7)));
            await world.CalmAsync(TimeSpan.FromSeconds(1));
            world.Require(ledger.NeverTwoActors);
        }));
        Assert.Equal("StaleMaster", found.Verdict);
    }

    [Theory]
    [InlineData("NeverTwoActors", "bills", false), InlineData("NeverAcceptsOlder", "bills", false)]
    [InlineData("NeverTwoActors", "bils", true), InlineData("NeverAcceptsOlder", "bils", true)]
    public void A_requirement_that_saw_no_action_with_a_token_in_any_seed_fails_the_check(string name, string key, bool hasToken)
    {
        var problem = Assert.Throws<InvalidOperationException>(() => Chaos.Check(seeds: 2, async world =>
        {
            var bills = world.Database("shop").Key("bills");
            var required = world.Database("shop").Key(key);
            world.Computer("job").Run(async _ =>
                await (hasToken ? bills.TransactAsync(7, "a bill", static () => { }) : bills.TransactAsync("a bill", static () => { })));
            world.RequireAlways(name == "NeverTwoActors" ? required.NeverTwoActors : required.NeverAcceptsOlder);
            await world.CalmAsync(TimeSpan.FromSeconds(40));
        }));
        Assert.Matches($"^{name} checked nothing.* shop/{key} ", problem.Message);
    }

    [Fact]
    public void An_invariant_without_actions_fails_the_check_even_if_the_test_awaits_no_period() =>
        Assert.Throws<InvalidOperationException>(static () => Chaos.Check(seeds: 1, static world =>
        {
            world.Computer("job").Run(static _ => Task.CompletedTask);
            world.RequireAlways(world.Resource("ledger").NeverTwoActors);
            return Task.CompletedTask;
        }));

    [Fact]
    public void An_action_after_the_only_check_of_a_requirement_does_not_count() =>
        Assert.Throws<InvalidOperationException>(static () => Chaos.Check(seeds: 1, static async world =>
        {
            var ledger = world.Resource("ledger");
            world.Computer("job").Run(async computer =>
            {
                await Task.Delay(TimeSpan.FromSeconds(10), computer.Time);
                ledger.Act(7);
            });
            await world.CalmAsync(TimeSpan.FromSeconds(1));
            world.Require(ledger.NeverTwoActors);
            await world.CalmAsync(TimeSpan.FromSeconds(10));
        }));

    [Fact]
    public void An_action_counts_for_NeverTwoActors_even_if_it_never_arrives() => Chaos.Check(seeds: 1, static async world =>
    {
        var shop = world.Database("shop");
        world.Computer("job").Run(async _ => await shop.Key("bills").SendAsync(7, delay: TimeSpan.FromDays(1)));
        await world.CalmAsync(TimeSpan.FromSeconds(1));
        world.Require(shop.NeverTwoActors);
    });

    [Fact]
    public void A_seed_without_actions_passes_among_others_and_in_a_replay()
    {
        Chaos.Check(seeds: 3, ActOnlyInSeed2);
        Chaos.Replay(seed: 1, ActOnlyInSeed2);
    }

    [Fact, Slow]
    public Task A_seed_without_actions_passes_if_QUORATE_SEED_selects_it() => OwnProcess.Run(static () =>
    {
        Environment.SetEnvironmentVariable(Chaos.SeedVariable, "1");
        Chaos.Check(seeds: 3, ActOnlyInSeed2);
        return Task.CompletedTask;
    });

    [Fact]
    public void A_computer_fails_the_run_if_it_dials_only_unknown_servers()
    {
        var found = Assert.Throws<ChaosException>(static () => Dial("localhost"));
        Assert.Equal("NeverConnects", found.Verdict);
        Assert.Matches(@"job dialed only.*localhost.*computer\.Options\(ensemble\)", found.Message);
        Dial("localhost,member-1");

        // The partition shows that dialing a member is enough, because a fault may keep a correct program from connecting.
        static void Dial(string servers) => Chaos.Replay("members 1\nclient 1 program=job\nat 3s cut c1 | others for 60s", async world =>
        {
            var ensemble = world.Ensemble(members: 1);
            world.Computer("job").Run(async computer =>
            {
                await Task.Delay(TimeSpan.FromSeconds(5), computer.Time);
                await using var connection = new QuorateConnection(computer.Options(ensemble) with { ConnectionString = servers });
                await connection.Election("/jobs").AcquireLeadershipAsync();
            });
            await world.StormAsync(Faults.Partitions, TimeSpan.FromSeconds(30));
        });
    }

    [Fact]
    public void A_working_connection_does_not_hide_one_that_dials_only_unknown_servers()
    {
        var found = Assert.Throws<ChaosException>(static () => Chaos.Check(seeds: 1, static async world =>
        {
            var ensemble = world.Ensemble(members: 1);
            Lead(world, "job", ensemble, static options => options);
            Lead(world, "job", ensemble, static options => options with { ConnectionString = "localhost" });
            await world.CalmAsync(TimeSpan.FromSeconds(5));
        }));
        Assert.Equal("NeverConnects", found.Verdict);
    }

    [Fact]
    public void A_missing_chroot_fails_the_run_unless_another_program_creates_it()
    {
        var found = Assert.Throws<ChaosException>(static () => Run(isCreated: false));
        Assert.Equal("NeverConnects", found.Verdict);
        Assert.Contains("job never opened a session. The chroot /billing", found.Message, StringComparison.Ordinal);
        Run(isCreated: true);

        // The chroot is created so late that the job retries only after the test has ended.
        static void Run(bool isCreated) => Chaos.Check(seeds: 2, async world =>
        {
            var ensemble = world.Ensemble(members: 1);
            Lead(world, "job", ensemble, static options => options with { ConnectionString = $"{options.ConnectionString}/billing" });
            world.Computer("operator").Run(async computer =>
            {
                await Task.Delay(TimeSpan.FromSeconds(30), computer.Time);
                await using var connection = new QuorateConnection(computer.Options(ensemble));
                await connection.EnsureExistsAsync(isCreated ? "/billing" : "/other");
            });
            await world.CalmAsync(TimeSpan.FromSeconds(20));
        });
    }

    /// <summary>Seed 2 is quiet. In the names, # is the seed and * is a word that differs between seeds.</summary>
    [Theory]
    [InlineData("order-#", "order-#", null), InlineData("order-*", "order-*", null)]
    [InlineData("order-#", "order-# order-#0", null)]
    [InlineData("order-#", "ordr-#", "ordr-1"), InlineData("order-#", "order-# totls", "totls")]
    [InlineData("order-#", "order-# order-9", "order-9")]
    [InlineData("order-# bill-#", "order-# bil-#", "bil-1"), InlineData("order-* bill-*", "ordr-* bill-*", "ordr-red")]
    public void A_key_that_varies_between_seeds_is_judged_with_its_counterparts(string written, string required, string? misspelt)
    {
        var problem = Record.Exception(() => Chaos.Check(seeds: 3, async world =>
        {
            var shop = world.Database("shop");
            world.Computer("job").Run(_ => Task.FromResult(world.Seed != 2 && Keys(written).All(static key => key.Act(7))));
            await world.CalmAsync(TimeSpan.FromSeconds(1));
            world.Require([.. Keys(required).Select(static key => key.NeverTwoActors)]);

            IEnumerable<ChaosResource> Keys(string names) =>
                names.Replace("#", $"{world.Seed}").Replace("*", "red green blue".Split(' ')[world.Seed - 1]).Split(' ').Select(shop.Key);
        }));
        if (misspelt is null)
            Assert.Null(problem);
        else
            Assert.Contains($" shop/{misspelt} in any seed", problem?.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void KeepsAdvancing_explains_that_actions_without_a_token_do_not_count()
    {
        var found = Assert.Throws<ChaosException>(static () => Chaos.Check(seeds: 1, static async world =>
        {
            var shop = world.Database("shop");
            world.Computer("job").Run(async _ => await shop.TransactAsync("a bill", static () => { }));
            await world.CalmAsync(TimeSpan.FromSeconds(40));
            world.Require(shop.KeepsAdvancing);
        }));
        Assert.Matches("No action on shop with a fencing token.*without a token do not count", found.Message);
    }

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

    private static void Lead(ChaosWorld world, string name, ChaosEnsemble ensemble, Func<QuorateOptions, QuorateOptions> change) =>
        world.Computer(name).Run(async computer =>
        {
            await using var connection = new QuorateConnection(change(computer.Options(ensemble)));
            await connection.Election("/jobs").AcquireLeadershipAsync();
        });

    private static async Task ActOnlyInSeed2(ChaosWorld world)
    {
        var shop = world.Database("shop");
        world.Computer("job").Run(_ => Task.FromResult(world.Seed == 2 && shop.Key("bills").Act(7)));
        await world.CalmAsync(TimeSpan.FromSeconds(1));
        world.Require(shop.NeverTwoActors, shop.NeverAcceptsOlder);
    }
}
