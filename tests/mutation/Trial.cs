namespace Quorate.Mutation;

/// <summary>A seed of the simulator, or the full name of a test method, which runs with all its rows.</summary>
internal sealed record Trial(ulong? Seed = null, string? Test = null)
{
    public override string ToString() => Test ?? $"seed {Seed}";
}

/// <summary>One run of a trial.</summary>
/// <param name="Trial">The trial.</param>
/// <param name="Active">The active mutants, by their positions in the sample.</param>
/// <param name="IterationsMax">The iterations of all loops of the kernel after which the run counts as a hang.</param>
internal sealed record RunRequest(Trial Trial, int[] Active, long IterationsMax = long.MaxValue);

/// <summary>The result of one run.</summary>
/// <param name="Failure">The name of a checker or an exception, <see cref="Hang"/> or <see cref="Crash"/>; null if the run passed.</param>
/// <param name="Reached">The mutants that the run has reached, whether they were active or not.</param>
/// <param name="Iterations">The iterations of all loops of the kernel.</param>
internal sealed record RunResult(string? Failure, int[] Reached, long Iterations)
{
    public const string Hang = "Hang", Crash = "Crash";
}

/// <summary>What all runs of a trial have shown.</summary>
/// <param name="Trial">The trial.</param>
/// <param name="OwnFailure">How the trial fails without a mutant, or null. Such a trial kills none.</param>
/// <param name="Reached">The mutants that were still alive, and that the trial reaches.</param>
/// <param name="Kills">The failure that each killed mutant causes alone.</param>
internal sealed record TrialResult(Trial Trial, string? OwnFailure, int[] Reached, Dictionary<int, string> Kills);
