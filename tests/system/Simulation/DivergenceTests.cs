using System.Text;
using Quorate.Kernel;
using Quorate.Simulation;
using Quorate.Simulation.Checking;
using Quorate.Simulation.Times;

namespace Quorate.Tests.Simulation;

/// <summary>
/// Tests that a member whose in-memory state is corrupt shuts down, whether it is the leader or a follower, while the healthy members keep
/// running (kernel/docs/design/consensus.md#contradicting-members).
/// </summary>
public class DivergenceTests
{
    /// <summary>Changes a znode in the memory of one member.</summary>
    private sealed class Flip(World world, Func<MemberComputer> targets) : IEventTarget
    {
        public MemberComputer? Victim { get; private set; }

        public void HandleEvent(int what, ulong subject, PooledBytes bytes)
        {
            Victim = targets();
            var tree = Victim.Server!.Machine.Tree;
            tree.Begin();
            tree.SetData(tree.Find("/zookeeper/quota"u8), Encoding.ASCII.GetBytes("struck by a ray"), dataIsNull: false, new(1), 0);
            tree.Commit();
            world.Checkers.Write($"member {Victim.Id} is struck.");
        }
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public void Only_the_member_whose_state_diverges_from_the_majority_stops(bool leads)
    {
        var scenario = new Scenario
        {
            Members = 3,
            Clients =
                [.. Enumerable.Range(1, 3).Select(static n => new ClientPlan { Number = n, ThinkTime = TimeSpan.FromMilliseconds(5) })],
            Storm = TimeSpan.FromSeconds(10),
            Core = [new(1), new(2), new(3)],
        };
        var stops = new Stops();
        var world = new World(scenario, [stops]);
        var flip = new Flip(world, () => world.Members.First(member => member.IsUp && member.Leads == leads));
        world.Events.Add(TrueTime.Start + TimeSpan.FromSeconds(4), flip, 0);
        world.Run();
        Assert.NotNull(flip.Victim);
        Assert.Equal([flip.Victim.Id], stops.Members.Distinct());
        Assert.NotNull(flip.Victim.Failure);
        Assert.Contains("differs from the majority", flip.Victim.Failure, StringComparison.Ordinal);
        // The test corrupted the memory without telling the simulator, so the SpuriousFailure checker must consider this shutdown
        // unjustified. That is why the run above did not use it.
        var checker = new SpuriousFailure(world);
        checker.Failed(flip.Victim.Id, flip.Victim.Failure!);
        Assert.NotNull(checker.Finding);
    }

    private sealed class Stops : Checker
    {
        public List<ServerId> Members { get; } = [];

        public override void Ended(ServerId member) => Members.Add(member);
    }
}
