using Quorate.Simulation;
using Quorate.Simulation.Disks;

namespace Quorate.Tests.Simulation;

/// <summary>Tests complete simulator runs with a single server, and replays the seeds that once revealed bugs.</summary>
public class BasicWorldTests
{
    private static readonly FaultTarget One = FaultTarget.Member(new(1));

    private static Scenario Alone(ulong seed = 1, params IReadOnlyList<Fault> faults) => new()
    {
        Seed = seed,
        Members = 1,
        Clients = [.. Enumerable.Range(1, 3)
            .Select(n => new ClientPlan { Number = n, Operations = 500, ThinkTime = TimeSpan.FromMilliseconds(20) })],
        Storm = TimeSpan.FromSeconds(10),
        Faults = faults,
    };

    private static Fault At(double seconds, FaultKind kind, double lasts = 1, CrashMode mode = CrashMode.Tear, int amount = 0) => new()
    {
        At = TimeSpan.FromSeconds(seconds),
        Duration = TimeSpan.FromSeconds(lasts),
        Kind = kind,
        Targets = [One],
        Mode = mode,
        Amount = amount,
    };

    [Fact]
    public void A_single_server_without_faults_answers_all_requests()
    {
        var world = new World(Alone());
        var outcome = world.Run();
        Assert.Null(outcome.Violation);
        Assert.True(world.IsAtRest);
        Assert.Equal(0, outcome.Faults[FaultClass.Crash]);
    }

    [Fact]
    public void A_server_that_crashes_and_restarts_loses_no_acknowledged_write()
    {
        var faults = new[]
        {
            At(4, FaultKind.Crash, 0.5), At(5, FaultKind.Kill, 0.1), At(6, FaultKind.Crash, 0.2, CrashMode.Lose), At(7, FaultKind.Pause, 2),
            At(9.5, FaultKind.Crash, 0.2, CrashMode.Prefix), At(10, FaultKind.Restart), At(11, FaultKind.Slow, 1, amount: 20),
        };
        var world = new World(Alone(2, faults));
        var outcome = world.Run();
        Assert.Null(outcome.Violation);
        Assert.True(world.IsAtRest, string.Join('\n', outcome.Log.TakeLast(10)));
        Assert.Equal(3, outcome.Faults[FaultClass.Crash]);
        Assert.Equal(1, outcome.Faults[FaultClass.Kill]);
        Assert.Equal(1, outcome.Faults[FaultClass.Pause]);
    }

    [Fact]
    public void The_simulator_reports_no_violation_when_a_server_stops_on_a_full_disk()
    {
        var world = new World(Alone(5, At(4, FaultKind.Full, 2)));
        var outcome = world.Run();
        Assert.Null(outcome.Violation);
        Assert.True(world.Members[0].Failures > 0);
    }

    [Fact]
    public void The_run_digest_is_equal_for_equal_seeds_and_differs_for_different_seeds()
    {
        var faults = new[] { At(4, FaultKind.Crash, 0.5), At(6, FaultKind.Kill, 0.5) };
        var digest = Outcome.Of(Alone(3, faults)).Digest;
        Assert.Equal(digest, Outcome.Of(Alone(3, faults)).Digest);
        Assert.NotEqual(digest, Outcome.Of(Alone(4, faults)).Digest);
    }

    /// <summary>
    /// Replays seeds that once revealed a bug. The seeds of older bugs are omitted, because they no longer generate the same scenarios.
    /// </summary>
    [Theory]
    [InlineData("syncs-after-silence", 30000874, 5), InlineData("ordinary", 30006014, null), InlineData("ordinary", 30010376, 3)]
    [InlineData("ordinary", 202701021000546, null), InlineData("ordinary", 202701022014006, null)]
    [InlineData("ordinary", 202701022016957, null), InlineData("export", 202701022019862, null)]
    [InlineData("autopilot", 202701023000788, null), InlineData("fleets", 202701024010899, null)]
    [InlineData("autopilot", 202701024006465, null), InlineData("two-clusters", 202701024007643, null)]
    [InlineData("autopilot", 202701025000467, null), InlineData("autopilot", 202701026005791, null)]
    [InlineData("autopilot", 202701027005182, null)]
    public void Seeds_that_once_revealed_a_bug_now_pass_all_checkers(string world, long seed, int? members)
    {
        // Generate the scenario as it was when the seed revealed its bug: with frequent faults, and without the extra faults that
        // AddsFaults enables.
        var kind = WorldKinds.Named(world) with { AddsFaults = false };
        if (kind == WorldKinds.Ordinary)
            kind = kind with { Draw = static plain => SwarmWorlds.WithMonitoring(Swarm.DrawOrdinary(plain)) };
        Assert.Null(Outcome.Of(kind.Expand((ulong)seed, members)).Violation);
    }
}
