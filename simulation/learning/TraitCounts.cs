namespace Quorate.Simulation.Learning;

/// <summary>
/// How often a campaign has tried each trait. A trait is known before a scenario runs: a workload, a kind of fault, or the length.
/// </summary>
internal sealed class TraitCounts
{
    private readonly Dictionary<string, double> _tried = [];

    /// <summary>Returns the candidate whose traits were tried least, and counts them.</summary>
    public Scenario Choose(IEnumerable<Scenario> candidates)
    {
        var (chosen, traits) = candidates.Select(static scenario => (scenario, Traits: TraitsOf(scenario)))
            .MaxBy(candidate => Novelty(candidate.Traits));
        foreach (var (name, amount) in traits)
            _tried[name] = _tried.GetValueOrDefault(name) + amount;
        return chosen;
    }

    // A sum instead of the mean would favour scenarios with many kinds of faults. Those hide bugs, since little works in them.
    private double Novelty((string Name, double Amount)[] traits) =>
        traits.Sum(trait => trait.Amount / (1 + _tried.GetValueOrDefault(trait.Name))) / traits.Sum(static trait => trait.Amount);

    /// <summary>Returns each trait with the square root of its number, so that frequent faults do not outweigh all others.</summary>
    private static (string Name, double Amount)[] TraitsOf(Scenario scenario) =>
    [
        .. scenario.Clients.Select(static client => client.Workload)
            .Concat(scenario.Faults.Select(NameOf))
            .Append($"{scenario.WarmUp} {scenario.Storm}")
            .CountBy(static name => name)
            .Select(static count => (count.Key, Math.Sqrt(count.Value))),
    ];

    private static string NameOf(Fault fault) => fault switch
    {
        { Trigger: { } point } => point.ToString(),
        { Kind: FaultKind.Enable } => fault.Branch.ToString(),
        { Kind: FaultKind.Reconfig } => fault.Change.ToString(),
        _ => $"{fault.Kind} {fault.Targets[0].Kind} {fault.Targets.Count > 1}",
    };
}
