using System.Diagnostics;

namespace Quorate.Simulation.Programs;

/// <summary>
/// A report of user code that escaped the simulator's control, for example by using another thread or a real timer, which makes the run
/// nondeterministic.
/// </summary>
/// <param name="Program">The name of the program.</param>
/// <param name="How">A description of what was detected.</param>
/// <param name="Method">The user's method, or null if it is unknown.</param>
/// <param name="Stack">The stack trace at the point of detection.</param>
internal sealed record Escape(string Program, string How, string? Method, string Stack)
{
    /// <summary>
    /// Creates an escape report with the current stack trace, for user code that is running outside the simulation thread.
    /// </summary>
    public static Escape Here(string program)
    {
        var stack = new StackTrace(skipFrames: 1, fNeedFileInfo: true);
        return new(program, "it runs outside the simulation thread", MethodNames.Of(stack), stack.ToString());
    }

    /// <summary>Returns the error message, which says which program and method escaped the simulation, how, and how to fix it.</summary>
    public string Describe() => $"{Program} left the simulation{(Method is null ? "" : $" in {Method}")}: {How}. "
        + "Use computer.Time for all delays and clocks. Do not use ConfigureAwait(false) or Task.Run, and do not start your own threads "
        + $"or timers.{(Stack.Length == 0 ? "" : "\n" + Stack.TrimEnd())}";

    /// <summary>Creates an escape for a continuation that was posted from another thread.</summary>
    /// <param name="program">The name of the program.</param>
    /// <param name="continuation">The posted continuation.</param>
    public static Escape Back(string program, object? continuation)
    {
        var stack = new StackTrace(skipFrames: 1, fNeedFileInfo: true);
        var method = MethodNames.Of(continuation) ?? MethodNames.Of(stack);
        return new(program, "it awaits something completed by another thread", method, stack.ToString());
    }
}
