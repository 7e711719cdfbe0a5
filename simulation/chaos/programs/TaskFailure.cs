namespace Quorate.Simulation.Programs;

/// <summary>The exception of a task that nobody has awaited.</summary>
internal sealed record TaskFailure(string Program, TrueTime At, Exception Problem)
{
    /// <summary>
    /// How long a failed task may remain unawaited before it is reported. This is longer than any injected fault lasts, so that an
    /// application that a fault merely delays is not reported.
    /// </summary>
    public static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    public string Describe() => $"{Program} failed in a task that it does not await: {ProgramComputer.Describe(Problem)}. "
        + "Await the task, or catch the exception in it.";
}
