namespace Quorate.Mutation;

/// <summary>Finds the mutants that one trial (a simulator seed or a unit test) kills, by testing them in groups.</summary>
/// <remarks>
/// A trial rarely kills a mutant, so it is cheaper to activate many mutants in one run and to bisect only the groups that fail. One mutant
/// can mask another, so each trial first splits the mutants into two random halves, which separate any given pair about half the time.
/// </remarks>
internal sealed class KillSearch(Func<RunRequest, RunResult> run)
{
    /// <summary>A run counts as hung after HangFactor times the unmutated run's loop iterations, plus HangAllowance.</summary>
    private const long HangFactor = 10, HangAllowance = 2_000_000;

    /// <summary>
    /// Runs the given trial against the surviving mutants. A mutant counts as killed only if the trial fails with that mutant alone, and
    /// passes without any mutant both before and afterwards.
    /// </summary>
    public TrialResult Try(Trial trial, IEnumerable<int> alive, Random random)
    {
        var unmutated = new RunRequest(trial, []);
        var baseline = run(unmutated);
        if (baseline.Failure is not null)
            return new(trial, baseline.Failure, [], []);
        var reached = baseline.Reached.Intersect(alive).ToArray();
        random.Shuffle(reached);
        var kills = new Dictionary<int, string>();
        TryHalves(new(trial, reached, HangFactor * baseline.Iterations + HangAllowance), kills);
        if (kills.Count > 0 && run(unmutated).Failure is { } failure)
            return new(trial, failure, [], []);
        return new(trial, null, reached, kills);
    }

    private void TryHalves(RunRequest group, Dictionary<int, string> kills)
    {
        var middle = group.Active.Length / 2;
        TryGroup(group with { Active = group.Active[..middle] }, kills);
        TryGroup(group with { Active = group.Active[middle..] }, kills);
    }

    private void TryGroup(RunRequest group, Dictionary<int, string> kills)
    {
        if (group.Active.Length == 0 || run(group).Failure is not { } failure)
            return;
        if (group.Active is [var mutant])
            kills[mutant] = failure;
        else
            TryHalves(group, kills);
    }
}
