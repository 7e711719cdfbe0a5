namespace Quorate.Simulation.Shrinking;

/// <summary>Runs the shrinker's candidate scenarios, optionally in parallel, up to a maximum number of runs.</summary>
/// <param name="most">The maximum number of runs.</param>
/// <param name="isEnough">An optional additional stop condition, such as a time limit.</param>
/// <param name="jobs">The number of threads, including that of the caller.</param>
internal sealed class Trials(int most, Func<bool>? isEnough = null, int jobs = 1)
{
    private readonly Lock _gate = new();

    /// <summary>The number of runs so far.</summary>
    public int Runs { get; private set; }

    /// <summary>Whether the maximum number of runs has been reached, or the caller's stop condition holds.</summary>
    public bool IsOver => Runs >= most || isEnough?.Invoke() == true;

    /// <summary>
    /// Returns the first candidate in list order that has a violation, or null if none is found before <see cref="IsOver"/> becomes true.
    /// Using list order rather than completion order makes the result independent of the number of threads.
    /// </summary>
    /// <param name="candidates">The candidates.</param>
    /// <param name="run">Runs a candidate and returns its violation, or null. It can be called on several threads.</param>
    public (int Place, Violation Violation)? First(IReadOnlyList<Scenario> candidates, Func<Scenario, Violation?> run)
    {
        var next = 0;
        (int Place, Violation Violation)? found = null;
        var others = candidates.Take(jobs).Skip(1).Select(_ => new Thread(Work) { IsBackground = true }).ToList();
        others.ForEach(static thread => thread.Start());
        Work();
        others.ForEach(static thread => thread.Join());
        return found;

        void Work()
        {
            while (TryTake(out var place))
                if (run(candidates[place]) is { } violation)
                    lock (_gate)
                        if (found is null || place < found.Value.Place)
                            found = (place, violation);
        }

        // Candidates are handed out in index order. When one has a violation, all earlier candidates have already started, so no further
        // run is needed to find the first.
        bool TryTake(out int place)
        {
            lock (_gate)
            {
                place = next;
                if (found is not null || next == candidates.Count || IsOver)
                    return false;
                next++;
                Runs++;
                return true;
            }
        }
    }
}
