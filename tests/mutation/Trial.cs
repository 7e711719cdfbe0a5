namespace Quorate.Mutation;

/// <summary>One check that may kill mutants: either a simulator seed, or a unit test method with all its theory data.</summary>
internal sealed record Trial(ulong? Seed = null, string? Test = null)
{
    public override string ToString() => Test ?? $"seed {Seed}";
}

/// <summary>A request to a worker process to run one trial with certain mutants active.</summary>
/// <param name="Trial">The trial.</param>
/// <param name="Active">The active mutants, by their positions in the sample.</param>
/// <param name="IterationsMax">The total number of loop iterations in the kernel after which the run counts as hung.</param>
internal sealed record RunRequest(Trial Trial, int[] Active, long IterationsMax = long.MaxValue);

/// <summary>The result of running one trial once.</summary>
/// <param name="Failure">The name of a checker or an exception, <see cref="Hang"/> or <see cref="Crash"/>; null if the run passed.</param>
/// <param name="Reached">The mutants that the run has reached, whether they were active or not.</param>
/// <param name="Iterations">The total number of loop iterations that the kernel executed.</param>
internal sealed record RunResult(string? Failure, int[] Reached, long Iterations)
{
    public const string Hang = "Hang", Crash = "Crash";
}

/// <summary>The combined result of running one trial against all surviving mutants.</summary>
/// <param name="Trial">The trial.</param>
/// <param name="OwnFailure">
/// The trial's failure on unmutated code, or null if it passes. A trial that fails by itself kills no mutants.
/// </param>
/// <param name="Reached">The previously surviving mutants whose code the trial executes.</param>
/// <param name="Kills">For each killed mutant, the failure that occurs when only that mutant is active.</param>
internal sealed record TrialResult(Trial Trial, string? OwnFailure, int[] Reached, Dictionary<int, string> Kills);
