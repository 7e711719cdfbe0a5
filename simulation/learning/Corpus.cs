namespace Quorate.Simulation.Learning;

/// <summary>
/// What a learning campaign keeps: for each feature the scenario that reached it most often, and the traits that were tried
/// (docs/campaigns.md#campaigns-that-learn). A corpus is thread-safe.
/// </summary>
/// <param name="members">The number of voters, or null to let the seeds decide.</param>
internal sealed class Corpus(int? members)
{
    private const int VariationPercent = 70;

    /// <summary>The number of plain seeds among which the least tried is chosen. Drawing costs about a hundredth of running.</summary>
    private const int SeedCandidates = 16;

    /// <summary>The number of features among which the rarest is chosen.</summary>
    private const int FeatureCandidates = 4;

    /// <summary>The number of runs after which half of the variations begin with a kept scenario. The others begin with a seed.</summary>
    private const int WarmUpRuns = 100;

    /// <summary>The most events per simulated second of a run that is kept. Busier worlds would take most of the campaign's time.</summary>
    private const int EventRateMax = 2500;

    private sealed class Entry(Lineage lineage)
    {
        /// <summary>The scenario that reached the feature most often, and how often it did.</summary>
        public (Lineage Lineage, int Times) Best { get; set; } = (lineage, 0);

        /// <summary>The number of runs that reached the feature, or were meant to. So a lucky run is not varied for ever.</summary>
        public long Runs { get; set; }
    }

    private readonly System.Threading.Lock _gate = new();
    private readonly Dictionary<Feature, Entry> _entries = [];
    private readonly List<Entry>[] _groups = [.. Enum.GetValues<FeatureGroup>().Select(static _ => new List<Entry>())];
    private readonly TraitCounts _traits = new();
    private ulong _runs;

    /// <summary>The number of different features so far.</summary>
    public int FeatureCount => _entries.Count;

    /// <summary>Returns the scenario for a seed: a variation, or a plain scenario with traits that were rarely tried.</summary>
    public Scenario Draw(ulong seed)
    {
        var chance = new RandomStream(seed, "corpus");
        Scenario[] candidates = chance.Below(100) < VariationPercent
            ? [Swarm.Expand(new Lineage(seed, DrawParent(chance)), members)]
            : [.. Enumerable.Range(0, SeedCandidates).Select(_ => Swarm.Expand(chance.Next(), members))];
        lock (_gate)
            return _traits.Choose(candidates);
    }

    /// <summary>Runs a scenario of <see cref="Draw"/>, and learns from it unless it fails.</summary>
    public Outcome Run(Scenario scenario)
    {
        var features = new Features();
        var outcome = new World(scenario, features: features).Run();
        if (outcome.Violation is null && outcome.Events <= EventRateMax * outcome.Simulated.TotalSeconds)
            Learn(scenario.Lineage, features.Counts);
        return outcome;
    }

    /// <summary>Keeps a scenario for each feature that its run reached first, or more often than all earlier runs.</summary>
    public void Learn(Lineage lineage, IReadOnlyDictionary<Feature, int> counts)
    {
        lock (_gate)
        {
            _runs++;
            foreach (var (feature, times) in counts)
            {
                if (!_entries.TryGetValue(feature, out var entry))
                    _groups[(int)feature.Group].Add(_entries[feature] = entry = new(lineage));
                entry.Runs++;
                if (times > entry.Best.Times)
                    entry.Best = (lineage, times);
            }
        }
    }

    private Lineage DrawParent(RandomStream chance)
    {
        lock (_gate)
        {
            var group = _groups[chance.Below(_groups.Length)];
            if (group.Count == 0 || chance.Next() % (_runs + WarmUpRuns) >= _runs)
                return new(chance.Next());
            var rarest = Enumerable.Range(0, FeatureCandidates).Select(_ => group[chance.Below(group.Count)])
                .MinBy(static entry => entry.Runs)!;
            rarest.Runs++;
            return rarest.Best.Lineage;
        }
    }
}
