using Quorate.Kernel;
using Quorate.Simulation;
using Quorate.Simulation.Checking;
using Quorate.Simulation.Times;

namespace Quorate.Tests.Simulation.Checking;

/// <summary>
/// Tests the checkers that inspect the simulated cluster rather than client histories: <c>BoundedMemory</c>, and <c>Rest</c>, which
/// requires the cluster to become quiescent after the faults end.
/// </summary>
public class WorldCheckerTests
{
    private static readonly TimeSpan Warm = TimeSpan.FromSeconds(3), TestTimeout = TimeSpan.FromSeconds(10);

    private const int Capacity = 1000, InFlight = 500, RequestBytes = 4096, FrameBytes = 2048;

    private static Scenario Small(int clients = 0) => new()
    {
        Members = 3,
        Clients = [.. Enumerable.Range(1, clients)
            .Select(n => new ClientPlan { Number = n, Operations = 50, ThinkTime = TimeSpan.FromMilliseconds(20) })],
        Limits = Scenario.SmallLimits with
        {
            SnapshotBytesInFlight = InFlight,
            RequestBytesPerConnection = RequestBytes,
            FrameBytes = FrameBytes,
        },
    };

    private static TrueTime After(TimeSpan span) => TrueTime.Start + span;

    /// <summary>
    /// <c>BoundedMemory</c> lets a paused member queue one full network buffer per member, plus the snapshot bytes in flight. One more byte
    /// is a violation.
    /// </summary>
    [Theory]
    [InlineData(0, null)]
    [InlineData(1, "3501 bytes wait at member 1.")]
    public void BoundedMemory_limits_the_bytes_queued_at_a_paused_member(int tooMany, string? finding)
    {
        var world = new World(Small() with { Network = new() { Capacity = Capacity } }, checkers: []);
        var checker = new BoundedMemory(world);
        Course(world, () =>
        {
            world.RunUntil(After(Warm));
            checker.Inspect(world.Now);
            Assert.Null(checker.Finding);
            var member = world.Members[0];
            member.Pause(TrueTime.Never);
            var bytes = new byte[3 * Capacity + InFlight + tooMany - member.InboxBytes];
            member.Post(new((int)InputKind.PeerFrame, 2, default, world.Pool.Copy(bytes)));
            checker.Inspect(world.Now);
        });
        Assert.Equal(finding, checker.Finding);
    }

    [Theory]
    [InlineData(1024, null)]
    [InlineData(1025, "1025 disk requests of member 1 are pending.")]
    public void BoundedMemory_reports_more_than_1024_pending_disk_requests(int requests, string? finding)
    {
        var world = new World(Small() with { Settings = new() { SegmentBytes = 1 << 30 } }, checkers: []);
        var checker = new BoundedMemory(world);
        Course(world, () =>
        {
            world.RunUntil(After(Warm));
            var disk = world.Members[0].Disk;
            var asked = new Effects();
            while (disk.Waiting < requests)
            {
                asked.DiskFlush(new(ulong.MaxValue - (ulong)disk.Waiting), new(DiskFileKind.Journal, 1));
                disk.Take(asked[0], default);
                asked.Clear();
            }
            checker.Inspect(world.Now);
        });
        Assert.Equal(finding, checker.Finding);
    }

    [Theory]
    [InlineData(-100, false)]
    [InlineData(100, true)]
    public void BoundedMemory_limits_the_undelivered_bytes_of_a_paused_client_connection(int tooMany, bool isFound)
    {
        var world = new World(Small(clients: 1) with { Clients = [new() { Number = 1, Operations = 0 }] }, checkers: []);
        var checker = new BoundedMemory(world);
        Course(world, () =>
        {
            world.RunUntil(After(Warm));
            var link = Assert.Single(world.Network.Clients);
            link.Pause(true);
            link.Ask(new byte[RequestBytes + FrameBytes + tooMany]);
            world.RunUntil(world.Now + TimeSpan.FromMilliseconds(50));
            checker.Inspect(world.Now);
        });
        Assert.Equal(isFound, checker.Finding?.Contains("bytes of client 1 wait undelivered at member", StringComparison.Ordinal) ?? false);
    }

