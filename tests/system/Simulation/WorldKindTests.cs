using System.Text.RegularExpressions;
using Quorate.Simulation;

namespace Quorate.Tests.Simulation;

/// <summary>
/// Tests the table of scenario families (worlds), and that the random choices made from one seed are independent of each other. The tests
/// generate scenarios but do not run them.
/// </summary>
public sealed partial class WorldKindTests
{
    [Fact]
    public void Each_world_has_its_own_name_and_purpose()
    {
        Assert.Distinct(WorldKinds.All.Select(static world => world.Name));
        Assert.Distinct(WorldKinds.All.Select(static world => world.Purpose));
        Assert.All(WorldKinds.All, static world => Assert.Matches("^[a-z]+(-[a-z]+)*$", world.Name));
    }

    [Fact]
    public void When_seeds_are_split_into_eight_shards_each_shard_covers_every_world()
    {
        for (ulong shard = 0; shard < 8; shard++)
            AssertEveryWorldIsDrawn(Seeds(100_000).Where(seed => seed % 8 == shard));
    }

    [Fact]
    public void The_seeds_checked_for_determinism_cover_every_world() => AssertEveryWorldIsDrawn(Seeds(200_000).Where(Swarm.RunsTwice));

    [Fact]
    public void Every_world_generates_scenarios_with_an_audit_log_or_a_long_calm_phase() => Assert.All(WorldKinds.All, static world =>
    {
        var scenarios = Seeds(200).Select(seed => world.Expand(seed));
        Assert.Contains(scenarios, static it => it is { HasAuditLog: true, HasLongCalm: false });
        Assert.Contains(scenarios, static it => it is { HasAuditLog: false, HasLongCalm: true });
    });

    [Fact]
    public void When_seeds_are_split_into_eight_shards_each_shard_covers_every_rare_scenario_option()
    {
        for (ulong shard = 0; shard < 8; shard++)
        {
            var seeds = Seeds(2000).Where(seed => seed % 8 == shard);
            var scenarios = seeds.Select(static seed => Swarm.Expand(seed));
            Assert.Contains(seeds, Swarm.RunsTwice);
            Assert.Contains(scenarios, static it => it.HasAuditLog);
            Assert.Contains(scenarios, static it => it.HasLongCalm);
            Assert.Contains(scenarios, static it => it.Limits.HoldsOneState);
        }
    }

    [Fact]
    public void Every_world_generates_valid_scenarios_for_each_cluster_size_that_it_supports() => Assert.Empty(
        from world in WorldKinds.All
        from members in (int?[])[null, 1, 2, 3, 5, Scenario.MembersMax]
        where world.Allows(members)
        from seed in Seeds(2)
        let problem = world.Expand(seed, members).Check()
        where problem is not null
        select $"{world}, seed {seed}, {members} members: {problem}");

    [Fact]
    public void A_world_selected_by_name_picks_a_cluster_size_that_it_supports() => Assert.All(Seeds(40), static seed =>
    {
        Assert.Equal(1, WorldKinds.Named("growth").Expand(seed).Members);
        Assert.InRange(WorldKinds.Named("hung-disk").Expand(seed).Members, 3, 5);
    });

    [Fact]
    public void No_simulator_choice_is_made_by_taking_the_seed_modulo_a_number() => Assert.Empty(
        from folder in (string[])["simulation", Path.Combine("hosts", "quorate", "simulate")]
        from file in Directory.EnumerateFiles(Path.Combine(DotnetCommand.Root, folder), "*.cs", SearchOption.AllDirectories)
        from line in File.ReadLines(file)
        where RemainderOfSeed().IsMatch(line)
        select $"{Path.GetFileName(file)}: {line.Trim()}");

    private static IEnumerable<ulong> Seeds(int count) => Enumerable.Range(1, count).Select(static seed => (ulong)seed);

    private static void AssertEveryWorldIsDrawn(IEnumerable<ulong> seeds)
    {
        var drawn = seeds.Select(static seed => WorldKinds.Of(seed).Name).Distinct().Take(WorldKinds.All.Count);
        Assert.Empty(WorldKinds.All.Select(static world => world.Name).Except(drawn));
    }

    [GeneratedRegex(@"\b[Ss]eed( [+/] [\w.]+)?\)? [%&] ")]
    private static partial Regex RemainderOfSeed();
}
