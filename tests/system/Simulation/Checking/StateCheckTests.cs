using Quorate.Simulation;
using Quorate.Simulation.Checking;
using Quorate.Simulation.Times;

namespace Quorate.Tests.Simulation.Checking;

/// <summary>Tests how the simulator runs the kernel's internal invariant checks and reports their failures.</summary>
public sealed class StateCheckTests
{
    private static readonly TrueTime BrokenAt = TrueTime.Start + TimeSpan.FromSeconds(3);

    private static readonly Scenario Small = ScenarioText.Parse("members 3\nclient 1\nclient 2\nwarm-up 2s\nstorm 2s");

    [Fact]
    public void Checking_invariants_changes_neither_the_work_counter_nor_the_run_digest()
    {
        var withChecks = RunUntilBrokenAt(new(Small));
        var withoutChecks = RunUntilBrokenAt(new(Small, checkers: []));
        Assert.Equal(withoutChecks.Digest.ToString(), withChecks.Digest.ToString());
        Assert.All(withChecks.Members, static member =>
        {
            var work = member.Server!.Work;
            member.CheckInvariants();
            member.Server.CheckContent();
            Assert.Equal(work, member.Server.Work);
        });
    }

    [Fact]
    public void A_broken_invariant_is_reported_with_the_time_at_which_it_was_found()
    {
        var violation = WithBrokenInvariant().Finish().Violation;
        Assert.NotNull(violation);
        Assert.Equal(nameof(StateInvariants), violation.Checker);
        Assert.InRange(violation.At - BrokenAt, TimeSpan.Zero, TimeSpan.FromSeconds(1));
    }

    [Fact]
    public void A_later_durability_violation_is_reported_in_preference_to_a_broken_internal_invariant()
    {
        var world = WithBrokenInvariant();
        world.Checkers.Report(nameof(Durability), "A write is lost.");
        var outcome = world.Finish();
        Assert.Equal(nameof(Durability), outcome.Violation?.Checker);
        Assert.Contains(outcome.Log, static line => line.Text.Contains("is inconsistent", StringComparison.Ordinal));
    }

    [Fact]
    public void The_final_leak_check_closes_all_sessions_and_connections()
    {
        var world = new World(Small with { ChecksBaseline = true });
        Assert.Null(world.Run().Violation);
        Assert.All(world.Actors, static client => Assert.False(client.IsUp));
        Assert.All(world.Members, static member => Assert.True(member.Server is { SessionCount: 0, ConnectionCount: 0 }));
    }

    [Fact]
    public void The_final_leak_check_fails_if_no_member_is_running()
    {
        var world = RunUntilBrokenAt(new(Small, checkers: []));
        var baseline = new Baseline(world);
        world.Checkers.Use([baseline]);
        foreach (var member in world.Members)
            member.GiveUp();
        baseline.Run();
        Assert.Equal(nameof(Baseline), world.Checkers.Violation?.Checker);
    }

    /// <summary>
    /// Returns a simulation with a broken internal invariant that no client can notice: the leader's record of one peer has a different
    /// client address than the cluster membership.
    /// </summary>
    private static World WithBrokenInvariant()
    {
        var world = RunUntilBrokenAt(new(Small));
        var peer = world.Leader!.Server!.Raft.Peers[0];
        peer.Member = peer.Member with { ClientAddress = "elsewhere:2181" };
        world.RunUntil(BrokenAt + TimeSpan.FromSeconds(1));
        return world;
    }

    private static World RunUntilBrokenAt(World world)
    {
        world.Start();
        Assert.True(world.RunUntil(BrokenAt));
        return world;
    }
}
