namespace Quorate.Simulation.Shrinking;

/// <summary>
/// Shrinks a failing scenario to a smaller one that still causes the same violation. It removes faults in halves, quarters and so on down
/// to single ones, then clients, members and operations. Then it resets unusual settings and latencies, and halves durations.
/// </summary>
/// <remarks>
/// Each step tries simpler scenarios and continues with the first that has the same violation. The search ends when no candidate of a whole
/// round has it, or at the limit of runs. Since random numbers are keyed by name, removing a part leaves the others unchanged.
/// </remarks>
/// <param name="scenario">The scenario to reduce.</param>
/// <param name="violation">The violation of the scenario.</param>
/// <param name="trials">Runs the candidates.</param>
/// <param name="report">Receives progress messages, a line each.</param>
/// <param name="run">Runs a scenario and returns its violation; null for the default.</param>
internal sealed class Shrinker(
    Scenario scenario, Violation violation, Trials trials, Action<string> report, Func<Scenario, Violation?>? run = null)
{
    private readonly ViolationMatcher _matcher = new(violation);
    private readonly HashSet<string> _tried = new(StringComparer.Ordinal) { ScenarioText.Print(scenario) };

    /// <summary>The smallest scenario so far.</summary>
    public Scenario Scenario { get; private set; } = scenario;

    /// <summary>The violation of the smallest scenario.</summary>
    public Violation Violation { get; private set; } = violation;

    /// <summary>Reduces the scenario until nothing more can be removed, or the limit of runs is reached.</summary>
    public void Run()
    {
        var before = "";
        while (!trials.IsOver && ScenarioText.Print(Scenario) is var now && now != before)
        {
            before = now;
            Step("up to the violation", EndAtViolation);
            Step("expectations", DropExpectations);
            Step("faults", DropFaults);
            // If the scenario runs user code, keep its machines, members, settings and limits. The user's assertions may depend on any of
            // them, so removing one could make even correct code fail.
            if (!Scenario.HasPrograms)
                ReduceWorld();
            Step("durations", () => TakeAll(Reductions.Shorter));
        }
    }

    private void ReduceWorld()
    {
        Step("clients", () => Repeat(Reductions.FewerClients));
        Step("tasks", () => Repeat(Reductions.FewerTasks));
        Step("members", () => Repeat(Reductions.FewerMembers));
        Step("operations", DropOperations);
        Step("settings", () => TakeAll(Reductions.WithDefaults));
        Step("latencies", () => TakeAll(Reductions.WithoutVariation));
    }

    private void Step(string what, Action step)
    {
        var before = Scenario;
        step();
        if (!ReferenceEquals(before, Scenario))
            report(string.Create(
                CultureInfo.InvariantCulture,
                $"{trials.Runs} runs, {what}: faults {Scenario.Faults.Count}, clients {Scenario.Clients.Count}, "
                + $"members {Scenario.Servers}, {Violation.Checker} at {Violation.At}"));
    }

    /// <summary>Tries to end the storm phase at the time of the violation, and to drop all later faults.</summary>
    private void EndAtViolation()
    {
        var least = TimeSpan.FromMilliseconds(Math.Ceiling((Violation.At - Times.TrueTime.Start).TotalMilliseconds));
        var ended = Scenario with { Faults = [.. Scenario.Faults.Where(fault => fault.At <= least)] };
        if (Scenario.HasPrograms)
            Try([ended]);   // user code decides how long the storm lasts
        else if (least < Scenario.WarmUp + Scenario.Storm)
            Try([ended with { Storm = least > Scenario.WarmUp ? least - Scenario.WarmUp : TimeSpan.FromMilliseconds(1) }]);
    }

    /// <summary>
    /// Removes the scenario's "expect" lines, which a smaller scenario may not satisfy. Keeps them if the violation itself is an unmet
    /// expectation.
    /// </summary>
    private void DropExpectations()
    {
        if (Violation.Checker != nameof(Expectations))
            Try([Scenario with { Expectations = [], FailsWith = [] }]);
    }

    private void DropFaults()
    {
        for (var length = Scenario.Faults.Count; length > 0; length /= 2)
            for (var at = 0; Try(Reductions.WithoutFaults(Scenario, at, length)) is { } place;)
                at += place * length;
    }

    private void DropOperations()
    {
        Repeat(Reductions.FewerOperations);
        foreach (var client in Enumerable.Range(1, Scenario.Clients.Count))
            Repeat(scenario => Reductions.FewerOperations(scenario, client));
    }

    /// <summary>Applies the first reduction that still reproduces the violation, then starts over, until no reduction does.</summary>
    private void Repeat(Func<Scenario, List<Scenario>> cuts)
    {
        while (Try(cuts(Scenario)) is not null) { }
    }

    /// <summary>Makes one pass over the reductions, and applies each one that still reproduces the violation.</summary>
    private void TakeAll(Func<Scenario, List<Scenario>> cuts)
    {
        for (var at = 0; Try([.. cuts(Scenario).Skip(at)]) is { } place;)
            at += place;
    }

    /// <summary>
    /// Runs the given candidates, and adopts the first that reproduces the violation as the current scenario. Returns its index, or null if
    /// none does.
    /// </summary>
    private int? Try(List<Scenario> cuts)
    {
        if (trials.IsOver)
            return null;
        var places = Enumerable.Range(0, cuts.Count)
            .Where(i => cuts[i].Check() is null && _tried.Add(ScenarioText.Print(cuts[i]))).ToList();
        var candidates = places.ConvertAll(place => cuts[place]);
        if (trials.First(candidates, FindSameViolation) is not { } found)
            return null;
        foreach (var behind in candidates.Skip(found.Place + 1))
            _tried.Remove(ScenarioText.Print(behind));
        (Scenario, Violation) = (candidates[found.Place], found.Violation);
        return places[found.Place];
    }

    private Violation? FindSameViolation(Scenario candidate) =>
        (run is null ? Outcome.Of(candidate).Violation : run(candidate)) is { } found && _matcher.Matches(found) ? found : null;
}
