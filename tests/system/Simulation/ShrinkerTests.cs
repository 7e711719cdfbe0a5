using Quorate.Simulation;
using Quorate.Simulation.Checking;
using Quorate.Simulation.Shrinking;
using Quorate.Simulation.Times;

namespace Quorate.Tests.Simulation;

/// <summary>Tests that the shrinker makes a failing scenario as small as possible while it still fails in the same way.</summary>
public class ShrinkerTests
{
    private static readonly Violation Broken =
        new("Durability", "Operation 12 of client 3 was acknowledged and is nowhere.", new(50_000_000));

    /// <summary>Replaces simulation runs with a predicate that says which scenarios fail, and counts the runs.</summary>
    private sealed class Rule(Predicate<Scenario> isGuilty, int most = int.MaxValue)
    {
        public Trials Trials { get; } = new(most);

        public int Runs => Trials.Runs;

        public Violation? Run(Scenario candidate)
        {
            Assert.Null(candidate.Check());
            return isGuilty(candidate) ? Broken : null;
        }
    }

    private static Scenario Shrunk(Scenario scenario, Rule rule)
    {
        var shrinker = new Shrinker(scenario, Broken, rule.Trials, static _ => { }, rule.Run);
        shrinker.Run();
        return shrinker.Scenario;
    }

    [Fact]
    public void Shrinking_keeps_only_the_faults_that_the_failure_needs()
    {
        var scenario = Swarm.DrawPlain(12, members: 3) with { Storm = TimeSpan.FromSeconds(30) };
        scenario = scenario with { Faults = new SwarmFaults(scenario).Draw() };
        var one = scenario.Faults.First(static fault => fault.Kind == FaultKind.Kill);
        var other = scenario.Faults.Last(static fault => fault.Kind == FaultKind.Restart);
        Assert.True(scenario.Faults.Count > 200);
        var rule = new Rule(tried => tried.Faults.Any(fault => fault.Kind == one.Kind && fault.Targets.SequenceEqual(one.Targets))
            && tried.Faults.Any(fault => fault.Kind == other.Kind && fault.Targets.SequenceEqual(other.Targets)) && tried.Members == 3);
        var shrunk = Shrunk(scenario with { Storm = TimeSpan.FromMinutes(1) }, rule);
        Assert.Equal([FaultKind.Kill, FaultKind.Restart], shrunk.Faults.Select(static fault => fault.Kind).Order());
        Assert.Empty(shrunk.Clients);
        Assert.True(rule.Runs < 1500, $"{rule.Runs} runs");
    }

    [Fact]
    public void Shrinking_renumbers_the_clients_in_faults_after_removing_other_clients()
    {
        var scenario = WorldKinds.Ordinary.Expand(12, members: 3) with
        {
            Faults = [Cut(FaultTarget.Client(2), FaultTarget.Client(4)), Cut(FaultTarget.Client(5), FaultTarget.Client(1))],
        };
        scenario = scenario with { Clients = [.. scenario.Clients.Take(5)] };
        var wanted = scenario.Clients[3];
        var shrunk = Shrunk(scenario,
            new Rule(tried => tried.Clients.Any(client => client.Workload == wanted.Workload && client.Operations >= 37)
            && tried.Faults.Any(fault => fault.Receivers is [{ Kind: FaultTargetKind.Client, Number: var number }]
                && tried.Clients[number - 1].Workload == wanted.Workload)));
        var client = shrunk.Clients.Single(client => client.Operations > 0);
        Assert.Equal(37, client.Operations);
        Assert.Equal([FaultTarget.Client(client.Number)], Assert.Single(shrunk.Faults).Receivers);
        Assert.True(shrunk.Clients.Count <= 2);
        Assert.Equal(1, shrunk.Members);

        static Fault Cut(FaultTarget from, FaultTarget to) => new()
        {
            At = TimeSpan.FromSeconds(3),
            Duration = TimeSpan.FromSeconds(1),
            Kind = FaultKind.Cut,
            Targets = [from],
            Receivers = [to],
        };
    }

    [Fact]
    public void Shrinking_removes_members_and_keeps_the_core_a_majority_of_those_that_remain()
    {
        var scenario = WorldKinds.Named("hung-disk").Expand(38, members: 5);
        scenario = scenario with { Core = [new(3), new(4), new(5)], Observers = 2, Faults = [] };
        var shrunk = Shrunk(scenario, new Rule(static tried => tried.Members >= 3));
        Assert.Equal((3, 0), (shrunk.Members, shrunk.Observers));
        Assert.All(shrunk.Core, static id => Assert.True(id.Value <= 3));
    }

