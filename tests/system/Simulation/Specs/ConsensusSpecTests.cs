using CsCheck;

namespace Quorate.Tests.Simulation.Specs;

/// <summary>
/// Tests that explore a small model of consensus exhaustively, and compare the production Raft code with the model after every transition.
/// </summary>
public class ConsensusSpecTests(ITestOutputHelper output)
{
    private static readonly ServerSet Three = ServerSet.Of(1, 2, 3);

    [Fact]
    public void Raft_conforms_to_the_model_when_a_new_server_replaces_two_of_three_voters() => Conform(
        new(Three, Terms: 2) { Goal = ServerSet.Of(1, 4) },
        "A joint membership is truncated.", state => state[4].Membership.IsJoint && !state[1].Membership.Has(4));

    [Fact]
    public void Raft_conforms_to_the_model_when_the_leader_is_removed() => Conform(
        new(Three, Terms: 2) { Goal = ServerSet.Of(2, 3) },
        "The leader steps down.", state => state[1] is { Term: 1, Leads: false });

    [Fact]
    public void Raft_conforms_to_the_model_when_a_wiped_server_rejoins_with_a_new_disk_id() => Conform(
        new(Three, Terms: 2) { Fault = SpecFault.Wipe, Faults = 1 },
        "The new disk leads.", state => state[3] is { DiskId: 2, IsEstablished: true });

    [Fact]
    public void Raft_conforms_to_the_model_when_a_member_loses_a_log_entry() => Conform(
        new(Three, Terms: 2) { Fault = SpecFault.Corruption, Faults = 1, Writes = 1 },
        "A corrupt member votes.", state => state[3] is { IsIntact: false, Term: 2, HasVoted: true });

    [Fact]
    public void Raft_conforms_to_the_model_when_a_member_loses_a_log_entry_and_its_repair_target() => Conform(
        new(Three, Terms: 2) { Fault = SpecFault.LoseTarget, Faults = 1, Writes = 1 },
        "The repair ends.", state => state.Faults == 0 && Three.Ids.All(id => state[id].IsIntact));

    [Theory(Explicit = true)]
    [InlineData(3, 0, false)]
    [InlineData(2, 1, false)]
    [InlineData(2, 1, true)]
    public void Raft_conforms_to_the_model_for_a_reconfig_with_more_terms_or_disk_faults(int terms, int faults, bool wipes) => Conform(
        new(Three, terms) { Goal = ServerSet.Of(2, 3), Faults = faults, Fault = wipes ? SpecFault.Wipe : SpecFault.Corruption },
        "The final membership is committed.", state => !state.Committed.Membership.Has(1));

    [Fact(Explicit = true)]
    public void Raft_conforms_to_the_model_when_two_members_lose_log_entries() => Conform(
        new(Three, Terms: 2) { Fault = SpecFault.Corruption, Faults = 2 },
        "The intact member leads.", state => state[3].Leads && !state[1].IsIntact && !state[2].IsIntact);

    private void Conform(ConsensusSpec spec, string purpose, Func<ConsensusState, bool> isReached)
    {
        var report = spec.Make().Reachable("PURPOSE", purpose, isReached).ConformExhaustive(
            () => new ShippedConsensus(spec), static (shipped, transition) => shipped.Follow(transition), output.WriteLine);
        Assert.True(report.Closed);
        Assert.Equal(report.Transitions, report.ConformedTransitions);
    }
}
