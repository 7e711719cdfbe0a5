namespace Quorate.Simulation;

/// <summary>Represents the cluster in a simulated world. Its members run the real kernel and are subject to the injected faults.</summary>
public sealed class ChaosEnsemble
{
    private readonly ChaosRun _run;

    internal ChaosEnsemble(ChaosRun run, int members, Settings settings)
    {
        _run = run;
        Members = members;
        Settings = settings;
    }

    /// <summary>Gets the number of voting members.</summary>
    public int Members { get; }

    /// <summary>Gets the member settings.</summary>
    public Settings Settings { get; }

    /// <summary>Gets the connection string for clients in the same world.</summary>
    public string ConnectionString => Programs.ProgramTransport.ConnectionString(Members);

    /// <summary>
    /// Gets the earliest of the members' current wall-clock times, which can differ because faults make clocks jump. Use it to decide
    /// whether a scheduled job must have run: a job waits until it is due by the cluster's clock as well as its own.
    /// </summary>
    public DateTimeOffset EarliestTime => DateTimeOffset.FromUnixTimeMilliseconds(_run.EarliestMemberTime.Milliseconds);
}
