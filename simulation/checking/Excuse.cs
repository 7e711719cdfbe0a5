namespace Quorate.Simulation.Checking;

/// <summary>A reason to exempt a run from one check, with the share of seeds to which it normally applies.</summary>
/// <param name="Explanation">What happened and what was still checked, in lines for a reader who does not know the simulator.</param>
/// <param name="RecordedShare">The average share of seeds, from 0 to 1. A short campaign can be far above it.</param>
internal sealed record ExcuseReason(string Explanation, double RecordedShare)
{
    public static readonly ExcuseReason LostEntry = new(BeyondSurvival("a committed write"), 0.0005);
    public static readonly ExcuseReason UndecidedEntry = new(BeyondSurvival("a possibly committed write"), 0.0005);
    public static readonly ExcuseReason LongSearch = new("""
        The history of one subtree was too complex for the linearizability search.
        Every reply was still checked against the model, and all other checks ran.
        """, 0.0005);

    /// <summary>Returns whether far more runs were excused than the recorded share predicts, with a margin for chance.</summary>
    public bool IsTooFrequent(ulong excused, ulong runs) => excused > 5 + 4 * RecordedShare * runs;

    private static string BeyondSurvival(string write) => $"""
        The injected faults exceeded what any cluster can survive: they left no reachable copy of {write}.
        The cluster was therefore allowed to stay unavailable. Safety was still checked.
        """;
}

/// <summary>The reason for which a run is excused (docs/liveness.md#excused-runs), and the proof.</summary>
internal sealed record Excuse(ExcuseReason Reason, string Proof);
