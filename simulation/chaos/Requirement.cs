namespace Quorate.Simulation;

/// <summary>Represents a requirement on a simulated world, checked by <see cref="ChaosWorld.Require"/> or as an invariant.</summary>
public sealed class Requirement
{
    internal Requirement(string name, Func<(string Text, TrueTime At)?> finding) => (Name, Find) = (name, finding);

    /// <summary>Gets the name of the requirement in reports.</summary>
    public string Name { get; }

    /// <summary>Creates a custom requirement.</summary>
    /// <param name="name">The name of the requirement in reports.</param>
    /// <param name="finding">
    /// A function that returns a description of the violation, or <see langword="null"/> if the requirement holds.
    /// </param>
    public static Requirement That(string name, Func<string?> finding)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        ArgumentNullException.ThrowIfNull(finding);
        return new(name, () => finding() is { } text ? (text, TrueTime.Never) : null);
    }

    /// <summary>The resource that defines this requirement; null for a user-defined requirement.</summary>
    internal ChaosResource? Resource { get; init; }

    /// <summary>A function that returns the description and time of the violation, or null if the requirement holds.</summary>
    internal Func<(string Text, TrueTime At)?> Find { get; }
}
