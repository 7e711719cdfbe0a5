namespace Quorate.Simulation.Checking;

/// <summary>A reason for which a run may skip one check (be excused), and the fraction of seeds for which that normally happens.</summary>
/// <param name="Explanation">What happened and what was still checked, in lines for a reader who does not know the simulator.</param>
/// <param name="RecordedShare">
/// The long-run fraction of seeds that are excused for this reason, from 0 to 1. A small sample can be far above it.
/// </param>
internal sealed record ExcuseReason(string Explanation, double RecordedShare)
{
    public static readonly ExcuseReason LostEntry = new(BeyondSurvival("a committed write"), 0.0005);
    public static readonly ExcuseReason UndecidedEntry = new(BeyondSurvival("a possibly committed write"), 0.0005);
    public static readonly ExcuseReason LongSearch = new("""
        The history of one subtree was too complex for the linearizability search.
        Every reply was still checked against the model, and all other checks ran.
        """, 0.0005);

    /// <summary>
    /// Returns whether far more runs were exempted for this reason than <c>RecordedShare</c> predicts, allowing for random variation. That
    /// could mean that the exemption is hiding a bug.
    /// </summary>
    public bool IsTooFrequent(ulong excused, ulong runs) => excused > 5 + 4 * RecordedShare * runs;

    private static string BeyondSurvival(string write) => $"""
        This is expected now and then, and is not a bug. The injected faults exceeded what any cluster can survive:
        they left no reachable copy of {write}, so recovery was not required. Safety was still checked.
        """;
}

/// <summary>
/// Why a run was exempted from a check (docs/liveness.md#excused-runs), with the evidence from the run that the reason applies.
/// </summary>
internal sealed record Excuse(ExcuseReason Reason, string Proof);
