using System.Text.Json;
using Quorate.Simulation;
using Quorate.Simulation.Drawing;
using Quorate.Simulation.Times;

namespace Quorate.Tests.Simulation.Checking;

/// <summary>
/// Tests that a simulation ends by checking that every member that can start serves clients again, and that a liveness failure reports what
/// the stuck client was waiting for.
/// </summary>
public sealed class AvailabilityTests
{
    private const string Small = """
        client 1 workload=writer think=200ms
        warm-up 2s
        storm 2s

        """;

    private const string WithOperator = """
        settings reconfig=yes
        client 1 workload=operator
        warm-up 2s
        storm 3s

        """;

    /// <summary>
    /// A scenario in which client 1 creates a lock znode and never deletes it. Its session stays alive, so client 2 waits for the lock
    /// forever.
    /// </summary>
    private const string OrphanedLock = """
        members 1
        client 1 workload=script
        send 1s create /printer x 1 31 world anyone 0 -> ok
        send 1s create /printer/orphan-lock- x 1 31 world anyone 3 -> ok
        client 2 workload=turns start=3s
        warm-up 2s
        storm 2s
        """;

    [Theory]
    [InlineData("down"), InlineData("cutOff"), InlineData("onlySends"), InlineData("onlyReceives")]
    public void The_final_phase_restores_all_members_and_then_tests_a_majority_that_needs_the_restored_ones(string others)
    {
        var world = new World(ScenarioText.Parse($"members 5\n{Small}calm 30s core=1,2,3 others={others}"));
        Assert.Null(world.Run().Violation);
        var served = MembersThatServedNewClients(world);
        Assert.Equal([1, 2, 3, 4, 5], served[..5].Order());
        Assert.Equal(3, served[5..].Count);
        Assert.Superset(new HashSet<int> { 4, 5 }, served[5..].ToHashSet());
    }

    [Theory]
    [InlineData("no", new[] { 1, 2 })]
    [InlineData("yes", new[] { 1, 2, 2, 3, 3 })]
    public void The_final_availability_check_includes_a_wiped_member_only_if_new_disks_are_accepted(string accepts, int[] served)
    {
        var world = new World(ScenarioText.Parse(
            $"settings acceptsNewDisks={accepts}\n{Small}calm 30s core=1,2 others=down\nat 2.5s wipe 3 for 100ms"));
        Assert.Null(world.Run().Violation);
        Assert.Equal(served, MembersThatServedNewClients(world).Order());
    }

    [Theory]
    [InlineData("", false)]
    [InlineData("at 2s reconfig 1 remove", true)]
    public void The_simulator_restarts_an_absent_server_early_only_if_a_majority_needs_it(string change, bool isNeeded)
    {
        var outcome = Outcome.Of(ScenarioText.Parse($"{WithOperator}calm 30s absent=3\n{change}"));
        Assert.Null(outcome.Violation);
        var returned = outcome.Log.Single(static line => line.Text == "member 3 returns.").At;
        var healed = outcome.Log.Single(static line => line.Text.StartsWith("all faults end", StringComparison.Ordinal)).At;
        Assert.Equal(isNeeded, returned < healed);
    }

    [Fact]
    public void The_simulator_restarts_an_absent_server_if_the_majority_would_need_a_voter_without_a_disk_id()
    {
        var outcome = Outcome.Of(ScenarioText.Parse("""
            spares 1
            settings reconfig=yes
            client 1 workload=operator
            warm-up 2s
            storm 6s
            calm 30s absent=3
            at 0s crash 4 for 8s
            at 2s reconfig 4 add
            at 7s crash 1,2,3 for 1s
            """));
        Assert.Null(outcome.Violation);
        Assert.Contains(outcome.Log, static line => line.Text.Contains("voter 4, which is not connected", StringComparison.Ordinal));
    }

    [Fact]
    public void A_liveness_failure_names_the_orphaned_lock_and_its_diagram_shows_when_the_wait_began()
    {
        var scenario = ScenarioText.Parse(OrphanedLock);
        var violation = Outcome.Of(scenario).Violation!;
        Assert.Matches(@"client 2 waits for a change of /printer/orphan-lock-0+, which belongs to session \w+ of client 1", violation.Text);
        Assert.InRange((violation.Wait!.Since - TrueTime.Start).TotalSeconds, 3, 4);

        var page = SpaceTimeDiagram.Draw(scenario, violation, "quorate simulate").Page;
        using var run = JsonDocument.Parse(page.Split("""<script id="run" type="application/json">""")[1].Split("</script>")[0]);
        var since = run.RootElement.GetProperty("violation").GetProperty("since").GetInt64();
        Assert.InRange(since, 3_000_000, 4_000_000);
        Assert.InRange(since, run.RootElement.GetProperty("from").GetInt64(), run.RootElement.GetProperty("to").GetInt64());
    }

    private static List<int> MembersThatServedNewClients(World world) =>
    [
        .. from write in world.HistoryCheckers.History.Operations
        where write.Answer is not null && write.Request.Path.StartsWith("/new-client-", StringComparison.Ordinal)
        select (int)write.Server.Value,
    ];
}
