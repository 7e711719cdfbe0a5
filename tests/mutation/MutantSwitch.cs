namespace Quorate.Mutation;

/// <summary>
/// The runtime switch through which instrumented kernel code asks whether a mutant is active. Its state is static, so a process can run
/// only one trial at a time.
/// </summary>
public static class MutantSwitch
{
    private static bool[] s_isActive = [], s_isReached = [];
    private static long s_iterations, s_iterationsMax = long.MaxValue;

    /// <summary>Returns whether a mutant is active, and records that the run has reached it.</summary>
    public static bool IsOn(int mutant)
    {
        if (mutant >= s_isActive.Length)
            return false;
        s_isReached[mutant] = true;
        return s_isActive[mutant];
    }

    /// <summary>Counts a loop iteration, so that an endless loop is aborted deterministically, without killing the process.</summary>
    public static void CountIteration()
    {
        if (++s_iterations > s_iterationsMax)
            throw new TimeoutException("The kernel has exceeded its limit of iterations.");
    }

    /// <summary>
    /// Activates the requested mutants and calls <paramref name="trial"/>, which returns a description of its failure, or null if it
    /// passed.
    /// </summary>
    internal static RunResult Run(RunRequest request, int mutantCount, Func<string?> trial)
    {
        (s_isReached, s_isActive) = (new bool[mutantCount], new bool[mutantCount]);
        foreach (var mutant in request.Active)
            s_isActive[mutant] = true;
        (s_iterations, s_iterationsMax) = (0, request.IterationsMax);
        string? failure;
        try
        {
            failure = trial();
        }
        catch (Exception e)
        {
            failure = e.GetBaseException().GetType().Name;
        }
        var reached = Enumerable.Range(0, mutantCount).Where(static mutant => s_isReached[mutant]);
        return new(s_iterations > s_iterationsMax ? RunResult.Hang : failure, [.. reached], s_iterations);
    }
}
