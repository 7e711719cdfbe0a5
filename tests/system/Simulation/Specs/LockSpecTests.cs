using CsCheck;
using Quorate.Kernel;
using Quorate.Kernel.Recipes;

namespace Quorate.Tests.Simulation.Specs;

public class LockSpecTests(ITestOutputHelper output)
{
    [Fact]
    public void Writers_are_exclusive_and_the_queue_keeps_its_order()
    {
        var report = LockSpec.Make().Exhaustive(output.WriteLine);
        Assert.True(report.Closed);
        Assert.Empty(report.NeverFired);
    }

    [Theory]
    [InlineData("a reader passes a writer that waits", LockSpec.InOrder)]
    [InlineData("a writer ignores readers ahead of it", LockSpec.Excludes)]
    [InlineData("a client keeps the lock after its znode was deleted", LockSpec.Excludes)]
    [InlineData("no client is notified when the lock is free", LockSpec.Moves)]
    public void Each_bug_injected_into_the_lock_model_violates_the_expected_property(string fault, string by)
    {
        var report = LockSpec.Make().Faults();
        Assert.Empty(report.Uncaught);
        Assert.Empty(report.Inconclusive);
        Assert.Equal(by, report.CaughtBy(fault));
    }

    [Theory]
    [InlineData(LeaseLayout.Curator)]
    [InlineData(LeaseLayout.Kazoo)]
    public void The_production_lock_code_agrees_with_the_model_in_every_transition(LeaseLayout layout)
    {
        var report = LockSpec.Make().ConformExhaustive(
            () => new Shipped(layout), static (shipped, transition) => shipped.Follow(transition), output.WriteLine);
        Assert.Equal(report.Transitions, report.ConformedTransitions);
    }

    /// <summary>
    /// A test harness that runs the production lock code for three clients that contend for one lock. Their sessions never expire.
    /// </summary>
    private sealed class Shipped(LeaseLayout layout)
    {
        private readonly SmallQueue _queue = new();
        private readonly SpecContender?[] _contenders = new SpecContender?[LockState.Clients];
        private Instant _now = Instant.Origin;

        /// <summary>
        /// Applies the given model transition to the production code. Returns a description of how the two then differ, or null if they
        /// agree.
        /// </summary>
        public string? Follow(Transition<LockState> transition)
        {
            _now += TimeSpan.FromSeconds(1);
            ref var client = ref _contenders[transition.ArgIndex];
            switch (transition.Action)
            {
                case "Read" or "Write":
                    var mode = transition.Action == "Read" ? LockMode.Read(layout) : LockMode.Write(layout);
                    client = new(_queue, mode) { FenceAt = Instant.Never };
                    break;
                case "Leave":
                    client!.Leave(_now);
                    break;
                case "Lose":
                    _queue.Remove(client!.Name!);
                    break;
            }
            // Run the acting client first, and then the clients that it may have unblocked.
            Run(ref client);
            for (var other = 0; other < _contenders.Length; other++)
                Run(ref _contenders[other]);
            return Compare(transition.After);
        }

        private void Run(ref SpecContender? client)
        {
            client?.Run(_now);
            if (client is { IsOver: true })
                client = null;
        }

        private string? Compare(in LockState model)
        {
            for (var client = 0; client < _contenders.Length; client++)
            {
                var (number, holds) = _contenders[client] is { } there ? (there.Number, there.IsLeader) : (0, false);
                if ((number, holds) != (model[client].Number, model[client].Holds))
                    return $"client {client} has place {number} and {(holds ? "holds" : "does not hold")} the lock";
            }
            return null;
        }
    }
}
