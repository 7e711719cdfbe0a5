using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;

namespace Quorate.Kernel;

/// <summary>Assertions that also run in release builds. Only a bug in this code makes them fail, never input or environment.</summary>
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

/// <summary>The exception for a broken invariant. The state can no longer be trusted, so the server must stop.</summary>
public sealed class BrokenInvariantException : Exception
{
    /// <summary>Creates an exception with the broken condition.</summary>
    public BrokenInvariantException(string expression) : base("Invariant broken: " + expression) { }

    /// <summary>Creates an exception without a condition.</summary>
    public BrokenInvariantException() : this("unnamed") { }

    /// <summary>Creates an exception with the broken condition and its cause.</summary>
    public BrokenInvariantException(string expression, Exception inner) : base("Invariant broken: " + expression, inner) { }
}
