using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;

namespace Quorate.Kernel;

/// <summary>
/// Assertions that also run in release builds. A failure always means a bug in Quorate, never bad input or a faulty environment.
/// </summary>
internal static class Invariant
{
    /// <summary>Throws if <paramref name="condition"/> is false, which stops the server.</summary>
    /// <exception cref="BrokenInvariantException">The condition is false.</exception>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static void Holds(
        [DoesNotReturnIf(false)] bool condition, [CallerArgumentExpression(nameof(condition))] string? expression = null)
    {
        if (!condition)
            Broken(expression);
    }

    /// <summary>Marks unreachable code.</summary>
    /// <exception cref="BrokenInvariantException">Always.</exception>
    [DoesNotReturn]
    public static void Broken(string? expression) => throw new BrokenInvariantException(expression ?? "unreachable");
}

/// <summary>
/// The exception that is thrown when an invariant is violated. The state can no longer be trusted, so the server must stop.
/// </summary>
public sealed class BrokenInvariantException : Exception
{
    /// <summary>Initializes a new instance of the <see cref="BrokenInvariantException"/> class with the violated condition.</summary>
    public BrokenInvariantException(string expression) : base("Invariant broken: " + expression) { }

    /// <summary>Initializes a new instance of the <see cref="BrokenInvariantException"/> class.</summary>
    public BrokenInvariantException() : this("unnamed") { }

    /// <summary>
    /// Initializes a new instance of the <see cref="BrokenInvariantException"/> class with the violated condition and an inner exception.
    /// </summary>
    public BrokenInvariantException(string expression, Exception inner) : base("Invariant broken: " + expression, inner) { }
}
