namespace Quorate.Simulation;

/// <summary>The ensemble of a simulated world. Its members run the real kernel, under the faults of the world.</summary>
public sealed class ChaosEnsemble
{
    internal ChaosEnsemble(int members, Settings settings) => (Members, Settings) = (members, settings);

    /// <summary>The number of voting members.</summary>
    public int Members { get; }

    /// <summary>The settings of the members.</summary>
    public Settings Settings { get; }

    /// <summary>The connection string for clients in the same world.</summary>
    public string ConnectionString => Programs.ProgramTransport.ConnectionString(Members);
}
