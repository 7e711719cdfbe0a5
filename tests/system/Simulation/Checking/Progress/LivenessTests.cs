using Quorate.Kernel;
using Quorate.Simulation;
using Quorate.Simulation.Checking;
using Quorate.Simulation.Times;

namespace Quorate.Tests.Simulation.Checking;

/// <summary>
/// Tests the conditions under which the liveness checker requires progress. Whether it catches real liveness bugs is tested separately,
/// with planted bugs.
/// </summary>
public class LivenessTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The empty checker list keeps commit notifications from reaching the liveness checker, so the healthy leader appears to commit
    /// nothing.
    /// </summary>
    [Fact]
    public void A_leader_with_followers_but_no_commits_is_a_violation() => Assert.Equal("LeaderProgress", Finding([], static _ => { }));

    [Fact]
    public void The_checker_accepts_an_idle_leader_whose_whole_log_is_committed() => Assert.Null(
        Finding([], static world => world.Liveness.Committed(world.Leader!.Id, world.Leader.Server!.LogEnd, world.Leader.Term, 0)));

    [Fact]
    public void A_role_change_restarts_the_leaders_progress_deadline() =>
        Assert.Null(Finding([], static world => world.Liveness.Became(world.Leader!.Id, Role.Follower, world.Leader.Term, default)));

    [Theory]
    [InlineData(0, "NormalLoad"), InlineData(100, null)]
    public void Load_without_client_requests_is_a_violation(int requests, string? finding) => Assert.Equal(finding, Finding(null, world =>
    {
        for (var i = 0; i < 1000; i++)
            world.Liveness.CountLoad();
        for (var i = 0; i < requests; i++)
            world.Liveness.CountDemand(bytes: 1);
    }));

    [Fact]
    public void The_total_time_with_a_working_leader_excludes_leader_pauses_and_is_not_reset_by_them()
    {
        var world = Run("members 1\nat 3s pause 1 for 2s", until: 3 * Second);
        var before = world.QuorumHealth.LedTime;
        world.RunUntil(TrueTime.Start + 6 * Second);
        Assert.InRange(before, 2 * Second, 3 * Second);
        Assert.Equal(before + Second, world.QuorumHealth.LedTime);
    }

    [Fact]
    public void After_a_partition_progress_is_expected_of_the_leader_but_not_of_the_isolated_member()
    {
        var world = Run("members 3\nat 3s cut follower | others for 5s", until: 4 * Second);
        var cut = TrueTime.Start + 3 * Second;
        Assert.Single(world.Members, member => world.Liveness.SettledSince(member) == TrueTime.Never);
        Assert.InRange(world.Liveness.SettledSince(world.Leader!) - cut, TimeSpan.Zero, Second);
    }

    [Fact]
    public void No_election_is_required_while_a_majority_follows_a_leader_with_a_slow_disk() =>
        Run("members 3\nstorm 60s\nat 3s slow leader for 55s x5", until: 58 * Second);

    [Theory]
    [InlineData("network floor=50ms"), InlineData("disk flush=50ms"), InlineData("process batch=50ms")]
    public void Liveness_limits_grow_with_the_observed_delays(string delay)
    {
        var (fast, slow) = (Run("members 3", 3 * Second).Liveness, Run($"members 3\n{delay}", 3 * Second).Liveness);
        Assert.True(slow.Hop >= TimeSpan.FromMilliseconds(50));
        Assert.True(slow.ExpiryLimit(Second) > fast.ExpiryLimit(Second));
    }

    [Theory]
    [InlineData(5, 10, false), InlineData(6, 10, true), InlineData(100, 100_000, false), InlineData(1000, 100_000, true)]
    public void A_seed_campaign_fails_if_unusually_many_runs_are_exempt_from_liveness(uint excused, uint runs, bool fails) =>
        Assert.Equal(fails, new ExcuseReason("", RecordedShare: 0.0005).IsTooFrequent(excused, runs));

    private static World Run(string scenario, TimeSpan until, IReadOnlyList<Checker>? checkers = null)
    {
        var world = new World(ScenarioText.Parse(scenario), checkers);
        world.Start();
        Assert.True(world.RunUntil(TrueTime.Start + until));
        return world;
    }

    /// <summary>
    /// Runs an idle cluster for 30 s, calls <paramref name="eachSecond"/> once per second, and returns the name of the violated property,
    /// or null.
    /// </summary>
    private static string? Finding(IReadOnlyList<Checker>? checkers, Action<World> eachSecond)
    {
        var world = Run("members 3", 3 * Second, checkers);
        for (var second = 0; second < 30; second++)
        {
            eachSecond(world);
            world.RunUntil(world.Now + Second);
            if (checkers is not null)
                world.Liveness.Inspect(world.Now);
        }
        return world.Checkers.Violation?.Checker;
    }
}
