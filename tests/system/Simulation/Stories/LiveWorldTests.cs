using Quorate.Simulation;
using Quorate.Simulation.Actors;
using Quorate.Simulation.Live;

namespace Quorate.Tests.Simulation.Stories;

/// <summary>
/// Tests <c>LiveWorld</c>, a simulation into which faults are injected while it runs instead of being scheduled in advance.
/// </summary>
public sealed class LiveWorldTests
{
    private const int Client = 3;

    private static LiveWorld Start(string lines) => new(ScenarioText.Parse("warm-up 3s\n" + lines));

    private static Fault Fault(string text) => FaultText.Parse($"at 0s {text}".Split(' '));

    [Fact]
    public void An_injected_fault_is_delayed_past_a_simultaneous_event_so_that_a_replay_is_identical()
    {
        // The first kill ends at 4 s. If the second kill also began at 4 s, a replay and the live run would order the two events
        // differently, so the second kill must be moved to 4.001 s.
        var world = Start("client 1 workload=writer think=100ms\nat 3.5s kill 1 for 500ms");
        world.RunUntil(TimeSpan.FromMilliseconds(3999));
        world.Begin(Fault("kill 1 for 3600s"));
        world.RunUntil(TimeSpan.FromSeconds(5));
        world.End(static _ => true);
        world.RunUntil(TimeSpan.FromSeconds(6));
        var outcome = world.Finish();
        Assert.Null(outcome.Violation);
        Assert.Equal(outcome.Digest, Outcome.Of(outcome.Scenario).Digest);
        Assert.Equal("at 4.001s kill 1 for 1s", outcome.Scenario.Faults[^1].ToString());
    }

    [Fact]
    public void A_world_snapshot_predicts_when_an_isolated_lock_holders_lease_and_session_expire()
    {
        var world = Start("client 1 workload=job session=4s think=100ms");
        world.Begin(Fault("cut c1 | others for 3600s"));
        world.RunUntil(TimeSpan.FromSeconds(4));
        var (now, snapshot) = (world.Now, world.Snapshot());
        var (holder, session) = (snapshot.Machines[Client], Assert.Single(snapshot.Sessions));
        Assert.Equal([0, 1, 2], holder.CutFrom);
        Assert.Equal([null, session.Id], snapshot.Znodes.Select(static znode => znode.Session));

        Assert.Equal(Activity.Holding, After(holder.Lease - 2).Machines[Client].Activity);
        Assert.Equal(Activity.Fenced, After(holder.Lease + 2).Machines[Client].Activity);
        Assert.Single(After(session.Remaining - 2).Sessions);
        Assert.Empty(After(session.Remaining + 50).Sessions);
        Assert.Equal("/billing", Assert.Single(world.Snapshot().Znodes).Path);

        WorldSnapshot After(int? milliseconds)
        {
            world.RunUntil(now + TimeSpan.FromMilliseconds(milliseconds!.Value));
            return world.Snapshot();
        }
    }

    [Fact]
    public void A_slow_clock_allows_two_holders_in_a_live_world_as_it_does_in_a_replay()
    {
        var world = Start("client 1 workload=job session=4s think=100ms\nclient 2 workload=job session=4s think=100ms");
        var holder = world.Snapshot().Machines.Single(static machine => machine.Activity == Activity.Holding).Node - Client + 1;
        world.Begin(Fault($"rate c{holder} for 3600s -600000ppm"));
        world.Begin(Fault($"cut c{holder} | others for 3600s"));
        world.RunUntil(TimeSpan.FromSeconds(15));
        var outcome = world.Finish();
        Assert.Null(outcome.Violation);
        Assert.NotEqual(0, outcome.LeaseOverlaps);
        Assert.Equal(outcome.Digest, Outcome.Of(outcome.Scenario).Digest);
    }

    [Fact]
    public void A_violation_halts_a_live_world_appears_in_its_snapshot_and_recurs_on_replay()
    {
        // Provoke a violation: an operator expires a session whose client is alive.
        var world = Start("client 1 workload=job session=4s think=100ms");
        world.Begin(Fault("cut 1 | 2 for 3600s"));
        world.Begin(Fault("ask leader expireSession 1"));
        world.RunUntil(TimeSpan.FromSeconds(20));
        world.End(static _ => true);
        Assert.InRange(world.Now.TotalSeconds, 3, 7);
        Assert.StartsWith("SessionExpiry: ", world.Snapshot().Violation, StringComparison.Ordinal);
        var outcome = world.Finish();
        Assert.Equal(outcome.Violation, Outcome.Of(ScenarioText.Parse(ScenarioText.Print(outcome.Scenario))).Violation);
    }
}
