namespace Quorate.Simulation;

/// <summary>The exception for a seed that breaks a requirement. The message says what failed and how to reproduce it.</summary>
public sealed class ChaosException : Exception
{
    internal ChaosException(string verdict, ulong seed, string message, string? scenario = null, string? page = null)
        : base(message) => (Verdict, Seed, Scenario, Page) = (verdict, seed, scenario, page);

    /// <summary>
    /// The name of what failed: a requirement such as StaleMaster, Exception for an exception of your code, or Escape for code that left
    /// the simulation.
    /// </summary>
    public string Verdict { get; }

    /// <summary>The seed of the run.</summary>
    public ulong Seed { get; }

    /// <summary>
    /// The smallest scenario found that still fails, as text for <see cref="Chaos.Replay(string, Func{ChaosWorld, Task}, string)"/>, or
    /// null.
    /// </summary>
    public string? Scenario { get; }

    /// <summary>The events of that scenario that explain the failure, a line for each, or null.</summary>
    public string? Story { get; internal init; }

    /// <summary>The path of the page that shows the story, or null if it was not drawn.</summary>
    public string? Page { get; }
}
