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

    /// <summary>The actions that the requirement checks; null unless it holds trivially without them.</summary>
    internal CheckedActions? Actions { get; init; }

    /// <summary>A function that returns the description and time of the violation, or null if the requirement holds.</summary>
    internal Func<(string Text, TrueTime At)?> Find { get; }
}

/// <summary>The actions on a resource that a requirement checks.</summary>
/// <param name="Requirement">The requirement's name in the test's code, such as NeverTwoActors.</param>
/// <param name="Resource">The name of the resource.</param>
/// <param name="Any">Returns whether there has been such an action.</param>
internal sealed record CheckedActions(string Requirement, string Resource, Func<bool> Any);
