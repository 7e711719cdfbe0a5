using Quorate.Simulation.Checking;

namespace Quorate.Simulation.Shrinking;

/// <summary>Runs the candidates of a shrinker, one after the other or in parallel, up to a limit.</summary>
internal interface ITrials
{
    /// <summary>The number of runs so far.</summary>
    int Runs { get; }

    /// <summary>Whether the limit has been reached.</summary>
    bool IsOver { get; }

    /// <summary>
    /// Returns the first candidate, in the given order, that has a violation. Returns null if there is none or if <see cref="IsOver"/>
    /// became true before. The order makes the result independent of the number of cores.
    /// </summary>
    /// <param name="candidates">The candidates.</param>
    /// <param name="run">Runs a candidate and returns its violation, or null. It can be called on several threads.</param>
    (int Place, Violation Violation)? First(IReadOnlyList<Scenario> candidates, Func<Scenario, Violation?> run);
}

/// <summary>Runs the candidates one after the other.</summary>
/// <param name="most">The maximum number of runs.</param>
/// <param name="isEnough">Returns whether another limit has been reached, or null if only the number of runs counts.</param>
internal sealed class Trials(int most, Func<bool>? isEnough = null) : ITrials
{
    /// <inheritdoc/>
    public int Runs { get; private set; }

    /// <inheritdoc/>
    public bool IsOver => Runs >= most || isEnough?.Invoke() == true;

    /// <inheritdoc/>
    public (int Place, Violation Violation)? First(IReadOnlyList<Scenario> candidates, Func<Scenario, Violation?> run)
    {
        for (var place = 0; place < candidates.Count && !IsOver; place++)
        {
            Runs++;
            if (run(candidates[place]) is { } violation)
                return (place, violation);
        }
        return null;
    }
}
