namespace Quorate.Simulation;

/// <summary>
/// The seeds from which the swarm draws a scenario. The first seed decides all choices. Each further seed draws a quarter of them again.
/// </summary>
/// <remarks>
/// A variation replaces random numbers, and never edits a scenario. So it keeps all rules of the swarm on which the checkers rely.
/// </remarks>
/// <param name="Seed">The last seed. It also decides everything that a scenario leaves open, such as latencies.</param>
/// <param name="Parent">The seeds before it, or null for a plain seed.</param>
internal sealed record Lineage(ulong Seed, Lineage? Parent = null)
{
    /// <summary>Returns the random stream of a choice, from the last seed that draws it.</summary>
    public RandomStream Stream(string name) =>
        Parent is null || new RandomStream(~Seed, name).Below(4) == 0 ? new(Seed, name) : Parent.Stream(name);
}
