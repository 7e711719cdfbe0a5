using System.Reflection;
using Quorate.Simulation;
using Quorate.Simulation.Checking;
using Quorate.Simulation.Costs;
using Outcome = Quorate.Simulation.Outcome;

namespace Quorate.PlantedBugs;

/// <summary>Searches for simulator seeds that expose the given planted bugs.</summary>
/// <remarks>
/// Each seed runs with all remaining bugs active, so searching for many bugs costs little more than searching for the hardest one. When a
/// seed fails, the set of bugs is bisected. A bug counts as caught only if the seed fails with that bug alone, and passes without it.
/// </remarks>
/// <param name="bugs">The bugs.</param>
/// <param name="members">
/// The cluster size, or 0 to run <c>CostSearch</c>, which looks for expensive requests, instead of simulating a cluster.
/// </param>
/// <param name="world">The scenario family to use for all seeds, or null to let each seed choose one.</param>
/// <param name="checker">The only checker whose reports count; null for any.</param>
internal sealed class Hunt(IEnumerable<Bug> bugs, int members, WorldKind? world, string? checker = null)
{
    private readonly List<Bug> _remaining = [.. bugs];

    /// <summary>The bugs that were found.</summary>
    public List<Catch> Catches { get; } = [];

    /// <summary>The bugs that were not found.</summary>
    public IReadOnlyList<Bug> Remaining => _remaining;

    /// <summary>The server log lines and injected faults from the most recently run seed.</summary>
    public IReadOnlyList<LogLine> Log { get; private set; } = [];

    /// <summary>Tries a range of seeds, and prints what it finds. Returns whether all bugs were found.</summary>
    public bool Run(ulong first, ulong seeds)
    {
        for (var seed = first; seed < first + seeds && _remaining.Count > 0; seed++)
        {
            if (members == 0)
            {
                SearchCosts(seed);
                continue;
            }
            SearchScenarioFiles(seed);
            if (_remaining.Count == 0)
                break;
            var scenario = WorldOf(seed).Expand(seed, members);
            var outcome = Run(scenario, [.. _remaining]);
            Log = outcome.Log;
            if (outcome.Violation is null || (checker is not null && outcome.Violation.Checker != checker))
                continue;
            if (_remaining is not [Bug.None] && Run(scenario, []).Violation is { } own)
                Console.WriteLine($"Seed {seed} of {WorldOf(seed)} with {members} members fails without a planted bug: {own}");
            else
                Narrow([.. _remaining], outcome.Violation, scenario, seed);
        }
        return _remaining.Count == 0;
    }

    private WorldKind WorldOf(ulong seed) => world ?? WorldKinds.Of(seed, members);

    private void SearchScenarioFiles(ulong seed)
    {
        foreach (var bug in _remaining.ToArray())
        {
            if (bug.Planted().Scenario is not { } name)
                continue;
            var scenario = Claims.Read(name) with { Seed = seed };
            if (Run(scenario, [bug]).Violation is not { } violation || Run(scenario, []).Violation is not null)
                continue;
            _remaining.Remove(bug);
            Catches.Add(new(bug, violation.Checker, World: null, seed, members));
            Console.WriteLine($"{bug} caught by {violation.Checker} at seed {seed} of {name}, at {violation.At}: {violation.Text}");
        }
    }

    private void SearchCosts(ulong seed)
    {
        foreach (var bug in _remaining.ToArray())
        {
            Bugs.Activate(bug);
            if (new CostSearch(seed, sizeMax: 128 << 10).Run(trials: 300) is not { } cost)
                continue;
            Bugs.Activate();
            if (new CostTrial(cost.Case).Measure().IsOverBudget)
            {
                Console.WriteLine($"Seed {seed} exceeds a budget without a planted bug: {cost}");
                continue;
            }
            _remaining.Remove(bug);
            Catches.Add(new(bug, nameof(CostSearch), World: null, seed, members));
            Console.WriteLine($"{bug} caught by {nameof(CostSearch)} at seed {seed}: {cost}");
        }
    }

    private void Narrow(Bug[] suspects, Violation violation, Scenario scenario, ulong seed)
    {
        if (suspects is [var bug])
        {
            _remaining.Remove(bug);
            Catches.Add(new(bug, violation.Checker, WorldOf(seed), seed, members));
            Console.WriteLine($"{bug} caught by {violation.Checker} at seed {seed} of {WorldOf(seed)} with {members} members, "
                + $"at {violation.At}: {violation.Text}");
            return;
        }
        foreach (var half in suspects.Chunk((suspects.Length + 1) / 2))
            if (Run(scenario, half).Violation is { } found)
                Narrow(half, found, scenario, seed);
    }

    /// <summary>Runs the given scenario with exactly the planted bugs in <paramref name="active"/> switched on.</summary>
    public static Outcome Run(Scenario scenario, Bug[] active)
    {
        Bugs.Activate(active);
        var outcome = Outcome.Of(scenario);

        // Ignore violations from the internal-state checkers, unless the bug was planted for them. Otherwise they could catch a bug that is
        // meant to prove that the checker of a guarantee works, leaving that checker untested.
        var isStateCheck = outcome.Violation?.Checker is nameof(StateInvariants) or nameof(Baseline);
        var countsStateChecks = active is [] or [Bug.None] || active.Any(static bug => bug.Planted().IsForStateChecks);
        return isStateCheck && !countsStateChecks ? outcome with { Violation = null } : outcome;
    }
}

/// <summary>Records which simulator seed exposed a planted bug, and which checker reported it.</summary>
/// <param name="Bug">The bug.</param>
/// <param name="Checker">The checker that reported it.</param>
/// <param name="World">The seed's scenario family, or null if <c>CostSearch</c> or a scenario file found the bug.</param>
/// <param name="Seed">The seed that revealed it.</param>
/// <param name="Members">The number of members.</param>
internal sealed record Catch(Bug Bug, string Checker, WorldKind? World, ulong Seed, int Members);

/// <summary>Reads the attributes of planted bugs.</summary>
internal static class BugExtensions
{
    public static PlantedAttribute Planted(this Bug bug) =>
        typeof(Bug).GetField(bug.ToString())!.GetCustomAttribute<PlantedAttribute>() ?? new("", 3, "");
}
