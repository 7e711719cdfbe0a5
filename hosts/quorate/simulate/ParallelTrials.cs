using System.Diagnostics;
using Quorate.Simulation;
using Quorate.Simulation.Checking;
using Quorate.Simulation.Shrinking;

namespace Quorate.Cli;

/// <summary>Runs the scenarios of a shrinker on several threads, up to a number of runs, a time limit, or an interrupt.</summary>
internal sealed class ParallelTrials(int jobs, int runsMax, TimeSpan timeMax, CancellationToken cancellation) : ITrials
{
    private readonly Lock _gate = new();
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private int _runs;

    public int Runs => Volatile.Read(ref _runs);

    public bool IsOver => Runs >= runsMax || _clock.Elapsed >= timeMax || cancellation.IsCancellationRequested;

    public (int Place, Violation Violation)? First(IReadOnlyList<Scenario> candidates, Func<Scenario, Violation?> run)
    {
        var next = 0;
        (int Place, Violation Violation)? found = null;
        var workers = new Thread[Math.Min(jobs, candidates.Count)];
        for (var i = 0; i < workers.Length; i++)
        {
            workers[i] = new(Work) { IsBackground = true };
            workers[i].Start();
        }
        foreach (var worker in workers)
            worker.Join();
        return found;

        void Work()
        {
            while (TryTake(out var place))
                if (run(candidates[place]) is { } violation)
                    lock (_gate)
                        if (found is null || place < found.Value.Place)
                            found = (place, violation);
        }

        // Indexes are assigned in order. So a run that finds something waits only for earlier runs, which have begun already.
        bool TryTake(out int place)
        {
            lock (_gate)
            {
                place = next;
                if (found is not null || next == candidates.Count || IsOver)
                    return false;
                next++;
                _runs++;
                return true;
            }
        }
    }
}
