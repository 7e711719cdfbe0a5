namespace Quorate.Simulation;

/// <summary>
/// The exception that is thrown when a seed violates a requirement. The message describes the failure and how to reproduce it.
/// </summary>
public sealed class ChaosException : Exception
{
    internal ChaosException(string verdict, ulong seed, string message, string? scenario = null, string? page = null)
        : base(message) => (Verdict, Seed, Scenario, Page) = (verdict, seed, scenario, page);

    /// <summary>
    /// Gets the name of the failure: that of the violated requirement, such as <c>StaleMaster</c>; <c>Exception</c> if your code threw; or
    /// <c>Escape</c> if code ran outside the simulator's control.
    /// </summary>
    public string Verdict { get; }

    /// <summary>Gets the seed of the run.</summary>
    public ulong Seed { get; }

    /// <summary>
    /// Gets the smallest failing scenario found, as text to pass to <see cref="Chaos.Replay(string, Func{ChaosWorld, Task}, string)"/>, or
    /// <see langword="null"/>.
    /// </summary>
    public string? Scenario { get; }

    /// <summary>Gets the scenario events that explain the failure, one per line, or <see langword="null"/>.</summary>
    public string? Story { get; internal init; }

    /// <summary>Gets the path of the HTML page with a diagram of the failure, or <see langword="null"/> if none was generated.</summary>
    public string? Page { get; }
}
