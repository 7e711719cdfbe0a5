using Quorate.Simulation;
using Quorate.Simulation.Shrinking;

namespace Quorate.Tests.Simulation;

/// <summary>Tests of the simulated deployment: CPU time, zones and their links, and upgrades.</summary>
public class DeploymentTests
{
    [Fact]
    public void A_members_simulated_CPU_time_is_proportional_to_its_counted_work()
    {
        const string OnlyWork =
            "members 1\nclient 1 workload=bulk operations=100\nprocess batch=0s input=0s send=0s accept=0s connection=0s";
        var member = Run(OnlyWork + " work=1ms").Members[0];
        Assert.InRange(member.Processor.Busy.TotalMicroseconds / member.Server!.Work, 0.95, 1.05);
        Assert.Equal(TimeSpan.Zero, Run(OnlyWork + " work=0s").Members[0].Processor.Busy);
    }

    [Theory]
    [InlineData("", 0, 5)]
    [InlineData("process batch=0s slowdown=1000", 11, 40)]
    [InlineData("zones 2\nlink 2 1 floor=25ms", 50, 55)]
    [InlineData("zones 2\nlink 1 2 bandwidth=1000", 100, 200)]
    [InlineData("zones 2\nlink 2 3 floor=25ms", 0, 5)]
    public void Simulated_write_latency_includes_CPU_time_and_cross_zone_network_delay(string lines, int least, int most)
    {
        var writes = Run($"members 1\nclient 1 workload=writer\n{lines}").HistoryCheckers.History.Operations
            .Where(static operation => operation.Request.Op == OpCode.SetData);
        Assert.InRange(writes.Min(static write => write.Returned - write.Sent).TotalMilliseconds, least, most);
    }

    [Theory]
    [InlineData("c1"), InlineData("z2"), InlineData("others")]
    public void A_slow_name_server_delays_new_connections(string targets)
    {
        var world = Run($"client 1 workload=writer zone=2\nat 0s lookup {targets} for 1s by 2s");
        Assert.InRange(world.HistoryCheckers.History.Sessions[0].At.Ticks, 2 * TimeSpan.TicksPerSecond, 4 * TimeSpan.TicksPerSecond);
    }

    [Fact]
    public void A_zone_crash_takes_down_its_members_and_clients()
    {
        var world = new World(ScenarioText.Parse("zones 1,2,2\nclient 1 zone=2\nclient 2\nat 1s crash z2 for 5s keep"));
        world.Start();
        world.RunUntil(new(2 * TimeSpan.TicksPerSecond));
        Assert.Equal([true, false, false, false, true], world.Computers.Select(static computer => computer.IsUp));
    }

    [Theory]
    [InlineData("", true), InlineData("at 5s commit 1 for 100ms", false)]
    public void A_downgraded_member_starts_only_if_the_format_upgrade_has_not_been_committed(string commit, bool starts)
    {
        var world = new World(ScenarioText.Parse($"at 0s downgrade 2 for 1s\nat 6s downgrade 2 for 9s\n{commit}"));
        world.Start();
        Assert.True(world.RunUntil(new(10 * TimeSpan.TicksPerSecond)));
        Assert.Equal(starts, world.Members[1].IsUp);
    }

    /// <summary>
    /// In a scenario with a restore, the cluster's initial Raft term is derived from the wall clock, so it is far above 1. A member must
    /// adopt that term when it joins, or the joining members could elect a leader in term 1.
    /// </summary>
    [Fact]
    public void Members_that_join_a_new_cluster_adopt_its_initial_term()
    {
        for (var seed = 1; seed <= 20; seed++)
        {
            var world = new World(ScenarioText.Parse($"seed {seed}\nmembers 5\nnetwork floor=20ms\nat 3s restore 1"));
            world.Start();
            for (var step = 0; step < 200; step++)
            {
                Assert.True(world.RunUntil(world.Now + TimeSpan.FromMilliseconds(5)));
                Assert.DoesNotContain(
                    world.Members, static member => member.Server?.Raft is { Identity.Ensemble: not 0, Term.Value: < 1000 });
            }
        }
    }

    /// <summary>
    /// The leader waits for a higher-priority member to be stable before transferring leadership to it. That wait is tracked per member, so
    /// a failed transfer to one member does not delay the transfer to another.
    /// </summary>
    [Fact]
    public void If_a_transfer_to_the_highest_priority_member_fails_the_leader_immediately_tries_the_next()
    {
        var attempts = Enumerable.Range(1, 6).Select(static seed => Outcome.Of(ScenarioText.Parse(
            $"seed {seed}\nmembers 5\npriorities 2,1,0,0,0\nnetwork datagrams=yes\nstorm 8s\n"
            + "at 0s drop 2,3,4,5 -> 1 for 10s timeoutNow"))).ToList();
        Assert.All(attempts, static outcome => Assert.Null(outcome.Violation));
        Assert.Contains(attempts, static outcome => outcome.Log.Any(static line => line.Text.Contains(
            "Member 2 has a higher priority", StringComparison.Ordinal)));
    }

    [Fact]
    public void The_shrinker_removes_zones_and_slow_processors()
    {
        var scenario = ScenarioText.Parse("process slowdown=9\nzones 1,2,3\nlink 1 2 floor=9ms\nlink 1 3 floor=9ms\nclient 1 zone=2");
        var simpler = Reductions.WithDefaults(scenario);
        Assert.Contains(simpler, static it => it.Slowdown == 1);
        Assert.Contains(simpler, static it => it.Links.Count == 1);
        Assert.Contains(simpler, static it => it.Zones.Count == 0);
        Assert.Contains(simpler, static it => it.Clients[0].Zone == 1);
    }

    [Fact]
    public void Random_scenarios_include_slow_CPUs_zones_and_every_deployment_fault()
    {
        var scenarios = Enumerable.Range(1, 500).Select(static seed => Swarm.Expand((ulong)seed)).ToList();
        Assert.Contains(scenarios, static it => it.Slowdown > 100);
        Assert.Contains(scenarios, static it => it.Links.Select(static link => link.Plan).Distinct().Count() > 1);
        var faults = scenarios.SelectMany(static it => it.Faults).ToList();
        Assert.Contains(faults, static fault => fault is { Kind: FaultKind.Crash, Targets: [{ Kind: FaultTargetKind.Zone }] });
        FaultKind[] kinds =
        [
            FaultKind.Lookup, FaultKind.Downgrade, FaultKind.Commit, FaultKind.Restore, FaultKind.Import,
            FaultKind.Follow, FaultKind.Export, FaultKind.Stranger, FaultKind.Swap,
        ];
        Assert.All(kinds, kind => Assert.Contains(faults, fault => fault.Kind == kind));
    }

    private static World Run(string lines)
    {
        var world = new World(ScenarioText.Parse($"warm-up 2s\nstorm 3s\n{lines}"));
        Assert.Null(world.Run().Violation);
        return world;
    }
}