    [Fact]
    public void A_link_is_not_considered_healthy_until_the_frames_delayed_by_a_fault_have_arrived()
    {
        var world = new World(Small(), checkers: []);
        var end = world.Now + TimeSpan.FromSeconds(1);
        world.Network.Clog(0, 1, end);
        world.Network.Arrival(0, 1, bytes: 1);
        world.Network.Unclog(0, 1);
        Assert.False(world.Network.IsClear(1, 0));
        world.RunUntil(end);
        Assert.True(world.Network.IsClear(1, 0));
    }

    [Fact]
    public void The_quiescence_check_accepts_a_healthy_cluster() => Assert.Null(RestFinding(Small(clients: 2), _ => { }));

    [Fact]
    public void The_quiescence_check_accepts_a_healthy_majority_while_another_member_is_down() =>
        Assert.Null(RestFinding(Small() with { Core = [new(1), new(2)], Others = OthersState.Down }, _ => { }));

    [Fact]
    public void A_partition_fails_the_quiescence_check() => Assert.Contains("member 1 waits for a leader", RestFinding(Small(), world =>
    {
        for (var from = 0; from < 3; from++)
            for (var to = 0; to < 3; to++)
                if (from != to)
                    world.Network.Cut(from, to);
    }), StringComparison.Ordinal);

    [Fact]
    public void The_quiescence_check_reports_a_member_that_should_be_healthy_but_is_down() =>
        Assert.Contains("member 3 is down", RestFinding(Small(), world => world.Members[2].GiveUp()), StringComparison.Ordinal);

    [Fact]
    public void A_liveness_report_names_the_membership_of_each_running_member() => Assert.EndsWith(
        "is down. Members 1, 2 count votes by the membership [1 2 3].",
        RestFinding(Small(), world => world.Members[2].GiveUp()), StringComparison.Ordinal);

    [Fact]
    public void A_liveness_report_names_a_member_under_repair()
    {
        var world = new World(ScenarioText.Parse("""
            members 3
            client 1 workload=writer think=20ms
            storm 6s
            calm 10s core=1,2
            at 3s cut 3 | others for 4s
            at 4s rot 3 journal end
            at 4.1s kill 3 for 1ms
            """), checkers: []);
        Course(world, () =>
        {
            world.RunUntil(After(TimeSpan.FromSeconds(6)));
            var report = Waits.WithVotingState("Stuck.", world);
            Assert.StartsWith("Stuck. Member 3 is under repair, and lacks entries", report, StringComparison.Ordinal);
        });
    }

    [Fact]
    public void The_quiescence_check_reports_a_stuck_client() => Assert.Contains("client 1 waits", RestFinding(Small(clients: 1), world =>
    {
        for (var member = 0; member < 3; member++)
            world.Network.Cut(world.Actors[0].Node, member);
    }), StringComparison.Ordinal);

    /// <summary>The cluster need not become quiescent while faults are still being injected.</summary>
    [Fact]
    public void The_quiescence_check_is_skipped_if_the_run_ends_during_fault_injection()
    {
        var world = new World(Small(), checkers: []);
        var checker = new Rest(world);
        Course(world, () => world.RunUntil(After(TimeSpan.FromMilliseconds(1))));
        checker.RunEnding(world.Now);
        Assert.False(world.IsAtRest);
        Assert.Null(checker.Finding);
    }

    /// <summary>
    /// Calls <paramref name="spoil"/> to break something just as the cluster should start to become quiescent, and returns the violation
    /// that the <c>Rest</c> checker reports, or null.
    /// </summary>
    private static string? RestFinding(Scenario scenario, Action<World> spoil)
    {
        var world = new World(scenario, checkers: []);
        var checker = new Rest(world);
        Course(world, () =>
        {
            world.RunUntil(After(Warm));
            world.Calm();
            foreach (var actor in world.Actors)
                actor.Finish();
            spoil(world);
            world.AwaitRest();
            world.Enter(Phase.Calm);
            world.RunUntil(world.Now + TestTimeout);
        });
        checker.RunEnding(world.Now);
        return checker.Finding;
    }

    /// <summary>
    /// Runs the simulation with the given script in place of its usual phases and faults, and asserts that it reports no violation.
    /// </summary>
    private static void Course(World world, Action course) => Assert.Null(world.RunCourse(course).Violation);
}
