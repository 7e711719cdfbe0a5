using Quorate.Simulation;

namespace Quorate.Tests.Simulation;

/// <summary>
/// Tests the fault atlas, which lets the simulator corrupt a disk only if every log entry stays intact on a majority. If injected
/// corruption still destroys acknowledged entries, the atlas proves it, so that the kernel is not blamed.
/// </summary>
public class FaultAtlasTests
{
    private const string World = """
        settings electionTimeout=300ms heartbeat=50ms minSession=1s
        client 1 workload=mixed think=5ms session=2s operations=100000
        client 2 workload=mixed think=5ms session=2s operations=100000
        warm-up 2s
        storm 8s

        """;

    [Fact]
    public void The_simulator_may_corrupt_the_leaders_journal_if_a_majority_has_intact_copies()
    {
        var outcome = Run("members 3\nat 4s rot leader journal\nat 6s crash leader for 1s lose");
        Assert.Empty(outcome.IneffectiveFaults);
        Assert.Null(outcome.Excuse);
    }

    [Fact]
    public void The_simulator_leaves_the_disk_of_at_least_one_voter_uncorrupted()
    {
        var outcome = Run("members 3\n" + Rots("1", 20, from: 4000) + Rots("2", 20, from: 5000) + Rots("3", 20, from: 6000));
        var rotten = outcome.Scenario.Faults.Except(outcome.IneffectiveFaults).Select(static fault => fault.Targets[0].Number).Distinct();
        Assert.Equal([1, 2], rotten);
    }

    [Theory]
    [InlineData("at 4s kill 3 for 2s after journal", 0), InlineData("at 4s cut 3 | others for 2s", 1)]
    public void The_simulator_corrupts_the_last_journal_batch_only_if_a_tail_mark_makes_that_detectable(string end, int rots) =>
        Assert.Equal(rots, Run($"members 3\ncalm 20s core=1,2\n{end}\nat 5s rot 3 journal end").Faults[FaultClass.BitRot]);

    [Fact]
    public void The_simulator_does_not_corrupt_the_only_copy_of_a_journal() =>
        Assert.Equal(20, Run("members 1\n" + Rots("1", 20, from: 4000)).IneffectiveFaults.Count);

    [Fact]
    public void Corruption_that_would_leave_no_intact_majority_is_skipped()
    {
        var outcome = Run("members 3\ncalm 20s core=1,2 others=down\nat 3s wipe 3 for 1s\n" + Rots("1", 20, from: 5000));
        Assert.Equal(20, outcome.IneffectiveFaults.Count);
        Assert.Equal(1, outcome.Faults[FaultClass.Wipe]);
    }

    [Fact]
    public void Disk_faults_on_the_minority_are_skipped_while_the_surviving_majority_has_corruption()
    {
        const string Others = "at 5s wipe 3 for 1s\nat 6s lie 3 for 1s\nat 7s misdirect 3 journal";
        var outcome = Run("members 3\ncalm 20s core=1,2 others=well\n" + Rots("1", 20, from: 3000) + Others);
        Assert.NotEqual(0, outcome.Faults[FaultClass.BitRot]);
        var idle = outcome.IneffectiveFaults.Select(static fault => fault.Kind).Where(static kind => kind != FaultKind.Rot);
        Assert.Equal([FaultKind.Wipe, FaultKind.Lie, FaultKind.Misdirect], idle);
    }

    /// <summary>
    /// Two members with undetected corruption acknowledge entries that the third never receives. Those entries follow the corrupt record in
    /// the journal, so a restart loses them.
    /// </summary>
    [Fact]
    public void A_run_does_not_fail_if_injected_corruption_destroyed_all_copies_of_an_acknowledged_entry()
    {
        var outcome =
            Run("members 3\nat 3s rot 1 journal\nat 3.2s rot 2 journal\nat 4s cut 3 | 1,2 for 3s\nat 6s crash 1,2 for 300ms lose");
        Assert.Empty(outcome.IneffectiveFaults);
        Assert.Contains("injected corruption has destroyed it on [1 2]", outcome.Excuse?.Proof, StringComparison.Ordinal);
    }

    private static Outcome Run(string text)
    {
        var outcome = Outcome.Of(ScenarioText.Parse(World + text));
        Assert.True(outcome.Violation is null, $"{outcome.Violation}\n{string.Join('\n', outcome.Log.TakeLast(40))}");
        return outcome;
    }

    private static string Rots(string targets, int times, int from) =>
        string.Concat(Enumerable.Range(0, times).Select(i => $"at {from + (10 * i)}ms rot {targets} journal\n"));
}
