namespace Quorate.Tests.Hosting;

/// <summary>Tests the graceful shutdown and restart of a simulated application, as during a deployment.</summary>
[NeedsDotnet10]
public class ShutdownTests
{
    [Fact]
    public void A_gracefully_restarted_leader_keeps_its_lease_until_it_finishes_and_can_lead_again_later()
    {
        ChaosResource ledger = null!;
        RunPair("at 10s restart c1\nat 20s restart c2", world =>
        {
            ledger = world.Resource("ledger");
            world.RequireAlways(ledger.NeverTwoActors);
            RunLeaders(world, async leadership =>
            {
                ledger.Act(leadership, "begins");
                await Task.Delay(Timeout.Infinite, leadership.CancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                await Task.Delay(Seconds(2));
                ledger.Act(leadership, "ends");
            });
        });
        Assert.Equal(
            ["12 a ends", "12 b begins", "22 b ends", "22 a begins"],
            ledger.Acts.Skip(1).Select(static act => $"{Math.Round(new TimeSpan(act.At.Ticks).TotalSeconds)} {act.Who} {act.What}"));
    }

    [Fact]
    public void A_graceful_restart_lets_a_blocking_Main_run_to_completion()
    {
        var steps = new List<string>();
        RunPair("at 10s restart c1", world =>
        {
            world.Computer("b");
            world.Computer("a").RunApplication(async _ =>
            {
                steps.Add("begins");
                HostOf(static stopping => Task.Delay(Timeout.Infinite, stopping)).Run();
                Task.Delay(Seconds(1)).Wait();
                steps.Add("ends");
            });
        });
        Assert.Equal(["begins", "ends", "begins"], steps);
    }

    /// <summary>
    /// In the second case, the injected pause could explain the slow shutdown, so the bug is reported only after fault injection has ended.
    /// </summary>
    [Theory]
    [InlineData("at 10s restart c1")]
    [InlineData("at 10s restart c1\nat 11s pause c1 for 1s")]
    public void A_leader_that_ignores_its_cancellation_token_at_shutdown_fails_the_run(string faults)
    {
        var found = Assert.Throws<ChaosException>(() => RunPair(faults, static world => RunLeaders(world, NeverStop)));
        Assert.Equal("SlowShutdown", found.Verdict);
        Assert.Matches("(?s)a deployment of a began.*did not exit within its shutdown timeout of 20 s", found.Story);
    }

    [Fact]
    public void A_shutdown_delayed_by_a_fault_ends_in_a_kill_but_does_not_fail_the_run()
    {
        var leaders = new List<string>();
        RunPair("at 10s restart c1\nat 11s pause c1 for 25s\nat 45s restart c2", world => RunLeaders(world, async leadership =>
        {
            leaders.Add(Environment.MachineName);
            await Task.Delay(Timeout.Infinite, leadership.CancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await Task.Delay(Seconds(2));
        }));
        Assert.Equal(["a", "b", "a"], leaders[..3]);
    }

    [Fact]
    public void A_random_seed_search_detects_a_leader_service_that_ignores_shutdown() =>
        Assert.Equal("SlowShutdown", VerdictOf(static () => Chaos.Check(seeds: 20, static async world =>
        {
            world.Ensemble(members: 1);
            RunLeaders(world, NeverStop);
            await world.StormAsync(Faults.All, Seconds(60));
        })));

    private static Task NeverStop(Leadership leadership) => Task.Delay(Timeout.Infinite);

    /// <summary>Runs a leader service on machines a and b. Machine b starts 5 s later, so a is the first leader.</summary>
    private static void RunLeaders(ChaosWorld world, Func<Leadership, Task> lead)
    {
        foreach (var (name, delay) in new[] { ("a", 0), ("b", 5) })
            world.Computer(name).RunApplication(async _ =>
            {
                await Task.Delay(Seconds(delay));
                var builder = Host.CreateApplicationBuilder();
                builder.AddQuorateClient("quorate");
                builder.Services.AddSingleton(lead).AddLeaderService<GivenLeader>("/leader");
                builder.Services.Configure<HostOptions>(static host => host.ShutdownTimeout = Seconds(20));
                await builder.Build().RunAsync();
            });
    }

    private sealed class GivenLeader(Func<Leadership, Task> lead) : ILeaderService
    {
        public ValueTask LeadAsync(Leadership leadership) => new(lead(leadership));
    }
}