    [Fact]
    public void Shrinking_resets_irrelevant_settings_and_removes_jitter()
    {
        var scenario = WorldKinds.Ordinary.Expand(12);
        var shrunk = Shrunk(scenario, new Rule(tried => tried.Settings.SnapshotEveryEntries == scenario.Settings.SnapshotEveryEntries));
        var text = ScenarioText.Print(shrunk).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.Contains($"settings snapshotEntries={scenario.Settings.SnapshotEveryEntries}", text);
        Assert.DoesNotContain(text, static line => line.StartsWith("limits", StringComparison.Ordinal));
        Assert.Equal((0, TimeSpan.Zero, TimeSpan.Zero), (shrunk.Drift, shrunk.Network.Tail, shrunk.TimerLateness));
        Assert.True(shrunk.Storm < TimeSpan.FromMilliseconds(5));
    }

    [Fact]
    public void The_first_shrink_step_removes_everything_after_the_violation()
    {
        var scenario = WorldKinds.Ordinary.Expand(12, members: 3);
        var shrunk = Shrunk(scenario, new Rule(static _ => true, most: 1));
        Assert.True(shrunk.Faults.Count < scenario.Faults.Count);
        Assert.All(shrunk.Faults, static fault => Assert.True(fault.At <= Broken.At - TrueTime.Start));
        Assert.Equal(Broken.At - TrueTime.Start, shrunk.WarmUp + shrunk.Storm);
    }

    [Fact]
    public void Shrinking_ends_after_the_maximum_number_of_runs()
    {
        var rule = new Rule(static tried => tried.Faults.Count > 3, most: 10);
        Shrunk(WorldKinds.Ordinary.Expand(12, members: 3), rule);
        Assert.Equal(10, rule.Runs);
    }

    [Fact]
    public void A_shrunk_scenario_can_be_printed_and_parsed()
    {
        var shrunk = Shrunk(
            WorldKinds.Ordinary.Expand(12, members: 3), new Rule(static tried => tried.Faults.Count >= 3 && tried.Clients.Count >= 1));
        Assert.Equal(ScenarioText.Print(shrunk), ScenarioText.Print(ScenarioText.Parse(ScenarioText.Print(shrunk))));
    }

    [Theory]
    [InlineData("LogAgreement", "Entry 9 is of term 2 with chain aa on member 1, and of term 3 with chain b1 on member 2.", true)]
    [InlineData("LogAgreement", "Member 2 committed entry 17 after entry 12.", false)]
    [InlineData("TreeAgreement", "Entry 9 is of term 2 with chain aa on member 1, and of term 3 with chain b1 on member 2.", false)]
    public void Violations_match_if_checker_and_message_are_equal_apart_from_numbers(string checker, string text, bool isSame)
    {
        var violation = new Violation(
            "LogAgreement", "Entry 189 is of term 1 with chain 8577 on member 3, and of term 22 with chain 35e8 on member 1.", default);
        Assert.Equal(isSame, new ViolationMatcher(violation).Matches(new(checker, text, default)));
    }

    [Theory]
    [InlineData("member 2 is down after this error: The snapshot that is named is not there", true)]
    [InlineData("member 2 is down after this error: A segment of the journal is corrupt", false)]
    [InlineData("client 1 waits for a member to accept its session", false)]
    public void Two_failures_to_settle_match_only_if_they_have_the_same_cause(string wait, bool isSame)
    {
        var violation = Unrest("member 1 is down after this error: The snapshot that is named is not there");
        Assert.Equal(isSame, new ViolationMatcher(violation).Matches(Unrest(wait)));

        static Violation Unrest(string wait) => new("Rest", "The core did not come to rest.", default) { Wait = new(wait, default) };
    }

    [Fact]
    public void Shrink_trials_return_the_first_failing_candidate_and_stop_at_the_run_limit()
    {
        var trials = new Trials(5);
        var scenarios = Enumerable.Range(1, 9).Select(static seed => new Scenario { Seed = (ulong)seed }).ToList();
        Assert.Equal((2, Broken), trials.First(scenarios, static tried => tried.Seed >= 3 ? Broken : null));
        Assert.Equal(3, trials.Runs);
        Assert.Null(trials.First(scenarios, static tried => tried.Seed >= 3 ? Broken : null));
        Assert.True(trials.IsOver);
    }

    [Fact]
    public void Parallel_shrink_trials_still_return_the_first_failing_candidate()
    {
        var scenarios = Enumerable.Range(1, 40).Select(static seed => new Scenario { Seed = (ulong)seed }).ToList();
        Assert.Equal((19, Broken), new Trials(100, jobs: 4).First(scenarios, static tried => tried.Seed >= 20 ? Broken : null));
    }
}
