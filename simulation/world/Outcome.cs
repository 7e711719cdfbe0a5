namespace Quorate.Simulation;

/// <summary>The result of a run.</summary>
/// <param name="Scenario">The scenario.</param>
/// <param name="Violation">The violation, or null if there was none.</param>
/// <param name="Digest">The digest of all inputs and effects of all servers.</param>
/// <param name="Simulated">The simulated time.</param>
/// <param name="Events">The number of events.</param>
/// <param name="Faults">The number of faults by class.</param>
/// <param name="Log">Messages of members and faults, each with its time.</param>
/// <param name="IneffectiveFaults">The faults that had no effect.</param>
internal sealed record Outcome(
    Scenario Scenario, Violation? Violation, string Digest, TimeSpan Simulated, long Events, FaultCounts Faults, IReadOnlyList<LogLine> Log,
    IReadOnlyList<Fault> IneffectiveFaults)
{
    /// <summary>The reason why some checks were skipped, such as data loss beyond the fault model, or null if all checks ran.</summary>
    public Excuse? Excuse { get; init; }

    /// <summary>See <see cref="LockExclusion.Overlaps"/>.</summary>
    public int LeaseOverlaps { get; init; }

    /// <summary>See <see cref="NaiveLeaders.Overlaps"/>.</summary>
    public int NaiveOverlaps { get; init; }

    public Load StormLoad { get; init; }

    public UsefulWork UsefulWork { get; init; }

    /// <summary>Whether clients acquired locks while faults were injected, and stale holders would have been reported.</summary>
    public bool HasTestedLocks => UsefulWork.Acquisitions > 0 && HasHadFault && Scenario.ChecksStaleHolders;

    private bool HasHadFault => Scenario.Faults.Count > IneffectiveFaults.Count;

    public static Outcome Of(Scenario scenario) => new World(scenario).Run();
}
