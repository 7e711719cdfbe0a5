using System.Diagnostics;

namespace Quorate.Simulation.Programs;

/// <summary>Code that left the simulation: where it was detected and what is known about it.</summary>
/// <param name="Program">The name of the program.</param>
/// <param name="How">A description of what was detected.</param>
/// <param name="Method">The user's method, or null if it is unknown.</param>
/// <param name="Stack">The stack trace at the point of detection.</param>
internal sealed record Escape(string Program, string How, string? Method, string Stack)
{
    /// <summary>Creates an escape for code that currently runs on another thread.</summary>
    public static Escape Here(string program)
    {
        var stack = new StackTrace(skipFrames: 1, fNeedFileInfo: true);
        return new(program, "it runs outside the simulation thread", MethodNames.Of(stack), stack.ToString());
    }

    /// <summary>Returns a description with the program, the method, the cause and the solution.</summary>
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
