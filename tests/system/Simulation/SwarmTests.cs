using System.Globalization;
using Quorate.Kernel;
using Quorate.Simulation;
using Quorate.Simulation.Checking;

namespace Quorate.Tests.Simulation;

/// <summary>
/// Tests that run generated scenarios: 100 seeds for each of three cluster sizes, and one seed for each scenario family (world). To check
/// determinism, some seeds run twice, and some also run in another process.
/// </summary>
[Slow]
public class SwarmTests
{
    private const ulong Seeds = 100;

    public static TheoryData<string> Worlds => [.. WorldKinds.All.Select(static world => world.Name)];

    [Theory]
    [InlineData(1), InlineData(3), InlineData(5)]
    public void The_first_seeds_pass_are_deterministic_and_cover_every_input_kind(int members)
    {
        var found = new List<string>();
        var missing = Enum.GetValues<InputKind>().ToList();
        var work = new UsefulWorkSummary();
        foreach (var (worldKind, seed) in Runs(members))
        {
            TestContext.Current.CancellationToken.ThrowIfCancellationRequested();
            var command = $"quorate simulate --seed {seed} --world {worldKind} --members {members}";
            var world = new World(worldKind.Expand(seed, members));
            var outcome = world.Run();
            missing.RemoveAll(kind => world.Inputs[(int)kind] > 0);
            if (worldKind == WorldKinds.Ordinary)
                work.Add(outcome.UsefulWork);
            if (outcome.Violation is { } violation)
                found.Add($"{command}: {violation}");
            if (Swarm.RunsTwice(seed) && Outcome.Of(worldKind.Expand(seed, members)).Digest != outcome.Digest)
                found.Add($"{command}: a second run has another digest.");
        }
        Assert.True(found.Count == 0, string.Join('\n', found));
        // Check that the runs make real progress. The thresholds are looser than those of a long seed campaign, because this sample is
        // small.
        Assert.True(work.MedianWrites >= 60 && work.Stalled < work.Runs / 3, $"The ordinary runs achieve too little: {work}");
        if (members > 1)
            Assert.Equal(InputsLeftOut(), missing);
    }

    [Theory]
    [MemberData(nameof(Worlds))]
    public void Each_world_passes_and_replays_identically_from_its_scenario_text(string name)
    {
        var outcome = Outcome.Of(WorldKinds.Named(name).Expand(seed: 1));
        Assert.True(outcome.Violation is null, $"quorate simulate --seed 1 --world {name}: {outcome.Violation}");
        Assert.Equal(outcome.Digest, Outcome.Of(ScenarioText.Parse(ScenarioText.Print(outcome.Scenario))).Digest);
    }

    [Theory]
    [InlineData(5, 1), InlineData(15, 3), InlineData(25, 5)]
    public async Task A_seed_produces_the_same_digest_in_a_separate_process(int seed, int members)
    {
        var (code, output, errors) = await QuorateProcess.Run(TestContext.Current.CancellationToken,
            "simulate", "--seed", seed.ToString(CultureInfo.InvariantCulture), "--members", members.ToString(CultureInfo.InvariantCulture));
        Assert.True(code == 0, output + errors);
        Assert.Contains(Outcome.Of(Swarm.Expand((ulong)seed, members)).Digest, output, StringComparison.Ordinal);
    }

    private static IEnumerable<(WorldKind World, ulong Seed)> Runs(int members)
    {
        for (ulong seed = 1; seed <= Seeds; seed++)
            yield return (WorldKinds.Of(seed, members), seed);
        if (members == 1)
            yield break;
        // Few scenarios overload admission control or exhaust the server's memory for clients, so the first hundred seeds may include none.
        // Add one of each to cover all input kinds.
        yield return (WorldKinds.Named("fleets"), 3);
        yield return (WorldKinds.Named("little-memory"), 1);
    }

    /// <summary>Returns the input kinds that world.md lists as not simulated.</summary>
    private static IEnumerable<InputKind> InputsLeftOut()
    {
        var sections = File.ReadAllText(Path.Combine(DotnetCommand.Root, "simulation", "docs", "world.md")).Split("\n## ");
        var gaps = sections.Single(static section => section.StartsWith("What the model leaves out", StringComparison.Ordinal));
        return Enum.GetValues<InputKind>().Where(kind => gaps.Contains($"`InputKind.{kind}`", StringComparison.Ordinal));
    }
}
