namespace Quorate.Simulation;

/// <summary>The ensemble of a simulated world. Its members run the real kernel, under the faults of the world.</summary>
public sealed class ChaosEnsemble
{
    private readonly ChaosRun _run;

    internal ChaosEnsemble(ChaosRun run, int members, Settings settings)
    {
        _run = run;
        Members = members;
        Settings = settings;
    }

    /// <summary>The number of voting members.</summary>
    public int Members { get; }

    /// <summary>The settings of the members.</summary>
    public Settings Settings { get; }

    /// <summary>The connection string for clients in the same world.</summary>
    public string ConnectionString => Programs.ProgramTransport.ConnectionString(Members);

    /// <summary>
    /// The time of the member whose wall clock is furthest behind. During a storm clocks jump, and a scheduled job also waits for the
    /// clock of the ensemble.
    /// </summary>
    public DateTimeOffset EarliestTime => DateTimeOffset.FromUnixTimeMilliseconds(_run.EarliestMemberTime.Milliseconds);
}
