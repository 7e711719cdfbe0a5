using Quorate.Kernel;
using Quorate.Simulation;
using Quorate.Simulation.Actors;
using Quorate.Simulation.Checking;
using Quorate.Simulation.Histories;
using Quorate.Simulation.Shrinking;
using Quorate.Simulation.Times;

namespace Quorate.Tests.Simulation;

/// <summary>
/// Tests simulated fleets (groups of identical lightweight clients) and their checker. Large-scale outages are tested by
/// <c>scenarios/fleet-*.scenario</c>.
/// </summary>
public class FleetTests
{
    private const string Small = """
        client 1 workload=consumer count=6 session=6s start=1s
        client 2 workload=provider count=3 session=6s start=4s
        client 3 workload=waiter count=4 session=6s think=300ms start=1s
        storm 12s

        """;

    [Theory]
    [InlineData("at 5s kill c1,c2,c3 for 1s", "sessions 26..26")]
    [InlineData("at 5s pause c1 for 9s", "expirations 6..6")]
    [InlineData("at 5s cut c2,c3 | others for 9s", "expirations 7..7")]
    [InlineData("at 5s kill 1,2,3 for 100ms", "setWatches 8")]
    [InlineData("network clientBreaks=100000 eventBreaks=300000", "lostReplies 10")]
    public void A_fault_on_a_client_fleet_affects_all_of_its_clients_and_they_all_recover(string fault, string expected) =>
        Assert.Null(Outcome.Of(ScenarioText.Parse($"{Small}{fault}\nexpect {expected}")).Violation);

    [Theory]
    [InlineData("at 3s pause c1 for 3s", "has the list of")]
    [InlineData("at 4.5s kill c3 for 1.4s", "4 waiters run, but /waiters has 8 children")]
    public void The_checker_reports_clients_that_are_still_out_of_date_after_the_faults_end(string fault, string finding)
    {
        var (world, checker) = RunUntil(fault, 5.99);
        world.Enter(Phase.Calm);
        checker.RunEnding(world.Now);
        Assert.Contains(finding, checker.Finding, StringComparison.Ordinal);
    }

    [Fact]
    public void The_checker_reports_load_that_stays_high_after_the_faults_end()
    {
        var (world, checker) = RunUntil("", 8);
        world.Calm();
        foreach (var actor in world.Actors)
            actor.Finish();
        foreach (var messages in (int[])[0, 0, 500])
        {
            world.RunUntil(world.Now + TimeSpan.FromSeconds(1));
            world.Load.Messages += messages;
            checker.Inspect(world.Now);
            if (world.Now > TrueTime.Start + TimeSpan.FromSeconds(9))
                Assert.Equal(messages > 0, checker.Unrest()?.StartsWith("the load has not returned", StringComparison.Ordinal) == true);
        }
    }

    [Theory]
    [InlineData("", true)]
    [InlineData("at 4s pause c1 for 500ms", true)]
    [InlineData("at 8s cut c1 | others for 2s", false)]
    public void The_expiry_of_a_healthy_session_is_reported(string fault, bool isHealthy)
    {
        var (world, checker) = RunUntil(fault, 9);
        checker.Inspect(world.Now);
        var session = ((FleetClient)((ActorComputer)world.Actors[0]).Actor!).Session;
        checker.Applied(new(1), new()
        {
            Index = default,
            Term = default,
            Time = default,
            Zxid = default,
            Digest = default,
            Answer = ErrorCode.Ok,
            Command = new() { Kind = Quorate.Kernel.StateMachine.CommandKind.ExpireSession, Session = session },
        });
        Assert.Equal(isHealthy, checker.Finding is not null);
    }

    [Fact]
    public void The_checker_reports_a_lock_release_that_wakes_two_waiters()
    {
        var (world, checker) = RunUntil("", 3);
        checker.RunEnding(world.Now);
        Assert.Null(checker.Finding);
        var history = world.HistoryCheckers.History;
        history.Observe(history.Watches.First(static seen => seen.What == WatchEvent.NodeDeleted) with { Client = 1 });
        checker.RunEnding(world.Now);
        Assert.StartsWith("A release has woken a second waiter", checker.Finding, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("messages"), InlineData("bytes"), InlineData("flushes"), InlineData("work")]
    public void A_run_fails_if_it_exceeds_the_scenarios_limit_on_messages_bytes_flushes_or_work(string budget) => Assert.EndsWith(
        "more than the scenario allows.", Outcome.Of(ScenarioText.Parse($"{Small}expect {budget} 0..10")).Violation?.Text,
        StringComparison.Ordinal);

    [Theory]
    [InlineData("workload=mixed count=2", "is not a valid fleet")]
    [InlineData("workload=waiter count=0", "is not a valid fleet")]
    [InlineData("workload=waiter count=10001", "is not a valid fleet")]
    [InlineData("workload=waiter start=40s", "must start before the storm ends")]
    public void A_client_fleet_with_an_invalid_workload_count_or_start_time_is_rejected(string client, string error) => Assert.Contains(
        error, Assert.Throws<FormatException>(() => ScenarioText.Parse($"client 1 {client}")).Message, StringComparison.Ordinal);

    [Fact]
    public void The_shrinker_tries_halving_the_number_of_clients_in_a_fleet() =>
        Assert.Contains(Reductions.FewerClients(ScenarioText.Parse(Small)), static smaller => smaller.Clients is [{ Count: 3 }, _, _]);

    [Fact]
    public void A_few_percent_of_seeds_generate_client_fleets_and_few_of_those_exceed_1000_clients()
    {
        var fleets = WorldKinds.Named("fleets");
        Assert.InRange(Enumerable.Range(1, 32_000).Count(seed => WorldKinds.Of((ulong)seed, 3) == fleets), 500, 1500);
        var sizes = Enumerable.Range(1, 1000).Select(seed => fleets.Expand((ulong)seed, 3).Processes.Count()).ToList();
        Assert.InRange(sizes.Count(static size => size >= 1000), 5, 30);
        Assert.Equal(10_000, sizes.Max());
    }

    private static (World World, Fleets Checker) RunUntil(string fault, double seconds)
    {
        var world = new World(ScenarioText.Parse(Small + fault));
        world.Start();
        Assert.True(world.RunUntil(TrueTime.Start + TimeSpan.FromSeconds(seconds)), world.Checkers.Violation?.ToString());
        return (world, new(world));
    }
}
