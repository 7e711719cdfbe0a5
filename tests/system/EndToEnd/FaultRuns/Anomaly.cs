namespace Quorate.Tests.EndToEnd.FaultRuns;

/// <summary>A consistency violation found by a checker: the rule that was violated, and the few observations that demonstrate it.</summary>
internal sealed record Anomaly(string Rule, params IReadOnlyList<Observation> History)
{
    /// <summary>Runs all checkers on a history.</summary>
    public static List<Anomaly> FindAll(IEnumerable<Observation> observations)
    {
        var history = observations.OrderBy(seen => seen.Call).ToList();
        return
        [
            .. RegisterChecker.Check(history), .. LeaseChecker.Check(history), .. SessionChecker.Check(history),
            .. WatchChecker.Check(history),
        ];
    }

    public override string ToString() => $"{Rule}\n{string.Join('\n', History.OrderBy(seen => seen.Call))}";
}
