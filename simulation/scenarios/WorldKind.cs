namespace Quorate.Simulation;

/// <summary>A named family of scenarios with one purpose. Commands and documents call it a world.</summary>
/// <param name="Name">The name in commands and pinned seeds: lowercase words with hyphens.</param>
/// <param name="Weight">How often seeds draw this world, relative to the others that allow their number of voters. At least 1.</param>
/// <param name="Draw">Turns the result of <see cref="Swarm.DrawPlain"/> into a scenario. It may set its own number of voters.</param>
/// <param name="Purpose">What the world tests, in one line.</param>
/// <param name="MembersMin">The fewest voters for which the world is drawn.</param>
/// <param name="MembersMax">The most voters for which the world is drawn.</param>
/// <param name="AddsFaults">
/// Whether some seeds also get ordinary random faults. False if the world already generates such faults, or if extra faults could cause
/// more damage than the cluster is designed to survive.
/// </param>
internal sealed record WorldKind(
    string Name, int Weight, Func<Scenario, Scenario> Draw, string Purpose, int MembersMin = 1, int MembersMax = Scenario.MembersMax,
    bool AddsFaults = true)
{
    /// <summary>
    /// Returns whether this world supports the given number of voters. Null, which lets the seed decide, is always supported.
    /// </summary>
    public bool Allows(int? members) => members is null || (members >= MembersMin && members <= MembersMax);

    /// <summary>Expands a seed to a scenario of this world. The result does not depend on which other worlds exist.</summary>
    /// <param name="seed">Any seed. If it would select this world anyway, the result equals that of <see cref="Swarm.Expand"/>.</param>
    /// <param name="members">The number of voters, or null to let the seed decide.</param>
    /// <exception cref="ArgumentOutOfRangeException">The world does not allow that number of voters.</exception>
    public Scenario Expand(ulong seed, int? members = null)
    {
        if (!Allows(members))
            throw new ArgumentOutOfRangeException(nameof(members), $"The world {Name} does not allow {members} members.");
        var plain = Swarm.DrawPlain(seed, members);
        if (!Allows(plain.Members))
            plain = Swarm.DrawPlain(seed, Math.Clamp(plain.Members, MembersMin, MembersMax));
        var scenario = AddsFaults ? SpecialWorlds.WithOrdinaryFaults(Draw(plain)) : Draw(plain);
        // Set these options last, because many worlds build a new scenario instead of modifying `plain`, and would lose them.
        return scenario with
        {
            HasAuditLog = plain.Choice("swarm audit log").Below(4) == 0,
            HasLongCalm = plain.Choice("swarm long calm").Below(16) == 0,
            ChecksBaseline = plain.Choice("swarm baseline").Below(2) == 0,
        };
    }

    public override string ToString() => Name;
}
