using Quorate.Simulation;
using Quorate.Simulation.Learning;

namespace Quorate.Tests.Simulation;

/// <summary>The parts of a campaign that learns. <c>quorate-mutants --compare</c> measures whether it finds bugs sooner.</summary>
public sealed class LearningTests
{
    [Fact]
    public void A_variation_keeps_three_quarters_of_the_choices()
    {
        var parent = new Lineage(1);
        Assert.InRange(Seeds(1, 200).Count(name => new Lineage(2, parent).Stream($"{name}").Equals(parent.Stream($"{name}"))), 130, 170);
    }

    [Fact]
    public void Counting_features_does_not_change_a_variation_and_its_text_repeats_it()
    {
        var (scenario, features) = (Swarm.Expand(new Lineage(ulong.MaxValue, new(1)), 3), new Features());
        var outcome = new World(scenario, features: features).Run();
        Assert.NotEmpty(features.Counts);
        Assert.Equal(outcome.Digest, Outcome.Of(ScenarioText.Parse(ScenarioText.Print(scenario))).Digest);
    }

    [Fact]
    public void Faults_reach_new_features_of_each_group()
    {
        var added = FeaturesOf("at 3s pause holder for 4s\nat 4s kill leader for 1s").Except(FeaturesOf(""));
        Assert.Equal(Enum.GetValues<FeatureGroup>(), added.Select(static feature => feature.Group).Distinct().Order());
    }

    [Fact]
    public void Most_variations_begin_with_the_scenario_that_reached_a_rare_feature_most_often()
    {
        const ulong Common = 1, Rare = 2;
        var corpus = new Corpus(members: 3);
        foreach (var seed in Seeds(1, 2000))
            corpus.Learn(new(seed), Enum.GetValues<FeatureGroup>().ToDictionary(
                group => new Feature(group, seed is 6 or 7 or 8 ? Rare : Common), _ => seed == 7 ? 2 : 1));
        var variations = Seeds(3001, 100).Select(corpus.Draw).Where(static scenario => scenario.Parent is not null).ToList();
        Assert.All(variations, static scenario => Assert.Null(scenario.Check()));
        Assert.InRange(variations.Count(static scenario => scenario.Parent!.Seed == 7), 50, 80);
    }

    [Fact]
    public void A_rare_kind_of_scenario_is_tried_as_often_as_a_common_kind()
    {
        var (common, rare) = (ScenarioText.Parse("at 3s kill 1 for 1s"), ScenarioText.Parse("at 3s pause 1 for 1s"));
        var traits = new TraitCounts();
        Assert.Equal(5, Enumerable.Range(0, 10).Count(_ => ReferenceEquals(rare, traits.Choose([common, common, common, rare]))));
    }

    private static IEnumerable<Feature> FeaturesOf(string faults)
    {
        var features = new Features();
        var scenario = ScenarioText.Parse(
            "client 1 workload=contender session=2s\nclient 2 workload=contender session=2s\nstorm 5s\n" + faults);
        Assert.Null(new World(scenario, features: features).Run().Violation);
        return features.Counts.Keys;
    }

    private static IEnumerable<ulong> Seeds(int first, int count) => Enumerable.Range(first, count).Select(static seed => (ulong)seed);
}
